/// Decides from the reported free space whether a node accepts new entries, using a low and a resume watermark.
///
/// A log on a full disk cannot even persist a vote, so the node rejects new entries well before that. Votes,
/// truncations and entries already accepted are still written to the preallocated segments. The gap between the two
/// watermarks prevents flapping. This type does no I/O.
struct DiskSpaceMonitor: Hashable, Sendable {
    let lowMarkBytes: UInt64
    let resumeMarkBytes: UInt64
    private(set) var isLow = false

    init(options: LogOptions) {
        self.lowMarkBytes = options.lowMarkBytes
        self.resumeMarkBytes = max(options.lowMarkBytes, options.resumeMarkBytes)
    }

    /// Updates the state from a new measurement.
    ///
    /// - Parameters:
    ///   - freeBytes: the free space, or nil if unknown. In that case the other two parameters decide.
    ///   - sparesReady: whether all spare and reserve segments are allocated.
    ///   - spareRefused: whether allocating a segment has just failed for lack of space.
    /// - Returns: the new value of `isLow`, or nil if it did not change.
    mutating func observe(freeBytes: UInt64?, sparesReady: Bool, spareRefused: Bool) -> Bool? {
        let free = freeBytes ?? UInt64.max
        let next =
            isLow ? !(free >= resumeMarkBytes && sparesReady) || spareRefused : free < lowMarkBytes || spareRefused
        guard next != isLow else { return nil }
        isLow = next
        return next
    }

    /// Returns whether a spare segment file may be preallocated. While space is low, that waits until the resume
    /// watermark is reached.
    func mayPrepareSpare(freeBytes: UInt64?) -> Bool {
        guard isLow else { return true }
        // If the free space is unknown, the only test is to try. A failed allocation is harmless.
        return (freeBytes ?? UInt64.max) >= resumeMarkBytes
    }
}
