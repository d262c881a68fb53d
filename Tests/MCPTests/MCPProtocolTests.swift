// Both eras of MCP at `POST /mcp`: envelopes, headers, errors, and the list of tools as strict clients read it.

import JSON
import Testing

@testable import API
@testable import HTTPServer
@testable import MCP
@testable import TestSupport

extension APIResponse {
    fileprivate var verdict: String {
        "\(status) \(json["error"]?["code"]?.text ?? "result") \(json["id"]?.text ?? "")"
    }
}

struct MCPProtocolTests {
    @Test func `a known version is echoed, and any other gets the newest with a handshake`() async throws {
        let contract = try Contract()
        for (asked, agreed) in ["2024-11-05": "2024-11-05", "2025-06-18": "2025-06-18", "1.0": "2025-11-25"] {
            let response = await contract.rpc("initialize", ["protocolVersion": .string(asked)])
            #expect(response.json["result"]?["protocolVersion"]?.stringValue == agreed)
            #expect(response.text.hasPrefix(#"{"jsonrpc":"2.0","id":7,"result":"#))
            #expect(response.headers["mcp-session-id"] == nil)
        }
    }

    @Test func `each fault of a message has the code of the contract`() async throws {
        let contract = try Contract()
        let verdicts: [String: String] = [
            "{": "400 -32700 null", "{}{}": "400 -32700 null", #"{"id":1,"method":"ping"}"#: "400 -32700 null",
            #"[{"jsonrpc":"2.0","id":1,"method":"ping"}]"#: "400 -32700 null",
            #"{"jsonrpc":"1.0","id":0,"method":"ping"}"#: "200 -32600 0",
            #"{"jsonrpc":"2.0","id":"a","method":"x"}"#: #"200 -32601 "a""#,
            #"{"jsonrpc":"2.0","id":1,"method":"tools/call"}"#: "200 -32602 1",
            #"{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":"x"}}"#: "200 -32601 1",
            #"{"jsonrpc":"2.0","id":1,"method":"prompts/get","params":{"name":"x"}}"#: "200 -32602 1",
            #"{"jsonrpc":"2.0","id":1,"method":"resources/read","params":{"uri":"memory://memories/x"}}"#:
                "200 -32002 1",
        ]
        for (body, verdict) in verdicts {
            #expect(await contract.send("POST", "/mcp", json: body).verdict == verdict, "\(body)")
        }
    }

    @Test func `a call without an id is neither answered nor carried out`() async throws {
        let contract = try Contract()
        let body = #"{"jsonrpc":"2.0","id":null,"method":"tools/call","params":{"name":"memory_archive_purge"}}"#
        let response = await contract.send("POST", "/mcp", json: body)
        #expect(response.status == 202 && response.body.isEmpty && contract.service.submitted.isEmpty)
    }

    @Test func `a stateless request is held to its envelope and its headers`() async throws {
        let (contract, parameters): (Contract, JSONValue) = (try Contract(), ["_meta": Contract.statelessMeta])
        let result = try await contract.stateless("server/discover").json["result"]
        #expect(result?["resultType"] == "complete")
        #expect(result?["cacheScope"] == "private")
        #expect(try await contract.stateless("ping").verdict == "404 -32601 7")
        #expect(try await contract.stateless("tools/call", ["name": "ü"]).verdict == "400 -32602 7")
        #expect(await contract.rpc("server/discover").verdict == "400 -32602 7")
        #expect(await contract.rpc("tools/list", parameters).verdict == "400 -32020 7")
        func verdict(_ version: String, _ method: String, _ parameters: JSONValue) async -> String {
            await contract.rpc(
                "tools/list", parameters, headers: [("MCP-Protocol-Version", version), ("Mcp-Method", method)]
            ).verdict
        }
        #expect(await verdict("2026-07-28", "ping", parameters) == "400 -32020 7")
        #expect(await verdict("2025-11-25", "tools/list", parameters) == "200 result 7")
        let future = Contract.statelessMeta.adding("io.modelcontextprotocol/protocolVersion", "2099")
        #expect(await verdict("2099", "tools/list", ["_meta": future]) == "400 -32022 7")
    }

    @Test func `only pages of this machine may call, and only by POST`() async throws {
        let contract = try Contract()
        let statuses = [
            "http://localhost:6274": 200, "http://[::1]": 200, "http://localhost.example": 403, "null": 403,
        ]
        for (origin, status) in statuses {
            #expect(await contract.rpc("ping", headers: [("Origin", origin)]).status == status)
        }
        #expect(await contract.send("GET", "/mcp").status == 405)
        #expect(await contract.send("POST", "/mcp", bytes: RPCMessage.encoded(id: 1, "ping", [:])).status == 415)
    }

    @Test func `every schema is plain enough for the strictest client`() throws {
        #expect(Tool.all.count == 43)
        for tool in Tool.all {
            #expect("mcp__ai-memory__\(tool.name)".count <= 60)
            #expect(tool.json(.full)["annotations"]?.objectValue?.count == 4)
            #expect(Set(tool.properties.map(\.name)).count == tool.properties.count)
            for property in tool.properties where property.type == "array" { #expect(property.schema["items"] != nil) }
            #expect(!tool.json(.full).text.contains("Of\":"))
        }
    }

    @Test func `the core profile has seven tools in few bytes, and calls no others`() async throws {
        let contract = try Contract()
        let response = await contract.rpc("tools/list", at: "/mcp?profile=core")
        #expect(response.json["result"]?["tools"]?.arrayValue?.count == 7)
        // That is 1 500 tokens of three bytes.
        #expect(response.body.count <= 4_500)
        #expect(
            await contract.rpc("tools/call", ["name": "memory_gc"], at: "/mcp?profile=core").verdict == "200 -32601 7")
    }

    @Test func `a listen is acknowledged first, tells of its resources only, and ends with the server`() async throws {
        let contract = try Contract()
        let uris: JSONValue = ["memory://namespaces/a", "memory://namespaces/b", "file:///x"]
        let parameters: JSONValue = ["_meta": Contract.statelessMeta, "notifications": ["resourceSubscriptions": uris]]
        let headers = APIHeaders([("content-type", "application/json"), ("mcp-protocol-version", "2025-11-25")])
        var request = APIRequest(
            method: "POST", path: "/mcp", headers: headers,
            body: RPCMessage.encoded(id: 7, "subscriptions/listen", parameters))
        let presence = ClientPresence()
        request.client = presence
        let response = await contract.api.respond(to: request)
        #expect(response.text.contains("acknowledged") && !response.text.contains("file:"))
        _ = try await contract.create(#"{"title":"t","content":"c","namespace":"b"}"#)
        let (events, sink) = AsyncStream.makeStream(of: String.self)
        // The heartbeat is the deadline.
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
