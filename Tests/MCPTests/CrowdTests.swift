import JSON
import Testing

@testable import API
@testable import HTTPServer
@testable import MCP
@testable import TestSupport

/// Lists and listeners on a node with many agents and namespaces.
@Suite struct CrowdTests {
    private let fixture: APIFixture

    init() throws { fixture = try APIFixture() }

    private func result(_ method: String, _ parameters: JSONValue) async throws -> JSONValue {
        try #require(await fixture.rpc(method, parameters).json["result"])
    }

    private func tool(_ name: String) async throws -> JSONValue {
        let content = try await result("tools/call", ["name": .string(name)])["content"]?.arrayValue
        return try JSONValue.parse(Array(try #require(content?.first?["text"]?.stringValue).utf8))
    }

    private func post(_ path: String, _ body: JSONValue) async -> APIResponse {
        await fixture.send("POST", path, json: body.text)
    }

    @Test func `agents are listed in pages, and a cut list says so`() async throws {
        let capabilities = JSONValue.strings((0..<40).map { "\($0)" + String(repeating: "x", count: 120) })
        let names = (100..<320).map { "a\($0)" }
        for name in names {
            let body: JSONValue = ["agent_id": .string(name), "agent_type": "system", "capabilities": capabilities]
            try #require(await post("/api/v1/agents", body).status == 201)
        }
        var listed: [String] = []
        for offset in [0, 110] {
            let page = await fixture.send("GET", "/api/v1/agents?limit=110&offset=\(offset)").json
            listed += page["agents"]?.arrayValue?.compactMap { $0["agent_id"]?.stringValue } ?? []
            #expect(page["truncated"]?.text == (offset == 0 ? "true" : nil))
            #expect(page["total"]?.text == (offset == 0 ? "220" : nil))
        }
        #expect(listed == names)
        let cut = try await tool("memory_agent_list")
        #expect(cut["truncated"]?.text == "true" && cut["total"]?.text == "220")
        #expect((150..<220).contains(cut["agents"]?.arrayValue?.count ?? 0))
    }

    @Test func `resources are listed once each, and cut namespace counts say so`() async throws {
        let names = (1_000..<3_200).map { "n\($0)" + String(repeating: "x", count: 480) }
        for start in stride(from: 0, to: names.count, by: 550) {
            let rows = names[start..<start + 550].map { name -> JSONValue in
                ["title": "t", "content": "c", "namespace": .string(name)]
            }
            try #require(await post("/api/v1/memories/bulk", .array(rows)).status < 300)
        }
        var (listed, parameters) = ([String](), JSONValue?.some([:]))
        while let next = parameters, listed.count <= 2 * names.count {
            let page = try await result("resources/list", next)
            listed += page["resources"]?.arrayValue?.compactMap { $0["name"]?.stringValue } ?? []
            parameters = page["nextCursor"].map { ["cursor": $0] }
        }
        let isComplete = listed == ["namespaces"] + names
        #expect(isComplete, "\(listed.count) resources")
        let read = try await result("resources/read", ["uri": "memory://namespaces"])
        let text = try #require(read["contents"]?.arrayValue?.first?["text"]?.stringValue)
        let stats = try await tool("memory_stats")
        try #require(await post("/api/v1/forget", ["tier": "mid"]).status == 200)
        let archived = try await tool("memory_archive_stats")
        let namespaces = try JSONValue.parse(Array(text.utf8))
        let cuts = [("namespaces", namespaces), ("by_namespace", stats), ("by_namespace", archived)]
        for (key, cut) in cuts {
            let (mark, total) = (cut["truncated"]?.text, cut["total_namespaces"]?.text)
            #expect(mark == "true" && total == "2200")
            #expect((1_000..<names.count).contains(cut[key]?.arrayValue?.count ?? 0))
        }
    }

    @Test func `hundreds of listeners are open at once`() async throws {
        let parameters: JSONValue = [
            "_meta": APIFixture.statelessMeta, "notifications": ["resourceSubscriptions": ["memory://namespaces"]],
        ]
        let headers = APIHeaders([("content-type", "application/json"), ("mcp-protocol-version", "2025-11-25")])
        let request = APIRequest(
            method: "POST", path: "/mcp", headers: headers,
            body: RPCMessage.encoded(id: 7, "subscriptions/listen", parameters))
        var open: [APIResponse] = []
        for _ in 0..<300 { open.append(await fixture.api.respond(to: request)) }
        let acknowledged = open.count(where: { $0.text.contains("acknowledged") })
        #expect(acknowledged == 300)
    }
}
