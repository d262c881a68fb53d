import JSON
import StateMachine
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
