import JSON
import Testing

@testable import API
@testable import HTTPServer
@testable import MnemeStore
@testable import Operations
@testable import StateMachine
@testable import TestSupport

/// A token of an identity provider has the grants of the rules that its claims match.
@Suite(.timeLimit(.minutes(2))) struct SignInTests {
    private static let create = "POST \(KeyedNode.keys)"
    private let provider: TestProvider
    private let node: KeyedNode
    private let path: String

    init() async throws {
        provider = try TestProvider()
        node = try await KeyedNode.withRootKey()
        path = Self.path(await node.expect(201, Self.create, provider.body(), by: "root"))
    }

    private static func path(_ key: JSONValue) -> String { "\(KeyedNode.keys)/\(key["id"]?.stringValue ?? "")" }

    @discardableResult
    private func signIn(
        _ status: Int, _ token: String, at location: SourceLocation = #_sourceLocation
    ) async -> JSONValue {
        await node.bearing(token).expect(status, "GET /api/v2/whoami", by: nil, at: location)
    }

    private func refresh(after seconds: Int64) async {
        node.clock.advance(seconds: seconds)
        for fetch in node.api.operations.authenticator.refreshSigningKeys() { await fetch.value }
    }

    private func status() async -> String { await node.call("GET /cluster/v1/status", by: "root").text }

    @Test func `matching rules add up, among 200 groups, and a grants claim gives nothing`() async throws {
        let groups = (0..<200).map { "00000000-0000-0000-0000-00000000\(1_000 + $0)" } + ["staff", "ops"]
        let token = try provider.token([
            "groups": .strings(groups), "scp": "openid mneme", "grants": [["may": ["admin"], "in": "**"]],
            "aud": ["other", .string(TestProvider.resource)],
        ])
        let own = await signIn(200, token)
        expectSame(
            own["grants"], [["in": "people/sso:ada/**", "may": ["write"]], ["in": "ops/**", "may": ["write"]]])
        #expect(own["proof"] == "token" && own["provider"] == nil)
        let id = await node.bearing(token).store(in: "ops", by: nil)
        await node.bearing(try provider.token(["groups": ["staff", "ops"]])).store(403, in: "ops", by: nil)
        #expect(await node.call("GET /api/v2/audit?id=\(id)", by: "root").text.contains("sso:ada"))
        #expect(await !node.call("GET export", by: "root").text.contains(provider.issuer))
    }

    @Test func `conditions match whole values, prefixes, booleans and pointers`() throws {
        let claims: JSONValue = [
            "groups": ["Domain Users", "R and D", "cn=ops,dc=x"], "team": "a b", "ok": true, "scp": ["x"],
            "name": "e\u{301}",
            "https://x.example/roles": ["dev"], "realm": ["a/b": ["r"]],
        ]
        let matching = [
            "groups=Domain Users", "groups=cn=ops,*", "ok=true", "scope=x", "https://x.example/roles=dev",
            "/realm/a~1b=r", #"groups="Domain Users""#, #"groups="R and D" and ok=true"#, "ok=true and groups='R and*'",
        ]
        let others = [
            #"groups="R and D" and ok=false"#, "groups=Domain", "team=a", "ok=false", "absent=*", "realm=*",
            "name=\u{e9}",
        ]
        for condition in matching + others {
            let rule = try ClaimRule(parsing: "read:a if \(condition)")
            #expect(rule.matches(claims.objectValue ?? JSONObject()) == matching.contains(condition), "\(condition)")
        }
    }

    @Test func `another claim can hold the audience`() async throws {
        let body = provider.body(["audience": "app", "audience_claim": "client_id"])
        await node.expect(201, Self.create, body, by: "root")
        await signIn(200, try provider.token(["aud": .null, "client_id": "app"]))
        #expect(await signIn(401, try provider.token(["aud": "app", "client_id": "b"])).text.contains("(client_id)"))
    }

    @Test func `a provider may have only the metadata of RFC 8414`() async throws {
        let issuer = JSONValue.string(provider.issuer + "oauth")
        await node.expect(201, Self.create, provider.body(["issuer": issuer], agents: "oauth:*"), by: "root")
        await signIn(200, try provider.token(["iss": issuer]))
    }

    @Test(arguments: [("groups=ops AND scope=mneme", true), ("groups=R AND D and scope=mneme", false)])
    func `a rule that joins conditions in capitals gets a warning`(condition: String, warns: Bool) async {
        let body = provider.body(["rules": [.string("read:ops if \(condition)")]])
        expectSame(await node.expect(201, Self.create, body, by: "root")["warning"] != nil, warns)
    }

    @Test func `a value may begin with an apostrophe`() throws {
        #expect(try !ClaimRule(parsing: "read:a if city='s-Hertogenbosch").hasStrayQuote)
    }

    @Test func `names neither collide nor nest`() async throws {
        let id = await node.bearing(try provider.token()).store(in: "people/sso:ada/x", by: nil)
        for (name, agent) in [
            "ada/x": "ada_2fx", "ada_2fx": "ada_5f2fx", "**": "_2a_2a", "auth0|7": "auth0_7c7", "Ada": "Ada",
        ] {
            let token = try provider.token(["sub": .string(name)])
            expectSame(await signIn(200, token)["agent_id"], .string("sso:" + agent))
            await node.bearing(token).expect(404, "GET memories/\(id)", by: nil)
        }
    }

    @Test func `a bad token does not pass as no key, and the status says why without showing it`() async throws {
        await node.expect(200, "PUT /cluster/v1/access", "{'required':false}", by: "root")
        let other = try TestProvider()
        let refused: [(String, String)] = try [
            (provider.token(header: ["alg": "none"]), "alg must be"),
            (provider.token(header: ["alg": "HS256"]), "alg must be"),
            (
                provider.token(seed: 2, header: ["jku": .string(other.issuer), "jwk": TestProvider.key(2)]),
                "no signing key"
            ),
            (provider.token(seed: 2, header: ["kid": "1"]), "signature"),
            (provider.token(header: ["crit": ["x"]]), "crit"),
            (other.token(), other.issuer),
            (provider.token(["iss": .string(String(provider.issuer.dropLast()))]), "is unknown"),
            (provider.token(["aud": "billing"]), "billing"), (provider.token(["aud": .null]), "(aud) is missing"),
            (provider.token(["exp": 5, "groups": []]), "expired at"),
            (provider.token(["exp": .null]), "needs an expiry"),
            (provider.token(["nbf": 8_000_000_000]), "not valid before"), (provider.token(["sub": ""]), "name in sub"),
            (provider.token(["sub": .string(String(repeating: "|", count: 42))]), "128 bytes"),
            (provider.token() + "!", "must be a JWT"), (provider.token(["groups": ["guests"]]), "no rule"),
        ]
        for (token, reason) in refused {
            let (body, status) = (await signIn(reason == "no rule" ? 403 : 401, token).text, await status())
            #expect(body.contains(reason) && status.contains(reason) && !(body + status).contains("eyJ"), "\(body)")
        }
        #expect(other.server.connectionCount == 0)
        await signIn(200, try provider.token())
        await node.expect(401, "GET memories?api_key=\(try provider.token())", by: nil)
    }

    @Test func `new signing keys are fetched at a limited rate, and withdrawn ones end their tokens`() async throws {
        await signIn(200, try provider.token())
        provider.change { $0.seeds = [1, 2] }
        await signIn(200, try provider.token(seed: 2))
        provider.change { $0.seeds = [1, 2, 3] }
        await signIn(401, try provider.token(seed: 3))
        await refresh(after: 5)
        #expect(provider.server.requests.count == 4)
        for seed: UInt8 in [3, 1] { await signIn(200, try provider.token(seed: seed)) }
        provider.change { $0.seeds = [] }
        await refresh(after: 600)
        await signIn(401, try provider.token())
    }

    @Test func `while the provider is down, its tokens work for a day, and API keys go on`() async throws {
        provider.change { $0.discovery = .json(502, "{}") }
        await refresh(after: 86_399)
        await node.bearing(try provider.token()).store(in: "people/sso:ada", by: nil)
        #expect(await status().contains("status 502"))
        await refresh(after: 1)
        await signIn(503, try provider.token())
        await node.store(in: "ops", by: "root")
        provider.change { $0.discovery = nil }
        await refresh(after: 5)
        #expect(await !status().contains("status 502"))
        await signIn(200, try provider.token())
    }

    @Test func `the newest key decides, also for a token in use, and former settings can return`() async throws {
        await signIn(200, try provider.token())
        let newer = await node.expect(201, Self.create, provider.body(["rules": ["read:a if groups=ops"]]), by: "root")
        await signIn(403, try provider.token())
        let listed = await node.expect(200, "GET \(KeyedNode.keys)", by: "root")["keys"]?.arrayValue ?? []
        let displaced = listed.filter { $0["displaced_by"] == newer["id"] }
        expectSame(displaced.map(Self.path), [path])
        expectSame(newer["displaces"]?.arrayValue, displaced.compactMap { $0["id"] })
        await node.expect(409, Self.create, provider.body(), by: "root")
        for key in [path, Self.path(newer)] { await node.expect(200, "DELETE \(key)", by: "root") }
        await signIn(401, try provider.token())
        for _ in 0..<2 { expectSame(Self.path(await node.expect(201, Self.create, provider.body(), by: "root")), path) }
        await signIn(200, try provider.token())
    }

    @Test func `a provider is not rotated, ends its pending actions, and replaces no administrator`() async throws {
        await node.expect(400, "POST \(path)/rotate", "{}", by: "root")
        await node.expect(
            201, "POST namespaces", "{'namespace':'people/sso:ada','governance':{'write':'approve'}}", by: "root")
        let ada = node.bearing(try provider.token())
        let (first, second) = (
            await ada.store(202, "a", in: "people/sso:ada", by: nil),
            await ada.store(202, "b", in: "people/sso:ada", by: nil)
        )
        await node.expect(200, "POST pending/\(first)/approve", by: "root")
        await node.expect(200, "DELETE \(path)", by: "root")
        await node.expect(403, "POST pending/\(second)/approve", by: "root")
        await node.expect(201, Self.create, provider.body(["rules": ["admin:{agent}/** if groups=staff"]]), by: "root")
        await ada.expect(403, "GET \(KeyedNode.keys)", by: nil)
        await node.expect(409, "DELETE \(KeyedNode.path("root"))", by: "root")
    }

    @Test func `a pending action of a revoked provider does not pass under other rules`() async throws {
        await node.expect(201, "POST namespaces", "{'namespace':'ops','governance':{'write':'approve'}}", by: "root")
        let ada = node.bearing(try provider.token(["groups": ["ops"], "scope": "mneme"]))
        let first = await ada.store(202, "a", in: "ops", by: nil)
        let second = await ada.store(202, "b", in: "ops", by: nil)
        await node.expect(201, Self.create, provider.body(["rules": ["write:ops if groups=leads"]]), by: "root")
        await node.expect(200, "POST pending/\(first)/approve", by: "root")
        await node.expect(200, "DELETE \(path)", by: "root")
        await node.expect(403, "POST pending/\(second)/approve", by: "root")
    }

    @Test func `a provider cannot take over the agent of a key, but its user can be given one`() async throws {
        await node.expect(409, Self.create, provider.body(["audience": "b"], agents: "ro*"), by: "root")
        await node.expect(201, Self.create, KeyedNode.body("sso:ada", "read:a"), by: "root")
        await node.expect(200, "DELETE \(path)", by: "root")
        let other = try TestProvider()
        await node.expect(409, Self.create, other.body(), by: "root")
        await node.expect(201, Self.create, provider.body(["audience": "b"]), by: "root")
        #expect(other.server.connectionCount == 0)
    }

    @Test func `a large body that arrives before the signing keys can be sent again`() async throws {
        await node.expect(201, Self.create, provider.body(["rules": ["admin:** if groups=staff"]]), by: "root")
        let started = try KeyedNode(ahead: node.service).api
        var head = APIRequest(
            method: "POST", path: "/cluster/v1/import", headers: APIHeaders([("x-api-key", try provider.token())]))
        head.bodyExceedsLimit = !started.allowsLargeBody(head)
        expectSame(await started.respond(to: head).status, 503)
        #expect(started.allowsLargeBody(head))
    }

    @Test func `a node that has not applied the provider catches up`() async throws {
        let before = try await KeyedNode.withRootKey(AuthOptions(), ",'gradually':true")
        let lagging = try KeyedNode(ahead: node.service, behind: before.service).bearing(provider.token())
        expectSame(await lagging.expect(200, "GET /api/v2/whoami", by: nil)["agent_id"], "sso:ada")
    }

    @Test(arguments: ["", "/", "/mcp", "/a/mcp/"])
    func `the metadata and the challenge repeat the URLs as they were written`(suffix: String) async throws {
        let resource = JSONValue.string("https://M.example:8443" + suffix)
        await node.expect(201, Self.create, provider.body(["resource": resource]), by: "root")
        let (client, path) = (
            node.with("host", "other.example"), ProtectedResource.pathPrefix + (suffix == "/" ? "" : suffix)
        )
        expectSame(
            await client.expect(200, "GET \(path)", by: nil),
            ["resource": resource, "authorization_servers": [.string(provider.issuer)], "scopes_supported": ["mneme"]])
        let parameters = #"resource_metadata="https://M.example:8443\#(path)", scope="mneme""#
        expectSame(await client.rpc("ping", "", by: nil).headers["www-authenticate"], "Bearer " + parameters)
        let expired = await client.bearing(try provider.token(["exp": 5])).rpc("ping", "", by: nil)
        expectSame(expired.headers["www-authenticate"], #"Bearer error="invalid_token", "# + parameters)
    }

    @Test func `stored keys serve any issuer and name without a fetch`() async throws {
        let other = try TestProvider()
        let settings: JSONValue = ["jwks": ["keys": [try TestProvider.key(3)]], "agent_claim": "oid"]
        for agents in ["sso:*", "s*", "sso:k8s:*"] {
            await node.expect(409, Self.create, other.body(settings, agents: agents), by: "root")
        }
        await node.expect(409, Self.create, try TestIssuer().key(for: "sso:ada", "read:a"), by: "root")
        await node.expect(201, Self.create, other.body(settings, agents: "k8s:*"), by: "root")
        await refresh(after: 600)
        expectSame(await signIn(200, try other.token(["oid": "auth0|123"], seed: 3))["agent_id"], "k8s:auth0_7c123")
        await signIn(401, try other.token(["oid": "ada"]))
        #expect(other.server.connectionCount == 0)
    }

    @Test func `settings that are unsafe or cannot work are refused`() async throws {
        let rules = [
            "write:a", "write:a if x", "own:a if x=y", "write:{user} if x=y", "write:a-{agent} if x=y",
            "write:* if x=y", "write:a if x=R and D", "write:a if x=“y”", #"write:a if x="y" or x="z""#,
            "write:a if x!=y", "write:a if x=y or x=z", "write:a if x=*@y", "sync:{agent} if x=y",
        ]
        let settings: [JSONValue] = [
            ["issuer": "http://login.example", "jwks": ["keys": [try TestProvider.key(1)]]], ["rules": []],
            ["audience": ""],
            ["issuer": .string(String(provider.issuer.dropLast()))], ["resource": "https://a/\"b"],
            ["scopes": ["a\nb"]],
            ["jwks": ["keys": []]], ["audiences": "a"],
        ]
        for change in settings + rules.map({ ["rules": .strings([$0])] }) {
            await node.expect(400, Self.create, provider.body(change), by: "root")
        }
        for agents in ["*", "sso"] { await node.expect(400, Self.create, provider.body(agents: agents), by: "root") }
        let other = try TestProvider()
        let document = #"{"issuer":"\#(provider.issuer)","jwks_uri":"\#(other.server.endpoint.url)/keys"}"#
        let replies: [ScriptedNode.Reply] = [
            .json(302, document, headers: ["location: \(other.issuer)"]), .json(200, "<html>"), .rawThenClose(""),
            .json(200, document + String(repeating: " ", count: 1 << 20)),
        ]
        for reply in replies {
            provider.change { $0.discovery = reply }
            await node.expect(400, Self.create, provider.body(["audience": "new"]), by: "root")
        }
        #expect(other.server.connectionCount == 0)
    }

    @Test func `a fleet takes a provider once every shard can, and its tokens work through each`() async throws {
        let fleet = try await TestFleet(shards: 3, placing: ["people": "s2"])
        let (root, token) = (fleet.node("s1"), try provider.token())
        await root.expect(201, Self.create, KeyedNode.body("root", "admin:**"), by: nil)
        fleet.setOutdated("s3")
        #expect(await root.expect(409, Self.create, provider.body(), by: "root").text.contains("shard 's3' is below"))
        fleet.setOutdated("s3", false)
        fleet.stop("s3")
        #expect(await root.expect(503, Self.create, provider.body(), by: "root").text.contains("'s3' does not respond"))
        fleet.start("s3")
        await fleet.node("s2").expect(201, Self.create, provider.body(), by: "root")
        await fleet.node("s3").bearing(token).expect(200, "GET /api/v2/whoami", by: nil)
        let shards = [root, fleet.node("s2")].map { $0.bearing(token) }
        for (index, shard) in shards.enumerated() {
            await shard.store(201, "t\(index)", in: "people/sso:ada", by: nil)
            await shard.store(403, in: "people/sso:bob", by: nil)
        }
        await root.expect(200, "DELETE \(path)", by: "root")
        for shard in shards { await shard.store(401, in: "people/sso:ada", by: nil) }
    }
}
