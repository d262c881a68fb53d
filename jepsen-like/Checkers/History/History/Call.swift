import JSON

/// One client operation: an invocation paired with its completion, if there is one.
///
/// Events are paired only within one process. An operation that never completes is kept, with an unknown outcome.
public struct Call: Hashable, Sendable {
    /// Whether an operation took effect.
    public enum Outcome: Hashable, Sendable {
        case ok
        /// The operation did not take effect and never will.
        case fail
        /// The operation is indeterminate: it may have taken effect, or may still do so.
        case unknown
    }
    public var process: Int
    public var function: String
    public var key: String?
    /// The value of the invocation.
    public var input: JSONValue
    /// The value of the completion; `null` unless `outcome` is `ok`.
    public var output: JSONValue
    public var outcome: Outcome
    /// `invoked` and `completed` are positions in the history. `completed` is `Int.max` for an unknown outcome, because
    /// the operation may take effect at any later time.
    public var invoked: Int
    public var completed: Int
    public var invokedNanoseconds: Int64
    /// The time of the completion event, including an `info` event; nil if the history ends first.
    public var endedNanoseconds: Int64?
    public var node: String?
    public var error: String?
    /// The log index that the node reported for the operation.
    public var index: UInt64?

    /// The HTTP status of an error response. A history records it as the first word of `error`.
    public var status: Int? { error.flatMap { Int($0.prefix(while: \.isNumber)) } }
    /// Whether the node responded with a 4xx status.
    public var isClientError: Bool { status.map((400..<500).contains) ?? false }
    /// Whether the data or a policy ruled the operation out. Workloads send such operations on purpose.
    public var isExpectedRefusal: Bool {
        outcome == .fail && (error == "mismatch" || [400, 403, 404, 410].contains(status))
    }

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

    /// Creates a call from its invocation. The outcome is unknown until a completion is recorded.
    init(invocation event: Event, at position: Int) {
        self.init(
            process: event.process, function: event.function, key: event.key, input: event.value, outcome: .unknown,
            invoked: position, completed: .max, invokedNanoseconds: event.nanoseconds, node: event.node)
    }

    /// Pairs client invocations with their completions, and returns the calls in invocation order.
    /// - Throws: if a process invokes a second operation before the first completes, or completes one that it never
    ///   invoked. `ForeignCalls` tolerates both, for histories from other harnesses.
    public static func pair(_ events: [Event]) throws(HistoryError) -> [Call] {
        var calls: [Call] = []
        var open: [Int: Int] = [:]
        for (position, event) in events.enumerated() where event.process != Event.nemesis {
            if event.kind == .invoke {
                guard open.updateValue(calls.count, forKey: event.process) == nil else {
                    throw HistoryError(
                        """
                        event \(position): process \(event.process) invokes an operation before its previous one \
                        completed
                        """
                    )
                }
                calls.append(Call(invocation: event, at: position))
                continue
            }
            guard let number = open.removeValue(forKey: event.process) else {
                throw HistoryError(
                    "event \(position): process \(event.process) completes an operation that it never invoked")
            }
            guard calls[number].function == event.function else {
                throw HistoryError(
                    "event \(position): process \(event.process) began \(calls[number].function), not \(event.function)"
                )
            }
            calls[number].complete(with: event, at: position)
        }
        return calls
    }

    mutating func complete(with event: Event, at position: Int) {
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
        completed = position
    }
}

extension Call: CustomStringConvertible {
    /// A one-line summary for reports: process, operation, times and outcome.
    public var description: String {
        var text = "process \(process) \(function)"
        if let key { text += " \(key)" }
        if !input.isNull { text += " \(Call.shortened(input))" }
        if let node { text += " via \(node)" }
        text += " [\(Call.milliseconds(invokedNanoseconds))"
        switch outcome {
        case .ok where output.isNull && !StatisticsChecker.readFunctions.contains(function):
            text += ", \(Call.milliseconds(endedNanoseconds ?? 0)) ms] ok"
        case .ok: text += ", \(Call.milliseconds(endedNanoseconds ?? 0)) ms] = \(Call.shortened(output))"
        case .fail: text += ", \(Call.milliseconds(endedNanoseconds ?? 0)) ms] failed"
        case .unknown: text += " ms, unknown)"
        }
        if let index { text += " at index \(index)" }
        if let error { text += ": \(Call.message(in: error).prefix(120))" }
        return text
    }

    /// Reduces a status and a JSON body, which may be truncated, to the status and the body's `error` text.
    private static func message(in error: String) -> String {
        guard let field = error.firstRange(of: #""error":""#) else { return error }
        let text = error[field.upperBound...].replacing(#"\""#, with: "'").prefix { $0 != "\"" }
        return "\(error.prefix { $0 != " " }) \(text)"
    }

    private static func shortened(_ value: JSONValue) -> String {
        let text = value.words
        guard text.count > 200 else { return text }
        // The beginning of a list of objects says nothing about the one that a finding names.
        let items = value.arrayValue ?? value.objectValue?.members.map(\.value) ?? []
        let isList = !items.isEmpty && items.allSatisfy { $0.objectValue != nil }
        return isList ? "a list of \(items.count)" : text.prefix(197) + "..."
    }

    private static func milliseconds(_ nanoseconds: Int64) -> String {
        let fraction = String(nanoseconds / 1_000 % 1_000)
        return "\(nanoseconds / 1_000_000)." + String(repeating: "0", count: max(0, 3 - fraction.count)) + fraction
    }
}
