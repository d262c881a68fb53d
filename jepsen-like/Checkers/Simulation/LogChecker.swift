/// Replays the canonical log through the reference model and compares every response with the result.
///
/// It runs in linear time regardless of open operations, because the log shows whether each took effect. It relies on
/// the indexes that nodes report, so it complements the checkers that use no indexes and never replaces them.
///
/// It also checks acknowledged writes, refused attempts, exactly-once execution, and real-time order by index. Both the
/// log and the responses must be correct.
public struct LogChecker {
    /// An attempt that a node refused, and that therefore must never be applied.
    public struct Refused: Hashable, Sendable {
        public var client: UInt32
        public var sequence: UInt32
        public var attempt: UInt32
        public init(client: UInt32, sequence: UInt32, attempt: UInt32) {
            self.client = client
            self.sequence = sequence
            self.attempt = attempt
        }
    }
    private struct RequestID: Hashable {
        var client: UInt32
        var sequence: UInt32
    }

    private let log: [LoggedRequest]
    private let operations: [Operation]
    private var result = CheckerReport()

    /// Checks a history against the canonical log.
    /// - Parameters:
    ///   - history: The clients' operations.
    ///   - log: The command entries, in ascending index order.
    ///   - lastIndex: The last index of the log, including entries that are not commands.
    ///   - limits: The limits of the register machine.
    ///   - refused: The attempts that nodes refused.
    /// - Returns: The violations found.
    public static func check(
        _ history: History, log: [LoggedRequest], lastIndex: UInt64, limits: RegisterLimits,
        refused: Set<Refused> = []
    ) -> CheckerReport {
        var checker = LogChecker(log: log, operations: history.operations)
        checker.replay(limits, lastIndex: lastIndex)
        checker.checkResponses()
        checker.checkAttempts(refused)
        checker.checkRealTime()
        return checker.result
    }

    private init(log: [LoggedRequest], operations: [Operation]) {
        self.log = log
        self.operations = operations
    }

    // MARK: Replay

    private mutating func replay(_ limits: RegisterLimits, lastIndex: UInt64) {
        var model = ReferenceModel(limits: limits)
        let reads = operations.indices.filter { operations[$0].action == .read && operations[$0].end == .ok }
            .sorted { (operations[$0].index, $0) < (operations[$1].index, $1) }
        var next = 0
        for logged in log {
            while next < reads.count, operations[reads[next]].index < logged.index {
                compare(operations[reads[next]], model)
                next += 1
            }
            let outcome = model.apply(logged.request, index: logged.index)
            if outcome != logged.outcome {
                result.addViolation(
                    "replay: \(Self.describe(logged.request)) at index \(logged.index) was decided as \(logged.outcome), "
                        + "the log up to there says \(outcome)")
            }
        }
        for number in reads[next...] {
            if operations[number].index > lastIndex {
                result.addViolation("replay: \(operations[number]) saw beyond the log, which ends at \(lastIndex)")
            }
            compare(operations[number], model)
        }
    }

    private mutating func compare(_ read: Operation, _ model: ReferenceModel) {
        switch model.read(read.key) {
        case .retired:
            if read.status != .retired { result.addViolation("replay: \(read), but the key is retired by then") }
        case .value(let value, let list):
            guard read.status != .done || read.result != value || read.list != list else { return }
            result.addViolation("replay: \(read), but the log up to there makes it \(value), list \(list)")
        }
    }

    // MARK: Responses

    /// Checks that every acknowledged write is in the log with the outcome that the client received (invariant 16).
    private mutating func checkResponses() {
        for operation in operations where operation.action != .read && operation.end == .ok {
            guard let logged = entry(at: operation.index) else {
                result.addViolation("acknowledged write lost: \(operation) is not in the log")
                continue
            }
            let isSame =
                logged.request.client == operation.client && logged.request.sequence == operation.sequence
                && logged.request.action == operation.action && logged.request.key == operation.key
                && logged.request.value == operation.value
            if !isSame {
                result.addViolation(
                    "acknowledged write lost: \(operation), but there stands \(Self.describe(logged.request))")
            } else if logged.outcome.status != operation.status || logged.outcome.value != operation.result {
                result.addViolation("answer differs from the log: \(operation), decided as \(logged.outcome)")
            }
        }
    }

    private func entry(at index: UInt64) -> LoggedRequest? {
        var (low, high) = (0, log.count)
        while low < high {
            let middle = (low + high) / 2
            if log[middle].index < index { low = middle + 1 } else { high = middle }
        }
        return low < log.count && log[low].index == index ? log[low] : nil
    }

    // MARK: Attempts

    /// Checks that each (client, sequence) takes effect at most once, that no refused attempt is in the log, and that
    /// no attempt is logged twice.
    private mutating func checkAttempts(_ refused: Set<Refused>) {
        var decided: [RequestID: UInt64] = [:]
        var copies: [Refused: UInt64] = [:]
        var failed: [RequestID: Int] = [:]
        for (number, operation) in operations.enumerated() where operation.action != .read && operation.end == .fail {
            failed[RequestID(client: operation.client, sequence: operation.sequence)] = number
        }
        for logged in log {
            let request = logged.request
            let name = RequestID(client: request.client, sequence: request.sequence)
            let copy = Refused(client: request.client, sequence: request.sequence, attempt: request.attempt)
            if let first = copies.updateValue(logged.index, forKey: copy) {
                result.addViolation(
                    "one proposal, two entries: \(Self.describe(request)) stands at \(first) and at \(logged.index)")
            }
            if !refused.isEmpty, refused.contains(copy) {
                result.addViolation("refused, yet in the log at \(logged.index): \(Self.describe(request))")
            }
            guard request.action != .open, logged.outcome.isDecided, logged.outcome.index == logged.index
            else { continue }
            if let first = decided.updateValue(logged.index, forKey: name) {
                result.addViolation(
                    "exactly once: \(Self.describe(request)) took effect at \(first) and at \(logged.index)")
            }
            if let number = failed[name] {
                result.addViolation("failed, yet decided at \(logged.index): \(operations[number])")
            }
        }
    }

    // MARK: Real-time order

    private mutating func checkRealTime() {
        var items: [RealTimeSweep.Item] = []
        items.reserveCapacity(operations.count)
        for (number, operation) in operations.enumerated() where operation.isOrdered {
            items.append(
                RealTimeSweep.Item(level: operation.index, isChange: operation.action != .read, operation: number))
        }
        RealTimeSweep.check(items, of: operations) { item, earlier in
            result.addViolation(
                "real time: \(operations[item.operation]), yet before it began "
                    + "\(operations[earlier.operation]) had ended")
        }
    }

    private static func describe(_ request: Request) -> String {
        "client \(request.client) #\(request.sequence) attempt \(request.attempt) session \(request.session) "
            + "\(request.action) key \(request.key) value \(request.value) expected \(request.expected)"
    }
}
