import Testing

@testable import MnemeStore
@testable import StateMachine

/// The entry that raises the feature level to 3 normalizes timestamps that were stored as the client wrote them.
@Suite struct TimestampMigrationTests {
    private static func raise(_ index: UInt64, to level: UInt16) -> LogCommand {
        LogCommand(index: index, term: 1, kind: .configuration(featureLevel: level), command: [UInt8(level)])
    }

    /// Returns a store with timestamps as level 2 builds stored them.
    private static func store() throws -> TestStore {
        let test = try TestStore()
        _ = try test.store.apply([raise(1, to: 2)])
        try test.apply(.store(storing("west", expiresAt: "2026-01-01T00:00:00-05:00")))
        try test.apply(.store(storing("east", expiresAt: "2026-01-01T09:00:00+09:00")))
        try test.apply(.store(storing("python", expiresAt: "2026-01-01 05:00:00.500000+00:00")))
        try test.apply(.store(storing("plain", expiresAt: time(18_000))))
        var old = storing("old").memory(version: 0)
        old.createdAt = "2020-03-01T04:00:00-05:00"
        old.lastAccessedAt = "2020-03-01T04:00:00.120Z"
        let key = LinkKey(sourceID: "west", targetID: "plain", relation: "related_to")
        try test.apply(
            .importRows(
                ImportCommand(
                    memories: [ImportedMemory(old)],
                    links: [ImportedLink(key: key, createdAt: time(0), validUntil: "2026-02-01T00:00:00+01:00")],
                    aliases: [ImportedAlias(entityID: "west", alias: "w", createdAt: "2026-01-01T00:00:00Z")],
                    archived: [
                        ImportedArchive(
                            memory: storing("gone").memory(version: 0), archivedAt: "2026-01-01T01:00:00+01:00",
                            reason: "r")
                    ], at: time(0))))
        return test
    }

    @Test func `raising the level to 3 normalizes stored timestamps and changes nothing else`() throws {
        let test = try Self.store()
        let before = try #require(try test.memory("plain"))
        let version = try #require(try test.memory("west")).version
        _ = try test.store.apply([Self.raise(test.store.applied().index + 1, to: 3)])
        #expect(try test.memory("west")?.expiresAt == "2026-01-01T05:00:00+00:00")
        #expect(try test.memory("west")?.version == version)
        #expect(try test.memory("east")?.expiresAt == "2026-01-01T00:00:00+00:00")
        #expect(try test.memory("python")?.expiresAt == "2026-01-01T05:00:00.500+00:00")
        #expect(try test.memory("plain") == before)
        let old = try #require(try test.memory("old"))
        #expect(old.createdAt == "2020-03-01T09:00:00+00:00" && old.lastAccessedAt == "2020-03-01T04:00:00.120+00:00")
        let live = try test.inspect { reader throws(StoreError) in try reader.list(ListQuery(), now: time(10_000)) }
        #expect(live.map(\.id).sorted() == ["old", "plain", "python", "west"])
        let archived = try test.inspect { reader throws(StoreError) in
            try reader.archived(namespace: nil, limit: 10, offset: 0)
        }
        #expect(archived.map(\.archivedAt) == ["2026-01-01T00:00:00+00:00"])
        try test.raise(to: FeatureLevel.max)
        let events = try test.read { reader throws(StoreError) in
            try reader.timeline(of: "west", since: nil, until: nil, limit: 10)
        }
        #expect(events.map(\.validUntil) == ["2026-01-31T23:00:00+00:00"])
        #expect(try test.store.problems() == [])
    }

    @Test func `the migration gives the same rows regardless of batching and restarts`() throws {
        let first = try Self.store()
        let second = try Self.store()
        let index = first.store.applied().index + 1
        _ = try first.store.apply([Self.raise(index, to: 3), Self.raise(index + 1, to: 3)])
        _ = try second.store.apply([Self.raise(index, to: 3)])
        try second.reopen()
        _ = try second.store.apply([Self.raise(index + 1, to: 3)])
        #expect(first.store.applied().digest == second.store.applied().digest)
        #expect(try first.store.contentDigest() == second.store.contentDigest())
    }

    @Test func `an action pending since level 2 gets a normalized expiry on approval`() throws {
        let test = try TestStore()
        _ = try test.store.apply([Self.raise(1, to: 2)])
        try test.apply(.store(storing("rules", namespace: "n")))
        try test.apply(
            .setStandard(
                StandardCommand(
                    namespace: "n", memoryID: "rules", placeholderID: "x", parent: nil, policy: #"{"write":"approve"}"#,
                    at: time(1))))
        let store = storing("m", namespace: "n", expiresAt: "9999-12-31T23:59:59Z")
        try test.apply(.governed(GovernedCommand(action: .store(store), caller: "ada", pendingID: "p", at: time(2))))
        _ = try test.store.apply([Self.raise(test.store.applied().index + 1, to: 3)])
        try test.apply(
            .decide(DecideCommand(pendingID: "p", isApproval: true, caller: "eve", freshID: "f", at: time(9))))
        #expect(try test.memory("f")?.expiresAt == "9999-12-31T23:59:59+00:00")
    }
}
