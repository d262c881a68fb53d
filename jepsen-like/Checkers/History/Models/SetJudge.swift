import JSON

/// Judges a set that only grows: what was added stays, and all reads fit one order.
///
/// Functions: `add` with a value that nobody else adds, and `read`, which answers the whole set as an array. Calls with
/// different keys are about different sets. Reads are linearizable.
///
/// An element is *known* from the moment its add was acknowledged or a read that had it ended. A read that begins later
/// and lacks it is wrong; if no later read has it either, the element is lost. There must also be one order of all
/// operations that explains every read, which is decided exactly. A set does not pass unless some element was seen to
/// stay.
public enum SetJudge {
    /// What became of the elements.
    struct Tally {
        var adds = 0
        var acknowledged = 0
        var reads = 0
        /// Known, seen, and never missed since.
        var stable = 0
        /// Missed by a read after they were known, and seen again.
        var stale = 0
        var lost = 0
        /// Acknowledged when no read came any more.
        var neverRead = 0
        /// From being known to the last read that lacked them, of stable and stale ones.
        var staleNanoseconds: [Int64] = []
    }

    /// - Parameter calls: ascending by invocation.
    public static func judge(_ calls: [Call]) -> Judgement {
        var judgement = Judgement("set")
        var tally = Tally()
        let sets = Dictionary(grouping: calls, by: \.key)
        for key in sets.keys.sorted(by: { ($0 ?? "") < ($1 ?? "") }) {
            let violationsBefore = judgement.violationCount
            var history = SetHistory()
            history.takeAdds(sets[key] ?? [], &judgement)
            history.takeReads(sets[key] ?? [], &judgement)
            history.findAbsences()
            history.judgeElements(&judgement, &tally)
            // What is wrong with one element says more than that no order exists.
            if judgement.violationCount == violationsBefore { history.judgeOrder(&judgement) }
        }
        judgement.need(tally.acknowledged, "acknowledged add")
        judgement.need(tally.reads, "successful read")
        judgement.need(tally.stable, "element that was seen to stay")
        judgement.fact("sets", sets.count)
        judgement.fact("adds", tally.adds)
        judgement.fact("acknowledged_adds", tally.acknowledged)
        judgement.fact("reads", tally.reads)
        judgement.fact("stable", tally.stable)
        judgement.fact("stale", tally.stale)
        judgement.fact("lost", tally.lost)
        judgement.fact("never_read", tally.neverRead)
        let latencies = DurationQuantiles(tally.staleNanoseconds)
        judgement.facts.append(
            ("stale_ms", latencies.json(["min": 0, "p50": 50, "p95": 95, "p99": 99, "max": 100])))
        return judgement
    }
}
