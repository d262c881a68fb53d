import HTTPServer
import JSON
import Synchronization
import Testing

@testable import TestSupport

/// Records in exports, imports, erasures and the audit log.
@Suite struct RecordTransferTests {
    private let node: KeyedNode

    init() async throws { node = try await KeyedNode.withRootKey() }

    private func put(_ space: String, _ key: String, _ more: String = "'value':1") -> String {
        "{'op':'put','space':[\(space)],'key':'\(key)',\(more)}"
    }

    @discardableResult
    private func write(_ steps: [String], on other: KeyedNode? = nil) async -> APIResponse {
        let body = "{'steps':[\(steps.joined(separator: ","))]}"
        let response = await (other ?? node).call("POST /api/v2/write", body, by: "root")
        expectSame(response.status, 200)
        return response
    }

    /// Returns all records in the order of their versions, as the text of the response without those versions.
    private func all(on other: KeyedNode? = nil) async -> String {
        await (other ?? node).call("POST /api/v2/read", "{'reads':[{'prefix':[],'order':'version'}]}", by: "root").text
            .replacing(/"version":\d+/, with: "")
    }

    private func export(
        _ query: String = "", by agent: String = "root", on other: KeyedNode? = nil
    ) async throws -> JSONValue {
        let response = await (other ?? node).call("GET export" + query, by: agent)
        final class Body: Sendable { let bytes = Mutex<[UInt8]>([]) }
        let body = Body()
        try await response.stream?(BodyWriter { piece in body.bytes.withLock { $0 += piece } })
        return try JSONValue.parse(response.body + body.bytes.withLock { $0 })
    }

    @Test func `an import reproduces values, times and order, and appends continue after it`() async throws {
        expectSame(try await export()["format_version"], 2)
        let deep = String(repeating: "[", count: 600) + String(repeating: "]", count: 600)
        let append = "{'op':'append','space':['log'],'value':0}"
        await write([
            put("'z'", "k"), append, put("'a/b','c'", "", #"'value':{'b':1.0, 'a':[1180591620717411303424,'\ud800']}"#),
            put("'a'", "deep", "'value':\(deep),'text':'lantern','ttl_secs':90.5"),
            put("'a'", "gone", "'value':1,'ttl_secs':1"),
        ])
        node.clock.advance(seconds: 5)
        await write([put("'z'", "k", "'bytes':'\(String(repeating: "AP8A", count: 100_000))'"), put("'z'", "last")])
        let file = try await export()
        expectSame(file["format_version"], 3)
        expectSame(try await export("?records=false")["records"], nil)
        let copy = try await KeyedNode.withRootKey()
        copy.clock.advance(seconds: 9)
        let retrying = copy.with("idempotency-key", "k")
        for (target, count) in [(retrying, "created"), (retrying, "created"), (copy, "unchanged")] {
            expectSame(await target.expect(200, "POST import", file.text, by: "root")["records"]?[count], 5)
        }
        expectSame(await all(on: copy), await all())
        #expect(await write([append], on: copy).text.contains("00000000000000000002"))
    }

    @Test(arguments: ["newer", "replace", "skip"])
    func `an import keeps the appends of both stores, and doubles none`(rule: String) async throws {
        func appends(_ values: [Int]) -> [String] { values.map { "{'op':'append','space':['chat'],'value':\($0)}" } }
        func chat(on store: KeyedNode) async -> [Substring] {
            await store.call("POST /api/v2/read", "{'reads':[{'space':['chat']}]}", by: "root").text
                .matches(of: /"value":(\d+)/).map(\.1)
        }
        await write(appends([1, 2, 3, 4]))
        let other = try await KeyedNode.withRootKey()
        other.clock.advance(seconds: 9)
        await write(appends([11, 12]), on: other)
        for _ in 0..<2 {
            await other.expect(200, "POST import?on_conflict=\(rule)", try await export().text, by: "root")
        }
        await write(appends([13]), on: other)
        expectSame(await chat(on: other), ["11", "1", "12", "2", "3", "4", "13"])
        await node.expect(200, "POST import?on_conflict=\(rule)", try await export(on: other).text, by: "root")
        expectSame(await chat(on: node), ["1", "11", "2", "12", "3", "4", "13"])
    }

    @Test func `an erasure counts its records, and names similar spaces if there are none`() async {
        await write([put("'users/ann'", "a"), put("'users/ann'", "b"), put("'users','anna'", "a")])
        let missed = await node.expect(202, "POST /api/v2/erase", "{'prefix':['users','ann'],'wait_ms':0}", by: "root")
        expectSame(missed["records"], 0)
        expectSame(missed["similar_spaces"], [["users/ann"]])
        let hit = await node.expect(202, "POST /api/v2/erase", "{'space':['users/ann'],'wait_ms':0}", by: "root")
        expectSame(hit["records"], 2)
    }

    @Test(arguments: ["space", "prefix"])
    func `an erasure names similar spaces also if it found records`(selector: String) async {
        let spaces = ["'users','ann'", "'users','ann','inner'", "'users','anna'", "'users/ann'", "'users/ann/notes'"]
        await write(spaces.map { put($0, "a") })
        let body = "{'\(selector)':['users','ann'],'wait_ms':0}"
        let erased = await node.expect(202, "POST /api/v2/erase", body, by: "root")
        if selector == "prefix" {
            expectSame(erased["records"], 2)
            expectSame(erased["similar_spaces"], [["users/ann"], ["users/ann/notes"]])
        } else {
            expectSame(erased["records"], 1)
            expectSame(erased["similar_spaces"], [["users/ann"]])
        }
    }

    @Test func `an erasure of labels leaves them in no change and no stored outcome`() async {
        let (popping, pop) = (node.with("idempotency-key", "pop"), "{'op':'pop','space':['u','ann','inner']}")
        await write([put("'u','ann'", "k"), put("'u','ann','inner'", "k"), put("'u','ann.b'", "k")])
        await write([pop], on: popping)
        await node.expect(400, "POST /api/v2/erase", "{'space':['u','ann'],'labels':true}", by: "root")
        for labels in [false, true] {
            await node.expect(
                202, "POST /api/v2/erase", "{'prefix':['u','ann'],'labels':\(labels),'wait_ms':0}", by: "root")
        }
        let text = await node.call("GET /api/v2/audit", by: "root").text + write([pop], on: popping).text
        expectSame(Set(text.matches(of: /ann[.b]*|inner/).map(\.0)), ["ann.b"])
    }

    @Test func `an export has the vectors, and an import compares them`() async throws {
        await write([put("'a'", "k", "'value':1,'vectors':[[0.1,1e-40],[3,-4]]")])
        let file = try await export()
        expectSame(file["format_version"], 4)
        let copy = try await KeyedNode.withRootKey()
        await write([put("'a'", "k", "'value':1,'vector':[3,-4]")], on: copy)
        for count in ["replaced", "unchanged"] {
            expectSame(
                await copy.expect(200, "POST import?on_conflict=replace", file.text, by: "root")["records"]?[count], 1)
        }
        let read = "{'reads':[{'prefix':[],'vector':[3,-4],'with_vectors':true}]}"
        #expect(await copy.call("POST /api/v2/read", read, by: "root").text.contains("[[0.1,1e-40],[3.0,-4.0]]"))
    }

    @Test func `the conflict rule decides between different records`() async throws {
        await write([put("'a'", "k", "'value':'old'")])
        let old = try await export().text
        node.clock.advance(seconds: 1)
        await write([put("'a'", "k", "'value':'new'")])
        let new = try await export().text
        for (file, rule, value) in [
            (old, "newer", "new"), (old, "replace", "old"), (new, "skip", "old"), (new, "newer", "new"),
        ] {
            await node.expect(200, "POST import?on_conflict=\(rule)", file, by: "root")
            #expect(await all().contains("\"\(value)\""), "\(rule)")
        }
        await node.expect(400, "POST import", new.replacing(#"new\""#, with: #"new\",1"#), by: "root")
    }

    @Test func `an import of the same content postpones the expiry`() async throws {
        let step = put("'a'", "k", "'value':1,'ttl_secs':60")
        await write([step])
        let old = try await export().text
        node.clock.advance(seconds: 5)
        await write([step])
        let new = try await export().text
        let copy = try await KeyedNode.withRootKey()
        copy.clock.advance(seconds: 9)
        for (file, count) in [(old, "created"), (new, "replaced"), (old, "unchanged")] {
            expectSame(await copy.expect(200, "POST import", file, by: "root")["records"]?[count], 1)
        }
        expectSame(await all(on: copy), await all())
    }

    @Test func `a write and an erasure refuse a condition in a header`() async {
        await node.with("if-match", "\"7\"").expect(400, "POST /api/v2/erase", "{'space':['a']}", by: "root")
        let body = "{'steps':[" + put("'a'", "k") + "]}"
        await node.with("if-none-match", "*").expect(400, "POST /api/v2/write", body, by: "root")
        await node.with("if-match", "\"7\"").expect(400, "POST /api/v2/write", body, by: "root")
    }

    @Test func `a key exports, imports, audits and erases only its own spaces`() async throws {
        await node.grant("ada", "admin:team/**")
        await write([put("'team','x'", "own"), put("'team/x'", "foreign"), put("'teams'", "foreign")])
        let own = try await export(by: "ada")
        expectSame(own.column("key", of: "records"), ["own"])
        await node.expect(200, "POST import", own.text, by: "ada")
        await node.expect(403, "POST import", try await export().text, by: "ada")
        let audit = await node.expect(200, "GET /api/v2/audit", by: "ada")
        expectSame(audit.column("other", of: "changes"), [#"["team","x","own"]"#])
        await node.expect(403, "POST /api/v2/erase", "{'space':['teams']}", by: "ada")
        await node.expect(202, "POST /api/v2/erase", "{'prefix':['team'],'wait_ms':0}", by: "ada")
        expectSame(try await export().column("key", of: "records"), ["foreign", "foreign"])
    }

    @Test func `an erasure takes keys out of the audit log and values out of stored outcomes`() async throws {
        let popping = node.with("idempotency-key", "pop")
        let pop = "{'op':'pop','space':['a','b']}"
        await write((0..<1_200).map { put("'a'", "secret \($0)") } + [put("'a','b'", "secret", "'value':'secret'")])
        await write([put("'a.'", "kept"), put("'a','b'", "kept")])
        #expect(await write([pop], on: popping).text.contains("secret"))
        for body in ["{}", "{'space':['a'],'key':null}", "{'prefix':['a'],'dry_run':true}", "{'prefix':null}"] {
            await node.expect(400, "POST /api/v2/erase", body, by: "root")
        }
        await node.expect(202, "POST /api/v2/erase", "{'space':['a','b'],'key':'secret','wait_ms':0}", by: "root")
        #expect(await !write([pop], on: popping).text.contains("secret"))
        let (erasing, erase) = (node.with("idempotency-key", "erase"), "{'space':['a'],'wait_ms':0}")
        await erasing.expect(202, "POST /api/v2/erase", erase, by: "root")
        await write([put("'a'", "kept")])
        await erasing.expect(202, "POST /api/v2/erase", erase, by: "root")
        expectSame(await all().matches(of: /"key":"(\w*)/).map(\.1), ["kept", "kept", "kept"])
        var cursor = "9223372036854775807"
        var names: [String] = []
        while !cursor.isEmpty {
            let page = await node.expect(200, "GET /api/v2/audit?limit=1000&before=\(cursor)", by: "root")
            names += page.column("other", of: "changes")
            cursor = page["next"]?.stringValue ?? ""
        }
        #expect(names.count > 2_400 && names.count { $0.contains("kept") } == 3 && !names.joined().contains("secret"))
    }
}
