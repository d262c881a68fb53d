/// Checks stale reads against the age that they report. A read must include every write that was acknowledged longer
/// ago than that age.
///
/// The comparison uses the simulation's true time. Use this checker only where the reported ages are guaranteed.
public enum StalenessChecker {
    /// Checks all stale reads. `slackNanoseconds` is added to each reported age to allow for clock drift and message
    /// delay.
    public static func check(_ history: History, slackNanoseconds: UInt64) -> CheckerReport {
        var result = CheckerReport()
        let operations = history.operations
        let acknowledged = operations.indices.filter { operations[$0].isOrdered && operations[$0].action != .read }
            .sorted { operations[$0].completedAtNanoseconds < operations[$1].completedAtNanoseconds }
        // `highest[n]` is the write with the highest index among the first n + 1, so each read needs only one binary
        // search.
        var highest: [Int] = []
        for number in acknowledged {
            let last = highest.last ?? number
            highest.append(operations[number].index > operations[last].index ? number : last)
        }
        for read in operations where read.isStaleRead && read.end == .ok {
            let allowed = read.ageNanoseconds.addingReportingOverflow(slackNanoseconds)
            guard !allowed.overflow, read.completedAtNanoseconds > allowed.partialValue else { continue }
            let limit = read.completedAtNanoseconds - allowed.partialValue
            var (low, high) = (0, acknowledged.count)
            while low < high {
                let middle = (low + high) / 2
                let isBefore = operations[acknowledged[middle]].completedAtNanoseconds < limit
                if isBefore { low = middle + 1 } else { high = middle }
            }
            guard low > 0, operations[highest[low - 1]].index > read.index else { continue }
            result.addViolation(
                "staleness: \(read) says it is at most \(Operation.milliseconds(read.ageNanoseconds)) old, "
                    + "but misses \(operations[highest[low - 1]])")
        }
        return result
    }
}
