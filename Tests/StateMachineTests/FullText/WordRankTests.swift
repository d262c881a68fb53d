import Testing

@testable import MnemeStore
@testable import StateMachine

/// The keyword score of a row is the same however the row became a candidate.
@Suite struct WordRankTests {
    @Test func `ranking a row from its text gives the same score as the index`() throws {
        let test = try DefaultRecallTests.store()
        let texts = [
            "the train leaves at 10:30, not at 10:45", "10 30 10:30 10:30", "10:10:30",
            "Café CAFÉ cafe\u{301} caf\u{e9}s",
            "deploy deployed, deploying; deploy", "trains and training", "", "30 10", "deploy at 10", "한국",
            "\u{1112}\u{1161}\u{11AB}\u{1100}\u{116E}\u{11A8}",
            "über-deploy / 10:30",
            String(repeating: "small talk about the weather ", count: 30) + "deploy",
        ]
        for (number, text) in texts.enumerated() {
            try test.apply(
                .store(
                    StateMachineTests.storing("m\(number)", content: text, tags: number % 2 == 0 ? ["30 deploy"] : [])))
        }
        _ = try test.store.compactStep()
        let words: [WordRank.Word] = [
            .init(forms: ["10:30"], weight: 2), .init(forms: ["deploy", "deployed"], weight: 1.5),
            .init(forms: ["café"], weight: 1), .init(forms: ["train"], weight: 0.5), .init(forms: ["10:10"], weight: 3),
            .init(forms: ["한국"], weight: 4),
        ]
        try test.read { reader throws(StoreError) in
            let scorer = reader.connection.wordRank
            var ranks: [Int64: Double] = [:]
            try scorer.with(words, averageLength: 9) { () throws(StoreError) in
                try reader.eachMatch(of: PhraseQuery(groups: words.map(\.forms))) { (row, counts) throws(StoreError) in
                    ranks[row] = scorer.match(counts, length: try reader.textLength(of: row, known: nil)).rank
                    return true
                }
            }
            #expect(ranks.count >= 8 && Set(ranks.values).count >= 6)
            let read = try reader.database.statement(
                "SELECT word_rank(memories_fts) FROM memories_fts WHERE rowid = ?1")
            let columns = try reader.database.statement("SELECT title, content, tags FROM memories WHERE row = ?1")
            try reader.connection.wordRank.with(words, averageLength: 9) { () throws(StoreError) in
                for row in 1...Int64(texts.count) {
                    try read.bind(1, row)
                    #expect(try read.step())
                    #expect(abs(read.double(0) - (ranks[row] ?? 0)) < 1e-12, "\(texts[Int(row) - 1])")
                    read.reset()
                    try columns.bind(1, row)
                    #expect(try columns.step() && reader.connection.wordRank.readsColumns)
                    #expect(abs(reader.connection.wordRank.rank(ofColumnsOf: columns) - (ranks[row] ?? 0)) < 1e-12)
                    columns.reset()
                }
            }
        }
    }

    private static func store(_ test: TestStore, _ count: Int, _ name: String, _ content: String) throws {
        try test.apply(
            (0..<count).map { envelope(.store(StateMachineTests.storing("\(name)\($0)", content: content))) })
    }

    @Test func `an old short row ranks first even after hundreds of newer rows raised the threshold`() throws {
        let test = try DefaultRecallTests.store()
        try Self.store(test, 1, "short", "lantern")
        try Self.store(test, 300, "longer", "lantern on the shelf")
        try Self.store(test, 700, "other", "something else")
        #expect(try RecallWordsTests.ids(test, RecallQuery(context: "lantern", limit: 5)).first == "short0")
    }

    @Test func `a vector match gets its keyword score even if many newer rows have the same words`() throws {
        let test = try DefaultRecallTests.store()
        try test.apply([
            DefaultRecallTests.storing(
                StateMachineTests.storing("old", content: "deploy window", namespace: "old"), [1, 1, 0, 0])
        ])
        try Self.store(test, 300, "new", "deploy window")
        try Self.store(test, 400, "other", "something else")
        var query = RecallQuery(context: "deploy window", limit: 5)
        query.vector = [1, 0, 0, 0]
        #expect(try RecallWordsTests.ids(test, query).first == "old")
    }

    @Test func `rows found by a rare word are also scored by the common words`() throws {
        let test = try DefaultRecallTests.store()
        try Self.store(test, 1, "both", "zephyr deploy")
        try Self.store(test, 3_400, "common", "deploy notes")
        try Self.store(test, 3_600, "other", "other notes")
        try Self.store(test, 1, "rare", "zephyr notes")
        for vector in [nil, [1, 0, 0, 0]] as [[Float]?] {
            var query = RecallQuery(context: "zephyr deploy", limit: 1)
            query.vector = vector
            #expect(try RecallWordsTests.ids(test, query) == ["both0"])
        }
    }

    @Test func `rescoring reads a bounded amount of text, and remaining rows keep their first rank`() throws {
        let test = try DefaultRecallTests.store()
        try Self.store(test, 3_400, "common", "deploy notes")
        try Self.store(test, 3_600, "other", "other notes")
        try Self.store(test, 30, "long", "zephyr deploy " + String(repeating: "other ", count: 10_000))
        var query = RecallQuery(context: "zephyr deploy", limit: 30)
        query.ranking = .keyword
        let hits = try test.read { reader throws(StoreError) in try reader.recall(query, now: time(0)).hits }
        #expect(hits.count == 30)
        #expect(
            Set(hits.map(\.parts.textRank)).count == 2,
            "some rows are ranked by both words, the others by the rare word alone")
    }
}
