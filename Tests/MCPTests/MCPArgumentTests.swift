import JSON
import Testing

@testable import HTTPServer
@testable import MCP
@testable import TestSupport

/// An MCP call with malformed arguments is refused and writes nothing.
struct MCPArgumentTests {
    private static let nonObjects: [JSONValue] = [#"{"dry_run":true}"#, "", [], [["dry_run": true]], 1, true, false]
    private let fixture: APIFixture

    init() throws { fixture = try APIFixture() }

    private func expectInvalid(_ method: String, _ parameters: JSONValue) async {
        let response = await fixture.rpc(method, parameters)
        #expect(response.json["error"]?["code"]?.integerValue == -32_602, "\(parameters.text): \(response.text)")
        expectSame(fixture.service.submitted.count, 0)
    }

    @Test func `non-object arguments are invalid for every tool and prompt`() async throws {
        for value in Self.nonObjects {
            for tool in Tool.all {
                await expectInvalid("tools/call", ["name": .string(tool.name), "arguments": value])
            }
            await expectInvalid("prompts/get", ["name": "recall-first", "arguments": value])
            let stateless = try await fixture.stateless("tools/call", ["name": "memory_gc", "arguments": value])
            expectSame(stateless.json["error"]?["code"]?.integerValue, -32_602)
        }
        await expectInvalid("prompts/get", ["name": "recall-first", "arguments": ["namespace": 2_024]])
    }

    @Test func `non-object params are invalid`() async {
        for method in ["tools/call", "resources/list", "completion/complete", "mneme/updated"] {
            for value in Self.nonObjects where value != [] { await expectInvalid(method, value) }
        }
    }

    @Test func `a removal refuses arguments that are null or misplaced`() async {
        let call: JSONValue = ["name": "memory_archive_purge"]
        await expectInvalid("tools/call", ["name": "memory_archive_purge", "arguments": .null])
        await expectInvalid("tools/call", call.adding("args", ["dry_run": true]))
        await expectInvalid("tools/call", call.adding("namespace", "old"))
        await expectInvalid("tools/call", call.adding("_meta", ["dry_run": true]))
        let outside: JSONValue = [
            "jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": call, "arguments": ["dry_run": true],
        ]
        let response = await fixture.send("POST", "/mcp", json: outside.text)
        expectSame(response.json["error"]?["code"]?.integerValue, -32_602)
        await expectInvalid("tools/call", ["name": "memory_delete", "arguments": ["id": "a"], "dry_run": true])
    }

    @Test func `a write refuses a dry run or a filter of the wrong type`() async {
        let calls: KeyValuePairs<String, JSONValue> = [
            "archive_purge": ["dry_run": "true"], "archive_purge": ["namespace": ["old"]],
            "forget": ["namespace": "old", "tags": "keep"], "delete": ["id": "a", "as_agent": ["team"]],
            "subscribe": ["url": "http://127.0.0.1:1/", "namespace_filter": ["a", "b"]],
        ]
        for (tool, arguments) in calls {
            let response = await fixture.rpc(
                "tools/call", ["name": .string("memory_" + tool), "arguments": arguments])
            #expect(response.text.contains("must be of type"), "\(response.text)")
        }
        expectSame(fixture.service.submitted.count, 0)
    }

    @Test func `absent or null arguments are treated as empty`() async {
        let calls: [JSONValue] = [["name": "memory_stats", "arguments": .null], ["name": "memory_archive_purge"]]
        for call in calls {
            let result = await fixture.rpc("tools/call", call).json["result"]
            #expect(result != nil && result?["isError"] == nil)
        }
    }
}
