import APICodec
import HTTPServer
import JSON
import Operations

/// A request that destroys is refused unless all of it is understood. A condition that was passed over would widen it.
extension RouteCall {
    /// These narrow nothing, or are read on every route.
    private static let everywhere = ["api_key", "as_agent"]

    /// The caller, at the position that the body names.
    func caller(_ fields: BodyFields) throws(APIFailure) -> Caller {
        caller.looking(from: try fields.optionalText("as_agent"))
    }

    /// The same, and under the name `agent_id` if no header gives one, for clients that name themselves only so.
    func claimant(_ fields: BodyFields) throws(APIFailure) -> Caller {
        let inQuery = try query.text("agent_id")
        return try caller(fields).claiming(caller.name == nil ? fields.value("agent_id")?.stringValue ?? inQuery : nil)
    }

    /// The body, or an empty one where none was sent.
    /// - Parameter refusesNull: null is mostly a variable that was not set, and must not stand for "all".
    /// - Throws: 400 naming a field of the query or the body that is not listed.
    func understood(
        query inQuery: [String] = [], body inBody: [String] = [], needsBody: Bool = false, refusesNull: Bool = false
    ) throws(APIFailure) -> BodyFields {
        func check(_ key: String, _ known: [String], _ place: String) throws(APIFailure) {
            guard !known.contains(key), !Self.everywhere.contains(key) else { return }
            let hint = known.isEmpty ? "" : "; it takes \(known.joined(separator: ", "))"
            throw .bad("unknown field '\(Validation.shortened(key))' in the \(place), so nothing was done\(hint)")
        }
        for key in query.keys { try check(key, inQuery, "query") }
        let isBlank = !request.bodyExceedsLimit && (request.body.isEmpty || request.body.elementsEqual("{}".utf8))
        var sent: JSONValue = needsBody || !isBlank ? try JSONBody.json(request) : [:]
        if sent.isNull, !needsBody { sent = [:] }
        for member in sent.objectValue?.members ?? [] {
            try check(member.key, inBody, "body")
            if refusesNull, member.value.isNull {
                throw .bad("\(member.key) is null: give it a value, or leave it out")
            }
            if query.keys.contains(member.key) { throw .bad("\(member.key) is in both the query and the body") }
        }
        return try BodyFields(sent)
    }

    func isDryRun(_ fields: BodyFields) throws(APIFailure) -> Bool {
        if let said = try fields.optionalBool("dry_run") { return said }
        return try query.bool("dry_run") ?? false
    }
}

extension Stamped<Int> {
    /// A dry run says 0 under the usual name, so that no client takes it for done.
    func answer(counting name: String, isDryRun: Bool) -> APIResponse {
        let dry: JSONValue = ["dry_run": true, "would_delete": .count(value)]
        return answer(200, isDryRun ? dry.adding(name, 0) : [name: .count(value)])
    }
}
