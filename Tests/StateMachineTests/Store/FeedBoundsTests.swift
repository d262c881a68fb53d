import Testing

@testable import MnemeStore
@testable import StateMachine

/// A page of the feed is bounded, and its cost does not depend on the size of the store.
@Suite struct FeedBoundsTests {
    private let test: TestStore

    init() throws {
        test = try TestStore()
        try test.raise(to: FeatureLevel.max)
    }

    /// Reads pages until there is no more, and returns each with the number of steps that SQLite ran for it.
    private func pages(
        after start: FeedPosition? = nil, limit: Int = FeedQuery.limitMax, at seconds: Int64 = 0, cluster: UInt64 = 1
    ) throws -> [(page: FeedPage, steps: Int)] {
        var found: [(page: FeedPage, steps: Int)] = []
        repeat {
            var query = FeedQuery(after: found.last?.page.position ?? start)
            query.limit = limit
            let now = Timestamp.adding(seconds: seconds, to: baseNanoseconds)
            found.append(
                try test.read { (reader) throws(StoreError) in
                    _ = takeSteps(reader.database)
                    return (try reader.feed(query, cluster: cluster, nowNanoseconds: now), takeSteps(reader.database))
                })
        } while found.last?.page.hasMore == true
        return found
    }

    private func link(_ source: Int, _ target: Int) -> CommandEnvelope {
        let key = LinkKey(sourceID: "m\(source)", targetID: "m\(target)", relation: "related_to")
        return envelope(.link(LinkCommand(key: key, at: time(0))))
    }

    private func embedding(_ id: String, _ vectors: [[Float]]) -> CommandEnvelope {
        let text = TextDigest(title: "title \(id)", content: "content")
        return envelope(
            .setPassages(SetPassagesCommand(model: "m", items: [.init(id: id, text: text, vectors: vectors)])))
    }

    @Test func `no page reads more than its own rows, links, vectors and expiries`() throws {
        let count = 1_000
        try test.apply((0..<count).map { envelope(.store(storing("m\($0)", expiresAt: time(100)))) })
        try test.apply((1..<count).map { link($0 - 1, $0) } + (0..<count).map { embedding("m\($0)", [[1, 0]]) })
        let copy = try pages(limit: 10)
        let expiry = try pages(after: copy.last?.page.position, limit: 10, at: 100)
        #expect(copy.flatMap(\.page.memories).count == count && copy.flatMap(\.page.vectors).count == count)
        #expect(copy.flatMap(\.page.links).count == count - 1 && expiry.flatMap(\.page.gone).count == count)
        #expect((copy + expiry).allSatisfy { $0.steps < 3 * count })
    }

    @Test func `large texts and vectors make short pages`() throws {
        let text = String(repeating: "x", count: 60_000)
        try test.apply((0..<100).map { envelope(.store(storing("large\($0)", content: text))) })
        let vectors = [[Float]](repeating: [Float](repeating: 1 / 64, count: 4_096), count: 16)
        try test.apply((0..<15).flatMap { [envelope(.store(storing("m\($0)"))), embedding("m\($0)", vectors)] })
        let found = try pages().map(\.page)
        #expect(found.map(\.memories.count) == [70, 45, 0])
        #expect(found.map(\.vectors.count) == [0, 13, 2])
        #expect(found.last?.vectors.last?.passages.map(\.count) == [Int](repeating: 8_192, count: 16))
    }

    @Test func `the mark of a refused text is not a vector`() throws {
        try test.apply([envelope(.store(storing("m"))), embedding("m", [[0]])])
        let page = try #require(pages().first?.page)
        #expect(page.memories.map(\.text) == [nil] && page.vectors.isEmpty)
    }

    @Test func `another cluster, or a clock that was ahead, starts a walk`() throws {
        try test.apply(.store(storing("m", expiresAt: time(500))))
        let early = try #require(pages(at: 1_000).last?.page)
        #expect(early.memories.isEmpty)
        #expect(try pages(after: early.position, at: 990).map(\.page.restart) == [nil])
        #expect(try pages(after: early.position, at: 1_000, cluster: 2).map(\.page.restart) == [.cluster])
        let repaired = try #require(pages(after: early.position, at: 0).first?.page)
        #expect(repaired.restart == .clock && repaired.memories.map(\.memory.id) == ["m"])
    }
}
