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

    @Test func `a wrong clock only suspends the webhooks of a key that it expires`() throws {
        try expectRule(from: FeatureLevel.trustedTime) { test in
            try subscribeAndPassExpiryOfKey(test)
            return try activeSubscriptions(test, onDay: 11) == 0 && activeSubscriptions(test, onDay: 1) == 1
        }
    }

    @Test func `the webhooks of an expired key are removed by the trusted time`() throws {
        let test = try TestStore()
        try test.raise(to: FeatureLevel.max)
        try subscribeAndPassExpiryOfKey(test)
        let options = TimedRemoval.Options(archivesExpired: true, archiveDaysMax: nil, step: .init(bytesMax: 1 << 20))
        for (trustedDay, expected) in [(Int64(9), 1), (10, 0)] {
            let times = TrustedTime.Times(now: instant(ofDay: 11), trusted: instant(ofDay: trustedDay))
            let trim = try test.read { reader throws(StoreError) in
                try TimedRemoval.history.nextCommand(reader, options, at: times)
            }
            if let trim { try test.apply([trim]) }
            #expect(try test.count("subscriptions") == expected)
        }
    }

    private func instant(ofDay day: Int64) -> Int64 { baseNanoseconds + day * Self.day * Self.second }

    private func activeSubscriptions(_ test: TestStore, onDay day: Int64) throws -> Int {
        let now = instant(ofDay: day)
        return try test.read { reader throws(StoreError) in try reader.activeSubscriptions(owner: nil, at: now).count }
    }

    /// The key expires on day 10, and somebody else writes on day 11.
    private func subscribeAndPassExpiryOfKey(_ test: TestStore) throws {
        let root = AccessKey(
            kind: .secret, hash: SHA256Digest.of([1]), agentID: "eva", grants: [Grant(.admin, in: "**")])
        var key = AccessKey(kind: .secret, hash: SHA256Digest.of([2]), agentID: "ada", grants: root.grants)
        key.expiryNanoseconds = instant(ofDay: 10)
        let subscribe = SubscribeCommand(
            id: "hook", url: "https://example.com/", events: "*", secretHash: [], namespaceFilter: nil,
            agentFilter: nil, caller: "ada", agentRowID: "row", at: time(0))
        try test.apply(.key(.create(root, isGradual: false)))
        let steps: [(Command, AccessKey, Int64)] = [
            (.key(.create(key, isGradual: false)), root, 0), (.subscribe(subscribe), key, 0),
            (.store(storing("a")), root, 11),
        ]
        for (command, caller, day) in steps {
            var write = envelope(command, at: day * Self.day)
            write.credential = Credential(.key(caller.id), address: nil)
            try test.apply([write])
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
