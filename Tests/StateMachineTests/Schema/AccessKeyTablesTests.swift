import Testing

@testable import MnemeStore
@testable import StateMachine

/// The tables of feature level 5 (access keys) survive a restart and stay bounded.
@Suite struct AccessKeyTablesTests {
    private let test: TestStore
    private let key = AccessKey(
        kind: .secret, hash: SHA256Digest.of([1]), agentID: "ada", grants: [Grant(.admin, in: "**")])

    init() throws { test = try TestStore() }

    @Test(arguments: [FeatureLevel.accessKeys, FeatureLevel.embeddingModels])
    func `row migration continues after access keys become required`(level: UInt16) throws {
        try test.raise(to: FeatureLevel.baseline)
        try test.apply((0..<1_001).map { envelope(.store(storing("m\($0)"))) })
        try test.raise(to: level)
        try test.apply(.key(.create(key, isGradual: false)))
        try test.reopen()
        #expect(try test.inspect { reader throws(StoreError) in try !Meta.read(reader.database).hasWordIndex })
        for _ in 0..<100 where test.store.isMigrating() {
            try test.apply(.migrateRows(MigrateRowsCommand(countMax: 500)))
        }
        try test.reopen()
        #expect(try test.inspect { reader throws(StoreError) in try Meta.read(reader.database).hasWordIndex })
        #expect(test.store.keyRing().keys == [key] && test.store.featureLevel() == level)
        #expect(try test.apply(.store(storing("a"))) == .refused(.notAdmitted, detail: ""))
    }

    @Test func `audit credentials are trimmed together with the change stream`() throws {
        try test.raise(to: FeatureLevel.accessKeys)
        try test.apply(.key(.create(key, isGradual: false)))
        try test.apply(
            (0..<70).map { number -> CommandEnvelope in
                var write = envelope(.store(storing("m\(number)")), at: number < 50 ? 0 : 8 * 86_400)
                write.credential = Credential(.key(key.id), address: "::1")
                return write
            })
        try test.raise(to: FeatureLevel.max)
        let page = try test.read { reader throws(StoreError) in try reader.audit(AuditQuery()) }
        #expect(page.trimmedIndex == 52 && page.rows.count { $0.credential?.kind == .key(key.id) } == 20)
        #expect(
            try test.inspect { reader throws(StoreError) in try reader.database.integer("SELECT count(*) FROM askers") }
                == 21)
    }

    @Test func `the oldest inactive key is chosen for eviction`() {
        var ring = KeyRing()
        for number in UInt8(1)...3 {
            var made = key
            (made.hash, made.createdNanoseconds, made.isRevoked) = ([number], Int64(number), number > 1)
            ring.permits[made.id] = Permit(made)
        }
        #expect(ring.oldestInactive(at: 9)?.id == KeyID(hash: [2]))
    }
}
