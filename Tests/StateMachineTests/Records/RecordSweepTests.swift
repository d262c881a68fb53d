import Testing

@testable import MnemeStore
@testable import StateMachine

/// Large deletions, renewals and the collection of records, and what they leave in the change stream.
@Suite struct RecordSweepTests {
    private static let space = RecordSpace(["big"])
    private let test: TestStore

    init() throws {
        test = try TestStore()
        try test.raise(to: FeatureLevel.max)
    }

    @discardableResult
    private func write(_ actions: [RecordStep.Action], at seconds: Int64 = 0, key: String? = nil) throws -> Outcome {
        try test.apply(.writeRecords(WriteRecordsCommand(actions.map { RecordStep($0) })), at: seconds, key: key)
    }

    private func keys(at seconds: Int64 = 0) throws -> [String] {
        let query = RecordQuery(RecordSelection(RecordSpace([String]()), isPrefix: true))
        let now = baseNanoseconds + seconds * Timestamp.nanosecondsPerSecond
        return try test.read { reader throws(StoreError) in try reader.records([query], at: now)[0].items.map(\.key) }
    }

    private func number(_ sql: String) throws -> Int64 {
        try test.read { reader throws(StoreError) in try reader.database.integer(sql) }
    }

    @Test func `a large deletion hides all records at once, spares later ones, and is cleared in steps`() throws {
        let content = RecordContent([49])
        try write((0..<3_000).map { .put(Self.space, key: "k\($0)", content) })
        let outcome = try write([.deleteAll(RecordSelection(Self.space)), .put(Self.space, key: "k999", content)])
        #expect(outcome == .recordsWritten([.deleted(count: 3_000), .put(version: 3_001)]))
        #expect(try keys() == ["k999"] && number("SELECT count(*) FROM records") > 1_500)
        try test.reopen()
        var steps = 0
        while try test.apply(.collectRecords(.init(includesExpired: false))) != .counted(0) { steps += 1 }
        #expect(try steps == 2 && keys() == ["k999"] && number("SELECT count(*) FROM record_values") == 1)
        #expect(try number("SELECT count(*) FROM changes WHERE kind = \(ChangeKind.recordDeleted.rawValue)") == 3_000)
    }

    @Test func `a renewal restarts the time to live but does not revive`() throws {
        let content = RecordContent([49], ttlNanoseconds: 10 * Timestamp.nanosecondsPerSecond)
        try write(["renewed", "late"].map { .put(Self.space, key: $0, content) })
        #expect(try test.apply(.renewRecords(.init(versions: [1, 7])), at: 9) == .counted(1))
        #expect(try test.apply(.renewRecords(.init(versions: [2])), at: 10) == .counted(0))
        #expect(try keys(at: 18) == ["renewed"] && keys(at: 19) == [])
        #expect(try test.apply(.collectRecords(.init(includesExpired: false)), at: 18) == .counted(0))
        #expect(try test.apply(.collectRecords(.init(includesExpired: true)), at: 18) == .counted(1))
    }

    @Test func `an append continues after a key that was put`() throws {
        let (copied, content) = ("00000000000000000500", RecordContent([49]))
        try write([.put(Self.space, key: copied, content), .append(Self.space, content)])
        #expect(try keys() == [copied, "00000000000000000501"])
    }

    @Test func `pops beyond the size limit refuse the whole write`() throws {
        let content = RecordContent(Array(repeating: 49, count: RecordLimits.valueBytesMax))
        try write(["a", "b"].map { .put(Self.space, key: $0, content) })
        #expect(try write([.pop(Self.space), .pop(Self.space)]) == .refused(.writeTooLarge, detail: "1"))
        #expect(try keys() == ["a", "b"])
    }

    @Test func `changes of records do not displace those of memories`() throws {
        try test.apply(.store(storing("m", namespace: "big")))
        try write([.put(Self.space, key: "k\0", RecordContent([49]))])
        // Counting as if the stream were full saves writing 100 000 changes.
        try test.store.withWriteConnection { _ in
            test.store.writerForTests?.context.changeCounters?.records = ChangeLimits.countMax
        }
        try write((0..<300).map { .put(Self.space, key: "k\($0)", RecordContent([49])) })
        let (memories, all) = try test.read { reader throws(StoreError) in
            (try reader.changes(after: 0, limit: 500), try reader.changes(after: 0, limit: 500, includesRecords: true))
        }
        #expect(memories.changes.map(\.id) == ["m"] && !memories.hasGap)
        #expect(all.hasGap && all.changes.count < 300)
        let last = try #require(all.changes.last?.record)
        #expect(last.space == Self.space && last.key == "k299" && last.version == 301)
    }
}
