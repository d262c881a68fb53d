/// What a majority of the nodes' clocks agrees on.
///
/// The rule reads no clock itself, and never believes a single clock of several.
public struct AgreedTime: Hashable, Sendable {
    public struct Answer: Hashable, Sendable {
        public var node: UInt64
        public var nanoseconds: Int64
    }
    /// Clocks this close agree; more than the way of an answer through the log takes.
    static let toleranceNanoseconds: Int64 = 10 * 1_000_000_000
    static let aheadNanosecondsMax: Int64 = 3_600 * 1_000_000_000

    /// Index of the entry that asked last; 0: nobody asked yet.
    public var round: UInt64 = 0
    public var voters: [UInt64] = []
    /// These answers belong to the current round.
    public var answers: [Answer] = []
    /// The time agreed on last, nanoseconds since 1970, and the round it comes from; 0: there was none yet.
    public var nanoseconds: Int64 = 0
    public var agreedRound: UInt64 = 0

    public init() {}

    /// A majority of the voters answered, and their clocks do not agree. Another answer may still settle it.
    public var isDisputed: Bool { round > agreedRound && answers.count > voters.count / 2 }

    /// No voter has answered the open round, as when all of them distrust their clocks after a long downtime.
    var isUnanswered: Bool { round > agreedRound && answers.isEmpty }

    /// Whether a command may remove data by this time. One that is further ahead comes from a wrong clock.
    public func covers(_ instant: Int64) -> Bool {
        agreedRound == 0 || Timestamp.difference(instant, nanoseconds) <= Self.aheadNanosecondsMax
    }

    mutating func ask(round: UInt64, voters: [UInt64]) {
        self.round = round
        self.voters = voters
        answers = []
    }

    /// - Returns: whether the answer counted.
    mutating func tell(_ answer: Answer, round: UInt64) -> Bool {
        guard round == self.round, agreedRound < round, voters.contains(answer.node),
            !answers.contains(where: { $0.node == answer.node })
        else { return false }
        answers.append(answer)
        let times = answers.map(\.nanoseconds).sorted()
        let majority = voters.count / 2 + 1
        guard times.count >= majority else { return true }
        for start in 0...(times.count - majority) {
            let (spread, overflow) = times[start + majority - 1].subtractingReportingOverflow(times[start])
            guard !overflow, spread <= Self.toleranceNanoseconds else { continue }
            // The latest: the others are older by what their answers waited.
            nanoseconds = times[start + majority - 1]
            agreedRound = round
            return true
        }
        return true
    }
}

extension AgreedTime {
    /// The columns of `clock` behind its key.
    var values: [Value] {
        [
            .integer(1), .integer(Int64(bitPattern: round)), .text(voters.map { "\($0)" }.joined(separator: ",")),
            .text(answers.map { "\($0.node)=\($0.nanoseconds)" }.joined(separator: ",")), .integer(nanoseconds),
            .integer(Int64(bitPattern: agreedRound)),
        ]
    }

    init(_ statement: Statement) {
        round = UInt64(bitPattern: statement.int64(1))
        voters = statement.text(2).split(separator: ",").compactMap { UInt64($0) }
        answers = statement.text(3).split(separator: ",").compactMap { pair in
            let parts = pair.split(separator: "=")
            guard parts.count == 2, let node = UInt64(parts[0]), let time = Int64(parts[1]) else { return nil }
            return Answer(node: node, nanoseconds: time)
        }
        nanoseconds = statement.int64(4)
        agreedRound = UInt64(bitPattern: statement.int64(5))
    }
}
