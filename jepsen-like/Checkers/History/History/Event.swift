import JSON

/// One line of a history: something a client (or the fault injector) began, or how it ended.
///
/// An unknown outcome never becomes known: `info` stays `info`.
public struct Event: Hashable, Sendable {
    public enum Kind: String, Sendable {
        /// Asked for; stamped before the first byte leaves.
        case invoke
        /// It happened; stamped after the answer was read.
        case ok
        /// It certainly did not happen and will not.
        case fail
        /// Nobody knows. What the fault injector does is `info` as well.
        case info
    }
    /// The process of the fault injector.
    public static let nemesis = -1

    /// Who. A process has one operation at a time, and none after one whose end is unknown: its worker goes on under a
    /// new number.
    public var process: Int
    /// One monotonic clock for all events of a run.
    public var nanoseconds: Int64
    public var kind: Kind
    /// `read`, `write`, `cas`, `txn`, `add` …; the workload says what they mean.
    public var function: String
    /// Of an operation on one thing that is judged by itself; nil for the others.
    public var key: String?
    /// `invoke`: what was asked for. `ok`: what was answered.
    public var value: JSONValue
    /// Name of the node that was asked.
    public var node: String?
    /// Why it failed, or is unknown.
    public var error: String?
    /// The log index that the node says it was decided at.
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

    /// - Parameter number: place of the event in its history.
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

    /// - Throws: the name of the field that is missing or wrong.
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

/// Why a history cannot be read.
public struct HistoryError: Error, Hashable, Sendable, CustomStringConvertible {
    public var description: String
    public init(_ description: String) { self.description = description }
}
