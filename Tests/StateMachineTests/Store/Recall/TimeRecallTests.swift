import Testing

@testable import MnemeStore
@testable import StateMachine

/// A time expression in a query adds a bonus to matching memories and never lowers a score.
@Suite struct TimeRecallTests {
    private static let day: Int64 = 86_400

    /// Returns a store with the given memories, each created on its `day`, and filler memories that make their words
    /// rare.
    private static func store(_ memories: [(id: String, content: String, day: Int64)]) throws -> TestStore {
        let test = try DefaultRecallTests.store()
        let others = (0..<(2 * memories.count + 5)).map { storing("other \($0)", content: "filling", at: -900 * day) }
        let all = others + memories.map { storing($0.id, content: $0.content, namespace: $0.id, at: $0.day * day) }
        try test.apply(all.map { envelope(.store($0)) })
        return test
    }

    private static func hits(
        _ test: TestStore, _ question: String, today: Int64, _ change: (inout RecallQuery) -> Void = { _ in }
    ) throws -> [RecallHit] {
        var query = RecallQuery(context: question)
        change(&query)
        return try test.read { [query] reader throws(StoreError) in try reader.recall(query, now: time(today * day)) }
            .hits
    }

    @Test func `a memory created on or mentioning the queried day ranks first, and none is dropped`()
        throws
    {
        let test = try Self.store([
            ("made", "soup for lunch", 20), ("told", "rice for lunch ten days ago", 40), ("new", "lunch: pie", 50),
        ])
        let plain = try Self.hits(test, "What was for lunch?", today: 60)
        #expect(plain.allSatisfy { $0.parts.time == nil })
        for (days, id) in [(40, "made"), (30, "told")] {
            let hits = try Self.hits(
                test, "What was for lunch on \(time((60 - Int64(days)) * Self.day).prefix(10))?", today: 60)
            #expect(hits.first?.memory.id == id)
            #expect(Set(hits.map(\.memory.id)) == Set(plain.map(\.memory.id)))
            for hit in hits {
                let sum = hit.parts.words + hit.parts.neighbours + (try #require(hit.parts.time))
                #expect(abs(sum - hit.score) < 0.001 && (sum > hit.parts.words) == (hit.memory.id == id))
            }
        }
        let byWords = try Self.hits(test, "lunch yesterday", today: 21) { $0.ranking = .keyword }
        #expect(byWords.count == 3 && byWords.allSatisfy { $0.parts.time == nil })
    }

    @Test func `an old memory is found by its day among hundreds of equal matches`() throws {
        let test = try Self.store((0..<200).map { ("day\($0)", "soup for lunch", Int64($0)) })
        #expect(try Self.hits(test, "lunch 195 days ago", today: 200).first?.memory.id == "day5")
    }

    @Test func `yesterday in an old memory is relative to that memory, and still matches as a word`() throws {
        let test = try Self.store([("old", "soup for lunch yesterday", 2), ("new", "rice for lunch", 29)])
        #expect(try Self.hits(test, "lunch yesterday", today: 30).map(\.memory.id) == ["new", "old"])
        #expect(try Self.hits(test, "lunch yesterday", today: 900).map(\.memory.id) == ["old", "new"])
    }

    @Test func `a query that has only a time finds that day's memories, within its filters`() throws {
        let test = try Self.store([("a", "soup", 9), ("b", "rice", 9), ("c", "pie", 2)])
        #expect(try Self.hits(test, "What happened yesterday?", today: 10).map(\.memory.id) == ["a", "b"])
        #expect(try Self.hits(test, "What happened yesterday?", today: 10) { $0.namespace = "b" }.count == 1)
        #expect(try Self.hits(test, "What happened yesterday?", today: 10) { $0.since = time(10 * Self.day) }.isEmpty)
    }

    @Test func `before and after an event rank memories by time, unless the event is unknown`() throws {
        let test = try Self.store([("a", "my car is red", 1), ("e", "we moved", 50), ("b", "my car is blue", 90)])
        func cars(_ question: String) throws -> [String] {
            try Self.hits(test, question, today: 100).map(\.memory.id).filter { $0 != "e" }
        }
        #expect(try cars("Which car did I have before the move?") == ["a", "b"])
        #expect(try cars("Which car did I have after the move?") == ["b", "a"])
        #expect(
            try Self.hits(test, "Which car did I have after the flood?", today: 100).allSatisfy { $0.parts.time == nil }
        )
    }

    @Test func `a query that asks when prefers a memory that mentions a time`() throws {
        let test = try Self.store([("a", "we moved the piano", 1), ("b", "we moved last week", 2)])
        #expect(try Self.hits(test, "When did we move?", today: 100).map(\.memory.id) == ["b", "a"])
    }

    @Test(arguments: [-840, -480, -1, 0, 1, 345, 840])
    func `days begin at the midnight of the caller`(offset: Int) throws {
        let midnight = try #require(Timestamp.instant(time(10 * Self.day).prefix(10) + "T00:00:00Z")).seconds
        let start = midnight - Int64(60 * offset) - baseNanoseconds / 1_000_000_000
        let times = ["before": start - 1, "first": start, "last": start + Self.day - 1, "today": start + Self.day]
        let test = try Self.store([])
        try test.apply(times.map { envelope(.store(storing($0, content: "work log", namespace: $0, at: $1))) })
        for now in [start + Self.day, start + 2 * Self.day - 1] {
            var query = RecallQuery(context: "work log of yesterday")
            query.utcOffsetMinutes = offset
            let found = try test.read { [query] reader throws(StoreError) in try reader.recall(query, now: time(now)) }
            let best = found.hits.filter { $0.score == found.hits.first?.score }
            #expect(best.map(\.memory.id) == ["first", "last"])
        }
        let packed = SortableTime.start(ofDay: Int(midnight / Self.day), utcOffsetMinutes: offset)
        #expect(packed == SortableTime.pack(time(start)))
    }
}
