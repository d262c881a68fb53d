/// Detects when the apply queue is idle enough that housekeeping is unlikely to delay clients.
struct IdleDetector {
    private static let intervalsMin = 3

    private let intervalNanoseconds: UInt64
    private let entriesMax: UInt64
    private var lastCheckNanoseconds: UInt64?
    /// The entries applied and the time spent applying since the last check.
    private var entries: UInt64 = 0
    private var busyNanoseconds: UInt64 = 0
    private var idleIntervals = 0

    init(_ options: NodeOptions) {
        intervalNanoseconds = options.housekeepingIntervalNanoseconds
        entriesMax = options.idleEntriesMax
    }

    mutating func recordApplied(entries: Int, nanoseconds: UInt64) {
        self.entries += UInt64(entries)
        busyNanoseconds += nanoseconds
    }

    /// Ends the current interval and returns whether the last `intervalsMin` intervals were idle.
    mutating func check(nowNanoseconds now: UInt64) -> Bool {
        // Checks that queued up behind a long operation arrive together and do not count as intervals.
        if let lastCheckNanoseconds, now < lastCheckNanoseconds + intervalNanoseconds / 2 { return false }
        // Check the time as well, because an import or a large deletion has few entries but takes long.
        let isQuiet = entries <= entriesMax && busyNanoseconds <= intervalNanoseconds / 20
        idleIntervals = isQuiet ? idleIntervals + 1 : 0
        lastCheckNanoseconds = now
        entries = 0
        busyNanoseconds = 0
        return idleIntervals >= Self.intervalsMin
    }

    mutating func restart() { idleIntervals = 0 }
}
