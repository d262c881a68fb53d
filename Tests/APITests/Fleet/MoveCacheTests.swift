import Testing

@testable import MnemeStore
@testable import StateMachine
@testable import TestSupport

/// The word counts and hashed texts in memory agree with the full-text index while rows move between shards.
@Suite struct MoveCacheTests {
    private func expectAgreement(in store: MemoryStore) throws {
        let answers = try store.read { (reader) throws(StoreError) in
            try [true, false].map { (usesCaches) throws(StoreError) -> [AnyHashable] in
                var reader = reader
                reader.plansForFewRows = usesCaches
                // A condition makes the count ask the full-text index.
                let passes: ((Int64) -> Bool)? = usesCaches ? nil : { _ in true }
                let query = RecallQuery(context: "lantern boat", namespace: "org/eu")
                let now = Timestamp.text(nanoseconds: TestClock.start)
                return [
                    try reader.matchCount(of: ["lantern"], where: passes),
                    try reader.matchCount(of: ["boat"], where: passes), try reader.recall(query, now: now).hits,
                    try reader.restricted(to: NamespaceSet(subtree: "org/**")).recall(query, now: now).hits,
                ]
            }
        }
        #expect(answers[0] == answers[1])
    }

    @Test func `counts and scores are right at every step of a move and of the move back`() async throws {
        let node = try await MoveFixture()
        let stores = ["s1", "s2"].map { node.fleet[$0].service.store }
        // Only a store that has had many rows scans texts.
        for store in stores { try #require(store.writerForTests).context.meta.nextRow = 2_000 }
        let id = try await node.store("first")
        for namespace in ["org/eu", "org/eu/paris", "org"] { try await node.store("boat", in: namespace) }
        var cachingStores = Set<Int>()
        for target in ["s2", "s1"] {
            var mover = TestMover(node.fleet, pageItemsMax: 1)
            try await mover.begin("org/eu/**", to: target)
            for round in 0..<1_000 {
                try stores.forEach(expectAgreement)
                cachingStores.formUnion(stores.indices.filter { stores[$0].index.rowTexts.heapBytes > 0 })
                if round < 3 {
                    let content = target + String(repeating: " boat", count: round)
                    try await node.expect(200, "PUT memories/\(id)", "{'content':'\(content)'}")
                }
                if await mover.round() { break }
            }
            #expect(try await mover.finish().state == .done)
        }
        #expect(cachingStores.count == stores.count)
    }
}
