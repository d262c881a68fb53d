import Testing

@testable import MnemeStore
@testable import StateMachine

/// A large store that is raised to feature level 3 migrates its rows in steps, while writes continue.
@Suite struct RowMigrationTests {
    private static let rows = 1_100

    private static func raise(_ index: UInt64, to level: UInt16) -> LogCommand {
        LogCommand(index: index, term: 1, kind: .configuration(featureLevel: level), command: [UInt8(level)])
    }

    private static func entry(_ command: Command, _ index: UInt64) -> LogCommand {
        LogCommand(index: index, term: 1, command: CommandCodec.encode(envelope(command, at: 5)))
    }

    /// Returns a level 2 store, including timestamps and names that are not normalized.
    private static func store() throws -> TestStore {
        let test = try TestStore()
        _ = try test.store.apply([raise(1, to: 2)])
        try test.apply((0..<rows).map { envelope(.store(storing("m\($0)", content: "我们每周部署 number \($0)"))) })
        try test.apply(.store(storing("west", namespace: " n ", tags: [" a"], expiresAt: "2026-01-01T00:00:00-05:00")))
        try test.apply(.store(storing("accent", title: "cafe\u{301}")))
        return test
    }

    private static func found(_ test: TestStore, _ text: String) throws -> Int {
        try test.read { reader throws(StoreError) in
            try reader.search(SearchQuery(text: text, limit: 10_000), now: time(0)).count
        }
    }

    /// Returns log entries that raise the level and complete the migration, interleaved with writes.
    private static func log(from first: UInt64) -> [LogCommand] {
        var log = [raise(first, to: 3)]
        for step in 0..<40 {
            let index = first + UInt64(log.count)
            log.append(entry(.migrateRows(MigrateRowsCommand(countMax: 60)), index))
            log.append(entry(.store(storing("new\(step)", content: "新的部署 \(step)")), index + 1))
            log.append(entry(.store(storing("m\(step * 27)", content: "changed 环境 \(step)")), index + 2))
            log.append(entry(.delete(DeleteCommand(id: "m\(step * 27 + 1)")), index + 3))
        }
        let end = first + UInt64(log.count)
        log += (0..<60).map { entry(.migrateRows(MigrateRowsCommand(countMax: 60)), end + $0) }
        return log
    }

    @Test func `a migration continues after a restart, and then words of all scripts are found`() throws {
        let test = try Self.store()
        #expect(!test.store.isMigrating())
        let log = Self.log(from: test.store.applied().index + 1)
        _ = try test.store.apply([log[0]])
        #expect(test.store.isMigrating())
        var steps = 0
        for entry in log.dropFirst() {
            _ = try test.store.apply([entry])
            steps += 1
            if steps == 50 {
                try test.reopen()
                #expect(test.store.isMigrating())
            }
        }
        #expect(!test.store.isMigrating())
        #expect(try test.store.problems() == [])
        try test.raise(to: FeatureLevel.max)
        #expect(try Self.found(test, "新的部署") == 40 && Self.found(test, "环境") == 40)
        #expect(try Self.found(test, "每周部署") == Self.rows - 80)
        let west = try #require(try test.memory("west"))
        #expect(west.expiresAt == "2026-01-01T05:00:00+00:00" && west.namespace == "n" && west.tags == ["a"])
        try test.apply(.store(storing("other", title: "café", content: "one name")))
        #expect(try test.memory("accent")?.content == "one name")
    }

    @Test func `the migration gives the same rows regardless of batching and restarts`() throws {
        let (first, second) = (try Self.store(), try Self.store())
        let log = Self.log(from: first.store.applied().index + 1)
        _ = try first.store.apply(log)
        for start in stride(from: 0, to: log.count, by: 7) {
            _ = try second.store.apply(Array(log[start..<min(log.count, start + 7)]))
            if start.isMultiple(of: 35) { try second.reopen() }
        }
        #expect(first.store.applied().digest == second.store.applied().digest)
        #expect(try first.store.contentDigest() == second.store.contentDigest())
        #expect(try second.store.problems() == [])
    }

    @Test func `forget by pattern uses whichever full-text index is currently active`() throws {
        let test = try Self.store()
        let log = Self.log(from: test.store.applied().index + 1)
        let forget = ForgetCommand(namespace: nil, tier: nil, pattern: "部署", archives: true, at: time(9))
        _ = try test.store.apply(Array(log.prefix(30)))
        #expect(try test.apply(.forget(forget)) == .counted(0))
        while test.store.isMigrating() { try test.apply(.migrateRows(MigrateRowsCommand(countMax: 500))) }
        guard case .counted(let count) = try test.apply(.forget(forget)) else { return #expect(Bool(false)) }
        #expect(count > Self.rows - 30)
        try test.raise(to: FeatureLevel.max)
        #expect(try Self.found(test, "部署") == 0 && test.store.problems() == [])
    }
}
