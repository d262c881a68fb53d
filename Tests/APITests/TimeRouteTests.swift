import JSON
import MnemeStore
import Testing
import TextFormats

@testable import HTTPServer
@testable import TestSupport

/// Times in bodies, queries and rows are compared as instants, regardless of their offset and format.
@Suite("Times")
struct TimeRouteTests {
    private func titles(_ response: APIResponse) -> [String] {
        (response.json["memories"]?.arrayValue ?? []).compactMap { $0["title"]?.stringValue }.sorted()
    }

    /// The test clock starts at 2026-01-02T03:04:05Z.
    @Test(
        "an expiry in two hours means the same instant in every offset and format",
        arguments: [
            "2026-01-02T00:04:05-05:00", "2026-01-02T14:04:05+09:00", "2026-01-02 05:04:05+00:00",
            "2026-01-02T05:04:05Z",
            "2026-01-02 05:04:05", "Fri, 02 Jan 2026 05:04:05 GMT", "1767330245",
        ])
    func expiry(_ text: String) async throws {
        let fixture = try APIFixture()
        let body = #"{"title":"t","content":"c","expires_at":"\#(text)"}"#
        let id = try await fixture.create(body)
        _ = try await fixture.create(#"{"title":"u","content":"c"}"#)
        let other = try await fixture.create(#"{"title":"v","content":"c"}"#)
        let updated = await fixture.send("PUT", "/api/v1/memories/\(other)", json: #"{"expires_at":"\#(text)"}"#)
        #expect(updated.json["expires_at"] == "2026-01-02T05:04:05+00:00")
        let bulk = await fixture.send(
            "POST", "/api/v1/memories/bulk", json: "[\(body.replacing("\"t\"", with: "\"w\""))]")
        #expect(bulk.json["created"] == 1)
        #expect(
            await fixture.send("GET", "/api/v1/memories/\(id)").json["expires_at"] == "2026-01-02T05:04:05+00:00")
        fixture.clock.advance(seconds: 7_190)
        #expect(titles(await fixture.send("GET", "/api/v1/memories")) == ["t", "u", "v", "w"])
        fixture.clock.advance(seconds: 20)
        #expect(titles(await fixture.send("GET", "/api/v1/memories")) == ["u"])
        #expect(titles(await fixture.send("GET", "/api/v1/search?q=c")) == ["u"])
    }

    @Test("since and until are instants, a date covers the whole day, and an empty value is ignored")
    func filters() async throws {
        let fixture = try APIFixture()
        _ = try await fixture.create(#"{"title":"a","content":"word"}"#)
        fixture.clock.advance(seconds: 86_400)
        _ = try await fixture.create(#"{"title":"b","content":"word"}"#)
        let cases: [(String, [String])] = [
            ("since=2026-01-02T22:00:00-05:00", ["b"]), ("since=2026-01-03T12:00:00%2B09:00", ["b"]),
            // An unescaped plus sign in a query is decoded as a space.
            ("since=2026-01-03T12:00:00+09:00", ["b"]), ("until=2026-01-03T12:00:00+09:00", ["a"]),
            ("since=2026-01-03T12:05:00+09:00", []),
            ("until=2026-01-02", ["a"]), ("until=2026-01-03", ["a", "b"]), ("since=2026-01-03", ["b"]),
            ("since=2026-01-02&until=2026-01-02", ["a"]), ("since=&until=", ["a", "b"]),
        ]
        for (query, expected) in cases {
            #expect(titles(await fixture.send("GET", "/api/v1/memories?\(query)")) == expected, "\(query)")
            #expect(titles(await fixture.send("GET", "/api/v1/search?q=word&\(query)")) == expected, "\(query)")
            #expect(titles(await fixture.send("GET", "/api/v1/recall?context=word&\(query)")) == expected, "\(query)")
        }
        let body = #"{"context":"word","since":"2026-01-02T22:00:00-05:00","until":"2026-01-03"}"#
        #expect(titles(await fixture.send("POST", "/api/v1/recall", json: body)) == ["b"])
    }

    @Test(
        "an invalid time is refused with a list of the accepted formats",
        arguments: [
            "/api/v1/memories?since=yesterday", "/api/v1/memories?until=07/24/2025",
            "/api/v1/search?q=a&since=01-02-2026",
            "/api/v1/recall?context=a&until=soon", "/api/v1/kg/timeline?source_id=a&until=x",
        ])
    func refusals(_ target: String) async throws {
        let fixture = try APIFixture()
        let response = await fixture.send("GET", target)
        #expect(response.status == 400)
        #expect(response.errorText?.hasPrefix("invalid ") == true, "\(response.text)")
        #expect(response.errorText?.contains(WrittenTime.forms) == true, "\(response.text)")
    }

    @Test("link validity and graph queries compare times as instants")
    func links() async throws {
        let fixture = try APIFixture()
        let a = try await fixture.create(#"{"title":"a","content":"c"}"#)
        let b = try await fixture.create(#"{"title":"b","content":"c"}"#)
        let link = #"{"source_id":"\#(a)","target_id":"\#(b)","relation":"related_to""#
        #expect(await fixture.send("POST", "/api/v1/links", json: link + "}").status == 201)
        let end = await fixture.send(
            "POST", "/api/v1/kg/invalidate", json: link + #","valid_until":"2026-01-05T20:00:00-05:00"}"#)
        #expect(end.json["valid_until"] == "2026-01-06T01:00:00+00:00")
        for (instant, count) in [
            ("2026-01-06T00:30:00Z", 1), ("2026-01-06T09:30:00+09:00", 1), ("2026-01-06T02:00:00Z", 0),
            ("2026-01-05T20:30:00-05:00", 0), ("2026-01-01T00:00:00Z", 0),
        ] {
            let found = await fixture.send(
                "POST", "/api/v1/kg/query", json: #"{"source_id":"\#(a)","valid_at":"\#(instant)"}"#)
            #expect(found.json["count"]?.integerValue == count, "\(instant)")
        }
        // The link is valid from 03:04:05.
        for (query, count) in [
            ("since=2026-01-01T22:00:00-05:00", 1), ("since=2026-01-02T12:30:00%2B09:00", 0), ("until=2026-01-02", 1),
            ("until=2026-01-01", 0),
        ] {
            let found = await fixture.send("GET", "/api/v1/kg/timeline?source_id=\(a)&\(query)")
            #expect(found.json["count"]?.integerValue == count, "\(query)")
        }
    }

    @Test("imported times are normalized to UTC, and an empty time is treated as absent")
    func imports() async throws {
        let fixture = try APIFixture()
        let row =
            #"{"id":"i","tier":"mid","namespace":"n","title":"i","content":"c","tags":[],"priority":5,"confidence":1,"#
            + #""source":"api","access_count":0,"created_at":"2025-03-01T04:00:00-05:00","#
            + #""updated_at":"2025-03-01 09:00:00","last_accessed_at":"","expires_at":"2099-01-01T08:00:00-05:00"}"#
        for (index, path) in ["/api/v1/import", "/cluster/v1/import"].enumerated() {
            let body = #"{"memories":[\#(row.replacing("\"i\"", with: "\"i\(index)\""))]}"#
            #expect(await fixture.send("POST", path, json: body).json["errors"] == [])
            let kept = await fixture.send("GET", "/api/v1/memories/i\(index)").json
            #expect(
                kept["created_at"] == "2025-03-01T09:00:00+00:00" && kept["updated_at"] == "2025-03-01T09:00:00+00:00")
            #expect(kept["expires_at"] == "2099-01-01T13:00:00+00:00" && kept["memory"]?["last_accessed_at"] == nil)
        }
    }
}
