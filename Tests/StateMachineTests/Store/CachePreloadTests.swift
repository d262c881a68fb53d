import Testing

@testable import MnemeStore
@testable import StateMachine

/// A large store fills its caches before recalls miss them.
@Suite struct CachePreloadTests {
    /// Calls `preloadCaches` repeatedly, as an idle node does.
    private func idleUntilLoaded(_ store: MemoryStore) async throws {
        for _ in 0..<3_000 where !store.index.statistics.isLoaded {
            store.preloadCaches()
            try await Task.sleep(for: .milliseconds(10))
        }
        #expect(store.index.statistics.isLoaded)
    }

    private func needsSQL(toCount word: String, in test: TestStore) throws -> Bool {
        try test.read { (reader) throws(StoreError) in
            _ = takeSteps(reader.database)
            _ = try reader.matchCount(of: [word])
            return takeSteps(reader.database) > 0
        }
    }

    @Test func `a large store with a model loads its caches, also after a large batch emptied them`() async throws {
        var options = StoreOptions()
        options.loadsTextsInBackground = true
        options.preloadRowsMin = 2
        options.textCacheBytes = 1 << 20
        options.vectorModel = VectorModel(tag: "m", dimension: 16)
        let test = try TestStore(options: options)
        try test.raise(to: FeatureLevel.max)
        let index = test.store.index
        for (id, isLarge) in [("m0", false), ("m1", true)] {
            try test.apply(.store(storing(id, content: "sea", namespace: "a")))
            test.store.preloadCaches()
            #expect(index.statistics.wasPreloaded == isLarge)
        }
        try await idleUntilLoaded(test.store)
        #expect(index.rowTexts.heapBytes > 0)

        try test.apply(.store(storing("m2", content: String(repeating: "sea ", count: 10_000), namespace: "a")))
        #expect(!index.statistics.isLoaded)
        try await idleUntilLoaded(test.store)
    }

    @Test func `common words are counted before a recall needs them, also after a snapshot`() throws {
        var options = StoreOptions()
        options.commonWordRowsMin = 10
        let source = try TestStore(options: options)
        try source.raise(to: FeatureLevel.max)
        try source.apply((0..<40).map { envelope(.store(storing("m\($0)", content: "Sea, w\($0)", namespace: "a"))) })
        try source.store.countCommonWords()
        let target = try TestStore(options: options)
        let snapshot = try source.store.prepareSnapshot()().get()
        try target.store.install(snapshotPath: snapshot.path, index: snapshot.index, term: snapshot.term)
        for test in [source, target] {
            #expect(try !needsSQL(toCount: "sea", in: test))
            #expect(try needsSQL(toCount: "w7", in: test))
        }
    }
}
