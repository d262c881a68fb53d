import JSON
import Testing

@testable import API
@testable import HTTPServer
@testable import TestSupport

/// `/mcp/agent` gives each person who signs in their own memory, beside the namespaces that they share.
@Suite(.timeLimit(.minutes(2))) struct AgentURLTests {
    private static let create = "POST \(KeyedNode.keys)"
    private static let rules: JSONValue = [
        "read:people/** if groups=hr", "read:** if groups=audit", "write:ops/** if groups=ops",
        "write:people/{agent}/** if groups=staff",
    ]

    private struct Person {
        var node: KeyedNode

        @discardableResult
        func call(_ tool: String, _ arguments: String = "", at url: String = "/mcp/agent") async -> String {
            let parameters = "{'name':'\(tool)','arguments':{\(arguments)}}"
            let body = "{'jsonrpc':'2.0','id':1,'method':'tools/call','params':\(parameters)}"
            return await node.call("POST \(url)", body, by: nil).text
        }

        func places(_ tool: String, _ arguments: String = "", at url: String = "/mcp/agent") async -> [Substring] {
            await call(tool, arguments, at: url).matches(of: /is in the (\w+)/).map(\.output.1).sorted()
        }
    }

    @Test(arguments: [false, true])
    func `people find their own and their team's facts, and no one else's`(isFleet: Bool) async throws {
        let fleet = isFleet ? try await TestFleet(shards: 3, placing: ["people": "s2", "ops": "s3"]) : nil
        let node = try fleet?.node("s1") ?? KeyedNode(APIFixture())
        let provider = try TestProvider()
        await node.expect(201, Self.create, KeyedNode.body("root", "admin:**"), by: nil)
        await node.expect(201, Self.create, provider.body(["rules": Self.rules]), by: "root")
        func person(_ name: JSONValue, _ groups: JSONValue) throws -> Person {
            Person(node: node.bearing(try provider.token(["sub": name, "groups": groups])))
        }
        let ada = try person("ada", ["staff", "ops", "hr", "audit"])
        let bob = try person("bob", ["staff"])
        #expect(await ada.call("remember", "'text':'My lantern is in the attic'").contains("in people/sso:ada."))
        await bob.call("remember", "'text':'My lantern is in the cellar','namespace':'global'")
        #expect(await ada.call("remember", "'text':'Tea','namespace':'user'").contains("is people/sso:ada"))
        let shared = await ada.call("remember", "'text':'Our lantern is in the hall','namespace':'ops/eu'")
        #expect(!shared.contains("will not find"))
        for (tool, arguments) in [("recall", "'query':'lantern'"), ("list", "")] {
            expectSame(await ada.places(tool, arguments), ["attic", "hall"])
            expectSame(await bob.places(tool, arguments), ["cellar"])
            expectSame(try await person("cy", ["ops", "hr"]).places(tool, arguments), ["hall"])
            expectSame(await ada.places(tool, arguments, at: "/mcp?profile=agent"), [])
        }
        expectSame(await ada.places("list", "'namespace':'people/sso:bob'"), ["cellar"])
        expectSame(await bob.places("list", "'namespace':'people/sso:ada'"), [])
        expectSame(await ada.places("list", "'namespace':'ops'"), ["hall"])
        withExtendedLifetime(fleet) {}
    }

    @Test(arguments: [["/mcp"], ["/mcp/agent"], ["/mcp", "/mcp/agent"], ["/mcp/agent", "/mcp"]])
    func `each URL has its own metadata, and takes the tokens for it`(registered: [String]) async throws {
        let node = try await KeyedNode.withRootKey()
        let provider = try TestProvider()
        let origin = "https://m.example"
        for path in registered {
            await node.expect(201, Self.create, provider.body(["resource": .string(origin + path)]), by: "root")
        }
        for path in registered + ["/mcp/agent"] {
            let metadata = ProtectedResource.pathPrefix + path
            let challenge = await node.call("POST \(path)", "{}", by: nil).headers["www-authenticate"]
            #expect(challenge?.contains("\"\(origin)\(metadata)\"") == true)
            expectSame(await node.expect(200, "GET \(metadata)", by: nil)["resource"], .string(origin + path))
            let token = try provider.token(["aud": .string(origin + path)])
            await node.bearing(token).expect(200, "GET /api/v2/whoami", by: nil)
        }
    }
}
