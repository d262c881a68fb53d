/// Checks that while a connected majority completes its disk writes, patient clients are served and elections are few.
public enum ProgressChecker {
    /// A node's timeout for a write.
    static let gapSecondsMax = 10.0
    static let electionsMax = 3

    /// Checks each fault that names the nodes that must serve.
    public static func check(_ history: ServiceHistory) -> CheckResult {
        var result = CheckResult("progress")
        for fault in history.faults {
            var failures = fault.failures
            for node in fault.serving {
                let times =
                    [fault.time.lowerBound] + history.successes(of: node, in: fault.time) + [fault.time.upperBound]
                let gap = zip(times, times.dropFirst()).map { $1 - $0 }.max() ?? 0
                if gap > gapSecondsMax { failures.append("\(node) served no write for \(Int(gap)) s") }
            }
            let elections = term(at: fault.time.upperBound, history) - term(at: fault.time.lowerBound, history)
            if elections > electionsMax { failures.append("there were \(elections) elections") }
            for failure in failures {
                result.addViolation("during \(fault.kind), \(failure)", events: [fault.position])
            }
        }
        result.addStatistic("faults_checked", history.faults.count)
        result.addStatistic("probes_failed", history.probes.count { !$0.isServed })
        result.requireAny(history.probes.count(where: \.isServed), "probe that was served")
        return result
    }

    private static func term(at time: Double, _ history: ServiceHistory) -> Int {
        history.reports.filter { $0.time <= time }.map(\.term).max() ?? 0
    }
}
