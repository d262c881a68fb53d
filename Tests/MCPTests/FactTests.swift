import HTTPServer
import JSON
import Randomness
import Testing

@testable import Operations
@testable import TestSupport

/// The model of a fact: its identity, its current text, its lifetime and its pin, as an agent sees them.
struct FactTests {
    private let fixture: APIFixture
    private var node: KeyedNode { KeyedNode(fixture) }

    init() throws { fixture = try APIFixture() }

    @discardableResult
    private func send(_ line: String, _ json: String? = nil, by agent: String = "ann") async throws -> JSONValue {
        node.clock.advance(seconds: 1)
        try await fixture.service.applyTouches(atNanoseconds: fixture.clock.nanoseconds)
        let response = await node.with("X-Agent-Id", agent).call(line, json, by: nil)
        try #require(response.status < 300, "\(line): \(response.text)")
        return response.json
    }

    private func id(_ json: JSONValue) throws -> String { try #require(json["id"]?.stringValue) }

    @discardableResult
    private func store(
        _ text: String, _ more: String = "", titled title: String = "T", by agent: String = "ann"
    ) async throws -> String {
        try await id(
            send("POST memories", "{'title':'\(title)','content':'\(text)','namespace':'n'\(more)}", by: agent))
    }

    @discardableResult
    private func remember(_ text: String, _ more: String = "", by agent: String = "ann") async throws -> JSONValue {
        try await send("POST /api/v2/remember", "{'content':'\(text)','namespace':'n'\(more)}", by: agent)
    }

    @discardableResult
    private func correct(_ id: String, _ text: String, by agent: String = "ann") async throws -> JSONValue {
        try await send("POST /api/v2/memories/\(id)/correct", "{'content':'\(text)'}", by: agent)
    }

    private func get(_ json: JSONValue) async throws -> JSONValue { try await send("GET memories/\(id(json))") }

    private func tool(_ name: String, _ json: String = "", query: String = "") async -> String {
        let reply = await node.with("X-Agent-Id", "ann").rpc(
            "tools/call", "'name':'\(name)','arguments':{\(json)}", profile: "agent&namespace=n" + query, by: nil)
        return reply.json["result"]?["content"]?.arrayValue?.first?["text"]?.stringValue ?? reply.text
    }

    private func listed(_ json: String = "") async -> [String] {
        await tool("list", json).matches(of: /\w{8} [\d-]{10} (.*)/).map { String($0.1) }
    }

    private func undo(_ agent: String) async throws {
        let plan = try await send("GET /api/v2/undo?agent_id=\(agent)&since=2020-01-01T00:00:00Z")
        #expect(plan["other_changes"] == 0)
        for step in plan["steps"]?.arrayValue ?? [] {
            try await send("POST /api/v2/memories/\(id(step))/revert", "{'version':\(step["version"]?.text ?? "")}")
        }
    }

    // MARK: Pins

    @Test(arguments: [0, 210]) func `recalls raise priorities, and leave the start as it is`(others: Int) async throws {
        _ = await tool("remember", "'text':'Pinned','pin':true")
        try await remember("Never push")
        let rows = (0...others).map { "{'title':'\($0)','content':'filler','namespace':'n','priority':9}" }
        try await send("POST memories/bulk", "[\(rows.joined(separator: ","))]")
        let used = try await store("lantern", ",'priority':8")
        for text in ["One", "Two", "Three"] { try await remember(text) }
        for _ in 0..<30 { try await send("GET recall?context=lantern") }
        #expect(try await send("GET memories/\(used)")["priority"] == 9)
        #expect(await listed("'hook':true,'limit':5") == ["Pinned", "Three", "Two", "One", "Never push"])
    }

    @Test func `newer notes do not displace the rules at the start`() async throws {
        for number in 1...8 { try await remember("Never do thing \(number)") }
        for number in 1...6 { try await store(String(repeating: "A long note. ", count: 300), titled: "\(number)") }
        #expect(await listed("'hook':true,'limit':8").count { $0.hasPrefix("Never") } == 8)
    }

    @Test(arguments: [false, true]) func `only the memories that are shown count an access`(isHook: Bool) async throws {
        for title in ["A", "B", "C", "D"] { try await store("lantern", titled: title) }
        _ = await tool("recall", "'query':'lantern','limit':2,'hook':\(isHook)")
        #expect(try await send("GET memories")["memories"]?.arrayValue?.count { $0["access_count"] == 1 } == 2)
    }

    @Test func `a policy's placeholder is not shown, and dates are local`() async throws {
        try await send("POST namespaces", "{'namespace':'n','governance':{'write':'any'}}")
        try await remember("Today")
        #expect(await listed("'hook':true") == ["Today"])
        #expect(await tool("recall", "'query':'namespace standard'").hasPrefix("Nothing"))
        let east = await tool("list", query: "&utc_offset_minutes=780")
        #expect(await tool("list", query: "&utc_offset_minutes=-720") != east)
    }

    // MARK: The current text

    @Test(arguments: [false, true]) func `a new text replaces the correction, until it is undone`(
        isUpdate: Bool
    ) async throws {
        let first = try await store("22")
        _ = await tool("correct", "'id':'\(first)','text':'2200'")
        try await send("PUT memories/\(first)", "{'content':'22','priority':6}")
        #expect(await listed() == ["2200"])
        if isUpdate {
            try await send("PUT memories/\(first)", "{'content':'49222'}", by: "bob")
        } else {
            try await store("49222", by: "bob")
        }
        #expect(await listed() == ["T: 49222"])
        #expect(try await send("GET memories/\(first)")["expires_at"] == nil)
        try await undo("bob")
        #expect(await listed() == ["2200"])
    }

    @Test(arguments: 0..<8 as Range<UInt64>)
    func `after any corrections, rewrites and removals of older texts, only the last text is current`(
        seed: UInt64
    ) async throws {
        var random = SplitMix64(seed: seed)
        var current = try await id(remember("0"))
        var older: [String] = []
        var last = 0
        for step in 1...24 {
            let choice = older.isEmpty ? 0 : random.next(below: 7)
            let other = choice < 3 ? "" : older.remove(at: random.next(below: older.count))
            switch choice {
            case 6: try await send("DELETE memories/\(other)")
            case 5: try await send("POST archive", "{'ids':['\(other)']}")
            default:
                older.append(current)
                last = step
                current = try await id(
                    other.isEmpty ? correct(current, "\(step)") : send("PUT memories/\(other)", "{'content':'\(step)'}")
                )
            }
            try #require(await listed() == ["\(last)"], "step \(step), choice \(choice)")
        }
    }

    @Test func `a new text cannot replace a correction that a policy protects`() async throws {
        let first = try await store("22")
        try await correct(first, "2200", by: "bob")
        try await send("POST namespaces", "{'namespace':'n','governance':{'write':'any','delete':'owner'}}", by: "eve")
        let ann = node.with("X-Agent-Id", "ann")
        await ann.expect(403, "PUT memories/\(first)", "{'content':'23'}", by: nil)
        await ann.expect(403, "POST memories", "{'title':'T','content':'23','namespace':'n'}", by: nil)
    }

    @Test func `a correction to a stored text is undone`() async throws {
        let right = try await remember("Right")
        try await remember("Other")
        try await correct(id(right), "Other", by: "bob")
        #expect(await listed() == ["Other"])
        try await undo("bob")
        #expect(await listed().sorted() == ["Other", "Right"])
    }

    @Test func `undoing rewrites restores the text that was current, with its pin`() async throws {
        let first = try await store("22")
        let second = try await id(correct(first, "2200"))
        try await send("PUT memories/\(second)", "{'priority':10}")
        try await store("49")
        #expect(try await send("GET memories/\(first)")["priority"] == 10)
        try await send("PUT memories/\(second)", "{'content':'50'}")
        for id in [first, second] { try await send("PUT memories/\(id)", "{'content':'wrong'}", by: "bob") }
        try await undo("bob")
        #expect(await listed() == ["50"])
    }

    @Test func `undoing a rewrite leaves a later correction alone`() async throws {
        let first = try await store("22")
        try await correct(first, "2200")
        try await store("49", by: "bob")
        try await correct(first, "50")
        try await undo("bob")
        #expect(await listed() == ["50"])
    }

    @Test func `an erasure names a deleted correction while a stored outcome has its text`() async throws {
        let source = try await store("One", ",'tags':['secret']")
        let correction = try await id(correct(source, "New"))
        let keyed = node.with("X-Agent-Id", "ann").with("Idempotency-Key", "k")
        await keyed.expect(200, "PUT memories/\(correction)", "{'priority':7}", by: nil)
        try await send("DELETE memories/\(correction)")
        try await send("PUT /api/v2/retention", "{'history_secs':0}")
        for (id, derived) in [(source, [correction]), (correction, []), (source, [])] {
            let erasure = try await send("POST /api/v2/memories/\(id)/erase", "{'wait_ms':0}")
            #expect(erasure["derived"] == .strings(derived))
        }
    }

    @Test func `an erasure names the correction of a summary that was purged`() async throws {
        let sources = try await [store("One", ",'tags':['secret']"), store("Two", titled: "U")]
        let body = "{'ids':\(JSONValue.strings(sources).text),'title':'S','summary':'Both','namespace':'n'}"
        let summary = try await id(send("POST consolidate", body))
        let correction = try await id(correct(summary, "New"))
        try await send("POST archive", "{'ids':['\(summary)']}")
        try await send("DELETE archive")
        let erasure = try await send("POST /api/v2/memories/\(sources[0])/erase", "{'wait_ms':0}")
        #expect(erasure["derived"] == .strings([correction]))
    }

    // MARK: Identity

    @Test func `a correction reuses neither an earlier text of another user nor an expiring one for ever`() async throws
    {
        let bob = try await remember("Pro", ",'metadata':{'user':'bob'}")
        let corrected = try await correct(id(remember("Free")), "Pro")
        #expect(corrected["id"] != bob["id"])
        try await remember("Team", ",'ttl_secs':60")
        _ = try await tool("correct", "'id':'\(id(corrected))','text':'Team'")
        node.clock.advance(seconds: 100)
        #expect(await listed().sorted() == ["Pro", "Team"])
    }

    @Test func `the texts of two users stay apart`() async throws {
        let ann = try await remember("I am called Kay", ",'metadata':{'user':'ann'}")
        let bob = try await remember("I am called kay", ",'metadata':{'user':'bob'}")
        #expect(try await get(bob)["content"] == "I am called kay")
        let corrected = try await correct(id(ann), "Renamed")
        #expect(corrected["related"] == nil)
        let second = try await correct(id(bob), "Renamed")
        #expect(try await remember("Renamed", ",'metadata':{'user':'bob'}")["id"] == second["id"])
        #expect(try await remember("Renamed", ",'ttl_secs':60")["created"] == true)
        #expect(try await get(corrected)["expires_at"] == nil)
    }

    @Test func `a correction leaves another writer's memory as it is`() async throws {
        let shared = try await remember("Berlin")
        try await correct(id(remember("Paris", ",'tags':['bob']", by: "bob")), "Berlin", by: "bob")
        #expect(try await get(shared)["tags"] == [])
    }

    @Test(arguments: [",'ttl_secs':60", ",'metadata':{'turn':2}", ",'metadata':{'user':'ann','turn':2},'ttl_secs':60"])
    func `remembering a text and then correcting to it gives one memory`(more: String) async throws {
        let old = try await remember("Green tea", ",'metadata':{'user':'ann'}")
        let new = try await get(remember("Mint tea", more))
        #expect(try await correct(id(old), "Mint tea")["expires_at"] == new["expires_at"])
        #expect(await listed() == ["Mint tea"])
    }

    @Test(arguments: [("The code is xK7q", "The code is Xk7Q"), ("5 Mb", "5 MB"), ("5 mW", "5 MW")])
    func `case counts after a word's first letter`(first: String, second: String) async throws {
        try await remember(first)
        #expect(try await remember(second)["created"] == true)
    }

    // MARK: Lifetime

    @Test(arguments: [("ann", "No nuts", true), ("ann", "no nuts.", false), ("bob", "No nuts", false)])
    func `only the writer of exactly that text shortens its lifetime`(
        agent: String, text: String, expires: Bool
    ) async throws {
        let first = try await remember("No nuts")
        let second = try await remember(text, ",'ttl_secs':60", by: agent)
        #expect(second["id"] == first["id"])
        #expect(second["warning"]?.stringValue?.contains(expires ? "now expires" : "for longer") == true)
        #expect(try await (get(first)["expires_at"] != nil) == expires)
    }

    @Test(arguments: ["", ",'ttl_secs':60"]) func `a text that a second writer has remembered stays`(
        more: String
    ) async throws {
        try await remember("No nuts", more)
        try await send("PUT memories/\(id(remember("No nuts", by: "bob")))", "{'metadata':{}}")
        #expect(try await get(remember("No nuts", ",'ttl_secs':60"))["expires_at"] == nil)
    }
}
