import JSON
import MnemeStore
import Testing

@testable import TestSupport

/// Cursor pagination neither skips nor repeats rows, even with writes between pages.
@Suite struct CursorTests {
    private static func pages(
        _ fixture: APIFixture, _ target: String, member: String, between: (Int) async throws -> Void = { _ in }
    ) async throws -> [String] {
        var found: [String] = []
        var cursor = ""
        for page in 0..<50 {
            let json = await fixture.send("GET", "\(target)&cursor=\(cursor)").json
            found += json[member]?.arrayValue?.compactMap { $0["id"]?.stringValue } ?? []
            guard let next = json["next"]?.stringValue else {
                #expect(json["next"] == .null)
                return found
            }
            cursor = next
            try await between(page)
        }
        Issue.record("the pages do not end")
        return found
    }

    @Test("each memory is listed once, although memories of all priorities are added between pages")
    func memories() async throws {
        let fixture = try APIFixture()
        var ids: Set<String> = []
        for number in 0..<25 {
            ids.insert(
                try await fixture.create(#"{"title":"t\#(number)","content":"c","priority":\#(1 + number % 3)}"#))
            if number % 4 == 0 { fixture.clock.advance(seconds: 1) }
        }
        let found = try await Self.pages(fixture, "/api/v1/memories?limit=4", member: "memories") { page in
            _ = try await fixture.create(#"{"title":"new \#(page)","content":"c","priority":\#(1 + page % 10)}"#)
        }
        #expect(Set(found).count == found.count, "a row was repeated")
        #expect(ids.isSubset(of: found), "a row was skipped")
    }

    @Test func `lists are sorted by time or expiry, filtered by author, and counted`() async throws {
        let fixture = try APIFixture()
        var ids: [String] = []
        for (number, agent) in ["ada", "ada:pid-7", "adam", "ada:pid-8"].enumerated() {
            let fields =
                #""priority":\#(9 - number),"ttl_secs":\#([900, 300, 600, 100][number]),"agent_id":"\#(agent)""#
            ids.append(try await fixture.create(#"{"title":"t\#(number)","content":"c",\#(fields)}"#))
            fixture.clock.advance(seconds: 1)
        }
        ids.append(try await fixture.create(#"{"title":"lasting","content":"c","tier":"long"}"#))
        let lists = ["updated": [4, 3, 2, 1, 0], "expiry": [3, 1, 2, 0], "updated&author=ada": [3, 1, 0]]
        for (order, places) in lists {
            let target = "/api/v1/memories?limit=2&total=true&order=\(order)"
            #expect(try await Self.pages(fixture, target, member: "memories") == places.map { ids[$0] }, "\(order)")
            let page = await fixture.send("GET", target).json
            #expect(page["total"]?.integerValue == places.count && page["total_is_exact"] == true, "\(order)")
        }
        let next = await fixture.send("GET", "/api/v1/memories?limit=1&order=updated&cursor=").json["next"]?.stringValue
        for query in ["order=newest", "order=expiry&cursor=\(try #require(next))", "cursor=\(try #require(next))"] {
            #expect(await fixture.send("GET", "/api/v1/memories?\(query)").status == 400, "\(query)")
        }
    }

    @Test func `the archive is searched for all words in any case, and wildcards are plain text`() async throws {
        let fixture = try APIFixture()
        let ids = [
            try await fixture.create(#"{"title":"Übung","content":"a[0]*2","namespace":"team/a","tags":["red"]}"#),
            try await fixture.create(#"{"title":"Other","content":"a0 übungen","namespace":"teams"}"#),
        ]
        let list = JSONValue.array(ids.map { .string($0) }).text
        _ = await fixture.send("POST", "/api/v1/archive", json: #"{"ids":\#(list)}"#)
        let searches = [
            "q=%C3%BCBUNG": [0, 1], "q=U%CC%88bung": [0, 1], "q=RED+bung": [0], "q=a%5B0%5D": [0], "q=*": [0],
            "q=%3F": [], "q=red+other": [], "q=+": [0, 1], "namespace=team&subtree=true": [0], "namespace=team": [],
        ]
        for (query, places) in searches {
            let found = try await Self.pages(fixture, "/api/v1/archive?limit=1&\(query)", member: "archived")
            #expect(found.sorted() == places.map { ids[$0] }.sorted(), "\(query)")
        }
        let long = await fixture.send("GET", "/api/v1/archive?q=" + String(repeating: "a+", count: 17))
        #expect(long.status == 400)
    }

    @Test("the archive and pending lists end with a null cursor, and invalid cursors are refused")
    func others() async throws {
        let fixture = try APIFixture()
        var ids: [String] = []
        for number in 0..<7 { ids.append(try await fixture.create(#"{"title":"t\#(number)","content":"c"}"#)) }
        let list = JSONValue.array(ids.map { .string($0) }).text
        _ = await fixture.send("POST", "/api/v1/archive", json: #"{"ids":\#(list)}"#)
        #expect(Set(try await Self.pages(fixture, "/api/v1/archive?limit=3", member: "archived")) == Set(ids))
        _ = await fixture.send("POST", "/api/v1/namespaces/p/standard", json: #"{"governance":{"write":"approve"}}"#)
        for number in 0..<5 {
            _ = await fixture.send(
                "POST", "/api/v1/memories", json: #"{"title":"q\#(number)","content":"c","namespace":"p"}"#)
        }
        #expect(try await Self.pages(fixture, "/api/v1/pending?limit=2", member: "pending").count == 5)
        for cursor in ["zz", "5b", "5b315d", "x%20"] {
            let response = await fixture.send("GET", "/api/v1/memories?cursor=\(cursor)")
            // "5b315d" decodes to `[1]`, which is well-formed but not a cursor of this list.
            let expected =
                cursor == "5b315d" ? "cursor belongs to a different list" : "cursor was not issued by this server"
            #expect(response.status == 400 && response.errorText == expected, "\(cursor)")
        }
        #expect(await fixture.send("GET", "/api/v1/memories?limit=2").json["next"] == nil)
    }
}
