import JSON
import Testing

@testable import Operations
@testable import TestSupport

/// Which pairs of facts reach the judge, and what its verdicts do to a recall. `Facts/changes.py` tests the real judge.
struct ChangedFactTests {
    private static let old = "we deploy on Tuesdays"
    private static let new = "we now deploy on Fridays"
    private static let query = "on Tuesdays we deploy"

    private struct Store {
        let judge = ScriptedJudge()
        let node: KeyedNode

        static func run(_ body: (Store) async throws -> Void) async throws {
            let embedding = EmbeddingService(HashingEmbedder())
            let store = try Store(embedding)
            await store.node.expect(201, "POST \(KeyedNode.keys)", KeyedNode.body("root", "admin:**"), by: nil)
            try await body(store)
            try await embedding.stop()
        }

        private init(_ embedding: EmbeddingService) throws {
            node = KeyedNode(try APIFixture(embedding: embedding) { [judge] in $0.judge = { judge } })
        }

        @discardableResult
        func remember(_ texts: String..., fields: String = "'namespace':'web'") async -> String {
            var id = ""
            for text in texts {
                node.clock.advance(seconds: 1)
                let stored = await node.expect(
                    201, "POST /api/v2/remember", "{'content':'\(text)',\(fields)}", by: "root")
                id = stored["id"]?.stringValue ?? ""
            }
            return id
        }

        /// Returns the texts of the hits. That of a marked hit ends with an asterisk.
        func recall(
            _ query: String = query, _ options: String = "'limit':10", by agent: String = "root"
        ) async -> [String] {
            let found = await node.expect(200, "POST recall", "{'context':'\(query)',\(options)}", by: agent)
            return (found["memories"]?.arrayValue ?? []).map {
                ($0["content"]?.stringValue ?? "") + ($0["followed_by"] == nil ? "" : "*")
            }
        }

        var judged: [String] { judge.judged.withLock { $0 } }
    }

    @Test func `a changed fact comes first by default, and each pair is judged once`() async throws {
        try await Store.run { store in
            await store.remember(Self.old, Self.new)
            for _ in 0..<2 { expectSame(await store.recall(), [Self.new, Self.old + "*"]) }
            expectSame(store.judged, [Self.new])
        }
    }

    @Test(arguments: ["'later_facts':false", "'ranking':'compat'", "'ranking':'keyword'", "'ranking':'vector'"])
    func `an option keeps the order of the scores`(option: String) async throws {
        try await Store.run { store in
            await store.remember(Self.old, Self.new)
            expectSame(await store.recall(Self.query, option).first, Self.old)
            expectSame(store.judged, [])
        }
    }

    @Test func `a single hit is the best match, and names the later fact`() async throws {
        try await Store.run { store in
            await store.remember(Self.old, Self.new)
            expectSame(await store.recall(Self.query, "'limit':1"), [Self.old + "*"])
        }
    }

    @Test func `the tool marks the old fact, and a short answer keeps it`() async throws {
        try await Store.run { store in
            await store.remember(Self.old, Self.new)
            func text(_ option: String) async -> String {
                let call = "'name':'recall','arguments':{'query':'\(Self.query)',\(option)}"
                return await store.node.rpc("tools/call", call, profile: "agent&namespace=web", by: "root").text
            }
            #expect(await text("'limit':5").contains(/Fridays.*may be outdated.*Tuesdays/))
            for option in ["'limit':1", "'limit':1,'hook':true"] { #expect(await text(option).contains(Self.old)) }
        }
    }

    @Test func `the last of several changes comes first`() async throws {
        try await Store.run { store in
            let newest = "we now deploy on Fridays at noon"
            await store.remember(Self.old, Self.new, newest)
            expectSame(await store.recall(), [newest, Self.new + "*", Self.old + "*"])
        }
    }

    @Test func `a fact of which the judge is unsure follows the hit, which stays unmarked`() async throws {
        try await Store.run { store in
            let possible = "maybe Fridays suit how we deploy"
            await store.remember("on Tuesdays we rest", Self.old, possible)
            expectSame(await store.recall().prefix(2), [Self.old, possible])
        }
    }

    @Test func `a similar later fact follows the best hit, whatever the judge says`() async throws {
        try await Store.run { store in
            let similar = "we deploy on Fridays instead"
            await store.remember("on Tuesdays we deploy too", Self.old, "cats sleep", "dogs bark", similar)
            #expect(await !store.recall(Self.query, "'later_facts':false").prefix(2).contains(similar))
            expectSame(await store.recall().prefix(2), [Self.old, similar])
        }
    }

    @Test(arguments: [
        ("port of eu-west-1", "eu-west-1 now listens on port 80", "eu-west-2 now listens on port 81"),
        (
            "dry run of birchwood", "dry run of birchwood now takes an hour",
            "dry run of calloway now fails with two errors"
        ),
    ])
    func `a near copy about something else replaces nothing`(query: String, asked: String, other: String) async throws {
        try await Store.run { store in
            await store.remember(asked, other)
            expectSame(await store.recall(query), [asked, other])
            expectSame(store.judged, [])
        }
    }

    @Test func `a change that is nearer to another earlier fact leaves the hit alone`() async throws {
        try await Store.run { store in
            await store.remember(Self.old, "we test the shop on Mondays", "we now test the shop on Fridays")
            expectSame(await store.recall().first, Self.old)
        }
    }

    @Test(arguments: [
        "'namespace':'other'", "'namespace':'web','metadata':{'user':'bo'}",
        "'namespace':'web','created_at':'2020-01-01T00:00:00Z'",
    ])
    func `a fact of another namespace, user or earlier date is not judged`(fields: String) async throws {
        try await Store.run { store in
            await store.remember(Self.old, fields: "'namespace':'web','metadata':{'user':'al'}")
            await store.remember(Self.new, fields: fields)
            expectSame(await store.recall().first, Self.old)
            expectSame(store.judged, [])
        }
    }

    @Test(arguments: [("'user':'al'", ""), ("", "'user':'bo'"), ("'role':'user'", "'role':'user'")])
    func `a chat message, or a fact that may concern another user, only follows the hit`(
        earlier: String, later: String
    ) async throws {
        try await Store.run { store in
            await store.remember(Self.old, fields: "'namespace':'web','metadata':{\(earlier)}")
            await store.remember(Self.new, fields: "'namespace':'web','metadata':{\(later)}")
            expectSame(await store.recall(), [Self.old, Self.new])
        }
    }

    @Test(arguments: ["timestamp", "source", "session_id"])
    func `metadata that says where a fact comes from does not hide its change`(key: String) async throws {
        try await Store.run { store in
            await store.remember(Self.old, fields: "'namespace':'web','metadata':{'\(key)':'1'}")
            await store.remember(Self.new, fields: "'namespace':'web','metadata':{'\(key)':'2'}")
            expectSame(await store.recall(), [Self.new, Self.old + "*"])
        }
    }

    @Test func `long texts on the same subject do not hide a change`() async throws {
        try await Store.run { store in
            let old = "we deploy billing on Tuesdays"
            await store.remember(old, Self.new)
            for number in 0..<14 {
                await store.remember(String(repeating: "we deploy on Tuesdays ", count: 30) + "n\(number)")
            }
            expectSame(await store.recall(old).prefix(2), [Self.new, old + "*"])
        }
    }

    @Test func `a fact that the filter excludes is neither judged nor named`() async throws {
        try await Store.run { store in
            await store.remember(Self.old, fields: "'namespace':'web','metadata':{'checked':true}")
            await store.remember(Self.new)
            expectSame(await store.recall(Self.query, "'filter':{'checked':true}"), [Self.old])
            expectSame(store.judged, [])
        }
    }

    @Test(arguments: [
        ["wir liefern die Software immer am Dienstag aus", "wir liefern die Software now immer am Freitag aus"],
        ["мы выпускаем по вторникам", "мы now выпускаем по пятницам"],
    ])
    func `facts in other languages keep the order of the scores`(texts: [String]) async throws {
        try await Store.run { store in
            await store.remember(texts[0], texts[1])
            expectSame(await store.recall(texts[0]).first, texts[0])
            expectSame(store.judged, [])
        }
    }

    @Test func `the turns of a conversation are not judged`() async throws {
        try await Store.run { store in
            for turn in 0..<6 { await store.remember("Ana: question \(turn) about it", "Bo: answer \(turn) to it") }
            await store.remember("Ana: " + Self.old, "Bo: " + Self.new)
            expectSame(await store.recall().first, "Ana: " + Self.old)
            expectSame(store.judged, [])
        }
    }

    @Test func `only an edit of its text makes a fact later`() async throws {
        try await Store.run { store in
            let id = await store.remember(Self.old)
            await store.remember(Self.new)
            for (route, body) in [("PUT memories/\(id)", "{'priority':6}"), ("POST memories/\(id)/promote", "{}")] {
                store.node.clock.advance(seconds: 1)
                await store.node.expect(200, route, body, by: "root")
                expectSame(await store.recall(), [Self.new, Self.old + "*"])
            }
            await store.node.expect(200, "PUT memories/\(id)", "{'content':'we now deploy on Sundays'}", by: "root")
            expectSame(await store.recall("we deploy").first, "we now deploy on Sundays")
        }
    }
}
