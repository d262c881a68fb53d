import APICodec
import HTTPServer
import JSON
import Operations

/// Typed access to the body of a membership request under `/cluster/v1`.
///
/// An invalid field gets a 400 that states its name, the allowed values and the actual value. Unknown fields are
/// rejected, so that a typo cannot silently drop part of a membership change.
struct ClusterBody {
    static let waitMillisecondsMax: UInt64 = 600_000
    /// The largest node id. It leaves enough headroom that a next id always exists.
    static let idMax: UInt64 = 1 << 62

    private let object: JSONObject
    /// The object's JSON path for error messages: empty at the root, or for example `add[0].` when nested.
    private let pathPrefix: String
    private var known: Set<String> = []

    /// - Parameter isRequired: If false, a missing body is treated as an empty object.
    init(_ request: APIRequest, isRequired: Bool) throws(APIFailure) {
        let bytesMax = APIRequest.bodyBytesMax
        pathPrefix = ""
        guard isRequired || !request.body.isEmpty || request.bodyExceedsLimit else {
            object = JSONObject()
            return
        }
        guard !request.bodyExceedsLimit, request.body.count <= bytesMax else {
            throw .error(413, "the body exceeds \(bytesMax) bytes")
        }
        guard let text = WrittenText.utf8(request.body) else { throw .badRequest("the body is \(WrittenText.notUTF8)") }
        let value: JSONValue
        do throws(JSONError) { value = try JSONValue.parse(text) } catch {
            throw .badRequest("the body is not valid JSON: \(error.description)")
        }
        if let problem = CombiningMarks.problem(in: value, named: "the body") { throw .badRequest(problem) }
        guard case .object(let object) = value else {
            throw .badRequest("the body must be a JSON object (got \(value.kindName))")
        }
        self.object = object
    }

    private init(_ object: JSONObject, pathPrefix: String) {
        self.object = object
        self.pathPrefix = pathPrefix
    }

    /// Checks that the body has no fields other than those read so far.
    /// - Throws: A 400 failure that names the first unknown field.
    func rejectUnknownFields() throws(APIFailure) {
        for member in object.members where !known.contains(member.key) {
            let fields = known.sorted().joined(separator: ", ")
            throw .badRequest(
                "\(pathPrefix)\(Validation.shortened(member.key)): unknown field; valid fields: \(fields)")
        }
    }

    // MARK: Fields

    mutating func id(_ key: String) throws(APIFailure) -> UInt64? {
        guard let value = present(key) else { return nil }
        return try Self.id(value, "\(pathPrefix)\(key)")
    }

    mutating func ids(_ key: String) throws(APIFailure) -> [UInt64] {
        var ids: [UInt64] = []
        for (index, value) in try array(key).enumerated() {
            ids.append(try Self.id(value, "\(pathPrefix)\(key)[\(index)]"))
        }
        return ids
    }

    mutating func objects(_ key: String) throws(APIFailure) -> [ClusterBody] {
        var bodies: [ClusterBody] = []
        for (index, value) in try array(key).enumerated() {
            let path = "\(pathPrefix)\(key)[\(index)]"
            guard case .object(let object) = value else {
                throw .badRequest("\(path): must be an object (got \(value.kindName))")
            }
            bodies.append(ClusterBody(object, pathPrefix: path + "."))
        }
        return bodies
    }

    /// Reads a required host:port address, which the other nodes will connect to.
    mutating func address(_ key: String) throws(APIFailure) -> String {
        guard let value = present(key) else {
            throw .badRequest("\(pathPrefix)\(key): is missing; it must be host:port")
        }
        guard case .string(let text) = value else {
            throw .badRequest("\(pathPrefix)\(key): must be host:port as a string (got \(value.kindName))")
        }
        do throws(PeerAddressError) {
            let address = try PeerAddress(parsing: text)
            return "\(address)"
        } catch {
            throw .badRequest("\(pathPrefix)\(key): \(error)")
        }
    }

    mutating func priority(_ key: String) throws(APIFailure) -> UInt8? {
        guard let value = present(key) else { return nil }
        return try Self.priority(value, "\(pathPrefix)\(key)")
    }

    /// Reads an object that maps node ids to priorities.
    mutating func priorities(_ key: String) throws(APIFailure) -> [MembershipPlan.Priority] {
        guard let value = present(key) else { return [] }
        guard case .object(let object) = value else {
            throw .badRequest(
                "\(pathPrefix)\(key): must be an object that maps node ids to priorities (got \(value.kindName))")
        }
        var result: [MembershipPlan.Priority] = []
        for member in object.members {
            let path = "\(pathPrefix)\(key).\(Validation.shortened(member.key))"
            guard let id = UInt64(member.key), (1...Self.idMax).contains(id) else {
                throw .badRequest("\(path): the key must be a node id from 1 to \(Self.idMax)")
            }
            result.append(MembershipPlan.Priority(id: id, priority: try Self.priority(member.value, path)))
        }
        return try Self.bounded(result, "\(pathPrefix)\(key)").sorted { $0.id < $1.id }
    }

    mutating func text(_ key: String) throws(APIFailure) -> String? {
        guard let value = present(key) else { return nil }
        guard case .string(let text) = value else {
            throw .badRequest("\(pathPrefix)\(key): must be a string (got \(value.kindName))")
        }
        return text
    }

    mutating func flag(_ key: String) throws(APIFailure) -> Bool {
        guard let value = present(key) else { return false }
        guard case .bool(let flag) = value else {
            throw .badRequest("\(pathPrefix)\(key): must be true or false (got \(value.kindName))")
        }
        return flag
    }

    /// Reads `wait_ms`, the time that the caller will wait for the change to finish.
    mutating func waitMilliseconds(default fallback: Int) throws(APIFailure) -> Int {
        guard let value = present("wait_ms") else { return fallback }
        guard let number = Self.unsigned(value), number <= Self.waitMillisecondsMax else {
            throw .badRequest(
                """
                \(pathPrefix)wait_ms: must be a whole number from 0 to \(Self.waitMillisecondsMax) (got \
                \(Self.shown(value)))
                """
            )
        }
        return Int(number)
    }

    static func pathID(_ text: String) throws(APIFailure) -> UInt64 {
        let isNumber = text.utf8.allSatisfy { $0 >= UInt8(ascii: "0") && $0 <= UInt8(ascii: "9") }
        guard isNumber, let id = UInt64(text), (1...idMax).contains(id) else {
            throw .badRequest("id: must be a node id from 1 to \(idMax) (got '\(Validation.shortened(text))')")
        }
        return id
    }

    // MARK: Helpers

    /// Marks the key as known and returns its value, or nil if it is absent or null.
    private mutating func present(_ key: String) -> JSONValue? {
        known.insert(key)
        guard let value = object[key], !value.isNull else { return nil }
        return value
    }

    private mutating func array(_ key: String) throws(APIFailure) -> [JSONValue] {
        guard let value = present(key) else { return [] }
        guard case .array(let values) = value else {
            throw .badRequest("\(pathPrefix)\(key): must be an array (got \(value.kindName))")
        }
        return try Self.bounded(values, "\(pathPrefix)\(key)")
    }

    private static func bounded<Element>(_ values: [Element], _ path: String) throws(APIFailure) -> [Element] {
        guard values.count <= MembershipPlan.membersMax else {
            throw .badRequest("\(path): \(values.count) items, the limit is \(MembershipPlan.membersMax)")
        }
        return values
    }

    private static func id(_ value: JSONValue, _ path: String) throws(APIFailure) -> UInt64 {
        guard let id = unsigned(value), (1...idMax).contains(id) else {
            throw .badRequest("\(path): must be a node id from 1 to \(idMax) (got \(shown(value)))")
        }
        return id
    }

    private static func priority(_ value: JSONValue, _ path: String) throws(APIFailure) -> UInt8 {
        guard let number = unsigned(value), let priority = UInt8(exactly: number) else {
            throw .badRequest("\(path): must be a whole number from 0 to 255 (got \(shown(value)))")
        }
        return priority
    }

    private static func unsigned(_ value: JSONValue) -> UInt64? {
        switch value {
        case .integer(let number): UInt64(exactly: number)
        case .unsigned(let number): number
        case .null, .bool, .double, .string, .array, .object: nil
        }
    }

    private static func shown(_ value: JSONValue) -> String {
        switch value {
        case .bool, .integer, .unsigned, .double: value.text
        case .null, .string, .array, .object: value.kindName
        }
    }
}
