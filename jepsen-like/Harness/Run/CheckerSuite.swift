import HistoryCheckers
import JSON

/// Runs all checkers that need only a history and no cluster, either right after a run or later from its file.
public struct CheckerSuite: Sendable {
    let workload: any Workload
    let sabotage: Sabotage?

    public init(workload: any Workload, sabotage: Sabotage? = nil) {
        self.workload = workload
        self.sabotage = sabotage
    }

    /// Pairs the events into operations and runs the workload's, the statistics and the availability checkers on them.
    public func check(_ events: [Event]) -> (judgements: [CheckResult], calls: [Call], recoveries: [FaultRecovery]) {
        let calls: [Call]
        do throws(HistoryError) { calls = try Call.pair(events) } catch {
            var judgement = CheckResult("history", subject: .harness)
            judgement.addViolation("the history contradicts itself: \(error)")
            return ([judgement], [], [])
        }
        // These nemesis events are observations, not faults.
        let observations = ServiceHistory.functions.union(["status", "leader"])
        // A final read waits for its own node, so it says nothing about the cluster's availability.
        let load = events.prefix { $0.process != Event.nemesis || $0.function != "final" }
        let (availability, recoveries) = AvailabilityChecker.check(Array(load), ignoredKinds: observations)
        let service = ServiceHistory(events).map { [ProgressChecker.check($0), HealthChecker.check($0)] } ?? []
        var limits = LinearizabilityLimits()
        if sabotage == .tiredSearch { limits.stepsMax = 10 }
        let own = workload.check(calls, limits: limits)
        return (own + [StatisticsChecker.check(calls), availability] + service, calls, recoveries)
    }

    /// Checks a history from another harness, which can be assumed to contain only the operations themselves.
    /// - Parameter initialValue: The initial value of the registers, or nil if it is unknown.
    public func checkForeign(_ history: RunHistory, initialValue: JSONValue? = nil) -> [CheckResult] {
        history.checkForeign { calls in
            guard workload is RegisterWorkload else {
                // A workload's first checker does not need log indices.
                return Array(workload.check(calls, limits: LinearizabilityLimits()).prefix(1))
            }
            guard let initialValue else { return [RegisterHistoryChecker.checkWithUnknownInitialValue(calls)] }
            return [RegisterHistoryChecker.check(calls, initialValue: initialValue)]
        }
    }
}
