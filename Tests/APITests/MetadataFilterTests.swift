import HTTPServer
import JSON
import Testing

@testable import TestSupport

/// The `filter` on metadata in lists, searches, recalls and MCP tools.
@Suite struct MetadataFilterTests {
    private static let ann = "filter=%7B%22user%22:%22ann%22%7D"
    private let node: PolicyNode

    /// Ann's two memories are the oldest and weakest matches, behind more rows than a recall has candidates.
    init() async throws {
        node = try PolicyNode(isLocal: true)
        for year in [2024, 2025] {
            let more = "'priority':1,'metadata':{'user':'ann','year':\(year)}"
            try await node.store("ann \(year)", in: "global", more, text: "a long note that mentions a lantern once")
        }
        try await node.fill(200, in: "global", title: "lantern")
    }

    private func tool(_ name: String, _ arguments: JSONValue, profile: String = "all") async -> String {
        let call: JSONValue = ["name": .string(name), "arguments": arguments]
        let result = await node.fixture.rpc("tools/call", call, at: "/mcp?profile=\(profile)").json["result"]
        return result?["content"]?.arrayValue?.first?["text"]?.stringValue ?? ""
    }

    @Test func `every read applies the filter before its limit, and confirms it`() async throws {
        let recalls = ["default", "keyword", "compat"].map { "recall?context=lantern&ranking=\($0)&" }
        for path in ["memories?", "search?q=lantern&"] + recalls {
            let page = try await node.get(path + "limit=2&" + Self.ann)
            #expect(page.column() == ["ann 2024", "ann 2025"] && page["filtered"] == true, "\(path)")
        }
        expectSame(try await node.get("memories?offset=1&" + Self.ann).column().count, 1)
        let body = "{'context':'lantern','filter':{'user':'ann','year':{'$gt':2024}}}"
        expectSame(try await node.expect(200, "POST recall", body).column(), ["ann 2025"])
        for (name, arguments, profile) in [
            ("memory_list", [:], "core"), ("memory_search", ["query": "lantern"], "all"),
            ("memory_recall", ["context": "lantern"], "all"), ("list", [:], "agent"),
            ("recall", ["query": "lantern"], "agent"),
        ] as [(String, JSONValue, String)] {
            let text = await tool(name, arguments.adding("filter", #"{"year": 2024}"#), profile: profile)
            #expect(text.ranges(of: "ann 20").count == 1 && text.contains("ann 2024"), "\(name): \(text)")
        }
    }

    @Test func `a successor is returned only if it passes the filter`() async throws {
        for (id, user) in zip(try await node.get("memories?" + Self.ann).column("id"), ["ann", "bob"]) {
            let json = #"{"title":"for \#(user)","content":"torch","metadata":{"user":"\#(user)"}}"#
            expectSame(await node.fixture.send("POST", "/api/v2/memories/\(id)/correct", json: json).status, 201)
        }
        let titles = try await node.get("recall?context=lantern&" + Self.ann).column()
        expectSame(titles, ["ann 2024", "ann 2025", "for ann"])
    }

    @Test func `an invalid filter is refused`() async throws {
        for path in ["memories?filter=", "search?q=a&filter=user", "recall?context=a&filter=1"] {
            #expect(try await node.expect(400, "GET " + path).text.contains("filter must be a JSON object"))
        }
        try await node.expect(400, "POST recall", "{'context':'a','filter':{'a':{'$like':1}}}")
        #expect(await tool("memory_list", ["filter": ["$like": 1]]).contains("unknown operator"))
    }
}
