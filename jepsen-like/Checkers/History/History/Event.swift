import JSON

/// One line of a history: the invocation or completion of an operation by a client or by the nemesis (fault injector).
///
/// An unknown outcome is never resolved later: an `info` event is final.
public struct Event: Hashable, Sendable {
    /// Jepsen's four event types.
    public enum Kind: String, Sendable {
        /// The operation was invoked. The time is taken before the first byte is sent.
        case invoke
        /// The operation took effect. The time is taken after the response was read.
        case ok
        /// The operation definitely did not take effect and never will.
        case fail
        /// The outcome is unknown. Nemesis events also have this type.
        case info
    }
    /// The process number of the nemesis (fault injector).
    public static let nemesis = -1

    /// The client process. A process runs one operation at a time and none after an unknown outcome; its worker then
    /// continues under a new process number.
    public var process: Int
    /// The time of the event, on a monotonic clock shared by the whole run.
    public var nanoseconds: Int64
    public var kind: Kind
    /// The operation's name, such as `read`, `write`, `cas`, `txn` or `add`. The workload defines its meaning.
    public var function: String
    /// The object that the operation targets, if objects are checked independently; otherwise nil.
    public var key: String?
    /// The request for `invoke`, or the response for `ok`.
    public var value: JSONValue
    /// The name of the node that received the request.
    public var node: String?
    /// The reason for a failure or an unknown outcome.
    public var error: String?
    /// The log index that the node reported for the operation.
    public var index: UInt64?

    public init(
        process: Int, nanoseconds: Int64, kind: Kind, function: String, key: String? = nil, value: JSONValue = .null,
        node: String? = nil, error: String? = nil, index: UInt64? = nil
    ) {
        self.process = process
        self.nanoseconds = nanoseconds
        self.kind = kind
        self.function = function
        self.key = key
        self.value = value
        self.node = node
        self.error = error
        self.index = index
    }

    /// - Parameter number: the position of the event in its history.
    func json(number: Int) -> JSONValue {
        var object: [(String, JSONValue)] = [
            ("i", .integer(Int64(number))),
            ("p", process == Event.nemesis ? .string("nemesis") : .integer(Int64(process))),
            ("t", .integer(nanoseconds)), ("type", .string(kind.rawValue)), ("f", .string(function)), ("v", value),
        ]
        if let key { object.append(("key", .string(key))) }
        if let node { object.append(("node", .string(node))) }
        if let error { object.append(("err", .string(error))) }
        if let index { object.append(("idx", .integer(Int64(clamping: index)))) }
        return .object(JSONObject(object))
    }

    /// - Throws: an error that names the missing or invalid field.
    init(_ json: JSONValue) throws(HistoryError) {
        switch json["p"] {
        case .integer(let number): process = Int(number)
        case .string("nemesis"): process = Event.nemesis
        default: throw HistoryError("p must be a process number or \"nemesis\"")
        }
        guard let nanoseconds = json["t"]?.integerValue else { throw HistoryError("t must be a time in nanoseconds") }
        guard let kind = json["type"]?.stringValue.flatMap(Kind.init) else {
            throw HistoryError("type must be invoke, ok, fail or info")
        }
        guard let function = json["f"]?.stringValue else { throw HistoryError("f must be the name of an operation") }
        self.nanoseconds = Int64(nanoseconds)
        self.kind = kind
        self.function = function
        value = json["v"] ?? .null
        key = json["key"]?.stringValue
        node = json["node"]?.stringValue
        error = json["err"]?.stringValue
        index = json["idx"]?.integerValue.flatMap { UInt64(exactly: $0) }
    }
}

/// An error for a history that cannot be parsed or whose events cannot be paired.
public struct HistoryError: Error, Hashable, Sendable, CustomStringConvertible {
    public var description: String
    public init(_ description: String) { self.description = description }
}
