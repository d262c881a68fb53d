import Testing

@testable import MnemeStore
@testable import StateMachine

/// Query terms: their inflected forms, which terms are searched, and which rows they match.
@Suite struct RecallWordsTests {
    static func ids(_ test: TestStore, _ query: RecallQuery) throws -> [String] {
        try test.read { reader throws(StoreError) in
            try reader.recall(query, now: time(0)).hits.map(\.memory.id)
        }
    }

    @Test func `rare words are found among common ones, and common words alone still match`() throws {
        let test = try DefaultRecallTests.store()
        try test.apply(
            (0..<3_000).map { envelope(.store(StateMachineTests.storing("m\($0)", content: "common word \($0 % 7)"))) })
        try test.apply(.store(StateMachineTests.storing("rare", content: "common zephyr")))
        #expect(try Self.ids(test, RecallQuery(context: "the common zephyr", limit: 3)).first == "rare")
        #expect(try Self.ids(test, RecallQuery(context: "common word", limit: 3)).count == 3)
    }

    @Test func `an old row is found by a combination of words that are each common in newer rows`() throws {
        let test = try DefaultRecallTests.store()
        try test.apply(.store(StateMachineTests.storing("old", content: "harbour winter")))
        let contents = (0..<8_000).map { $0 < 300 ? "harbour town" : $0 < 3_500 ? "winter town" : "other town" }
        try test.apply(
            contents.indices.map { envelope(.store(StateMachineTests.storing("m\($0)", content: contents[$0]))) })
        #expect(try Self.ids(test, RecallQuery(context: "harbour winter", limit: 3)).first == "old")
    }

    @Test
    func `a rare number in a long row outranks a rare form of a common word`()
        throws
    {
        let test = try DefaultRecallTests.store()
        let talk = "The weather looked dreadful again, at least that is what the radio said, and nobody minded much. "
        try test.apply(
            (0..<200).map { number in
                envelope(
                    .store(
                        StateMachineTests.storing(
                            "m\(number)", content: number % 4 == 0 ? "she works here" : "note \(number)")))
            })
        try test.apply(.store(StateMachineTests.storing("form", content: "I stopped working")))
        try test.apply(
            .store(StateMachineTests.storing("answer", content: talk + "Aiko opened WEB-4435 then. " + talk + talk)))
        for ranking in [RecallQuery.Ranking.keyword, .default] {
            var query = RecallQuery(context: "Who works on WEB-4435?", limit: 3)
            query.ranking = ranking
            #expect(try Self.ids(test, query).first == "answer", "\(ranking)")
        }
    }

    @Test func `the forms of a word count as one term in both queries and rows`() throws {
        #expect(RecallTerms("who deployed the deploy script").terms.map(\.word) == ["deployed", "script"])
        let test = try DefaultRecallTests.store()
        for (id, content) in [
            ("a", "deploy deploys deployed"), ("b", "one"), ("c", "two"), ("d", "three"), ("e", "four"),
        ] {
            try test.apply(.store(StateMachineTests.storing(id, content: content)))
        }
        let hits = try test.read { reader throws(StoreError) in
            try reader.recall(RecallQuery(context: "deploy", limit: 3), now: time(0)).hits
        }
        #expect(hits.map(\.memory.id) == ["a"])
        #expect((hits.first?.score ?? 0) > 0.9, "the word occurs in one row of five, not in three")
    }

    @Test(arguments: [
        "who called at 10:30", "what does parse(tree) do", "is the host db1:8080 up", #"who said "10:30"?"#,
    ])
    func `words with inner punctuation are found`(_ context: String) throws {
        let test = try DefaultRecallTests.store()
        try test.apply(
            (0..<9).map { envelope(.store(StateMachineTests.storing("m\($0)", content: "called at \($0):15"))) })
        try test.apply(
            .store(StateMachineTests.storing("answer", content: "At 10:30 parse(tree) was called on db1:8080.")))
        #expect(try Self.ids(test, RecallQuery(context: context, limit: 3)).first == "answer")
    }

    @Test(arguments: [
        "lantern/lamp?", "Where's the lantern\u{2014}the red one?", "Well\u{2026}lantern", "lantern,torch,candle",
    ])
    func `words joined only in the query are matched separately`(_ context: String) throws {
        let test = try DefaultRecallTests.store()
        try test.apply((0..<9).map { envelope(.store(StateMachineTests.storing("m\($0)", content: "note \($0)"))) })
        try test.apply(.store(StateMachineTests.storing("answer", content: "Put the lantern away")))
        #expect(try Self.ids(test, RecallQuery(context: context, limit: 3)) == ["answer"])
    }

    @Test func `invisible characters do not prevent a match, whether part of the word or pasted`() throws {
        let test = try DefaultRecallTests.store()
        try test.apply(.store(StateMachineTests.storing("persian", content: "قهوه می\u{200C}خواهم")))
        try test.apply(.store(StateMachineTests.storing("plain", content: "the lighthouse")))
        #expect(try Self.ids(test, RecallQuery(context: "می\u{200C}خواهم", limit: 3)) == ["persian"])
        #expect(try Self.ids(test, RecallQuery(context: "light\u{200B}house", limit: 3)) == ["plain"])
        #expect(try Self.ids(test, RecallQuery(context: "light\u{0}house lighthouse\u{0}", limit: 3)) == ["plain"])
    }

    @Test func `a word with thousands of parts cannot bypass the limit on query words`() {
        let pasted = Array(repeating: "0", count: 9_000).joined(separator: ",")
        #expect(RecallTerms(pasted + " lantern").terms.map(\.forms.first) == [nil, "lantern"])
        let letters = "abcdefghijklmnopqrstuvwxyz"
        let table = letters.flatMap { first in letters.map { "\(first)\($0)" } }.joined(separator: ",")
        var known: Set<String> = []
        #expect(RecallTerms.parts(of: RecallTerms(table).terms[0], countMax: 5, &known, TextSegmenter()).count == 5)
        for text in [pasted, "one " + pasted + " two", String(repeating: "0,0 ", count: 9_000)] {
            let query = FullTextQuery.make(text, join: .any).expression
            #expect(query.split { !$0.isNumber && !$0.isLowercase }.count == FullTextQuery.wordsMax)
        }
    }

    @Test func `the first eight compound words match whole, and later ones by their non-numeric parts`()
        throws
    {
        let dates = (1...9).map { "2026-03-0\($0)" }
        #expect(RecallTerms(dates.joined(separator: " ")).terms.flatMap(\.forms) == Array(dates.prefix(8)))
        // Contractions, combining marks and repeated words do not count towards the eight.
        let talk = String(repeating: "I don't know why it doesn't start, I can't at 10:30 fore\u{302}t ", count: 9)
        #expect(
            RecallTerms(talk + "2026-03-09").terms.map(\.forms.first) == [
                "start", "10:30", "foret", "2026-03-09",
            ])
        let test = try DefaultRecallTests.store()
        try test.apply((0..<9).map { envelope(.store(StateMachineTests.storing("m\($0)", content: "note \($0)"))) })
        try test.apply(.store(StateMachineTests.storing("other", content: "dentist 2026-09-03")))
        try test.apply(.store(StateMachineTests.storing("answer", content: "a lantern")))
        #expect(try Self.ids(test, RecallQuery(context: "what is on 2026-03-09?", limit: 3)) == [])
        let many = dates.joined(separator: " ") + " lantern/lamp"
        #expect(try Self.ids(test, RecallQuery(context: many, limit: 3)) == ["answer"])
        let blob = (0..<99).map { "word\($0)" }.joined(separator: ",")
        #expect(try Self.ids(test, RecallQuery(context: blob + " lantern", limit: 3)) == ["answer"])
    }

    @Test func `Thai is matched by its n-grams, and a repeated one is searched for once`() throws {
        let test = try DefaultRecallTests.store()
        try test.apply((0..<9).map { envelope(.store(StateMachineTests.storing("m\($0)", content: "กา \($0)"))) })
        try test.apply(.store(StateMachineTests.storing("answer", content: "กินข้าว")))
        #expect(try Self.ids(test, RecallQuery(context: "กินข้าว", limit: 3)) == ["answer"])
        #expect(RecallTerms(String(repeating: "กิ", count: 65)).terms.map(\.forms) == [["กิก"], ["\u{0E34}กิ"]])
    }

    @Test func `an unknown compound word weighs no more than an unknown simple word`() throws {
        let test = try DefaultRecallTests.store()
        try test.apply((0..<99).map { envelope(.store(StateMachineTests.storing("m\($0)", content: "note \($0)"))) })
        try test.apply(.store(StateMachineTests.storing("answer", content: "the deployment failed")))
        func score(_ context: String) throws -> Double? {
            try test.read { reader throws(StoreError) in
                try reader.recall(RecallQuery(context: context, limit: 1), now: time(0)).hits.first?.score
            }
        }
        let one = try score("why did deployment zephyr fail")
        #expect(try one != nil && score("why did deployment ab/cd/ef/gh/ij/kl/mn/op/qr/st fail") == one)
    }

    @Test func `filters find old rows of a common word, also when they exclude the rare word's rows`() throws {
        let test = try DefaultRecallTests.store()
        try test.apply(
            (0..<5_000).map { number in
                envelope(
                    .store(
                        StateMachineTests.storing(
                            "m\(number)", content: "für deploy \(number % 7)", tags: number < 3 ? ["first"] : [])))
            })
        try test.apply(.store(StateMachineTests.storing("rare", content: "zephyr")))
        for context in ["deploy", "für", "zephyr deploy"] {
            var query = RecallQuery(context: context, limit: 10)
            query.tags = ["first"]
            #expect(Set(try Self.ids(test, query)) == ["m0", "m1", "m2"], "\(context)")
            query.vector = [1, 0, 0, 0]
            #expect(Set(try Self.ids(test, query)) == ["m0", "m1", "m2"], "\(context), with a vector")
        }
    }

    @Test func `old rows are found despite newer common matches and tag filter collisions`()
        throws
    {
        let test = try DefaultRecallTests.store()
        let alike = try collidingTag("wanted")
        func store(_ count: Int, _ name: String, _ content: String, tags: [String] = []) throws {
            try test.apply(
                (0..<count).map { number in
                    envelope(.store(StateMachineTests.storing("\(name)\(number)", content: content, tags: tags)))
                })
        }
        try store(1, "old", "zephyr deploy")
        try store(3, "wanted", "deploy", tags: ["wanted"])
        try store(4_500, "new", "deploy")
        #expect(try Self.ids(test, RecallQuery(context: "zephyr deploy", limit: 5)).first == "old0")
        try store(400, "alike", "zephyr", tags: [alike])
        var query = RecallQuery(context: "zephyr deploy", limit: 5)
        query.tags = ["wanted"]
        #expect(Set(try Self.ids(test, query)) == ["wanted0", "wanted1", "wanted2"])
    }

    @Test func `the newest of equally scored memories are chosen at any limit`() throws {
        let test = try DefaultRecallTests.store()
        try test.apply((0..<900).map { envelope(.store(StateMachineTests.storing("m\($0)", content: "deploy"))) })
        for limit in [3, 50] {
            let ids = try Self.ids(test, RecallQuery(context: "deploy", limit: limit))
            #expect(Set(ids) == Set((900 - limit..<900).map { "m\($0)" }))
        }
    }

    @Test(arguments: [
        ("What is the name of the dog?", ["name", "dog"]), ("the who", ["the", "who"]),
        ("Anna's bike!", ["anna", "bike"]),
        ("v1.2.3 (beta)", ["v1.2.3", "beta"]), ("Why didn’t they’re dogs bark?", ["dogs", "bark"]),
        ("near which \"lake\"'s shore(s)?", ["lake", "shore"]), ("near", ["near"]), ("May I see it?", ["see"]),
        ("May I see the meter reading for May?", ["may", "see", "meter", "reading"]), ("Is it Will's?", ["will"]),
        ("Where's the lantern\u{2014}the red one?", ["lantern", "red", "one"]),
        ("Who will ask? Will it rain in the US?", ["ask", "rain", "us"]),
    ])
    func `queries are reduced to their content words`(_ question: String, _ words: [String]) {
        #expect(RecallTerms(question).terms.map(\.word) == words)
    }

    @Test(arguments: [
        ("running", ["run", "runs", "running"]), ("stopped", ["stop", "stopping"]), ("cities", ["city"]),
        ("city", ["cities"]), ("making", ["make", "makes"]), ("boxes", ["box"]), ("tries", ["try", "tried"]),
        ("bus", ["buses"]), ("seeds", ["seed"]), ("agreed", ["agreeing"]), ("visited", ["visit"]),
        ("notes", ["note"]), ("pies", ["pie"]), ("died", ["die", "dies"]), ("potato", ["potatoes"]),
        ("heroes", ["hero"]),
        ("program", ["programming"]), ("controlled", ["control", "controls"]), ("control", ["controlled"]),
        ("mines", ["mine"]), ("light\u{AD}houses", ["lighthouse"]),
    ])
    func `a word expands to its regular forms`(_ word: String, _ wanted: [String]) {
        let forms = RecallTerms.forms(of: word)
        #expect(forms.first == word)
        for form in wanted { #expect(forms.contains(form), "\(word): \(forms)") }
    }

    @Test(arguments: [
        ("caring", "car"), ("car", "cared"), ("staring", "star"), ("news", "new"), ("new", "news"), ("see", "seed"),
        ("evening", "even"), ("notes", "not"), ("themes", "them"), ("planes", "plan"), ("herring", "her"),
        ("doe", "does"),
    ])
    func `a word does not expand to an unrelated word that looks like one of its forms`(_ word: String, _ other: String)
    {
        #expect(!RecallTerms.forms(of: word).contains(other))
    }
}

extension RecallTerms {
    fileprivate init(_ context: String) { self.init(context, TextSegmenter()) }
}
