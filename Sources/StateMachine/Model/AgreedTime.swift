/// The cluster time that a majority of the voters' clocks agree on.
///
/// Any node can start a round, and each voter reports its clock through the log. This type never reads a clock itself,
/// and never trusts a single clock when there are several voters.
public struct AgreedTime: Hashable, Sendable {
    /// One voter's clock reading.
    public struct ClockReading: Hashable, Sendable {
        public var node: UInt64
        public var nanoseconds: Int64
    }
    /// The largest spread at which clocks count as agreeing. It exceeds the time that a reading needs to get through
    /// the log.
    static let toleranceNanoseconds: Int64 = 10 * 1_000_000_000
    static let aheadNanosecondsMax: Int64 = 3_600 * 1_000_000_000

    /// The log index of the entry that started the latest round, or 0 before the first round.
    public var round: UInt64 = 0
    public var voters: [UInt64] = []
    /// The clock readings of the current round.
    public var readings: [ClockReading] = []
    /// The last agreed time in nanoseconds since 1970, and the round that produced it. Both are 0 before the first
    /// agreement.
    public var nanoseconds: Int64 = 0
    public var agreedRound: UInt64 = 0

    public init() {}

    /// Whether a majority of the voters has reported but their clocks disagree. A further reading may still produce
    /// agreement.
    public var isDisputed: Bool { round > agreedRound && readings.count > voters.count / 2 }

    /// Whether the open round has no readings yet, as when all voters distrust their clocks after a long downtime.
    var isUnanswered: Bool { round > agreedRound && readings.isEmpty }

    /// Whether a command may use `instant` as a cutoff for removing data. A time too far ahead of the agreed time comes
    /// from a wrong clock.
    public func allowsCutoff(_ instant: Int64) -> Bool {
        agreedRound == 0 || Timestamp.difference(instant, nanoseconds) <= Self.aheadNanosecondsMax
    }

    mutating func startRound(round: UInt64, voters: [UInt64]) {
        self.round = round
        self.voters = voters
        readings = []
    }

    /// Adds a voter's reading, and updates the agreed time if a majority is now within the tolerance.
    /// - Returns: false if the round is not open, the node is not a voter, or it has already reported.
    mutating func addReading(_ reading: ClockReading, round: UInt64) -> Bool {
        guard round == self.round, agreedRound < round, voters.contains(reading.node),
            !readings.contains(where: { $0.node == reading.node })
        else { return false }
        readings.append(reading)
        let times = readings.map(\.nanoseconds).sorted()
        let majority = voters.count / 2 + 1
        guard times.count >= majority else { return true }
        for start in 0...(times.count - majority) {
            let (spread, overflow) = times[start + majority - 1].subtractingReportingOverflow(times[start])
            guard !overflow, spread <= Self.toleranceNanoseconds else { continue }
            // Use the latest reading of the majority: the others are behind by the time that they spent waiting.
            nanoseconds = times[start + majority - 1]
            agreedRound = round
            return true
        }
        return true
    }
}

extension AgreedTime {
    /// The values of the single row of the `clock` table, key first.
    var values: [Value] {
        [
            .integer(1), .integer(Int64(bitPattern: round)), .text(voters.map { "\($0)" }.joined(separator: ",")),
            .text(readings.map { "\($0.node)=\($0.nanoseconds)" }.joined(separator: ",")), .integer(nanoseconds),
            .integer(Int64(bitPattern: agreedRound)),
        ]
    }

    init(_ statement: Statement) {
        round = UInt64(bitPattern: statement.int64(1))
        voters = statement.text(2).split(separator: ",").compactMap { UInt64($0) }
        readings = statement.text(3).split(separator: ",").compactMap { pair in
            let parts = pair.split(separator: "=")
            guard parts.count == 2, let node = UInt64(parts[0]), let time = Int64(parts[1]) else { return nil }
            return ClockReading(node: node, nanoseconds: time)
        }
        nanoseconds = statement.int64(4)
        agreedRound = UInt64(bitPattern: statement.int64(5))
    }
}
