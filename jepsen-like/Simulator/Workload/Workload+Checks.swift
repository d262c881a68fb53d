import Raft
import SimulationCheckers

/// The end-of-run checks, which run every checker over the same history.
///
/// An undecided check does not count as a pass, and no checker substitutes for another.
extension Workload {
    /// Checks the clients' history against itself and against `log`, which holds the entries that the nodes applied.
    public func check(_ log: CanonicalLog) -> CheckerReport {
        var result = CheckerReport()
        for violation in log.violations + violations { result.addViolation(violation) }
        result.add(RegisterChecker.check(history))
        result.add(ListChecker.check(history))
        result.add(
            LogChecker.check(
                history, log: log.requests(), lastIndex: log.lastIndex.rawValue, limits: options.limits,
                refused: refused))
        result.add(SessionChecker.check(history))
        if let slack = options.stalenessSlackNanoseconds {
            result.add(StalenessChecker.check(history, slackNanoseconds: slack))
        }
        return result
    }
}
