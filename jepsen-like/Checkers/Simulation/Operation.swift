// One client operation, from its invocation to its completion, if the client observed one.
//
// It holds only information available to a client, which includes the indexes and ages that a node reported.

/// The consistency level of a read.
public enum ReadConsistency: UInt8, Sendable, Hashable {
    case linearizable
    /// Also linearizable, but served under the leader lease.
    case lease
    /// Reflects a prefix of the log that is at most as old as the response reports.
    case stale
}

/// One operation in a history, with its arguments, timing and result.
public struct Operation: Sendable {
    /// How an operation completed.
    public enum End: UInt8, Sendable {
        /// It is unknown whether the operation took effect or still will.
        case open
        case ok
        /// The operation did not and will not take effect.
        case fail
    }
    public var client: UInt32
    public var sequence: UInt32
    public var action: Action
    public var consistency: ReadConsistency = .linearizable
    public var key: UInt32
    public var value: UInt32 = 0
    public var expected: UInt32 = 0
    /// The node that received the first attempt.
    public var node: UInt64 = 0

    /// The position among all invocations and completions of the run. Unlike times, these positions are unique.
    public internal(set) var invokedOrder: UInt32 = 0
    public internal(set) var completedOrder = UInt32.max
    public var invokedAtNanoseconds: UInt64 = 0
    public var completedAtNanoseconds: UInt64 = .max

    public var end: End = .open
    public var status: Outcome.Status = .done
    /// The log index at which the operation took effect. For a read, the applied index that it saw.
    public var index: UInt64 = 0
    /// For a read, the register's value. For other operations, `Outcome.value`.
    public var result: UInt32 = 0
    /// For a read, the key's list.
    public var list: [UInt32] = []
    /// For a stale read, the maximum age of the state as reported by the node.
    public var ageNanoseconds: UInt64 = 0

    public init(
        client: UInt32, sequence: UInt32 = 0, action: Action, key: UInt32, value: UInt32 = 0, expected: UInt32 = 0,
        consistency: ReadConsistency = .linearizable, node: UInt64 = 0
    ) {
        self.client = client
        self.sequence = sequence
        self.action = action
        self.key = key
        self.value = value
        self.expected = expected
        self.consistency = consistency
        self.node = node
    }

    public var isStaleRead: Bool { action == .read && consistency == .stale }
    /// Whether the operation succeeded and must fit into the total order, which excludes stale reads.
    var isOrdered: Bool { end == .ok && !isStaleRead }
}

extension Operation: CustomStringConvertible {
    public var description: String {
        var text = "client \(client)"
        if action != .read { text += " #\(sequence)" }
        switch action {
        case .open: text += " open"
        case .write: text += " write key \(key) := \(value)"
        case .compareAndSet: text += " cas key \(key) \(expected) -> \(value)"
        case .append: text += " append key \(key) + \(value)"
        case .read: text += " \(consistency) read key \(key)"
        }
        text += " via n\(node) [\(Operation.milliseconds(invokedAtNanoseconds)), "
        switch end {
        case .open: return text + "open)"
        case .fail: return text + "\(Operation.milliseconds(completedAtNanoseconds))] failed"
        case .ok: text += "\(Operation.milliseconds(completedAtNanoseconds))] "
        }
        if status != .done {
            text += "\(status)"
            if status == .mismatch { text += " (found \(result))" }
        } else if action == .read {
            text += "= \(result), list of \(list.count) ending \(list.suffix(3))"
        } else if action == .append {
            text += "ok, place \(result)"
        } else {
            text += "ok"
        }
        return text + " at index \(index)"
    }

    static func milliseconds(_ nanoseconds: UInt64) -> String {
        let fraction = String(nanoseconds / 1_000 % 1_000)
        let zeros = String(repeating: "0", count: 3 - fraction.count)
        return "\(nanoseconds / 1_000_000).\(zeros)\(fraction) ms"
    }
}
