import Foundation
import Testing

@testable import MnemeStore
@testable import StateMachine

/// Compaction of an idle store after many deletions: the full-text index and the file shrink, and nothing else changes.
@Suite struct CompactionTests {
    private let test: TestStore
    private static let (storedCount, keptCount) = (600, 30)

    init() throws {
        var options = StoreOptions()
        options.mergeRowsMin = 100
        options.vacuumBytes = (64 << 10)...(64 << 20)
        options.vacuumFreeFraction = 0.1
        test = try TestStore(options: options)
        _ = try test.store.apply([
            LogCommand(index: 1, term: 1, kind: .configuration(featureLevel: FeatureLevel.max), command: [1])
        ])
        let stores = (0..<Self.storedCount).map { number in
            let words = (0..<100).map { "w\(number)x\($0)" }
            return envelope(.store(storing("m\(number)", content: "lantern " + words.joined(separator: " "))))
        }
        try test.apply(stores)
        _ = try test.store.compactStep()
    }

    private func deleteMost() throws {
        try test.apply((Self.keptCount..<Self.storedCount).map { envelope(.delete(DeleteCommand(id: "m\($0)"))) })
        _ = try test.store.checkpoint()
    }

    private func compactAll() throws -> [CompactionStep] {
        try (0..<10).map { _ in try test.store.compactStep() }.filter { $0 != .nothing }
    }

    private func indexBytes() throws -> Int64 {
        try test.store.withWriteConnection { (database) throws(StoreError) in
            try database.integer("SELECT sum(length(block)) FROM memories_fts_data")
        }
    }

    private func fileBytes() throws -> UInt64 {
        let path = try #require(test.store.writerForTests).database.path
        return try test.store.files.size(path) + test.store.files.size(path + "-wal")
    }

    private func found() throws -> [String] {
        try test.read { (reader) throws(StoreError) in
            try reader.search(SearchQuery(text: "lantern", limit: 100), now: time(0)).map(\.id)
        }
    }

    @Test func `a small store returns its free pages with the default options`() throws {
        let small = try TestStore()
        try small.raise(to: FeatureLevel.max)
        try small.store.withWriteConnection { database throws(StoreError) in
            try database.execute("CREATE TABLE filler AS SELECT zeroblob(6000000); DROP TABLE filler")
        }
        #expect(try small.store.compactStep() == .vacuumed)
    }

    @Test func `a store with few deletions is not compacted`() throws {
        try test.apply((0..<99).map { envelope(.delete(DeleteCommand(id: "m\($0)"))) })
        #expect(try compactAll().isEmpty)
    }

    @Test func `compaction shrinks the index and the file without changing results or digests`() throws {
        try deleteMost()
        let before = (index: try indexBytes(), file: try fileBytes(), found: try found())
        let (rows, applied) = (try test.dump(), test.store.applied())
        let steps = try compactAll()
        #expect(steps.first == .merged && steps.last == .vacuumed && steps.count < 10)
        #expect(try indexBytes() < before.index / 10)
        #expect(try fileBytes() < before.file / 2)
        #expect(try found() == before.found && before.found.count == Self.keptCount)
        try test.reopen()
        #expect(try test.dump() == rows && test.store.applied() == applied && test.store.problems() == [])
        try test.apply(.store(storing("later", content: "lantern")))
        #expect(try found().count == Self.keptCount + 1)
    }

    @Test func `after a mass removal the next writes merge the index, although the store is never idle`() throws {
        let before = try indexBytes()
        try deleteMost()
        for number in 0..<3 { try test.apply(.store(storing("later\(number)", content: "lantern"))) }
        #expect(try indexBytes() < before / 10 && found().count == Self.keptCount + 3)
    }

    @Test(arguments: [30, 570])
    func `after a mass removal the merge is urgent, and the vacuum is not`(batchSize: Int) throws {
        let before = try indexBytes()
        #expect(!test.store.isCompactionUrgent)
        for start in stride(from: Self.keptCount, to: Self.storedCount, by: batchSize) {
            try test.apply((start..<start + batchSize).map { envelope(.delete(DeleteCommand(id: "m\($0)"))) })
        }
        #expect(test.store.isCompactionUrgent)
        for _ in 0..<10 where test.store.isCompactionUrgent { #expect(try test.store.compactStep() != .vacuumed) }
        #expect(try indexBytes() < before / 2 && !test.store.isCompactionUrgent)
        #expect(try test.store.compactStep() == .vacuumed)
    }

    @Test func `a store that is too large to vacuum asks for a rewrite, which shrinks it`() throws {
        test.options.vacuumBytes = (1 << 10)...(2 << 10)
        try test.reopen()
        #expect(try compactAll().isEmpty && !test.store.wantsRewrite)
        try deleteMost()
        let before = try fileBytes()
        #expect(try !compactAll().contains(.vacuumed) && test.store.wantsRewrite)
        #expect(try test.store.rewriteDatabase() && fileBytes() < before / 2)
        #expect(try compactAll().isEmpty && !test.store.wantsRewrite)
    }

    @Test func `a restart does not repeat a completed index merge`() throws {
        try deleteMost()
        #expect(try compactAll().contains(.merged))
        try test.reopen()
        #expect(try !compactAll().contains(.merged))
    }

    @Test func `a snapshot in progress defers the vacuum and keeps its index`() throws {
        try deleteMost()
        let copy = try test.store.prepareSnapshot()
        #expect(try !compactAll().contains(.vacuumed))
        #expect(try copy().get().index == test.store.applied().index)
        #expect(try compactAll() == [.vacuumed])
    }
}
