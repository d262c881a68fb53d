import HistoryCheckers
/// Everything that can be judged from a history alone: after a run, and again from its file.
///
/// None of these judges needs a cluster.
import JSON

public struct HistoryJudges: Sendable {
    let workload: any Workload
    let sabotage: Sabotage?

    public init(workload: any Workload, sabotage: Sabotage? = nil) {
        self.workload = workload
        self.sabotage = sabotage
    }

    public func judge(_ events: [Event]) -> (judgements: [Judgement], calls: [Call], recoveries: [FaultRecovery]) {
        let calls: [Call]
        do throws(HistoryError) { calls = try Call.pair(events) } catch {
            var judgement = Judgement("history")
            judgement.violated("the history contradicts itself: \(error)")
            return ([judgement], [], [])
        }
        // Looks at nodes are no faults.
        let (availability, recoveries) = AvailabilityJudge.judge(events, ignoredKinds: ["status", "leader", "final"])
        var limits = LinearizabilityLimits()
        if sabotage == .tiredSearch { limits.stepsMax = 10 }
        let own = workload.judge(calls, limits: limits)
        return (own + [StatisticsJudge.judge(calls), availability], calls, recoveries)
    }

    /// Judges what another harness wrote: nothing in it can be expected but the operations themselves.
    /// - Parameter initialValue: what registers held at first; nil when nobody says.
    public func judgeForeign(_ history: RunHistory, initialValue: JSONValue? = nil) -> [Judgement] {
        history.judgeForeign { calls in
            guard workload is RegisterWorkload else {
                // The first judge of a workload needs no log indexes.
                return Array(workload.judge(calls, limits: LinearizabilityLimits()).prefix(1))
            }
            guard let initialValue else { return [RegisterJudge.judgeFromUnknownValue(calls)] }
            return [RegisterJudge.judge(calls, initialValue: initialValue)]
        }
    }
}
