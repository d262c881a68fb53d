import Testing

@testable import MnemeStore
@testable import StateMachine

/// The agreed time advances only when a majority of clocks agree. A single clock cannot move it.
@Suite struct AgreedTimeTests {
    private static let day: Int64 = 86_400

    private static func store(level: UInt16 = FeatureLevel.max) throws -> TestStore {
        let test = try TestStore()
        _ = try test.store.apply([
            LogCommand(index: 1, term: 1, kind: .configuration(featureLevel: level), command: [1])
        ])
        return test
    }

    /// Runs one clock round. `clocks` holds each voter's reading in seconds, or nil if it does not report.
    private static func runRound(_ test: TestStore, _ clocks: [Int64?]) throws {
        try test.apply(.requestTime(RequestTimeCommand(voters: (1...clocks.count).map { UInt64($0) })))
        let round = test.store.applied().index
        for (offset, seconds) in clocks.enumerated() {
            guard let seconds else { continue }
            let answer = ReportTimeCommand(
                node: UInt64(offset + 1), round: round, nanoseconds: baseNanoseconds + seconds * 1_000_000_000)
            try test.apply(.reportTime(answer))
        }
    }

    private static func seconds(_ test: TestStore) -> Int64 {
        (test.store.applied().logTimeNanoseconds - baseNanoseconds) / 1_000_000_000
    }

    @Test func `two agreeing clocks out of three set the time, in any reporting order`() throws {
        for clocks: [Int64?] in [[100, 101, 900_000], [900_000, 100, 101], [100, 900_000, 102], [nil, 100, 102]] {
            let test = try Self.store()
            try Self.runRound(test, clocks)
            #expect((100...102).contains(Self.seconds(test)), "\(clocks)")
            #expect(!test.store.agreedTime().isDisputed)
        }
    }

    @Test func `without an agreeing majority the time is unchanged and marked as disputed`() throws {
        let test = try Self.store()
        try Self.runRound(test, [100, 100, 100])
        try Self.runRound(test, [200, 5_000, 900_000])
        #expect(Self.seconds(test) == 100)
        #expect(test.store.agreedTime().isDisputed)
        try Self.runRound(test, [300, nil, nil])
        #expect(Self.seconds(test) == 100 && !test.store.agreedTime().isDisputed, "a single reading is not a dispute")
        try test.reopen()
        try Self.runRound(test, [400, 400, 400])
        #expect(Self.seconds(test) == 400)
    }

    @Test func `a node two days ahead neither expires idempotency keys nor moves the agreed time`() throws {
        let test = try Self.store()
        try Self.runRound(test, [10, 10, 10])
        let first = try test.apply(.store(storing("m", title: "t", content: "one")), at: 11, key: "k")
        try test.apply(.setRegister(SetRegisterCommand(key: "r", value: [1])), at: 2 * Self.day)
        try test.apply(.update(UpdateCommand(id: "m", content: "two", at: time(12))), at: 12)
        #expect(try test.apply(.store(storing("x", title: "t", content: "one")), at: 13, key: "k") == first)
        #expect(try test.memory("m")?.content == "two")
        #expect(Self.seconds(test) == 10)
    }

    @Test func `a clock round corrects a future time that an earlier build accepted`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("m")), at: 900 * Self.day)
        #expect(Self.seconds(test) == 900 * Self.day)
        try Self.runRound(test, [20, 20, 20])
        #expect(Self.seconds(test) == 20)
    }

    @Test(
        arguments: [
            (FeatureLevel.mergeAndAuthFixes, [nil], true), (FeatureLevel.mergeAndAuthFixes, [nil, nil, nil], true),
            (FeatureLevel.mergeAndAuthFixes, [20, 20, nil], false),
            (FeatureLevel.mergeAndAuthFixes, [20, 900_000, nil], false),
            (FeatureLevel.mergeAndAuthFixes - 1, [nil], false),
        ] as [(UInt16, [Int64?], Bool)])
    func `while no voter trusts its clock, an expired memory is archived instead of overwritten`(
        level: UInt16, answers: [Int64?], isArchived: Bool
    ) throws {
        let test = try Self.store(level: level)
        try Self.runRound(test, answers.map { _ in 10 })
        try test.apply(.store(storing("old", title: "t", expiresAt: time(Self.day))))
        try Self.runRound(test, answers)
        try test.apply(.store(storing("new", title: "t", at: 9 * Self.day)), at: 9 * Self.day)
        #expect(try test.inspect { reader throws(StoreError) in try reader.isArchived("old") } == isArchived)
        #expect(try (test.memory("new") != nil) == isArchived)
    }

    @Test func `collect and purge ignore a cutoff that is later than the agreed time`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("m", tier: .mid, expiresAt: time(7 * Self.day))))
        try test.apply(.store(storing("old", tier: .mid, expiresAt: time(5))))
        try Self.runRound(test, [10, 10, 10])
        let year = time(365 * Self.day)
        #expect(try test.apply(.collect(CollectCommand(at: year, archives: false, countMax: 10))) == .counted(0))
        #expect(try test.apply(.collect(CollectCommand(at: time(10), archives: true, countMax: 10))) == .counted(1))
        #expect(try test.apply(.purge(PurgeCommand(archivedBefore: year))) == .counted(0))
        #expect(try test.memory("m") != nil)
        #expect(try test.read { reader throws(StoreError) in try reader.isArchived("old") })
        #expect(
            try test.apply(.purge(PurgeCommand(archivedBefore: nil))) == .counted(1),
            "a purge without a cutoff removes everything")
    }
}
