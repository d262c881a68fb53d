import JSON
import Randomness
import Testing

@testable import MCP
@testable import TestSupport

/// Arguments as clients and models send them are understood, refused or named in the result.
struct MCPConversionTests {
    private let fixture: APIFixture

    init() throws { fixture = try APIFixture() }

    private func json(_ tool: String, _ arguments: JSONValue) async throws -> JSONValue {
        try await JSONValue.parse(fixture.tool(tool, arguments.text))
    }

    /// Stores a memory, and returns it as `memory_get` does.
    @discardableResult
    private func store(_ title: String, _ more: JSONValue = [:]) async throws -> JSONValue {
        let arguments = more.adding("title", .string(title)).adding("content", more["content"] ?? "lamp")
        let id = try await json("store", arguments)["id"]
        return try await json("get", ["id": id ?? .null])
    }

    private func titles(_ tool: String, _ arguments: JSONValue) async throws -> [String] {
        let result = try await json(tool, arguments.adding("format", "JSON"))
        #expect(result["warning"] == nil)
        return ((result["memories"] ?? result["results"])?.arrayValue ?? []).compactMap { $0["title"]?.stringValue }
    }

    @Test func `values are stored as they were meant`() async throws {
        let cases: [(String, JSONValue, JSONValue)] = [
            ("tags", #"["db","prod"]"#, ["db", "prod"]), ("tags", "db", ["db"]), ("tags", [2_026, ""], ["2026"]),
            ("tags", "[wip]", ["[wip]"]), ("priority", "9", 9), ("priority", 9.0, 9), ("priority", " 9.0", 9),
            ("priority", "", 5), ("confidence", "0.4", 0.4), ("tier", "Long", "long"), ("tier", "", "mid"),
            ("namespace", 2_024, "2024"), ("namespace", " ", "global"), ("source", "", "claude"),
            ("content", 42, "42"), ("content", "[1]", "[1]"),
            ("expires_at", "2100-12-01T00:00:00Z", "2100-12-01T00:00:00+00:00"),
        ]
        for (number, (key, given, expected)) in cases.enumerated() {
            let memory = try await store("t\(number)", JSONValue.object(JSONObject([(key, given)])))
            #expect(memory[key] == expected, "\(key): \(given.text)")
        }
        let memory = try await store("m", ["metadata": #"{"ticket":"A-1"}"#, "scope": "", "tier": "long"])
        #expect(memory["metadata"]?["ticket"] == "A-1" && memory["expires_at"] == nil)
        #expect(try await store("e", ["ttl_secs": "60", "tier": "long"])["expires_at"] != nil)
    }

    @Test func `a value that is not understood is refused by name and type`() async throws {
        let cases = [
            #""priority":9.5"#: "priority must be of type integer, not 9.5",
            #""priority":"high""#: "priority must be of type integer",
            #""priority":99999999999"#: "between 1 and 10", #""ttl_secs":-1"#: "ttl_secs must not be negative",
            #""tags":"['a','b']""#: "tags must be of type array of strings",
            #""tags":[["a"]]"#: "tags must be of type array of strings",
            #""metadata":3"#: "metadata must be of type object", #""confidence":true"#: "must be of type number",
            #""namespace":["a"]"#: "namespace must be of type string",
            #""tier":"permanent""#: "invalid tier: permanent; use one of short, mid, long",
        ]
        for (member, expected) in cases {
            let text = try await fixture.tool("store", #"{"title":"t","content":"c",\#(member)}"#)
            #expect(text.hasPrefix("failed: ") && text.contains(expected), "\(text)")
        }
        #expect(fixture.service.submitted.isEmpty)
    }

    @Test func `an unknown argument is named in the result, the table and the failure`() async throws {
        let stored = try await json("store", ["title": "t", "content": "c", "project": "shop"])
        #expect(stored["id"] != nil && stored["warning"]?.stringValue?.contains("'project'") == true)
        #expect(try await fixture.tool("list", #"{"page":2}"#).hasPrefix("count:1|warning:ignored the unknown"))
        #expect(try await fixture.tool("store", #"{"title":"t","text":"c"}"#).contains("'text'; memory_store takes"))
    }

    @Test func `an update converts its fields, skips blanks and must change something`() async throws {
        let memory = try await store("t", ["tags": ["old"]])
        let target: JSONValue = ["id": memory["id"] ?? .null]
        for call in [target, target.adding("text", "new"), target.adding("title", ""), target.adding("tags", [""])] {
            #expect(try await fixture.tool("update", call.text).hasPrefix("failed: nothing to change"))
        }
        let change = target.adding("content", "new").adding("title", "").adding("namespace", "")
            .adding("expires_at", "").adding("tags", #"["new"]"#).adding("tier", "Long").adding("agent_id", "ada")
            .adding("expected_version", memory["version"]?.doubleValue.map { .double($0) })
        let result = try await json("update", change)
        let updated = try #require(result["memory"])
        #expect(updated["content"] == "new" && updated["title"] == "t" && result["warning"] == nil)
        #expect(updated["tags"] == ["new"] && updated["tier"] == "long")
        #expect(try await fixture.tool("update", change.text).contains("version differs"))
        #expect(try await json("store", ["title": "t", "content": "newer"])["tier"] == "long")
    }

    @Test func `every filter applies`() async throws {
        try await store("a", ["tags": ["a"], "tier": "long", "priority": 9])
        try await store("b")
        let tools: [(String, JSONValue)] = [
            ("recall", ["context": "lamp"]), ("search", ["query": "lamp"]), ("list", [:]),
        ]
        let filters: [(String, JSONValue, [String])] = [
            ("tags", #"["a"]"#, ["a"]), ("tags", "a", ["a"]), ("tags", "[]", ["a", "b"]), ("tags", [""], ["a", "b"]),
            ("tier", "LONG", ["a"]), ("since", "2100-01-01", []), ("until", "2001-01-01", []),
        ]
        for (tool, call) in tools {
            for (key, value, expected) in filters {
                #expect(try await titles(tool, call.adding(key, value)).sorted() == expected, "\(tool) \(key)")
            }
            #expect(try await titles(tool, call.adding("limit", 1.0)).count == 1)
        }
        #expect(try await titles("list", ["min_priority": "6"]) == ["a"])
        #expect(try await fixture.tool("list", #"{"tags":["a","b"]}"#).contains("one tag"))
    }

    @Test func `a list says where the next page starts`() async throws {
        for title in ["a", "b", "c", "d"] { try await store(title) }
        #expect(try await fixture.tool("list", #"{"limit":2}"#).hasPrefix("count:2|truncated:1|next_offset:2\n"))
        #expect(try await fixture.tool("list", #"{"limit":2,"offset":2}"#).hasPrefix("count:2\n"))
        #expect(try await fixture.tool("search", #"{"query":"lamp","limit":3}"#).hasPrefix("count:3|truncated:1\n"))
        let pages = try await titles("list", ["limit": 2]) + titles("list", ["offset": "2"])
        #expect(pages.sorted() == ["a", "b", "c", "d"])
    }

    @Test func `long contents are cut and marked unless the caller asks for them`() async throws {
        let content = JSONValue.string("lamp " + String(repeating: "é", count: 30_000))
        for title in ["a", "b", "c"] { try await store(title, ["content": content]) }
        let tools: [(String, JSONValue)] = [
            ("recall", ["context": "lamp", "format": "json"]), ("search", ["query": "lamp", "format": "json"]),
            ("list", ["format": "json"]), ("archive_list", [:]),
        ]
        for (tool, call) in tools {
            if tool == "archive_list" { _ = try await json("forget", ["namespace": "global"]) }
            let text = try await fixture.tool(tool, call.text)
            #expect(text.utf8.count < 100_100 && text.contains("memory_get"), "\(tool)")
            #expect(text.ranges(of: #""content_truncated": true"#).count == 3, "\(tool)")
            #expect(try await fixture.tool(tool, call.adding("full_content", true).text).utf8.count > 180_000)
        }
    }

    @Test func `rows are omitted if cutting their contents is not enough`() {
        let row: JSONValue = ["content": "c", "metadata": .string(String(repeating: "m", count: 40_000))]
        let result = JSONValue.counted("memories", [row, row, row]).withinSizeLimit
        #expect(result == JSONValue.counted("memories", [row, row]).adding("truncated", true))
    }

    @Test func `a removal accepts a whole number with a fraction of zero`() async throws {
        #expect(try await json("archive_purge", ["older_than_days": 30.0]) == ["purged": 0])
    }

    @Test func `a converted value has the schema's type, and its JSON text converts alike`() throws {
        let values: [JSONValue] = ["a", "Mid", " ", "7", "[", "{}", 0, -1, 2.0, 0.5, 1e300, true, .null, [], ["k": 1]]
        let properties = Tool.all.flatMap(\.properties).filter { !$0.acceptsList }
        var rng = SplitMix64(seed: 44, stream: "")
        var accepted = 0
        for _ in 0..<3_000 {
            let property = rng.pick(properties)
            let given = rng.chance(1, of: 4) ? JSONValue.array([rng.pick(values), rng.pick(values)]) : rng.pick(values)
            guard case .success(let value?) = Result(catching: { try property.converted(given) }) else { continue }
            accepted += 1
            #expect(try property.checked(value) == value)
            if property.type != "string" { #expect(try property.converted(.string(value.text)) == value) }
        }
        #expect(accepted > 500)
    }
}
