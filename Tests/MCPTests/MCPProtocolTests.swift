import JSON
import Testing

@testable import API
@testable import HTTPServer
@testable import MCP
@testable import TestSupport

/// Response helpers for the MCP tests.
extension APIResponse {
    fileprivate var summary: String {
        "\(status) \(json["error"]?["code"]?.text ?? "result") \(json["id"]?.text ?? "")"
    }
}

/// The handshake and stateless versions of MCP at `POST /mcp`: envelopes, headers, errors and tool schemas.
struct MCPProtocolTests {
    @Test func `initialize echoes a known version, or else returns the newest handshake version`() async throws {
        let fixture = try APIFixture()
        for (asked, agreed) in ["2024-11-05": "2024-11-05", "2025-06-18": "2025-06-18", "1.0": "2025-11-25"] {
            let response = await fixture.rpc("initialize", ["protocolVersion": .string(asked)])
            #expect(response.json["result"]?["protocolVersion"]?.stringValue == agreed)
            #expect(response.text.hasPrefix(#"{"jsonrpc":"2.0","id":7,"result":"#))
            #expect(response.headers["mcp-session-id"] == nil)
        }
    }

    @Test func `each kind of invalid message returns its specified error code`() async throws {
        let fixture = try APIFixture()
        let cases: [String: String] = [
            "{": "400 -32700 null", "{}{}": "400 -32700 null", #"{"id":1,"method":"ping"}"#: "400 -32700 1",
            "[]": "400 -32700 null", #"{"jsonrpc":"2.0","id":1,"result":{}}"#: "400 -32700 null",
            #"{"jsonrpc":"2.0","id":1,"method":"resources/list","params":{"cursor":"zzz"}}"#: "200 -32602 1",
            #"{"jsonrpc":"2.0","id":1,"method":"resources/list","params":{"cursor":"memory://namespaces"}}"#:
                "200 result 1",
            #"{"jsonrpc":"1.0","id":0,"method":"ping"}"#: "200 -32600 0",
            #"{"jsonrpc":"2.0","id":"a","method":"x"}"#: #"200 -32601 "a""#,
            #"{"jsonrpc":"2.0","id":1,"method":"tools/call"}"#: "200 -32602 1",
            #"{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":"x"}}"#: "200 -32601 1",
            #"{"jsonrpc":"2.0","id":1,"method":"prompts/get","params":{"name":"x"}}"#: "200 -32602 1",
            #"{"jsonrpc":"2.0","id":1,"method":"resources/read","params":{"uri":"memory://memories/x"}}"#:
                "200 -32002 1",
        ]
        for (body, expected) in cases {
            #expect(await fixture.send("POST", "/mcp", json: body).summary == expected, "\(body)")
        }
    }

    @Test func `a batch is answered in order, only in the version that has batches`() async throws {
        let fixture = try APIFixture()
        let note: JSONValue = ["jsonrpc": "2.0", "method": "notifications/initialized"]
        let call = note.adding("method", "tools/call")
        let batch: JSONValue = [
            call.adding("id", 1).adding(
                "params", ["name": "memory_store", "arguments": ["title": "t", "content": "c"]]),
            note, call.adding("id", 2).adding("params", ["name": "memory_list"]), ["id": 3],
            note.adding("id", 4).adding("method", "subscriptions/listen"),
        ]
        let tooLong = JSONValue.array(Array(repeating: note, count: RPCBatch.messagesMax + 1))
        #expect(await fixture.send("POST", "/mcp", json: tooLong.text).status == 400)
        for header in [("MCP-Protocol-Version", "2025-06-18"), ("Idempotency-Key", "k")] {
            #expect(await fixture.send("POST", "/mcp", headers: [header], json: batch.text).status == 400)
        }
        #expect(fixture.service.submitted.isEmpty)
        let response = await fixture.send("POST", "/mcp", json: batch.text)
        let replies = try #require(response.json.arrayValue)
        try #require(replies.compactMap { $0["id"]?.integerValue } == [1, 2, 3, 4])
        #expect(replies[1].text.contains("count:1") && replies[2]["error"] != nil && replies[3]["error"] != nil)
        #expect(await fixture.send("POST", "/mcp", json: JSONValue.array([note]).text).status == 202)
    }

    @Test func `the path may end with a slash`() async throws {
        let response = try await APIFixture().rpc("tools/list", at: "/mcp/?profile=core")
        #expect(response.json["result"]?["tools"]?.arrayValue?.count == 7)
    }

    @Test func `only the tool that adds a webhook is declared open-world`() {
        let open = Tool.all.filter { $0.json(.full)["annotations"]?["openWorldHint"] == true }
        #expect(open.map(\.name) == ["memory_subscribe"])
    }

    @Test func `a call without an id gets no result and is not executed`() async throws {
        let fixture = try APIFixture()
        let body = #"{"jsonrpc":"2.0","id":null,"method":"tools/call","params":{"name":"memory_archive_purge"}}"#
        let response = await fixture.send("POST", "/mcp", json: body)
        #expect(response.status == 202 && response.body.isEmpty && fixture.service.submitted.isEmpty)
    }

    @Test func `a stateless request must have a valid envelope and matching headers`() async throws {
        let (fixture, parameters): (APIFixture, JSONValue) = (try APIFixture(), ["_meta": APIFixture.statelessMeta])
        let result = try await fixture.stateless("server/discover").json["result"]
        #expect(result?["resultType"] == "complete")
        #expect(result?["cacheScope"] == "private")
        #expect(try await fixture.stateless("ping").summary == "404 -32601 7")
        #expect(try await fixture.stateless("tools/call", ["name": "ü"]).summary == "400 -32602 7")
        #expect(await fixture.rpc("server/discover").summary == "400 -32602 7")
        #expect(await fixture.rpc("tools/list", parameters).summary == "400 -32020 7")
        func listTools(_ version: String, _ method: String, _ parameters: JSONValue) async -> String {
            await fixture.rpc(
                "tools/list", parameters, headers: [("MCP-Protocol-Version", version), ("Mcp-Method", method)]
            ).summary
        }
        #expect(await listTools("2026-07-28", "ping", parameters) == "400 -32020 7")
        #expect(await listTools("2025-11-25", "tools/list", parameters) == "200 result 7")
        let future = APIFixture.statelessMeta.adding("io.modelcontextprotocol/protocolVersion", "2099")
        #expect(await listTools("2099", "tools/list", ["_meta": future]) == "400 -32022 7")
    }

    @Test func `only loopback origins are allowed, and only the POST method`() async throws {
        let fixture = try APIFixture()
        let statuses = [
            "http://localhost:6274": 200, "http://[::1]": 200, "http://localhost.example": 403, "null": 403,
        ]
        for (origin, status) in statuses {
            #expect(await fixture.rpc("ping", headers: [("Origin", origin)]).status == status)
        }
        #expect(await fixture.send("GET", "/mcp").status == 405)
        #expect(await fixture.send("POST", "/mcp", bytes: RPCMessage.encoded(id: 1, "ping", [:])).status == 415)
    }

    @Test func `every tool schema is simple enough for the strictest client`() throws {
        #expect(Tool.all.count == 43)
        for tool in Tool.all {
            #expect("mcp__ai-memory__\(tool.name)".count <= 60)
            #expect(tool.json(.full)["annotations"]?.objectValue?.count == 4)
            #expect(Set(tool.properties.map(\.name)).count == tool.properties.count)
            for property in tool.properties where property.type == "array" { #expect(property.schema["items"] != nil) }
            #expect(!tool.json(.full).text.contains("Of\":"))
        }
    }

    @Test func `the core profile lists seven tools compactly and refuses calls to others`() async throws {
        let fixture = try APIFixture()
        let response = await fixture.rpc("tools/list", at: "/mcp?profile=core")
        #expect(response.json["result"]?["tools"]?.arrayValue?.count == 7)
        // About 1,500 tokens at three bytes per token.
        #expect(response.body.count <= 4_500)
        #expect(
            await fixture.rpc("tools/call", ["name": "memory_gc"], at: "/mcp?profile=core").summary == "200 -32601 7")
    }

    @Test func `a listen is acknowledged, reports only its resources, and ends with the server`() async throws {
        let fixture = try APIFixture()
        let uris: JSONValue = ["memory://namespaces/a", "memory://namespaces/b", "file:///x"]
        let parameters: JSONValue = [
            "_meta": APIFixture.statelessMeta, "notifications": ["resourceSubscriptions": uris],
        ]
        let headers = APIHeaders([("content-type", "application/json"), ("mcp-protocol-version", "2025-11-25")])
        var request = APIRequest(
            method: "POST", path: "/mcp", headers: headers,
            body: RPCMessage.encoded(id: 7, "subscriptions/listen", parameters))
        let presence = ClientPresence()
        request.client = presence
        let response = await fixture.api.respond(to: request)
        #expect(response.text.contains("acknowledged") && !response.text.contains("file:"))
        _ = try await fixture.create(#"{"title":"t","content":"c","namespace":"b"}"#)
        let (events, sink) = AsyncStream.makeStream(of: String.self)
        // If no update arrives, the stream's heartbeat ends the wait.
        try await response.stream?(
            BodyWriter {
                sink.yield(String(decoding: $0, as: UTF8.self))
                presence.end()
            })
        sink.finish()
        let all = await events.reduce([String]()) { $0 + [$1] }
        try #require(all.count == 2)
        #expect(
            all[0].contains("subscriptionId\":7},\"uri\":\"memory://namespaces/b\"")
                && all[1].contains(#""id":7,"result""#))
    }
}
