import HistoryCheckers
import JSON

/// Runs all checkers that need only a history and no cluster, either right after a run or later from its file.
public struct HistoryJudges: Sendable {
    let workload: any Workload
    let sabotage: Sabotage?

    public init(workload: any Workload, sabotage: Sabotage? = nil) {
        self.workload = workload
        self.sabotage = sabotage
    }

    /// Pairs the events into operations and runs the workload's, the statistics and the availability checkers on them.
    public func judge(_ events: [Event]) -> (judgements: [Judgement], calls: [Call], recoveries: [FaultRecovery]) {
        let calls: [Call]
        do throws(HistoryError) { calls = try Call.pair(events) } catch {
            var judgement = Judgement("history")
            judgement.violated("the history contradicts itself: \(error)")
            return ([judgement], [], [])
        }
        // These nemesis events are observations and markers, not faults.
        let (availability, recoveries) = AvailabilityJudge.judge(events, ignoredKinds: ["status", "leader", "final"])
        var limits = LinearizabilityLimits()
        if sabotage == .tiredSearch { limits.stepsMax = 10 }
        let own = workload.judge(calls, limits: limits)
        return (own + [StatisticsJudge.judge(calls), availability], calls, recoveries)
    }

    /// Checks a history from another harness, which can be assumed to contain only the operations themselves.
    /// - Parameter initialValue: The initial value of the registers, or nil if it is unknown.
    public func judgeForeign(_ history: RunHistory, initialValue: JSONValue? = nil) -> [Judgement] {
        history.judgeForeign { calls in
            guard workload is RegisterWorkload else {
                // A workload's first checker does not need log indices.
                return Array(workload.judge(calls, limits: LinearizabilityLimits()).prefix(1))
            }
            guard let initialValue else { return [RegisterJudge.judgeFromUnknownValue(calls)] }
            return [RegisterJudge.judge(calls, initialValue: initialValue)]
        }
    }
}
