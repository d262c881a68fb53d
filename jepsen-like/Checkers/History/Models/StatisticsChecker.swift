import JSON

/// Checks that a history has enough successful and varied operations to be meaningful.
///
/// A run is inconclusive if a function never succeeds, if it has only reads, only writes or a single key, or if one
/// process has two concurrent operations. A completion before its invocation is a violation. The checker examines the
/// outcomes of operations, not their values.
public enum StatisticsChecker {
    /// The read-only functions. Receiving a webhook counts as a read.
    public static let readFunctions: Set<String> = [
        "read", "get", "list", "look", "search", "recall", "final", "follow", "history", "progress", "scan",
        "get-links", "get-policy", "get-approved", "list-tried", "list-held", "list-approved",
        WebhookChecker.eventFunction,
    ]

    /// Checks the mix of operations and the timestamps of the calls, given in invocation order.
    public static func check(_ calls: [Call], readFunctions: Set<String> = readFunctions) -> CheckResult {
        var result = CheckResult("statistics", subject: .harness)
        let functions = Dictionary(grouping: calls, by: \.function)
        for (function, calls) in functions.sorted(by: { $0.key < $1.key })
        where !calls.contains(where: { $0.outcome == .ok }) {
            result.markUnknown("none of \(calls.count) calls of \(function) succeeded", about: Array(calls.prefix(3)))
        }
        var (reads, changes) = (0, 0)
        for call in calls where call.outcome == .ok {
            let kinds = kinds(call, readFunctions)
            reads += kinds.reads ? 1 : 0
            changes += kinds.changes ? 1 : 0
        }
        result.requireAny(reads, "successful read")
        result.requireAny(changes, "successful change")
        let keys = Set(calls.compactMap(\.key))
        if keys.count == 1 { result.markUnknown("all operations that have a key use the same key") }
        checkProcesses(calls, &result)
        checkTimestamps(calls, &result)

        result.addStatistic("calls", calls.count)
        result.addStatistic("reads", reads)
        result.addStatistic("changes", changes)
        result.addStatistic("keys", keys.count)
        result.addStatistic("processes", Set(calls.map(\.process)).count)
        return result
    }

    /// Classifies a call as a read, a write or both. A transaction is a list of `[function, key, value]`
    /// micro-operations, in which `r` is a read.
    private static func kinds(_ call: Call, _ readFunctions: Set<String>) -> (reads: Bool, changes: Bool) {
        guard call.function == "txn" else {
            let isRead = readFunctions.contains(call.function)
            return (isRead, !isRead)
        }
        let steps = (call.input.arrayValue ?? []).compactMap { $0.arrayValue?.first?.stringValue }
        let isRead = { (step: String) in step == "r" || readFunctions.contains(step) }
        return (steps.contains(where: isRead), !steps.allSatisfy(isRead))
    }

    /// Checks that each process runs one operation at a time and none after an unknown outcome. Checkers that use
    /// process order rely on this.
    private static func checkProcesses(_ calls: [Call], _ result: inout CheckResult) {
        var last: [Int: Call] = [:]
        for call in calls {
            guard let before = last.updateValue(call, forKey: call.process), before.completed > call.invoked else {
                continue
            }
            result.markUnknown(
                before.outcome == .unknown
                    ? "process \(call.process) continued after an operation of unknown outcome"
                    : "process \(call.process) had two operations at the same time", about: [before, call])
        }
    }

    private static func checkTimestamps(_ calls: [Call], _ result: inout CheckResult) {
        for call in calls {
            if call.completed <= call.invoked || call.endedNanoseconds ?? .max < call.invokedNanoseconds {
                result.addViolation("an operation completed before it was invoked", by: [call])
            }
        }
    }
}
