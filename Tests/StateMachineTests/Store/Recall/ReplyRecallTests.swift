import Testing

@testable import MnemeStore
@testable import StateMachine

/// Recall returns the reply to a matching question even if the reply itself does not match. A memory that only happens
/// to come next is not returned.
@Suite struct ReplyRecallTests {
    private static func ids(
        _ turn: StoreCommand, then next: StoreCommand, narrow: (inout RecallQuery) -> Void = { _ in }
    ) throws -> [String] {
        let test = try DefaultRecallTests.store()
        try test.apply([
            DefaultRecallTests.storing(turn, [1, 0, 0, 0]), DefaultRecallTests.storing(next, [0, 1, 0, 0]),
        ])
        var query = RecallQuery(context: "lantern", limit: 5)
        query.vector = [1, 0, 0, 0]
        narrow(&query)
        return try test.read { (reader) throws(StoreError) in
            try reader.recall(query, now: time(9_000)).hits.map(\.memory.id)
        }
    }

    @Test(arguments: [
        ("Who has the lantern?", "Ana.", true), ("**“Who has the lantern?”**\u{A0}🙂\r\n", "Ana.", true),
        ("lantern 在哪里？", "门后。", true), ("Ben: Who has the lantern? Tell me.", "Ana: I do.", true),
        ("Ben has the lantern.", "Ana.", false), ("Who has the lantern? Ben has.", "Pizza on Fridays.", false),
        ("Q: Who has the lantern? A: Ben.", "Q: What is for lunch? A: Pizza.", false),
        ("SELECT lantern WHERE id = ? LIMIT 1", "Pizza on Fridays.", false),
    ])
    func `only an unanswered question makes the next memory a reply`(turn: String, next: String, isReply: Bool) throws {
        let ids = try Self.ids(storing("turn", content: turn), then: storing("next", content: next, at: 60))
        #expect(ids == (isReply ? ["turn", "next"] : ["turn"]))
    }

    @Test func `a reply must come within an hour, and both memories must pass the filters`() throws {
        let turn = storing("turn", content: "Who has the lantern?", tags: [try collidingTag("wanted")])
        #expect(try Self.ids(turn, then: storing("next", at: 7_200)) == ["turn"])
        #expect(try Self.ids(turn, then: storing("next", at: 60)) { $0.until = time(1) } == ["turn"])
        #expect(try Self.ids(turn, then: storing("next", tags: ["wanted"])) { $0.tags = ["wanted"] } == [])
    }
}
