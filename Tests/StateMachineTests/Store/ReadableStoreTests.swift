import Foundation
import Testing

@testable import MnemeStore
@testable import StateMachine

/// A store refuses reads until it has `FeatureLevel.min` and its rows are migrated, and then loads its caches.
@Suite struct ReadableStoreTests {
    private static let model = VectorModel(tag: "m", dimension: 2)

    private func emptyStore() throws -> TestStore {
        var options = StoreOptions()
        options.vectorModel = Self.model
        options.vectorIndexing.saveAtEndMin = 1
        return try TestStore(options: options)
    }

    /// Returns a store with one vector from level 2 on, and with a row whose names and expiry a migration normalizes.
    private func store(level: UInt16, rows: Int = 20) throws -> TestStore {
        let test = try emptyStore()
        if level > 0 { try test.raise(to: level) }
        try test.apply((0..<rows).map { envelope(.store(storing("m\($0)", content: "每周部署 lantern \($0)"))) })
        let west = storing("west", content: "lantern", namespace: " n ", expiresAt: "2026-01-01T00:00:00-05:00")
        try test.apply(.store(west))
        try test.apply(.touch(touching(["m3"], at: 1)))
        if level > 0 { try setVector([1, 0], of: 1, in: test) }
        return test
    }

    private func setVector(_ vector: [Float], of number: Int, in test: TestStore) throws {
        let text = TextDigest(title: "title m\(number)", content: "每周部署 lantern \(number)")
        let item = SetVectorsCommand.Item(id: "m\(number)", entry: .init(text: text, vector: VectorBytes.bytes(vector)))
        #expect(try test.apply(.setVectors(SetVectorsCommand(model: "m", items: [item]))) == .counted(1))
    }

    private func expectRefusal(_ test: TestStore, sourceLocation: SourceLocation = #_sourceLocation) {
        #expect(!test.store.isReadable(), sourceLocation: sourceLocation)
        let reads: [(MemoryStore) throws -> Any?] = [
            { try $0.read { _ in true } }, { try $0.readIfIdle { _ in true } }, { try $0.readCommitted { _ in true } },
            { try $0.readCommittedIfIdle { _ in true } },
            { try $0.loadSimilarTitles(SimilarTitlesQuery(title: "title", namespace: "global")) },
        ]
        for read in reads {
            let error = #expect(throws: StoreError.self, sourceLocation: sourceLocation) { try read(test.store) }
            #expect(error?.message.contains("has not finished its upgrade") == true, sourceLocation: sourceLocation)
        }
    }

    /// Returns the results of reads that depend on each of the caches.
    private func results(_ test: TestStore) throws -> [[String]] {
        var byVector = RecallQuery(context: "nothing")
        byVector.ranking = .vector
        byVector.vector = [1, 0.5]
        var compat = RecallQuery(context: "lantern")
        compat.ranking = .compat
        let queries = [RecallQuery(context: "lantern 3"), RecallQuery(context: "部署"), compat, byVector]
        let recalled = try queries.map { query in
            try test.read { reader throws(StoreError) in try reader.recall(query, now: time(100)) }
                .hits.map { "\($0.memory.id) \($0.score)" }
        }
        let counts = try test.read { reader throws(StoreError) in try reader.namespaceCounts(now: time(100)) }
        let similar = try test.store.loadSimilarTitles(SimilarTitlesQuery(title: "title m2", namespace: "global"))
        return recalled + [counts.map { "\($0.namespace) \($0.count)" }, similar]
    }

    private func expectSameAfterReopening(_ test: TestStore) throws {
        #expect(test.store.isReadable())
        #expect(try test.store.problems() == [])
        let running = try results(test)
        for (number, result) in running.enumerated() { #expect(!result.isEmpty, "read \(number)") }
        try test.reopen()
        #expect(try results(test) == running)
    }

    @Test(arguments: [0, 2, 7, 12, 16] as [UInt16])
    func `a store that is raised while open reads as one that was reopened`(level: UInt16) throws {
        let test = try store(level: level)
        expectRefusal(test)
        try test.reopen()
        expectRefusal(test)
        try test.raise(to: FeatureLevel.min)
        #expect(test.store.vectorReport().rows == 21)
        #expect(test.store.vectorReport().vectors == (level == 0 ? 0 : 1))
        try setVector([0, 1], of: 2, in: test)
        try test.apply([envelope(.delete(DeleteCommand(id: "m4"))), envelope(.store(storing("new")))])
        try expectSameAfterReopening(test)
    }

    @Test func `a store is readable only after the last step of its row migration`() throws {
        let test = try store(level: 2, rows: 1_100)
        try test.raise(to: FeatureLevel.min)
        try test.reopen()
        try #require(test.store.isMigrating())
        while test.store.isMigrating() {
            expectRefusal(test)
            try test.apply([envelope(.migrateRows(MigrateRowsCommand(countMax: 400)))], mayStayOpen: true)
        }
        #expect(!test.store.hasOpenTransaction)
        try expectSameAfterReopening(test)
    }

    @Test(arguments: [12, FeatureLevel.min])
    func `an installed snapshot is readable if its level is`(level: UInt16) throws {
        let source = try store(level: level)
        let target = try emptyStore()
        let snapshot = try source.store.prepareSnapshot()().get()
        let path = target.store.incomingSnapshotPath(identifier: 1)
        try FileManager.default.moveItem(atPath: snapshot.path, toPath: path)
        try target.store.install(snapshotPath: path, index: snapshot.index, term: snapshot.term)
        if level < FeatureLevel.min {
            expectRefusal(target)
            try target.raise(to: FeatureLevel.min)
        }
        try expectSameAfterReopening(target)
    }

    @Test func `the files of the vectors are kept until the store is readable`() throws {
        let test = try store(level: 16)
        let generation = try #require(test.store.writerForTests).generation
        let path = try #require(try MemoryStore.vectorPath(generation, model: Self.model))
        try Data("damaged".utf8).write(to: URL(fileURLWithPath: path))
        try test.reopen()
        try test.reopen()
        #expect(test.store.takeVectorWarning() == nil)
        try test.raise(to: FeatureLevel.min)
        #expect(test.store.takeVectorWarning()?.contains(path) == true)
        #expect(test.store.vectorReport().vectors == 1)
    }

    @Test(arguments: [0, 2, 7, 12, 16] as [UInt16])
    func `the reads of a backup and a restore work at every level`(level: UInt16) throws {
        let test = try store(level: level)
        try test.inspect { reader throws(StoreError) in
            let all = try reader.count()
            let counts = try reader.namespaceCounts(now: time(-100))
            #expect(all == 21)
            #expect(counts.map(\.count) == [20, 1])
            _ = try reader.peers()
            _ = try reader.subscriptions(owner: nil)
            _ = try reader.usesLeases()
        }
        let pinned = try #require(try test.store.pinAtAnyLevelIfIdle())
        let tables = try pinned.read { reader throws(StoreError) in try reader.tableDigests() }
        #expect(tables.first { $0.table == "memories" }?.rows == 21)
        #expect(try test.store.problems() == [])
    }
}
