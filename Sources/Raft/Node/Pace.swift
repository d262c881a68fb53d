/// How far in the log each voter lets large writes finish. Only a leader uses it, and it does no I/O.
///
/// **A voter that makes progress becomes level in bounded time, and one that makes none delays no write beyond a
/// second.** For every three bytes that a voter applies, its pace advances by two, so it gains on the others. The pace
/// of a level voter is simply what it has applied. A voter without progress sets no pace, and resumes from the end of
/// the log, so that no write waits for the backlog itself.
///
/// The simulator's scenario `pacing` checks this.
struct Pace {
    /// What the leader knows of a voter at one moment.
    struct Report {
        var stored: LogIndex
        var applied: LogIndex
        /// False while it needs a snapshot or disk space.
        var takesEntries: Bool
        /// How long it has been silent or its log writes have lately taken.
        var delayNanoseconds: UInt64
    }

    private struct Voter {
        var report: Report
        var progressNanoseconds: UInt64
        /// Its pace as an offset in `LogSizes`, or nil while it sets none.
        var offset: Double?
    }

    /// How long a voter may be held up by itself before it sets no pace.
    static let patienceNanoseconds: UInt64 = 1_000_000_000
    /// The same for a voter that responds and only waits for entries. A slow link takes seconds for one message.
    private static let linkPatienceNanoseconds: UInt64 = 8_000_000_000
    /// The part of a voter's rate that new writes get while it catches up.
    private static let share = 2.0 / 3

    private var sizes = LogSizes()
    private var voters: [NodeID: Voter] = [:]

    /// Call it on every node, so that a new leader knows the entries that a voter has yet to apply.
    mutating func recordCommitted(_ entries: [Entry]) {
        guard let first = entries.first, let last = entries.last else { return }
        sizes.append(first.index...last.index, bytes: entries.reduce(0) { $0 + $1.costBytes })
    }

    mutating func forgetVoters() { voters = [:] }

    /// Returns nil if the voter sets no pace.
    func index(of voter: NodeID) -> LogIndex? { voters[voter]?.offset.map(sizes.index(at:)) }

    mutating func record(_ report: Report, of id: NodeID, nowNanoseconds now: UInt64) {
        var voter = voters[id] ?? Voter(report: report, progressNanoseconds: now)
        let earlier = voter.report
        voter.report = report
        let hasApplied = report.applied > earlier.applied
        let hasNewWork = earlier.applied >= earlier.stored && report.stored > earlier.stored
        if hasApplied || hasNewWork || report.applied >= sizes.lastIndex { voter.progressNanoseconds = now }

        let waitsForLink = report.applied >= report.stored && report.delayNanoseconds < Self.patienceNanoseconds / 2
        let patience = waitsForLink ? Self.linkPatienceNanoseconds : Self.patienceNanoseconds
        if !report.takesEntries || now - voter.progressNanoseconds >= patience {
            voter.offset = nil
        } else if hasApplied || voter.offset == nil {
            let applied = sizes.offset(of: report.applied)
            let earned = Self.share * max(0, applied - sizes.offset(of: earlier.applied))
            // What the last step earned beyond the end of the log is not carried over.
            voter.offset = max(applied, min(voter.offset ?? sizes.end, sizes.end) + earned)
        }
        voters[id] = voter
    }
}
