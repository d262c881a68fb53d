import Testing

@testable import MnemeStore
@testable import StateMachine

/// Recall favours the named speaker, replies and turns near a match, and leaves notes alone.
@Suite struct ConversationBonusTests {
    private static func hits(
        _ memories: [StoreCommand], _ question: String, change: (inout RecallQuery) -> Void = { _ in }
    ) throws -> [RecallHit] {
        let test = try DefaultRecallTests.store()
        try test.apply(memories.map { DefaultRecallTests.storing($0, [1, 0, 0, 0]) })
        var query = RecallQuery(context: question, limit: 20)
        query.vector = [1, 0, 0, 0]
        change(&query)
        return try test.read { (reader) throws(StoreError) in try reader.recall(query, now: time(9_000)).hits }
    }

    private static func memories(_ texts: [String]) -> [StoreCommand] {
        texts.enumerated().map { storing("m\($0)", content: $1) }
    }

    /// Returns the ids of the hits that score more than their words, meaning and neighbours give.
    private static func raised(_ hits: [RecallHit]) -> [String] {
        hits.filter { $0.score > $0.parts.words + $0.parts.meaning + $0.parts.neighbours + 0.001 }.map(\.memory.id)
            .sorted()
    }

    @Test(arguments: [
        (["Ana: I sold a boat", "Ben: A boat, Ana!"], "Which boat has Ana?", ["m0"]),
        (["Ana: I sold a boat", "Ben: A boat, Ana!"], "which boat has ben", ["m1"]),
        (["Will: I sold a boat", "Ben: A boat!"], "Which boat has Will?", ["m0"]),
        (["Ana: a boat", "Ana has a boat", "Ben: Hi\nAna: a boat", "A boat"], "Ana's boat", ["m0", "m1", "m2"]),
        (["user: a table\nassistant: yes", "The table of accounts"], "user table", []),
        (["Sleep: two hours for Ana", "Note: Ana slept well"], "How does Ana sleep?", []),
        (["lunch: pie", "soup for lunch"], "what was for lunch", []),
        (["The Iron Larks: a band", "Note: a band"], "who leads the band", []),
    ])
    func `the named speaker gains on other speakers, and a label is no speaker`(
        texts: [String], question: String, raised: [String]
    ) throws {
        #expect(Self.raised(try Self.hits(Self.memories(texts), question)) == raised)
    }

    @Test func `a title names the speaker unless the text is about that name`() throws {
        let memories = [
            storing("turn", title: "Ana", content: "I sold a boat"),
            storing("note", title: "Ana at sea", content: "Ana likes a boat"),
        ]
        #expect(Self.raised(try Self.hits(memories, "Which boat has Ana?")) == ["turn"])
    }

    @Test func `the bonus applies before the limit, and only in the default ranking`() throws {
        let memories = Self.memories(["Ana: I sold the boat, Ben", "Ben: You sold the boat, Ana"])
        #expect(try Self.hits(memories, "Which boat has Ana?") { $0.limit = 1 }.map(\.memory.id) == ["m0"])
        #expect(Self.raised(try Self.hits(memories, "Which boat has Ana?") { $0.ranking = .vector }).isEmpty)
    }

    @Test(arguments: ["Ana: a boat", "Ana：a boat", "Ana: a boat" + String(repeating: " and", count: 600)])
    func `a note that is rewritten as a turn gets the bonus, also after a restart`(turn: String) throws {
        let test = try DefaultRecallTests.store()
        for content in ["a boat", turn] {
            try test.apply([DefaultRecallTests.storing(storing("m0", content: content), [1, 0, 0, 0])])
        }
        for _ in 0..<2 {
            let hits = try test.read { (reader) throws(StoreError) in
                try reader.recall(RecallQuery(context: "Ana's boat"), now: time(9_000)).hits
            }
            #expect(Self.raised(hits) == ["m0"])
            try test.reopen()
        }
    }

    @Test(arguments: [
        ("", true), ("Lunch is at 12:30", true), ("船を売った！", true), ("Ana:\nHi", false), ("誰？", false), ("من؟", false),
        ("Who?" + String(repeating: "🙂", count: 150), false),
    ])
    func `only texts without a speaker or question are marked as plain notes`(text: String, isPlain: Bool) throws {
        let test = try DefaultRecallTests.store()
        try test.apply([DefaultRecallTests.storing(storing("m0", content: text), [1, 0, 0, 0])])
        for _ in 0..<2 {
            #expect(try test.read { $0.snapshotRowCache?[1]?.isPlainNote } == isPlain)
            try test.reopen()
        }
    }

    @Test func `a reply gains from its question, unless the caller cannot see that`() throws {
        let question = storing("question", content: "Who has the lantern?", tags: [try collidingTag("wanted")])
        let memories = [question, storing("reply", content: "I do.", tags: ["wanted"]), storing("other")]
        #expect(Self.raised(try Self.hits(memories, "lantern")) == ["reply"])
        #expect(Self.raised(try Self.hits(memories, "lantern") { $0.tags = ["wanted"] }).isEmpty)
    }

    @Test func `a question that barely matches does not raise its reply`() throws {
        let test = try DefaultRecallTests.store()
        let turns = Self.memories(["Who has the lantern?", "I do."])
        try test.apply(zip(turns, [[1, 0, 0, 0], [0, 1, 0, 0]]).map { DefaultRecallTests.storing($0, $1) })
        var query = RecallQuery(context: "boat")
        query.vector = [0.28, 0, 0.96, 0]
        let hits = try test.read { (reader) throws(StoreError) in try reader.recall(query, now: time(9_000)).hits }
        #expect(hits.count == 2 && Self.raised(hits).isEmpty)
    }

    @Test func `turns gain from a match within five turns and an hour, and notes do not`() throws {
        let notes = (0..<8).map { $0 == 1 ? "the lantern" : "something else" }
        let turns = Self.memories(notes.enumerated().map { ($0.isMultiple(of: 2) ? "Ana: " : "Ben: ") + $1 })
        #expect(Self.raised(try Self.hits(turns, "lantern")).starts(with: ["m0", "m2", "m3", "m4", "m5", "m6"]))
        let late = storing("late", content: "Ana: something else", at: 7_200)
        #expect(!Self.raised(try Self.hits(turns.prefix(6) + [late], "lantern")).contains("late"))
        #expect(Self.raised(try Self.hits(Self.memories(notes.map { "Note: " + $0 }), "lantern")).isEmpty)
    }
}
