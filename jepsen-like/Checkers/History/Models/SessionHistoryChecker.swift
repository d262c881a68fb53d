import JSON

/// Checks the four session guarantees (Terry et al. 1994) for clients that move between nodes.
///
/// The functions are `read` and `write` on the register `key`. Any other call that returns a log index counts as a
/// write. A write reports the index at which it was committed, and a read reports the node's applied index.
///
/// The guarantees are checked by index and again by value, which also detects a node that reports a wrong index. The
/// check by value covers only registers whose writes are all distinct, and only values whose write has an index.
public enum SessionHistoryChecker {
    enum Guarantee: String, CaseIterable {
        case monotonicReads = "monotonic reads"
        case readYourWrites = "read your writes"
        case monotonicWrites = "monotonic writes"
        case writesFollowReads = "writes follow reads"

        init(before isReadBefore: Bool, _ isRead: Bool) {
            switch (isReadBefore, isRead) {
            case (true, true): self = .monotonicReads
            case (false, true): self = .readYourWrites
            case (false, false): self = .monotonicWrites
            case (true, false): self = .writesFollowReads
            }
        }
    }

    /// An operation and its position in the order of writes.
    private struct Step {
        var call: Call
        var position: UInt64
        var isRead: Bool { call.function == "read" }
    }
    private struct Session {
        var lastRead: Step?
        var lastWrite: Step?
    }
    private struct Register: Hashable {
        var process: Int
        var key: String?
    }

    /// Checks the session of each process in the calls, given in invocation order.
    public static func check(_ calls: [Call]) -> CheckResult {
        var result = CheckResult("sessions")
        let succeeded = calls.filter { $0.outcome == .ok }
        var compared: [Guarantee: Int] = [:]
        var sessions: [Int: Session] = [:]
        for call in succeeded {
            guard let index = call.index else { continue }
            follow(Step(call: call, position: index), &sessions[call.process, default: Session()]) {
                (guarantee, before, isRight) in
                compared[guarantee, default: 0] += 1
                if isRight { return }
                result.addViolation(
                    "\(guarantee.rawValue): the second operation has an older index", by: [before, call])
            }
        }
        let placed = checkValues(calls, &result)
        for guarantee in Guarantee.allCases {
            result.requireAny(compared[guarantee] ?? 0, "pair of operations of one client for \(guarantee.rawValue)")
            result.addStatistic(
                guarantee.rawValue.split(separator: " ").joined(separator: "_"), compared[guarantee] ?? 0)
        }
        let nodes = Dictionary(grouping: succeeded.filter { $0.node != nil }, by: \.process)
            .mapValues { Set($0.compactMap(\.node)).count }
        result.addStatistic("sessions", sessions.count)
        result.addStatistic("sessions_over_several_nodes", nodes.values.count { $0 > 1 })
        result.addStatistic("operations_without_index", succeeded.count { $0.index == nil })
        result.addStatistic("reads_placed_by_value", placed)
        return result
    }

    /// Compares a step with the last read and the last write of its session, then records it in the session.
    private static func follow(
        _ step: Step, _ session: inout Session, _ report: (Guarantee, _ before: Call, _ isRight: Bool) -> Void
    ) {
        for before in [session.lastRead, session.lastWrite].compactMap(\.self) {
            // A write must get a new index, whereas a read may observe the same state again.
            let isRight = step.isRead ? step.position >= before.position : step.position > before.position
            report(Guarantee(before: before.isRead, step.isRead), before.call, isRight)
        }
        if step.isRead { session.lastRead = step } else { session.lastWrite = step }
    }

    /// Checks the guarantees by value.
    /// - Returns: the number of reads whose value could be mapped to an index.
    private static func checkValues(_ calls: [Call], _ result: inout CheckResult) -> Int {
        let orders = Dictionary(grouping: calls, by: \.key).compactMapValues(positions)
        var sessions: [Register: Session] = [:]
        var placed = 0
        for call in calls where call.outcome == .ok {
            let isRead = call.function == "read"
            guard let position = orders[call.key]?[isRead ? call.output : call.input] else { continue }
            if isRead { placed += 1 }
            let register = Register(process: call.process, key: call.key)
            follow(Step(call: call, position: position), &sessions[register, default: Session()]) {
                (guarantee, before, isRight) in
                // Two writes have been compared by the same indexes already.
                if isRight || guarantee == .monotonicWrites { return }
                result.addViolation(
                    """
                    \(guarantee.rawValue): the values of register \(call.key ?? "") show that the second operation \
                    read or wrote an older state
                    """,
                    by: [before, call])
            }
        }
        return placed
    }

    /// Returns the log index at which each value of a register was written, or nil if a value does not identify its
    /// write.
    private static func positions(_ calls: [Call]) -> [JSONValue: UInt64]? {
        // Null is the value before the first write.
        var positions: [JSONValue: UInt64] = [.null: 0]
        var written: Set<JSONValue> = [.null]
        for call in calls where call.function != "read" && call.outcome != .fail {
            guard call.function == "write", written.insert(call.input).inserted else { return nil }
            if call.outcome == .ok, let index = call.index { positions[call.input] = index }
        }
        return positions
    }
}
