/// The time by which a node may remove data for good. It does no I/O and reads no clock.
///
/// **Nothing is removed for good by a time that the node has not yet had reason to trust, and space is freed in the
/// end.** A node cannot tell downtime from a clock that is ahead: in both, the clock gains on the node's uptime. Such a gap
/// is trusted once the node has run for one interval since, which gives a wrong clock time to be corrected. Uptime adds
/// up across runs, so short runs trust every gap in the end.
///
/// The simulator's `RemovalRun` checks this.
public struct TrustedTime: Equatable, Sendable {
    /// The node's clock at one moment, and the part of it that is trusted, in nanoseconds since 1970.
    public struct Times: Equatable, Sendable {
        public var now: Int64
        public var trusted: Int64
    }

    /// From the uptime `start` on, the clock was at least `offset` ahead of the uptime.
    private struct Period: Equatable {
        var start: Int64
        var offset: Int64
    }

    /// A clock that gains less than this is drifting.
    static let driftNanosecondsMax = Timestamp.nanosecondsPerSecond
    private static let periodsMax = 64

    private let intervalNanoseconds: Int64
    private var uptime: Int64 = 0
    /// The periods that cover the last interval of uptime, oldest first. There is at least one.
    private var periods: [Period]

    /// - Parameter trusted: The latest time that is known to have passed.
    public init(intervalSeconds: Int64, trusted: Int64) {
        intervalNanoseconds = Timestamp.adding(seconds: intervalSeconds, to: 0)
        periods = [Period(start: 0, offset: trusted)]
    }

    /// Continues from the `words` of an earlier run. Returns nil if they have the wrong count.
    public init?(intervalSeconds: Int64, words: [UInt64]) {
        guard words.count >= 3, !words.count.isMultiple(of: 2) else { return nil }
        self.init(intervalSeconds: intervalSeconds, trusted: 0)
        let numbers = words.map(Int64.init(bitPattern:))
        uptime = numbers[0]
        periods = stride(from: 1, to: numbers.count, by: 2).map { Period(start: numbers[$0], offset: numbers[$0 + 1]) }
    }

    /// The uptime, and then the start and the offset of each period.
    public var words: [UInt64] { ([uptime] + periods.flatMap { [$0.start, $0.offset] }).map(UInt64.init(bitPattern:)) }

    /// Takes in a reading of the clock.
    /// - Parameter elapsed: How long the process has run since the last call, without the time that it was suspended.
    public mutating func advance(by elapsed: Int64, to now: Int64) -> Times {
        uptime += elapsed
        let offset = Timestamp.difference(now, uptime)
        let last = periods.count - 1
        if Timestamp.difference(offset, periods[last].offset) > Self.driftNanosecondsMax {
            periods.append(Period(start: uptime, offset: offset))
        } else {
            periods[last].offset = min(periods[last].offset, offset)
        }
        while periods.count > 1, uptime - periods[1].start >= intervalNanoseconds { periods.removeFirst() }
        if periods.count > Self.periodsMax { mergeShortestPeriods() }
        return Times(now: now, trusted: periods.reduce(offset) { min($0, $1.offset) } + uptime)
    }

    /// Delays the trust in one gap by a small part of the interval.
    private mutating func mergeShortestPeriods() {
        func length(from first: Int) -> Int64 { periods[first + 2].start - periods[first].start }
        guard let first = (0..<periods.count - 2).min(by: { length(from: $0) < length(from: $1) }) else { return }
        let second = periods.remove(at: first + 1)
        periods[first].offset = min(periods[first].offset, second.offset)
    }
}
