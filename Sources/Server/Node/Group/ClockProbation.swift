import Raft

/// The period for which a node distrusts its wall clock after a jump or a long downtime, saved in the file
/// `clock-probation`.
///
/// A node that starts on demand often runs for less than one probation, so the wait has to continue across restarts.
/// The time between two runs counts, unless the clock went back, or ahead by more than a week.
///
/// A node on probation answers no clock comparison. Unless a majority of others settles the time, it collects nothing,
/// and its time depends on the cause:
/// - After a start more than a week later, it uses its own clock. Storing the title of an expired memory archives that
///   memory, as always.
/// - After a start behind the agreed time, it uses the agreed time.
/// - After a jump, it uses the time from before the jump, but counts a TTL from the later of the two clocks. A memory
///   that has expired only by the later clock still reserves its title.
struct ClockProbation: Equatable, Sendable {
    static let nanoseconds: Int64 = 600 * 1_000_000_000
    /// A longer apparent downtime could equally be caused by a wrong clock.
    private static let downtimeNanosecondsMax: Int64 = 7 * 86_400 * 1_000_000_000
    private static let fileName = "clock-probation"

    /// The time that a majority of the nodes last agreed on. A newer agreement makes this record obsolete.
    var agreed: Int64
    /// The wall-clock time at which `remainingNanoseconds` was measured.
    var wall: Int64
    var remainingNanoseconds: UInt64

    /// The length of the probation of a node that starts with this wall clock; 0 if the clock is plausible.
    static func remaining(atStart wall: Int64, agreed: Int64, saved: ClockProbation?) -> UInt64 {
        guard !follows(wall, agreed) else { return 0 }
        guard let saved, saved.agreed == agreed else { return UInt64(nanoseconds) }
        let remaining = min(saved.remainingNanoseconds, UInt64(nanoseconds))
        // After another long downtime, only the node's uptime counts. If the clock went back, the probation restarts.
        guard follows(wall, saved.wall) else { return wall > saved.wall ? remaining : UInt64(nanoseconds) }
        return remaining - min(remaining, UInt64(clamping: wall.subtractingSaturated(saved.wall)))
    }

    /// Whether `wall` is a plausible reading of a clock that showed `earlier` before.
    private static func follows(_ wall: Int64, _ earlier: Int64) -> Bool {
        ClusterClock.areClose(wall, earlier)
            || (0...downtimeNanosecondsMax).contains(wall.subtractingSaturated(earlier))
    }

    /// Reads the saved probation. An unreadable file counts as missing, which only restarts the probation.
    static func read(from disk: any Disk) -> ClockProbation? {
        do {
            guard let words = try MarkFile.read(fileName, disk: disk), words.count == 3 else { return nil }
            return ClockProbation(
                agreed: Int64(bitPattern: words[0]), wall: Int64(bitPattern: words[1]), remainingNanoseconds: words[2])
        } catch {
            return nil
        }
    }

    func write(to disk: any Disk) throws(DiskError) {
        let words = [UInt64(bitPattern: agreed), UInt64(bitPattern: wall), remainingNanoseconds]
        try MarkFile.write(Self.fileName, words, disk: disk)
    }
}
