// How tools read arguments, keep their promises and write results. `Tests/Integration/MCPSession` calls each of them on real nodes.

import Harness
import JSON
import Testing

@testable import MCP
@testable import Operations
@testable import TestSupport

extension Contract {
    fileprivate func tool(_ name: String, _ arguments: String, headers: [(String, String)] = []) async throws -> String
    {
        let parameters: JSONValue = ["arguments": try JSONValue.parse(arguments), "name": .string("memory_" + name)]
        let result = await rpc("tools/call", parameters, headers: headers).json["result"]
        let text = try #require(result?["content"]?.arrayValue?.first?["text"]?.stringValue)
        return result?["isError"] == nil ? text : "failed: " + text
    }
}

struct MCPToolTests {
    @Test func `an argument of the wrong type counts as absent`() async throws {
        let contract = try Contract()
        let stored = try await contract.tool(
            "store", #"{"title":"t","content":"c","priority":9.0,"tags":["a",1],"metadata":3,"x":1}"#)
        #expect(stored.contains(#""namespace": "global""#))
        for arguments in [
            "null", #"{"limit":-1}"#, #"{"limit":"0"}"#, #"{"tier":"x","format":1}"#,
            #"{"limit":18446744073709551615}"#,
        ] {
            #expect(try await contract.tool("list", arguments).contains("|t|mid|global|5||a|"), "\(arguments)")
        }
        #expect(try await contract.tool("list", #"{"limit":0}"#).hasPrefix("count:0\n"))
        #expect(try await contract.tool("store", #"{"title":1,"content":"c"}"#) == "failed: title is required")
        #expect(
            try await contract.tool("store", #"{"title":"t","content":"c","tier":"x"}"#) == "failed: invalid tier: x")
        #expect(
            try await contract.tool("store", #"{"title":"t","content":"c","priority":99999999999}"#).contains(
                "between 1 and 10"))
    }

    @Test func `null leaves an end, and a list of tags and a position narrow a call`() async throws {
        let contract = try Contract()
        let id = try await contract.create(#"{"title":"t","content":"lamp","namespace":"n"}"#)
        #expect(try await contract.tool("update", #"{"id":"\#(id)","expires_at":null}"#).contains("expires_at"))
        #expect(try await contract.tool("recall", #"{"context":"lamp","tags":["x"]}"#).hasPrefix("count:0"))
        #expect(try await contract.tool("forget", #"{"namespace":"n","as_agent":"m"}"#).contains(#""deleted": 0"#))
    }

    @Test func `the refusal of half an emoji carries the id of its call`() {
        let error = #expect(throws: RPCError.self) {
            try RPCMessage(parsing: Array(#"{"params":"\ud83d","id":7}"#.utf8))
        }
        #expect(error?.requestID == 7)
    }

    @Test func `nothing is removed or overwritten on a condition that was not understood`() async throws {
        let contract = try Contract()
        let id = try await contract.create(#"{"title":"t","content":"c","namespace":"n"}"#)
        let calls: [(String, String)] = [
            ("forget", #"{"namespace":"n","patern":"x"}"#), ("forget", #"{"namespace":"n","dry_run":"true"}"#),
            ("forget", #"{"namespace":"n","tier":"Short"}"#), ("forget", #"{"namespace":"","tier":"mid"}"#),
            ("archive_purge", #"{"older_than_days":"30"}"#), ("delete", #"{"id":"\#(id)","dry_run":true}"#),
            ("delete", #"{"id":"\#(id)","dry_run":"true"}"#), ("delete", #"{"id":"\#(id)","dryRun":true}"#),
            ("update", #"{"id":"\#(id)","content":"x","expected_version":"latest"}"#),
        ]
        for (name, arguments) in calls {
            #expect(try await contract.tool(name, arguments).hasPrefix("failed: "), "\(arguments)")
        }
        #expect(contract.service.submitted.count == 1)
    }

    @Test func `a key identifies a call, as header or argument, and an id does not`() async throws {
        let contract = try Contract()
        let first = try await contract.tool(
            "store", #"{"title":"t","content":"c"}"#, headers: [("Idempotency-Key", "k")])
        #expect(try await contract.tool("store", #"{"content":"c","title":"t","idempotency_key":"k"}"#) == first)
        #expect(
            try await contract.tool("store", #"{"content":"d","title":"t","idempotency_key":"k"}"#).contains(
                "different request"))
        #expect(try await contract.tool("store", #"{"title":"t","content":"c"}"#).contains(#""duplicate": true"#))
    }

    @Test func `a list too heavy for one answer says so, and its table is whole`() async throws {
        let contract = try Contract()
        let content = String(repeating: ".", count: 60_000)
        for number in 0..<45 { _ = try await contract.create(#"{"title":"t\#(number)","content":"\#(content)"}"#) }
        #expect(try await contract.tool("list", #"{"limit":200}"#).hasPrefix("count:45\n"))
        #expect(try await contract.tool("list", #"{"limit":200,"format":"json"}"#).hasSuffix("\"truncated\": true\n}"))
    }

    @Test func `random arguments end in a result or a worded failure, and write only with the right to`() async throws {
        let values = try JSONValue.parse(
            #"["a","a","b","ai:x","related_to","mid"," ","\u0000","*","2026-01-01","#
                + #"0,1,-1,9223372036854775807,1e308,true,null,[],["a","b"],{}]"#
        )
        var dice = Dice(seed: 24)
        for rights in [Access.read, .all] {
            let service = try LocalService()
            let operations = MemoryOperations(service: service)
            for _ in 0..<2_000 {
                let (tool, before) = (dice.pick(Tool.all), service.index)
                let given = tool.properties.filter { $0.isRequired || dice.chance(1, of: 3) }
                let arguments = JSONObject(given.map { ($0.name, dice.pick(values.arrayValue ?? [])) })
                do {
                    _ = try await tool.run(
                        ToolCall(arguments: arguments, caller: Caller(rights: rights), operations: operations))
                } catch {
                    #expect(!"\(CallFailure(error))".contains("internal"), "\(tool.name) \(arguments.text): \(error)")
                }
                if tool.effect == .reads { #expect(service.index == before, "\(tool.name)") }
            }
            #expect(service.submitted.isEmpty == (rights == .read))
        }
    }

    @Test func `cells of a table are escaped, and numbers keep their form`() throws {
        let result = try JSONValue.parse(
            #"{"count":1,"mode":"keyword","memories":[{"id":"m","title":"a\\|\u0301:\r\n","confidence":1.0,"#
                + #""tags":["x","y"],"metadata":{"k":1}}]}"#
        )
        let lines = TOONTable.full.text(of: result).split(separator: "\n").map(String.init)
        #expect(lines[0] == "count:1|mode:keyword")
        #expect(lines[2] == #"m|a\\\|\#u{301}\:\r\n||||1.0|||x,y||||{"k"\:1}"#)
        #expect(try JSONValue.parse(result.pretty) == result)
    }

    @Test func `every namespace has an address that leads back to it`() {
        var dice = Dice(seed: 1)
        for _ in 0..<500 {
            let name =
                "n" + (0..<5).map { _ in dice.pick(["a", "/b", "%", "%2F", "#", "?", "ü", "記", "*", "+"]) }.joined()
            #expect(Resource(uri: Resource.namespace(name).uri) == .namespace(name))
        }
    }
}
