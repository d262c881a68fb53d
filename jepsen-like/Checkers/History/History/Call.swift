import JSON

/// An operation as a whole: an invocation and its end, if that was seen.
///
/// Events are paired only within one process. An operation without an end is kept.
public struct Call: Hashable, Sendable {
    public enum Outcome: Hashable, Sendable {
        case ok
        /// It did not and will not happen.
        case fail
        /// It may have happened, or may happen still.
        case unknown
    }
    public var process: Int
    public var function: String
    public var key: String?
    /// What was asked for.
    public var input: JSONValue
    /// What was answered; `null` unless `outcome` is `ok`.
    public var output: JSONValue
    public var outcome: Outcome
    /// Places in the history. `completed` is `Int.max` for an unknown outcome: it may take effect at any later time.
    public var invoked: Int
    public var completed: Int
    public var invokedNanoseconds: Int64
    /// When its end, known or not, was noted; nil when the history ends before.
    public var endedNanoseconds: Int64?
    public var node: String?
    public var error: String?
    /// The log index that the node says it was decided at.
    public var index: UInt64?

    public init(
        process: Int, function: String, key: String? = nil, input: JSONValue = .null, output: JSONValue = .null,
        outcome: Outcome, invoked: Int, completed: Int, invokedNanoseconds: Int64 = 0, endedNanoseconds: Int64? = nil,
        node: String? = nil, error: String? = nil, index: UInt64? = nil
    ) {
        self.process = process
        self.function = function
        self.key = key
        self.input = input
        self.output = output
        self.outcome = outcome
        self.invoked = invoked
        self.completed = outcome == .unknown ? Int.max : completed
        self.invokedNanoseconds = invokedNanoseconds
        self.endedNanoseconds = endedNanoseconds
        self.node = node
        self.error = error
        self.index = index
    }

    /// One that has begun, and of whose end nothing is known yet.
    init(begun event: Event, at place: Int) {
        self.init(
            process: event.process, function: event.function, key: event.key, input: event.value, outcome: .unknown,
            invoked: place, completed: .max, invokedNanoseconds: event.nanoseconds, node: event.node)
    }

    /// The calls of clients, ascending by invocation.
    /// - Throws: when a process begins a second operation before the first has ended, or ends one it never began. For
    /// histories of others, see `ForeignCalls`.
    public static func pair(_ events: [Event]) throws(HistoryError) -> [Call] {
        var calls: [Call] = []
        var open: [Int: Int] = [:]
        for (place, event) in events.enumerated() where event.process != Event.nemesis {
            if event.kind == .invoke {
                guard open.updateValue(calls.count, forKey: event.process) == nil else {
                    throw HistoryError(
                        "event \(place): process \(event.process) begins before its last operation ended")
                }
                calls.append(Call(begun: event, at: place))
                continue
            }
            guard let number = open.removeValue(forKey: event.process) else {
                throw HistoryError("event \(place): process \(event.process) ends an operation that it never began")
            }
            guard calls[number].function == event.function else {
                throw HistoryError(
                    "event \(place): process \(event.process) began \(calls[number].function), not \(event.function)")
            }
            calls[number].end(with: event, at: place)
        }
        return calls
    }

    mutating func end(with event: Event, at place: Int) {
        endedNanoseconds = event.nanoseconds
        error = event.error
        node = event.node ?? node
        index = event.index
        switch event.kind {
        case .invoke, .info: return
        case .ok:
            outcome = .ok
            output = event.value
        case .fail: outcome = .fail
        }
        completed = place
    }
}

extension Call: CustomStringConvertible {
    /// One line for people: who, what, when, and how it ended.
    public var description: String {
        var text = "process \(process) \(function)"
        if let key { text += " \(key)" }
        if !input.isNull { text += " \(Call.shortened(input))" }
        if let node { text += " via \(node)" }
        text += " [\(Call.milliseconds(invokedNanoseconds))"
        switch outcome {
        case .ok: text += ", \(Call.milliseconds(endedNanoseconds ?? 0)) ms] = \(Call.shortened(output))"
        case .fail: text += ", \(Call.milliseconds(endedNanoseconds ?? 0)) ms] failed"
        case .unknown: text += " ms, unknown)"
        }
        if let index { text += " at index \(index)" }
        if let error { text += ": \(error.prefix(120))" }
        return text
    }

    private static func shortened(_ value: JSONValue) -> String {
        let text = value.text
        return text.count <= 200 ? text : text.prefix(197) + "..."
    }

    private static func milliseconds(_ nanoseconds: Int64) -> String {
        let fraction = String(nanoseconds / 1_000 % 1_000)
        return "\(nanoseconds / 1_000_000)." + String(repeating: "0", count: max(0, 3 - fraction.count)) + fraction
    }
}
