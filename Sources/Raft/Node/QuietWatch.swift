/// Whether the apply lane has had so little to do that housekeeping is unlikely to be in anybody's way.
struct QuietWatch {
    private static let intervalsMin = 3

    private let intervalNanoseconds: UInt64
    private let entriesMax: UInt64
    private var lookedNanoseconds: UInt64?
    /// Both count since the last look.
    private var entries: UInt64 = 0
    private var busyNanoseconds: UInt64 = 0
    private var quietIntervals = 0

    init(_ options: NodeOptions) {
        intervalNanoseconds = options.tidyIntervalNanoseconds
        entriesMax = options.quietEntriesMax
    }

    mutating func noteApplied(entries: Int, nanoseconds: UInt64) {
        self.entries += UInt64(entries)
        busyNanoseconds += nanoseconds
    }

    /// Ends an interval, and says whether it and those before it were quiet.
    mutating func look(nowNanoseconds now: UInt64) -> Bool {
        // Looks that have queued up behind long work are no intervals.
        if let lookedNanoseconds, now < lookedNanoseconds + intervalNanoseconds / 2 { return false }
        // An import or a large removal is few entries, but long ones.
        let isQuiet = entries <= entriesMax && busyNanoseconds <= intervalNanoseconds / 20
        quietIntervals = isQuiet ? quietIntervals + 1 : 0
        lookedNanoseconds = now
        entries = 0
        busyNanoseconds = 0
        return quietIntervals >= Self.intervalsMin
    }

    mutating func restart() { quietIntervals = 0 }
}
