import Testing

@testable import MnemeStore
@testable import StateMachine

/// The time for permanent removals, and the rule that lets history go by it. `RemovalRun` checks the two together.
@Suite struct TrustedTimeTests {
    private static let second: Int64 = 1_000_000_000
    private static let day: Int64 = 86_400

    @Test func `a node that keeps running trusts its clock`() {
        var time = TrustedTime(intervalSeconds: 1_800, trusted: baseNanoseconds)
        for minute: Int64 in 1...100 {
            let now = baseNanoseconds + minute * 60 * Self.second
            #expect(time.advance(by: 60 * Self.second, to: now).trusted == now)
        }
    }

    @Test func `a gap is trusted after one interval of uptime`() {
        var time = TrustedTime(intervalSeconds: 1_800, trusted: baseNanoseconds)
        let start = baseNanoseconds + Self.day * Self.second
        #expect(time.advance(by: 0, to: start).trusted == baseNanoseconds)
        let uptime = 1_799 * Self.second
        #expect(time.advance(by: uptime, to: start + uptime).trusted == baseNanoseconds + uptime)
        #expect(time.advance(by: Self.second, to: start + 1_800 * Self.second).trusted == start + 1_800 * Self.second)
    }

    @Test func `thousands of short runs take little space, and delay the trust only slightly`() throws {
        var time = TrustedTime(intervalSeconds: 1_800, trusted: baseNanoseconds)
        for run: Int64 in 1...5_000 {
            time = try #require(TrustedTime(intervalSeconds: 1_800, words: time.words))
            let now = baseNanoseconds + run * 3_600 * Self.second
            let untrustedRuns = (now - time.advance(by: 2 * Self.second, to: now).trusted) / (3_598 * Self.second)
            try #require(untrustedRuns >= min(run, 900))
            try #require(untrustedRuns <= 950)
            try #require(time.words.count <= 129)
        }
    }

    @Test func `history is trimmed only up to the time of the command`() throws {
        try expectRule(from: FeatureLevel.trustedTime) { test in
            try test.apply(.store(storing("a")))
            try test.apply(.delete(DeleteCommand(id: "a")))
            try test.apply(.requestTime(RequestTimeCommand(voters: [1])))
            let wrong = baseNanoseconds + 40 * Self.day * Self.second
            try test.apply(
                .reportTime(ReportTimeCommand(node: 1, round: test.store.applied().index, nanoseconds: wrong)))
            return try test.apply(.trimHistory(TrimHistoryCommand()), at: 6 * Self.day) == .counted(0)
        }
    }

    /// A change with an old date among recent ones makes those look like the work of a wrong clock.
    @Test func `a lagging time neither dates a change nor makes recent history look wrongly dated`() throws {
        let test = try TestStore()
        try test.raise(to: FeatureLevel.max)
        let content = RecordContent([1], text: nil, ttlNanoseconds: Self.day * Self.second)
        try test.apply(.writeRecords(WriteRecordsCommand([RecordStep(.put(RecordSpace(["s"]), key: "k", content))])))
        try test.apply(.requestTime(RequestTimeCommand(voters: [1])))
        let now = baseNanoseconds + 18 * Self.day * Self.second
        try test.apply(.reportTime(ReportTimeCommand(node: 1, round: test.store.applied().index, nanoseconds: now)))
        try test.apply(.store(storing("a")), at: 18 * Self.day)
        try test.apply(.delete(DeleteCommand(id: "a")), at: 18 * Self.day)
        #expect(try test.apply(.collectRecords(.init(includesExpired: true)), at: 3 * Self.day) == .counted(1))
        #expect(try test.count("changes WHERE at < \(now)") == 1)
        try test.apply(.store(storing("from a clock that is behind")), at: 3 * Self.day)
        try test.apply(.trimHistory(TrimHistoryCommand()), at: 13 * Self.day)
        #expect(try test.count("changes WHERE length(before) > 0") == 1)
    }
}
