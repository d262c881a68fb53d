import JSON
import MnemeStore
import Testing

@testable import TestSupport

/// The limit on combining marks applies to every string of a request, but not to what earlier releases have stored.
@Suite struct CombiningMarksRouteTests {
    private static let run = "a" + String(repeating: "\u{301}\u{316}", count: 501)
    private static let refusal = "has more than 1000 combining marks in a row"
    private static let time = "2026-01-01T00:00:00Z"

    /// Replaces `RAW` with a long run, `URL` with its percent escapes, and `INNER` with JSON escapes in JSON text.
    private static func filled(_ template: String) -> String {
        template.replacing("RAW", with: run)
            .replacing("URL", with: String(repeating: "%CC%81", count: 1_001))
            .replacing("INNER", with: String(repeating: #"\\udb40\\udc41"#, count: 1_001))
            .replacing("ESCAPED", with: String(repeating: #"\u0301"#, count: 1_001))
    }

    private static func row(_ id: String, content: String) -> String {
        """
        {"id":"\(id)","title":"\(id)","content":"\(content)","namespace":"n","tier":"long","tags":[],"priority":5,\
        "confidence":1,"source":"api","access_count":0,"created_at":"\(time)","updated_at":"\(time)"}
        """
    }

    @Test(
        arguments: [
            ("/api/v1/memories", #"{"title":"t","content":"c","tier":"RAW"}"#),
            ("/api/v1/memories", #"{"title":"t","content":"c","RAW":1}"#),
            ("/api/v1/memories/bulk", #"[{"title":"t","content":"c","tier":"ESCAPED"}]"#),
            ("/api/v1/recall", #"{"context":"c","tags":["RAW"]}"#),
            ("/api/v1/recall", #"{"context":"RAW"}"#),
            ("/api/v1/recall", #"{"context":"c","filter":"{\"INNER\":[]}"}"#),
            ("/api/v1/forget", #"{"pattern":"RAW"}"#),
            ("/api/v1/import", #"{"memories":[{"tier":"RAW"}]}"#),
            ("/api/v1/sync/push", #"{"sender_agent_id":"p","memories":[{"tier":"RAW"}]}"#),
            ("/api/v2/write", #"{"steps":[{"op":"put","space":["RAW"],"key":"k","value":1}]}"#),
            ("/api/v2/write", #"{"steps":[{"op":"put","space":["s"],"key":"k","value":1,"text":"RAW"}]}"#),
            ("/api/v2/read", #"{"reads":[{"space":["s"],"query":"RAW"}]}"#),
            ("/api/v2/read", #"{"reads":[{"space":["s"],"filter":{"ESCAPED":[]}}]}"#),
            ("/cluster/v1/members", #"{"RAW":1}"#),
            ("/mcp", #"{"jsonrpc":"2.0","id":1,"method":"RAW"}"#),
        ] as [(String, String)])
    func `a body is refused`(path: String, body: String) async throws {
        let response = try await APIFixture().send("POST", path, json: Self.filled(body))
        #expect(response.status == 400)
        #expect(response.text.contains(Self.refusal))
    }

    @Test(arguments: ["memories?tier=URL", "memories?URL=1", "search?q=URL", "memories/URL", "RAW"])
    func `a path or a query is refused`(target: String) async throws {
        let response = try await APIFixture().send("GET", "/api/v1/" + Self.filled(target))
        #expect(response.status == 400)
        #expect(response.text.contains(Self.refusal))
    }

    @Test func `a header is refused`() async throws {
        let response = try await APIFixture().send("GET", "/api/v1/memories", headers: [("x-consistency", Self.run)])
        #expect(response.json["error"]?.stringValue == "the header x-consistency " + Self.refusal)
    }

    @Test(arguments: [#""tier":"RAW""#, #""tags":"[\"INNER\"]""#])
    func `an argument of a tool fails the tool`(argument: String) async throws {
        let call = #"{"name":"memory_store","arguments":{"title":"t","content":"c",\#(Self.filled(argument))}}"#
        let response = try await APIFixture().send(
            "POST", "/mcp", json: #"{"jsonrpc":"2.0","id":1,"method":"tools/call","params":\#(call)}"#)
        #expect(response.json["result"]?["isError"] == true)
        #expect(response.text.contains(Self.refusal))
    }

    @Test(arguments: [
        ("/api/v1/memories/bulk", "created"), ("/api/v1/import", "imported"), ("/api/v1/sync/push", "applied"),
    ])
    func `a refused text does not fail the other rows`(path: String, count: String) async throws {
        let rows = Self.row("one", content: Self.run) + "," + Self.row("two", content: "plain")
        let body = #"{"sender_agent_id":"peer","memories":[\#(rows)]}"#
        #expect(try await APIFixture().send("POST", path, json: body).json[count] == 1)
    }

    @Test func `the value of a record may be any JSON`() async throws {
        let fixture = try APIFixture()
        let write = #"{"steps":[{"op":"put","space":["s"],"key":"k","value":{"RAW":["RAW","ESCAPED"]}}]}"#
        #expect(await fixture.send("POST", "/api/v2/write", json: Self.filled(write)).status == 200)
    }

    @Test func `a stored label is imported, read and named as a similar place`() async throws {
        let fixture = try APIFixture()
        let times = #""created_at":"\#(Self.time)","updated_at":"\#(Self.time)""#
        let export = #"{"memories":[],"records":[{"space":["RAW","Ann"],"key":"RAW","json":"\"RAW\"",\#(times)}]}"#
        let imported = await fixture.send("POST", "/api/v1/import", json: Self.filled(export))
        #expect(imported.json["records"]?["created"] == 1)
        let read = Self.filled(#"{"reads":[{"space":["RAW","Ann"],"key":"RAW"}]}"#)
        let found = await fixture.send("POST", "/api/v2/read", json: read)
        #expect(found.json["results"]?.arrayValue?.first?["records"]?.arrayValue?.count == 1)
        let similar = await fixture.send("GET", "/api/v2/export/similar?namespace=ann")
        #expect(similar.json["spaces"] == [.string(Self.run + "/Ann")])
    }
}
