import JSON

/// Judges what each client may rely on while it goes from node to node (Terry et al. 1994).
///
/// Functions: `read` and `write` of the register `key`; anything else that answers with a log index counts as a write.
/// The index of a write is where it was decided, that of a read is what the node had applied when it answered.
///
/// The four guarantees are checked by index and again by value, which also finds a node that reports a wrong index. The
/// check by value covers only registers whose writes all differ, and only values whose write has an index.
public enum SessionJudge {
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

    /// Where an operation stands in the order of writes.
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

    /// - Parameter calls: ascending by invocation.
    public static func judge(_ calls: [Call]) -> Judgement {
        var judgement = Judgement("sessions")
        let answered = calls.filter { $0.outcome == .ok }
        var compared: [Guarantee: Int] = [:]
        var sessions: [Int: Session] = [:]
        for call in answered {
            guard let index = call.index else { continue }
            follow(Step(call: call, position: index), &sessions[call.process, default: Session()]) {
                (guarantee, before, isRight) in
                compared[guarantee, default: 0] += 1
                if isRight { return }
                judgement.violated(
                    "\(guarantee.rawValue): the second operation has an older index", by: [before, call])
            }
        }
        let placed = judgeValues(calls, &judgement)
        for guarantee in Guarantee.allCases {
            judgement.need(compared[guarantee] ?? 0, "pair of operations of one client for \(guarantee.rawValue)")
            judgement.fact(guarantee.rawValue.split(separator: " ").joined(separator: "_"), compared[guarantee] ?? 0)
        }
        let nodes = Dictionary(grouping: answered.filter { $0.node != nil }, by: \.process)
            .mapValues { Set($0.compactMap(\.node)).count }
        judgement.fact("sessions", sessions.count)
        judgement.fact("sessions_over_several_nodes", nodes.values.count { $0 > 1 })
        judgement.fact("operations_without_index", answered.count { $0.index == nil })
        judgement.fact("reads_placed_by_value", placed)
        return judgement
    }

    /// Compares a step with the last read and the last write of its session, then takes its place there.
    private static func follow(
        _ step: Step, _ session: inout Session, _ report: (Guarantee, _ before: Call, _ isRight: Bool) -> Void
    ) {
        for before in [session.lastRead, session.lastWrite].compactMap(\.self) {
            // A write makes an index of its own; a read may see the same state again.
            let isRight = step.isRead ? step.position >= before.position : step.position > before.position
            report(Guarantee(before: before.isRead, step.isRead), before.call, isRight)
        }
        if step.isRead { session.lastRead = step } else { session.lastWrite = step }
    }

    /// - Returns: how many reads could be placed.
    private static func judgeValues(_ calls: [Call], _ judgement: inout Judgement) -> Int {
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
                judgement.violated(
                    "\(guarantee.rawValue): by the values of register \(call.key ?? ""), the second operation saw or "
                        + "made an older state", by: [before, call])
            }
        }
        return placed
    }

    /// Where each value of a register was written; nil when values do not tell that.
    private static func positions(_ calls: [Call]) -> [JSONValue: UInt64]? {
        // Before the first write.
        var positions: [JSONValue: UInt64] = [.null: 0]
        var written: Set<JSONValue> = [.null]
        for call in calls where call.function != "read" && call.outcome != .fail {
            guard call.function == "write", written.insert(call.input).inserted else { return nil }
            if call.outcome == .ok, let index = call.index { positions[call.input] = index }
        }
        return positions
    }
}
