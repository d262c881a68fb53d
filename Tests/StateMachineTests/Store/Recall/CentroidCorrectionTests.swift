import Testing

@testable import MnemeStore
@testable import StateMachine

/// The default ranking discounts the direction that the nearest memories have in common (centroid correction).
@Suite struct CentroidCorrectionTests {
    /// The first axis is common to all the filler memories (`chatter`). The second axis is the subject of the query.
    private static let question: [Float] = [0.8, 0.6, 0, 0]

    private static func hits(
        chatter count: Int, in namespace: String = "ns", isAllAlike: Bool = false, other: [Float],
        ranking: RecallQuery.Ranking = .default
    ) throws -> [RecallHit] {
        let test = try DefaultRecallTests.store()
        // In a separate namespace, so that it gets no neighbour score from the filler memories.
        var stores = [DefaultRecallTests.storing(storing("other", namespace: "asked/apart"), other)]
        for number in 0..<count {
            let chatter = storing("chatter \(number)", namespace: namespace == "ns" ? "asked/\(number)" : namespace)
            let away: Float = isAllAlike || number % 3 == 0 ? 0 : -0.4
            stores.append(DefaultRecallTests.storing(chatter, [1, away, number % 2 == 0 ? 0.2 : -0.2, 0]))
        }
        try test.apply(stores)
        var query = RecallQuery(context: "zzz", limit: 50)
        (query.vector, query.ranking, query.namespace, query.reach) = (question, ranking, "asked", .subtree)
        return try test.read { [query] reader throws(StoreError) in try reader.recall(query, now: time(0)) }.hits
    }

    private static let answer: [Float] = [0.2, 1, 0, 0]

    @Test func `a relevant memory outranks many that only resemble the query`() throws {
        let hits = try Self.hits(chatter: 30, other: Self.answer)
        #expect(hits.first?.memory.id == "other")
        #expect(hits[0].parts.cosine ?? 1 < hits[1].parts.cosine ?? 0, "the reported cosine is not corrected")
        #expect(try Self.hits(chatter: 30, other: Self.answer, ranking: .vector)[10].memory.id == "other")
    }

    @Test(arguments: [
        (0.4, true, "sea", 0.17), (3, true, "sea", 0.5), (0.4, false, "sea", 0.5), (0.4, true, "море", 0.5),
        (0.4, true, "s3", 0.17), (0.4, true, "PAY-123", 0.5), (0.4, true, "src/sea.go", 0.5),
        (0.4, true, "when was the sea", 0.5), (0.4, true, "max_age", 0.5), (0.4, true, "sea.go", 0.5),
        (0.4, true, "initialsOf", 0.5), (0.4, true, "X-Request-Id", 0.5), (0.4, true, "--force", 0.5),
        (0.4, true, "Sea.", 0.17), (0.4, true, "_sea_", 0.17), (0.4, true, "SEA", 0.17), (0.4, true, "sea-level", 0.17),
        (0.4, true, "sea, e.g.", 0.17), (0.4, true, "sea...level", 0.17), (0.6, true, "sea", 0.17),
        (0.4, true, "the Sea", 0.3),
    ])
    func `words weigh less among unlike rows, if the model reads the query`(
        common: Float, isModelEnglish: Bool, word: String, weight: Double
    ) throws {
        let test = try DefaultRecallTests.store()
        let rows = (0..<24).map { number in
            var vector: [Float] = [common, 0, 0, 0]
            vector[1 + number % 3] = number % 2 == 0 ? 1 : -1
            return DefaultRecallTests.storing(storing("m\(number)", content: number == 0 ? word : "hill"), vector)
        }
        try test.apply(rows)
        var query = RecallQuery(context: word)
        query.vector = Self.question
        query.isModelEnglish = isModelEnglish
        let hits = try test.read { [query] reader throws(StoreError) in try reader.recall(query, now: time(0)) }.hits
        let parts = try #require(hits.first { $0.memory.id == "m0" }).parts
        // Where meaning weighs most, a full match scores at least 0.35.
        #expect(abs(parts.words - max(weight, weight < 0.3 ? 0.35 - parts.meaning : 0)) < 1e-9)
    }

    @Test func `among unlike rows, the neighbours of poor matches do not bury the second best`() throws {
        let test = try DefaultRecallTests.store()
        let rows = (0..<60).map { number in
            let cosine: Float = number == 0 ? 0.55 : number == 30 ? 0.6 : 0.5
            var vector: [Float] = [cosine, 0, 0, 0]
            vector[1 + number % 3] = (1 - cosine * cosine).squareRoot() * (number % 2 == 0 ? 1 : -1)
            return DefaultRecallTests.storing(storing("m\(number)"), vector)
        }
        try test.apply(rows)
        var query = RecallQuery(context: "zzz", limit: 5)
        query.vector = [1, 0, 0, 0]
        query.isModelEnglish = true
        let hits = try test.read { [query] reader throws(StoreError) in try reader.recall(query, now: time(0)) }.hits
        #expect(hits.first?.memory.id == "m30")
        #expect(hits.contains { $0.memory.id == "m0" })
    }

    @Test func `the only row with a rare word outranks rows that are merely nearer`() throws {
        let test = try DefaultRecallTests.store()
        let rows = (0..<24).map { number in
            var vector: [Float] = [number == 0 ? 0 : 0.4, 0, 0, 0]
            vector[1 + number % 3] = number % 2 == 0 ? 1 : -1
            let store = storing("m\(number)", content: number == 0 ? "quokka" : "hill", namespace: "n\(number)")
            return DefaultRecallTests.storing(store, vector)
        }
        try test.apply(rows)
        var query = RecallQuery(context: "quokka")
        query.vector = [1, 0, 0, 0]
        query.isModelCentred = true
        let hits = try test.read { [query] reader throws(StoreError) in try reader.recall(query, now: time(0)) }.hits
        #expect(hits.first?.memory.id == "m0")
        #expect(abs(hits[0].score - 0.35) < 1e-9)
        #expect(hits[1].score > 0.25)
    }

    @Test func `no correction is applied with too few neighbours, and filtered rows do not count`() throws {
        let few = try Self.hits(chatter: CentroidCorrection.neighboursMin - 2, other: Self.answer)
        let hidden = try Self.hits(chatter: 30, in: "elsewhere", other: Self.answer)
        for hit in few + hidden { #expect(abs(hit.parts.meaning - 0.5 * (hit.parts.cosine ?? 0)) < 1e-9) }
        #expect(few[6].memory.id == "other" && hidden.count == 1)
    }

    @Test func `an unrelated memory does not outrank relevant near duplicates by being different`() throws {
        let hits = try Self.hits(chatter: 30, isAllAlike: true, other: [0, 1, 0, 0])
        #expect(hits.count == 31 && hits.last?.memory.id == "other")
    }
}
