import Testing

@testable import MnemeStore
@testable import StateMachine

/// Recalls from the images of namespaces. `RecallHistoryRun` compares their results with those of SQL.
struct NamespaceImageTests {
    private let test: TestStore

    init() throws {
        test = try TestStore.readable()
        try test.apply(
            (0..<20).map { envelope(.store(storing("m\($0)", content: "amber \($0)", namespace: "n\($0 % 2)"))) })
    }

    /// - Parameter meanwhile: runs after the read has begun, before each attempt.
    private func recall(meanwhile: () throws -> Void = {}) throws -> (texts: Set<String>, usedSQL: Bool) {
        let query = RecallQuery(context: "amber", namespace: "n0", limit: 50)
        return try test.store.read(within: RecallReach(query, readable: nil)) { reader throws(StoreError) in
            #expect(throws: Never.self, performing: meanwhile)
            let hits = try reader.recall(query, now: time(9)).hits
            return (Set(hits.map(\.memory.content)), reader.connection.database.isInTransaction)
        }
    }

    private var images: NamespaceImages { test.store.index.state.withLock { $0.images } }

    @Test func `a recall needs no SQL after the first one, and sees later writes`() throws {
        #expect(try recall().usedSQL)
        try test.apply(.update(UpdateCommand(id: "m0", content: "amber changed", at: time(2))))
        try test.apply(.delete(DeleteCommand(id: "m2")))
        _ = try recall()
        let (texts, usedSQL) = try recall()
        #expect(!usedSQL)
        #expect(texts == Set(["amber changed"] + stride(from: 4, to: 20, by: 2).map { "amber \($0)" }))
    }

    @Test func `a recall runs again if a commit precedes its first SQL`() throws {
        var attempts = 0
        let found = try recall {
            attempts += 1
            if attempts == 1 { try test.apply(.store(storing("new", content: "amber new", namespace: "n0"))) }
        }
        #expect(attempts == 2)
        #expect(found.texts.contains("amber new"))
    }

    @Test func `an image gets the writes that were committed while it was loaded`() throws {
        _ = try recall()
        let (number, loaded) = try #require(images.all.first)
        let index = test.store.applied().index
        test.store.index.state.withLock { state in
            state.images = NamespaceImages()
            state.images.bytesMax = StoreOptions().imageBytes
            _ = state.images.use(number, at: index)
        }
        try test.apply(.update(UpdateCommand(id: "m0", content: "amber changed", at: time(2))))
        try test.apply(.update(UpdateCommand(id: "m2", namespace: "n1", at: time(2))))
        try test.apply(.touch(touching(["m4"], at: 3)))
        test.store.index.state.withLock { $0.images.finishLoad(of: number, at: index, with: loaded) }
        #expect(images.all[number]?.rows.count == 9)
        #expect(try test.store.problems().isEmpty)
    }

    @Test func `an erasure removes the text from the image`() throws {
        _ = try recall()
        try test.apply(.erase(EraseCommand(id: "m0")))
        let ids = images.all.values.flatMap(\.memories).map(\.id)
        #expect(ids.count == 9)
        #expect(!ids.contains("m0"))
    }

    @Test func `a namespace that gets the number of an emptied one does not get its image`() throws {
        _ = try recall()
        try test.apply(stride(from: 0, to: 20, by: 2).map { envelope(.delete(DeleteCommand(id: "m\($0)"))) })
        try test.apply(.store(storing("new", namespace: "other")))
        #expect(images.all.isEmpty)
    }

    @Test func `a full cache keeps its budget, seldom loads, and ends up with the images in use`() throws {
        _ = try recall()
        let image = try #require(images.all.values.first)
        var cache = NamespaceImages()
        cache.bytesMax = 100 * image.heapBytes
        func loadCount(_ namespaces: ClosedRange<UInt32>, rounds: Int) -> Int {
            repeatElement(namespaces, count: rounds).joined().count { namespace in
                guard case .wanted = cache.use(namespace, at: 1) else { return false }
                cache.finishLoad(of: namespace, at: 1, with: image)
                #expect(cache.heapBytes <= cache.bytesMax)
                return true
            }
        }
        #expect(loadCount(1...10_000, rounds: 2) < 20_000 / 16)
        _ = loadCount(20_001...20_050, rounds: 100)
        #expect(Set(cache.all.keys).isSuperset(of: 20_001...20_050))
    }
}
