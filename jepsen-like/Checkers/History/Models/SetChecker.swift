import JSON

/// Checks a grow-only set: no added element is lost, and all reads are consistent with one order.
///
/// `add` takes a unique value, and `read` returns the whole set as an array. Each key is a separate set. Reads are
/// linearizable.
///
/// An element is *known* once its add is acknowledged or a read that contains it completes. A read that is invoked
/// later and lacks it is stale; if no later read contains it either, the element is lost. One order of all operations
/// must also explain every read, which is decided exactly. A history does not pass unless at least one element was
/// observed to be stable.
public enum SetChecker {
    /// Counts of the operations, and of the elements by final status.
    struct Tally {
        var adds = 0
        var acknowledged = 0
        var reads = 0
        /// Elements that were known, were read, and were never missing afterwards.
        var stable = 0
        /// Elements that were missing from a read after they were known, and then reappeared.
        var stale = 0
        var lost = 0
        /// Elements that were acknowledged too late for any read to observe them.
        var neverRead = 0
        /// For each stable or stale element, the time from becoming known to the last read that lacked it.
        var staleNanoseconds: [Int64] = []
    }

    /// Checks each set in the calls, given in invocation order, for lost, stale and phantom elements.
    public static func check(_ calls: [Call]) -> CheckResult {
        var result = CheckResult("set")
        var tally = Tally()
        let sets = Dictionary(grouping: calls, by: \.key)
        for key in sets.keys.sorted(by: { ($0 ?? "") < ($1 ?? "") }) {
            let violationsBefore = result.violationCount
            var history = SetHistory()
            history.recordAdds(sets[key] ?? [], &result)
            history.recordReads(sets[key] ?? [], &result)
            history.findAbsences()
            history.checkElements(&result, &tally)
            // Check the order only if no element has a violation, because those findings are more specific.
            if result.violationCount == violationsBefore { history.checkOrder(&result) }
        }
        result.requireAny(tally.acknowledged, "acknowledged add")
        result.requireAny(tally.reads, "successful read")
        result.requireAny(tally.stable, "stable element")
        result.addStatistic("sets", sets.count)
        result.addStatistic("adds", tally.adds)
        result.addStatistic("acknowledged_adds", tally.acknowledged)
        result.addStatistic("reads", tally.reads)
        result.addStatistic("stable", tally.stable)
        result.addStatistic("stale", tally.stale)
        result.addStatistic("lost", tally.lost)
        result.addStatistic("never_read", tally.neverRead)
        let latencies = DurationQuantiles(tally.staleNanoseconds)
        result.statistics.append(
            ("stale_ms", latencies.json(["min": 0, "p50": 50, "p95": 95, "p99": 99, "max": 100])))
        return result
    }
}
