import JSON
import Testing

@testable import API
@testable import HTTPServer
@testable import MnemeStore
@testable import Operations
@testable import StateMachine
@testable import TestSupport

/// A signed token has what both it and its issuer's key allow, for as long as both last.
@Suite(.timeLimit(.minutes(2))) struct TokenTests {
    private static let now = TestClock.start / 1_000_000_000
    private static let claims = "'sub':'ai:a',\(TestIssuer.grants("read:agents/a"))"
    private let issuer: TestIssuer

    init() throws { issuer = try TestIssuer() }

    private func makeNode(_ more: String = "") async throws -> KeyedNode {
        let node = try await KeyedNode.withRootKey()
        let key = issuer.key(for: "ai:*", "write:agents/** read:shared", more)
        await node.expect(201, "POST \(KeyedNode.keys)", key, by: "root")
        return node
    }

    @Test func `a token has the grants that both allow, and its agent is named`() async throws {
        let node = try await makeNode()
        let agent = node.bearing(try issuer.token("ai:a", "admin:agents/a/** write:shared/** write:vault"))
        let own = await agent.expect(200, "GET /api/v2/whoami", by: nil)
        #expect(own["agent_id"] == "ai:a" && own["proof"] == "token" && own["id"] == .string(issuer.id))
        expectSame(own["grants"], [["in": "agents/a/**", "may": ["write"]], ["in": "shared", "may": ["read"]]])
        let id = await agent.store(in: "agents/a/notes", by: nil)
        for namespace in ["agents/b", "agents/ab", "agents", "shared", "vault"] {
            await agent.store(403, in: namespace, by: nil)
            await node.store(in: namespace, by: "root")
        }
        expectSame(await agent.expect(200, "GET memories", by: nil)["count"], 2)
        await agent.with("x-agent-id", "ai:b").store(403, in: "agents/a", by: nil)
        await agent.expect(403, "POST subscriptions", "{'namespace':'agents/a'}", by: nil)
        await node.bearing(try issuer.token("ai:a", "admin:**")).expect(403, "GET \(KeyedNode.keys)", by: nil)
        let change = await node.expect(200, "GET /api/v2/audit?id=\(id)", by: "root")["changes"]?.arrayValue?.first
        #expect(change?["agent_id"] == "ai:a" && change?["key"] == .string(issuer.id))
        expectSame(await node.expect(200, "GET \(KeyedNode.keys)", by: "root")["count"], 2)
    }

    @Test(arguments: [
        ("{'alg':'Ed25519','kid':'ISSUER'}", ""), ("{ 'alg':'EdDSA' }", ",'iss':'ISSUER'"),
        ("{'alg':'EdDSA','kid':'a-thumbprint'}", ",'iss':'ISSUER'"),
        ("{'alg':'EdDSA','kid':'ISSUER'}", ",'iss':null,'aud':null,'nbf':null"),
        ("{'alg':'EdDSA','kid':'ISSUER','typ':'JWT'}", ",'aud':['other','mneme'],'nbf':\(now + 60),'jti':'1'"),
    ])
    func `the standard's variants are accepted`(header: String, more: String) async throws {
        let token = try issuer.sign("{\(Self.claims),'exp':\(Self.now).5\(more)}", header: header)
        try await makeNode().bearing(token).expect(200, "GET memories", by: nil)
    }

    @Test(arguments: [
        ("'alg':'none','kid':'ISSUER'", "\(claims),'exp':\(now + 9)", "alg must be"),
        ("'alg':'HS256','kid':'ISSUER'", "\(claims),'exp':\(now + 9)", "alg must be"),
        ("'alg':'EdDSA','kid':'ISSUER','crit':['x'],'x':1", "\(claims),'exp':\(now + 9)", "crit"),
        ("'alg':'EdDSA'", "\(claims),'exp':\(now + 9)", "kid"),
        ("", claims, "needs an expiry"), ("", "\(claims),'exp':\(now)", "expired at"),
        ("", "\(claims),'exp':\(now)000", "seconds since 1970"), ("", "\(claims),'exp':'soon'", "seconds since 1970"),
        ("", "\(claims),'exp':\(now + 99),'nbf':\(now + 61)", "not valid before"),
        ("", "\(claims),'exp':\(now + 9),'aud':'billing'", "aud"),
        ("", "\(claims),'exp':\(now + 9),'iss':'someone'", "iss"),
        ("", "\(claims),'exp':\(now + 9),'sub':'ai:b'", "must be a JWT"),
        ("", "'sub':'root',\(TestIssuer.grants("read:a")),'exp':\(now + 9)", "signs for 'ai:*'"),
        ("", "'sub':'ai:*',\(TestIssuer.grants("read:a")),'exp':\(now + 9)", "invalid character"),
        ("", "'sub':'ai:a','exp':\(now + 9)", "grants"),
        ("", "'sub':'ai:a',\(TestIssuer.grants("own:a")),'exp':\(now + 9)", "unknown role"),
    ])
    func `a refusal says what is wrong with the token`(header: String, claims: String, problem: String) async throws {
        let token = try issuer.sign(
            "{\(claims)}", header: "{\(header.isEmpty ? "'alg':'EdDSA','kid':'ISSUER'" : header)}")
        let refusal = try await makeNode().bearing(token).expect(401, "GET memories", by: nil)
        #expect(refusal["error"]?.stringValue?.contains(problem) == true, "\(refusal.text)")
    }

    @Test func `neither another signer nor the public key is accepted, and a proxy's token is ignored`() async throws {
        let (node, other) = (try await makeNode(), try TestIssuer(seed: 8))
        let header = "{'alg':'EdDSA','kid':'\(issuer.id)'}"
        for secret in [
            try other.sign("{\(Self.claims),'exp':\(Self.now + 9)}", header: header), hexadecimal(issuer.publicKey),
        ] {
            await node.bearing(secret).expect(401, "GET memories", by: nil)
        }
        let foreign = node.bearing(try other.sign("{'sub':'someone'}"))
        await foreign.expect(200, "GET memories", by: "root")
        await node.expect(200, "PUT /cluster/v1/access", "{'required':false}", by: "root")
        await foreign.expect(200, "GET memories", by: nil)
        await node.bearing(try other.token("ai:a", "read:a")).expect(401, "GET memories", by: nil)
    }

    @Test(arguments: ["expired", "revoked"], ["watch", "listen"])
    func `requests, streams and commands under way end with the token`(event: String, kind: String) async throws {
        let node = try await makeNode()
        let token = try issuer.token("ai:a", "write:agents/a")
        let agent = node.bearing(token)
        let listen = """
            {'jsonrpc':'2.0','id':1,'method':'subscriptions/listen','params':{'_meta':\(APIFixture.statelessMeta.text),
            'notifications':{'resourceSubscriptions':['memory://namespaces/agents/a']}}}
            """
        let client = agent.with("mcp-protocol-version", "2026-07-28").with("mcp-method", "subscriptions/listen")
        let opened =
            kind == "watch"
            ? await agent.call("GET /api/v2/watch", by: nil) : await client.call("POST /mcp", listen, by: nil)
        let stream = try #require(opened.stream, "\(opened.text)")
        var credentials = PresentedCredentials()
        credentials.secrets = [token]
        let operations = node.api.operations
        let caller = try await operations.authenticator.authenticate(
            Caller(permissions: .all), with: credentials, for: .write)
        if event == "expired" {
            node.clock.advance(seconds: 600)
        } else {
            await node.expect(200, "DELETE \(issuer.path)", by: "root")
            await node.expect(409, "POST \(KeyedNode.keys)", issuer.key(for: "ai:*", "read:**"), by: "root")
        }
        // A watch ends with an error event, and a listen with the error itself.
        do { try await stream(BodyWriter { _ in }) } catch { expectSame("\(kind) \(error)", "listen notAdmitted") }
        await agent.expect(401, "GET memories", by: nil)
        expectSame(await agent.rpc("tools/list", "", by: nil).status, 401)
        // This caller was authenticated before, so only apply can refuse it.
        let late = await #expect(throws: OperationError.self) {
            try await operations.registerAgent(id: "ai:a", type: "human", capabilities: [], caller)
        }
        expectSame(late?.description, "notAdmitted")
    }

    @Test(arguments: ["expired", "rotated", "revoked"])
    func `a pending action outlives its token, but not its issuer`(event: String) async throws {
        let node = try await makeNode()
        await node.expect(
            201, "POST namespaces", "{'namespace':'agents/a','governance':{'write':'approve'}}", by: "root")
        let pending = await node.bearing(try issuer.token("ai:a", "write:agents/a")).store(202, in: "agents/a", by: nil)
        switch event {
        case "expired": node.clock.advance(seconds: 601)
        case "rotated":
            await node.expect(400, "POST \(issuer.path)/rotate", "{}", by: "root")
            await node.expect(201, "POST \(issuer.path)/rotate", "{\(try TestIssuer(seed: 8).proof)}", by: "root")
        default: await node.expect(200, "DELETE \(issuer.path)", by: "root")
        }
        await node.expect(event == "revoked" ? 403 : 200, "POST pending/\(pending)/approve", by: "root")
    }

    @Test func `each agent has its own rate limit`() async throws {
        let node = try await makeNode(",'requests_per_second':1")
        for (agent, status) in [("ai:a", 200), ("ai:b", 200), ("ai:a", 429)] {
            await node.bearing(try issuer.token(agent, "read:shared")).expect(status, "GET memories", by: nil)
        }
    }

    @Test func `the memory for rate limits and verified tokens is bounded`() throws {
        var key = AccessKey(kind: .issuer, hash: issuer.publicKey, agentID: "*", grants: [])
        key.limits.requestsPerSecond = 1
        let now = ContinuousClock.now
        let (limiter, verified) = (KeyRateLimiter { now }, VerifiedTokens())
        for number in 0...KeyRateLimiter.metersMax {
            _ = try limiter.ticket(
                for: Permit(key, token: Token(agentID: "\(number)", grants: [], expiryNanoseconds: 0)))
            _ = try verified.credential(of: "\(number)") { Credential(.shared) }
            // A token that stays in use is verified only once.
            #expect(try verified.credential(of: "0") { nil } != nil)
        }
        #expect(limiter.meterCount < KeyRateLimiter.metersMax && verified.count <= 2 * VerifiedTokens.generationMax)
    }

    @Test func `an issuer needs a usable key, and only an issuer has a pattern`() async throws {
        let node = try KeyedNode(ahead: LocalService())
        await node.expect(201, "POST \(KeyedNode.keys)", KeyedNode.body("root", "admin:**"), by: nil)
        let body = issuer.key(for: "*", "read:**")
        let zero = body.replacing(hexadecimal(issuer.publicKey), with: String(repeating: "0", count: 64))
        for refused in [zero, KeyedNode.body("ai:*", "read:**"), issuer.key(for: "a*b*", "read:**")] {
            await node.expect(400, "POST \(KeyedNode.keys)", refused, by: "root")
        }
    }
}
