import APICodec
import HTTPServer
import JSON
import Operations
import Synchronization

/// The names of the fields that a route declares. Its shapes are built once, for the first request that needs them.
final class RouteFields: Sendable {
    private typealias Names = (query: [String], body: [String])

    private let build: @Sendable () -> Names
    private let built = Mutex<Names?>(nil)

    init(query: @escaping @Sendable () -> Shape, body: @escaping @Sendable () -> Shape?) {
        build = { (query().names, body()?.names ?? []) }
    }

    var query: [String] { names.query }
    var body: [String] { names.body }

    private var names: Names {
        built.withLock { built in
            let names = built ?? build()
            built = names
            return names
        }
    }
}

/// Strict parsing for destructive requests. Unknown fields are rejected, because ignoring a condition would remove more
/// than intended.
extension RouteCall {
    /// The fields that every route accepts. `api_key` is not a condition, and `as_agent` is never ignored.
    static let alwaysAllowed = ["api_key", "as_agent"]

    /// Returns the caller with the viewing namespace from the body's `as_agent` field.
    func caller(_ fields: BodyFields) throws(APIFailure) -> Caller {
        caller.viewing(from: try fields.optionalText("as_agent"))
    }

    /// Like `caller(_:)`, but also claims the `agent_id` of the body or query if the caller has no name. Some clients
    /// identify themselves only that way.
    func claimant(_ fields: BodyFields) throws(APIFailure) -> Caller {
        let inQuery = try query.text("agent_id")
        return try caller(fields).claiming(caller.name == nil ? fields.value("agent_id")?.stringValue ?? inQuery : nil)
    }

    /// Checks that the request has only the fields that its route declares, and returns its body, or an empty body if
    /// none was sent.
    /// - Parameters:
    ///   - alsoInQuery: Fields that some clients send in the query, although the route does not declare them there.
    ///   - alsoInBody: The same for the body.
    ///   - refusesNull: Reject null values. A null is usually an unset variable in the client, and must not mean "match
    ///     everything".
    /// - Throws: A 400 failure that names any other query or body field.
    func strictFields(
        alsoInQuery: [String] = [], alsoInBody: [String] = [], needsBody: Bool = false, refusesNull: Bool = false
    ) throws(APIFailure) -> BodyFields {
        let inQuery = alsoInQuery + fields.query.filter { !alsoInQuery.contains($0) }
        let inBody = fields.body + alsoInBody
        func check(_ key: String, _ known: [String], _ location: String) throws(APIFailure) {
            guard !known.contains(key), !Self.alwaysAllowed.contains(key) else { return }
            let hint = known.isEmpty ? "" : "; valid fields: \(known.joined(separator: ", "))"
            throw .badRequest(
                "unknown field '\(Validation.shortened(key))' in the \(location), so nothing was done\(hint)")
        }
        for key in query.keys where !isPartialOption(key) { try check(key, inQuery, "query") }
        let isBlank = !request.bodyExceedsLimit && (request.body.isEmpty || request.body.elementsEqual("{}".utf8))
        var sent: JSONValue = needsBody || !isBlank ? try JSONBody.json(request) : [:]
        if sent.isNull, !needsBody { sent = [:] }
        for member in sent.objectValue?.members ?? [] {
            try check(member.key, inBody, "body")
            if refusesNull, member.value.isNull {
                throw .badRequest("\(member.key) must not be null: give it a value, or omit it")
            }
            if query.keys.contains(member.key) { throw .badRequest("\(member.key) is in both the query and the body") }
        }
        return try BodyFields(sent)
    }

    func isDryRun(_ fields: BodyFields) throws(APIFailure) -> Bool {
        if let value = try fields.optionalBool("dry_run") { return value }
        return try query.bool("dry_run") ?? false
    }
}

extension Stamped<RemovalReport> {
    /// Returns the count under `name`. A dry run reports 0 there and the count under `would_delete`, so that clients do
    /// not mistake it for a real removal.
    func response(counting name: String, isDryRun: Bool) -> APIResponse {
        let body = JSONValue.object(JSONObject()).adding("deferred", value.deferred.map(JSONValue.string))
        guard isDryRun else { return response(200, body.adding(name, .count(value.count))) }
        let names = value.names?.map { memory -> JSONValue in
            ["id": .string(memory.id), "namespace": .string(memory.namespace), "title": .string(memory.title)]
        }
        let dry = body.adding("dry_run", true).adding("would_delete", .count(value.count))
        return response(200, dry.adding(name, 0).adding("memories", names.map(JSONValue.array)))
    }
}
