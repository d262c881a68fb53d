import JSON
import Randomness
import Testing

@testable import MCP
@testable import Operations
@testable import TestSupport

/// Fixture helpers for the MCP tests.
extension APIFixture {
    func tool(_ name: String, _ arguments: String, headers: [(String, String)] = []) async throws -> String {
        let parameters: JSONValue = ["arguments": try JSONValue.parse(arguments), "name": .string("memory_" + name)]
        let result = await rpc("tools/call", parameters, headers: headers).json["result"]
        let text = try #require(result?["content"]?.arrayValue?.first?["text"]?.stringValue)
        return result?["isError"] == nil ? text : "failed: " + text
    }
}

/// Argument parsing, safety checks and result formats of the MCP tools. `Tests/Integration/MCPSession` calls every tool
/// on real nodes.
struct MCPToolTests {
    @Test func `a limit may be zero or huge, but not negative`() async throws {
        let fixture = try APIFixture()
        _ = try await fixture.create(#"{"title":"t","content":"c"}"#)
        #expect(try await fixture.tool("list", #"{"limit":18446744073709551615}"#).hasPrefix("count:1\n"))
        #expect(try await fixture.tool("list", #"{"offset":18446744073709551615}"#).hasPrefix("count:0\n"))
        #expect(try await fixture.tool("list", #"{"limit":0}"#).hasPrefix("count:0\n"))
        #expect(try await fixture.tool("list", #"{"limit":-1}"#).hasPrefix("failed: limit must not be negative"))
    }

    @Test func `a null expires_at keeps the expiry, and tags and as_agent filter a call`() async throws {
        let fixture = try APIFixture()
        let id = try await fixture.create(#"{"title":"t","content":"lamp","namespace":"n"}"#)
        let updated = try await fixture.tool("update", #"{"id":"\#(id)","priority":6,"expires_at":null}"#)
        #expect(updated.contains(#""expires_at": "#))
        #expect(try await fixture.tool("recall", #"{"context":"lamp","tags":["x"]}"#).hasPrefix("count:0"))
        #expect(try await fixture.tool("forget", #"{"namespace":"n","as_agent":"m"}"#).contains(#""deleted": 0"#))
    }

    @Test func `the error for a lone surrogate carries the request id`() {
        let error = #expect(throws: RPCError.self) {
            try RPCMessage(parsing: Array(#"{"params":"\ud83d","id":7}"#.utf8))
        }
        #expect(error?.requestID == 7)
    }

    @Test func `a call with an unknown or invalid condition removes and overwrites nothing`() async throws {
        let fixture = try APIFixture()
        let id = try await fixture.create(#"{"title":"t","content":"c","namespace":"n"}"#)
        let calls: [(String, String)] = [
            ("forget", #"{"namespace":"n","patern":"x"}"#), ("forget", #"{"namespace":"n","dry_run":"true"}"#),
            ("forget", #"{"namespace":"n","tier":"Short"}"#), ("forget", #"{"namespace":"","tier":"mid"}"#),
            ("archive_purge", #"{"older_than_days":"30"}"#), ("delete", #"{"id":"\#(id)","dry_run":true}"#),
            ("delete", #"{"id":"\#(id)","dry_run":"true"}"#), ("delete", #"{"id":"\#(id)","dryRun":true}"#),
            ("update", #"{"id":"\#(id)","content":"x","expected_version":"latest"}"#),
        ]
        for (name, arguments) in calls {
            #expect(try await fixture.tool(name, arguments).hasPrefix("failed: "), "\(arguments)")
        }
        #expect(fixture.service.submitted.count == 1)
    }

    @Test func `an idempotency key in a header or argument deduplicates calls, a request id does not`() async throws {
        let fixture = try APIFixture()
        let first = try await fixture.tool(
            "store", #"{"title":"t","content":"c"}"#, headers: [("Idempotency-Key", "k")])
        #expect(try await fixture.tool("store", #"{"content":"c","title":"t","idempotency_key":"k"}"#) == first)
        #expect(
            try await fixture.tool("store", #"{"content":"d","title":"t","idempotency_key":"k"}"#).contains(
                "different request"))
        #expect(try await fixture.tool("store", #"{"title":"t","content":"c"}"#).contains(#""duplicate": true"#))
    }

    @Test func `an oversized JSON list is marked as truncated, and its table form is complete`() async throws {
        let fixture = try APIFixture()
        let content = String(repeating: ".", count: 60_000)
        for number in 0..<45 { _ = try await fixture.create(#"{"title":"t\#(number)","content":"\#(content)"}"#) }
        #expect(try await fixture.tool("list", #"{"limit":200}"#).hasPrefix("count:45\n"))
        #expect(try await fixture.tool("list", #"{"limit":200,"format":"json"}"#).hasSuffix("\"truncated\": true\n}"))
    }

    @Test func `random arguments never cause an internal error or a write without permission`() async throws {
        let values = try JSONValue.parse(
            #"["a","a","b","ai:x","related_to","mid"," ","\u0000","*","2026-01-01","#
                + #"0,1,-1,9223372036854775807,1e308,true,null,[],["a","b"],{}]"#
        )
        var rng = SplitMix64(seed: 24, stream: "")
        for permissions in [Access.read, .all] {
            let service = try LocalService()
            let operations = MemoryOperations(service: service)
            for _ in 0..<2_000 {
                let (tool, before) = (rng.pick(Tool.all), service.index)
                let given = tool.properties.filter { $0.isRequired || rng.chance(1, of: 3) }
                let arguments = JSONObject(given.map { ($0.name, rng.pick(values.arrayValue ?? [])) })
                do {
                    _ = try await tool.run(
                        ToolCall(arguments: arguments, caller: Caller(permissions: permissions), operations: operations)
                    )
                } catch {
                    #expect(!"\(CallFailure(error))".contains("internal"), "\(tool.name) \(arguments.text): \(error)")
                }
                if tool.effect == .reads { #expect(service.index == before, "\(tool.name)") }
            }
            #expect(service.submitted.isEmpty == (permissions == .read))
        }
    }

    @Test func `table cells are escaped, and numbers keep their format`() throws {
        let result = try JSONValue.parse(
            #"{"count":1,"mode":"keyword","memories":[{"id":"m","title":"a\\|\u0301:\r\n","confidence":1.0,"#
                + #""tags":["x","y"],"metadata":{"k":1}}]}"#
        )
        let lines = TOONTable.full.text(of: result).split(separator: "\n").map(String.init)
        #expect(lines[0] == "count:1|mode:keyword")
        #expect(lines[2] == #"m|a\\\|\#u{301}\:\r\n||||1.0|||x,y||||{"k"\:1}"#)
        #expect(try JSONValue.parse(result.pretty) == result)
    }

    @Test func `every namespace round-trips through its resource URI`() {
        var rng = SplitMix64(seed: 1, stream: "")
        for _ in 0..<500 {
            let name =
                "n" + (0..<5).map { _ in rng.pick(["a", "/b", "%", "%2F", "#", "?", "ü", "記", "*", "+"]) }.joined()
            #expect(Resource(uri: Resource.namespace(name).uri) == .namespace(name))
        }
    }

    @Test func `the budget of a recall counts the table or the passage that is sent`() async throws {
        let fixture = try APIFixture()
        let content = String(repeating: "The lantern is lit. ", count: 2_700)
        let large = try await fixture.create(#"{"title":"lantern","content":"\#(content)"}"#)
        for number in 1...5 { _ = try await fixture.create(#"{"title":"n\#(number)","content":"an old lantern"}"#) }
        func recall(_ more: String) async throws -> String {
            try await fixture.tool("recall", #"{"context":"lantern",\#(more)}"#)
        }
        for more in ["", #","snippet":true"#, #","format":"toon""#] {
            let table = try await recall(#""budget_tokens":4000"# + more)
            #expect(table.hasPrefix("count:6|") && table.contains(large) && table.utf8.count < 16_000, "\(table)")
        }
        #expect(try await recall(#""budget_tokens":30,"snippet":true"#).hasPrefix("count:5|"))
        #expect(try await recall(#""limit":6"#).contains("tokens_used:13521"))
        let whole = try JSONValue.parse(await recall(#""budget_tokens":4000,"format":"json""#))
        #expect(whole["count"] == 5 && whole["hint"] != nil)
        let tool = try JSONValue.parse(await recall(#""budget_tokens":4000,"format":"json","snippet":true"#))
        let route = await fixture.send("GET", "/api/v1/recall?context=lantern&budget_tokens=4000&snippet=true").json
        for result in [tool, route] {
            let cut = result["memories"]?.arrayValue?.filter { $0["content_truncated"] == true } ?? []
            #expect(result["count"] == 6 && cut.map { $0["id"]?.stringValue } == [large])
            #expect(cut.first?["content"] == cut.first?["snippet"])
        }
    }

    @Test func `the finding tools take a subtree, and an empty result counts the memories below`() async throws {
        let fixture = try APIFixture()
        _ = try await fixture.create(#"{"title":"t","content":"lamp","namespace":"acme/web"}"#)
        for (name, words) in [("list", ""), ("search", #","query":"lamp""#), ("recall", #","context":"lamp""#)] {
            #expect(try await fixture.tool(name, #"{"namespace":"acme"\#(words)}"#).contains("hint:1 memory is below"))
            #expect(try await fixture.tool(name, #"{"namespace":"acme","subtree":true\#(words)}"#).hasPrefix("count:1"))
        }
    }
}
