import JSON
import Synchronization
import Testing

@testable import TestSupport

/// The `warning` of a request that changes which text is current, or that has ignored fields.
struct WarningTests {
    private static let port = "{'title':'Port','content':'22'}"
    private var node: KeyedNode
    private var old = ""
    private var current = ""

    init() async throws {
        node = try await KeyedNode.withRootKey()
        old = await send("POST memories", Self.port)["id"]?.stringValue ?? ""
        current = await correct(old, "2200")
    }

    /// `OLD` and `CURRENT` stand for the ids.
    @discardableResult
    private func send(_ route: String, _ body: String = "{}") async -> JSONValue {
        node.clock.advance(seconds: 1)
        let texts = [route, body].map { $0.replacing("OLD", with: old).replacing("CURRENT", with: current) }
        let response = await node.call(texts[0], texts[1], by: "root")
        #expect(response.status < 300, "\(response.text)")
        return response.json
    }

    private func warning(_ route: String, _ body: String = "{}") async -> String {
        await send(route, body)["warning"]?.stringValue ?? ""
    }

    private func correct(_ id: String, _ text: String) async -> String {
        await send("POST /api/v2/memories/\(id)/correct", "{'content':'\(text)'}")["id"]?.stringValue ?? ""
    }

    @Test(
        arguments: [
            ("DELETE memories/CURRENT", "{}"), ("POST archive", "{'ids':['CURRENT']}"),
            ("PUT memories/CURRENT", "{'namespace':'other'}"),
            ("POST forget", "{'pattern':'2200'}"), ("POST /api/v2/memories/CURRENT/erase", "{'wait_ms':0}"),
        ], [false, true])
    mutating func `a removal names the memory that is current again`(request: (String, String), hasGap: Bool) async {
        if hasGap {
            let middle = current
            current = await correct(middle, "2200 and 2201")
            expectSame(await warning("POST archive", "{'ids':['\(middle)']}"), "")
        }
        #expect(await warning(request.0, request.1).contains("\(old) is current again"))
    }

    @Test(arguments: [
        ("POST memories", port), ("POST memories/bulk", "[\(port)]"), ("PUT memories/OLD", "{'content':'23'}"),
    ])
    func `a new text in a corrected memory names the displaced correction, once`(route: String, body: String) async {
        #expect(await warning(route, body).contains("\(current) is outdated"))
        expectSame(await warning(route, body), "")
    }

    @Test mutating func `a retried store names the displaced correction again`() async {
        node.headers = [("idempotency-key", "first")]
        await send("POST memories", Self.port)
        #expect(await warning("POST memories", Self.port).contains("\(current) is outdated"))
    }

    @Test func `a store that displaces nothing causes no read, so that it can share a commit`() async {
        let before = node.service.readCount.load(ordering: .relaxed)
        await send("POST memories", "{'title':'Host','content':'a'}")
        await send("POST memories", "{'title':'Host','content':'b'}")
        expectSame(node.service.readCount.load(ordering: .relaxed), before)
    }

    @Test func `a restored correction names the memory that it displaces`() async {
        await send("POST archive", "{'ids':['CURRENT']}")
        #expect(await warning("POST archive/CURRENT/restore").contains("\(old) is outdated"))
    }

    @Test func `a corrected memory that is brought back is not called current`() async {
        let versions = await send("GET /api/v2/memories/OLD/history")["versions"]
        let version = versions?.arrayValue?.first?["version"]?.text ?? ""
        await send("DELETE memories/OLD")
        let warning = await warning("POST /api/v2/memories/OLD/revert", "{'version':\(version)}")
        expectSame(warning, "memory \(current) supersedes this text, so agents get that one")
    }

    @Test(arguments: [
        ("DELETE memories/OLD", "{}"), ("POST archive", "{'ids':['CURRENT','OLD']}"),
        ("PUT memories/OLD", "{'priority':3}"), ("PUT memories/CURRENT", "{'content':'2300'}"),
        ("POST recall", "{'context':'port','partial':true,'as_agent':'a','user_id':null}"),
        ("GET memories?versions=true&as_agent=a", "{}"),
        ("PUT memories/CURRENT?agent_id=root", "{'priority':3}"),
    ])
    func `other requests have no warning`(route: String, body: String) async {
        expectSame(await warning(route, body), "")
    }

    @Test(arguments: [
        ("GET recall?context=port&user_id=ann", "{}"), ("POST recall", "{'context':'port','user_id':'ann'}"),
        ("POST recall?user_id=ann", "{'context':'port'}"), ("GET search?q=port&user_id=ann", "{}"),
        ("GET memories?user_id=ann", "{}"), ("POST memories", "{'title':'t','content':'c','user_id':'ann'}"),
        ("PUT memories/CURRENT", "{'id':'CURRENT','priority':4,'user_id':'ann'}"),
        ("POST memories/bulk", "[{'title':'t','content':'c','user_id':'ann'}]"),
    ])
    func `version 1 names the fields that it ignores`(route: String, body: String) async {
        #expect(await warning(route, body).hasPrefix("ignored 'user_id'; valid fields"))
    }
}
