import JSON
import Testing

@testable import API
@testable import HTTPServer
@testable import Operations
@testable import Server
@testable import TestSupport

/// Creating, presenting, limiting and revoking API keys, and turning on authentication in a cluster.
struct KeyLifecycleTests {
    private let create = "POST " + KeyedNode.keys

    @Test func `the first key must be an admin key created from the node's own machine`() async throws {
        var node = try KeyedNode()
        await node.store(in: "ops", by: nil)
        #expect(node.service.submitted.allSatisfy { $0.credential == nil } && node.service.barriers.isEmpty)
        let root = KeyedNode.body("root", "admin:**")
        for header in ["X-Forwarded-For", "Origin"] {
            await node.with(header, "http://localhost").expect(403, create, root, by: nil)
        }
        await node.expect(409, create, KeyedNode.body("a", "admin:ops/**"), by: nil)
        await node.expect(409, create, KeyedNode.body("a", "admin:**", ",'certificate_name':'a'"), by: nil)
        await node.expect(409, "PUT /cluster/v1/access", "{'required':true}", by: nil)
        node.source.address = "192.0.2.1"
        await node.expect(403, create, root, by: nil)
        node.source.address = "::1"
        await node.expect(201, create, root, by: nil)
        await node.expect(401, create, KeyedNode.body("a", "admin:**"), by: nil)
        await node.expect(409, "DELETE " + KeyedNode.path("root"), by: "root")
    }

    @Test(arguments: [
        "127.0.0.1": false, "localhost": false, "[::1]": false, "0.0.0.0": true, "::": true, "127.example": true,
    ])
    func `an open node beyond loopback warns until it requires keys`(host: String, isExposed: Bool) async throws {
        var configuration = try ServeConfiguration(
            flags: ServeFlags(dataDirectory: "none", host: host, port: 0), bootstrap: nil)
        #expect(!configuration.effectiveAuthOptions.isExposed)
        configuration.auth.allowsKeyless = true
        let node = try await KeyedNode.withRootKey(configuration.effectiveAuthOptions, ",'gradually':true")
        for warns in [isExposed, false] {
            expectSame(await node.call("GET /cluster/v1/status", by: "root").text.contains("mneme keys require"), warns)
            expectSame(
                await node.call("GET /metrics", by: "root").text.contains("\nmneme_keys_open_to_network 1"), warns)
            await node.expect(200, "PUT /cluster/v1/access", "{'required':true}", by: "root")
        }
    }

    @Test func `a key with invalid grants or fields is not created`() async throws {
        let node = try await KeyedNode.withRootKey()
        for grants in [
            "", "reed:ops", "read:ops/*", "read:ops**", "read:/**", "read:a/**/b", "sync:ops", "notify:ops", "read:",
        ] {
            await node.expect(400, create, KeyedNode.body("a", grants), by: "root")
        }
        for more in [",'ttl':5", ",'ttl_secs':0", ",'ttl_secs':null", ",'certificate_sha256':'ab'"] {
            await node.expect(400, create, KeyedNode.body("a", "read:ops", more), by: "root")
        }
    }

    @Test func `a secret is accepted in two headers and the query, and never enters a command`() async throws {
        let node = try await KeyedNode.withRootKey()
        let made = await node.expect(201, create, "{'agent_id':'a','grants':[{'may':['write'],'in':'**'}]}", by: "root")
        let secret = try #require(made["secret"]?.stringValue)
        await node.with("X-API-Key", " \(secret)\t").store(in: "n", by: nil)
        await node.with("Authorization", "bearer  \(secret)").store(in: "n", by: nil)
        await node.expect(200, "POST forget?api_key=\(secret)%0D%0A", "{'namespace':'n'}", by: "wrong")
        await node.with("X-API-Key", KeyedNode.hash("root")).expect(401, "GET stats", by: nil)
        #expect(!node.service.submitted.contains { CommandCodec.encode($0).firstRange(of: Array(secret.utf8)) != nil })
    }

    @Test func `the shared API key works as in v0.6.3`() async throws {
        var auth = AuthOptions()
        auth.sharedKeyHash = SHA256Digest.of(Array("a+b%zz".utf8))
        let node = try KeyedNode(auth)
        for line in ["GET /metrics", "GET /nowhere", "PATCH memories", "GET stats?api_key=a%20b%zz"] {
            await node.expect(401, line, by: nil)
        }
        await node.expect(200, "GET health", by: nil)
        await node.expect(200, "GET stats?api_key=a+%62%zz", by: "wrong")
        await node.with("X-API-Key", "a+b%zz").expect(201, create, KeyedNode.body("a", "read:n"), by: nil)
        await node.with("X-API-Key", "a+b%zz").store(in: "n", ",'agent_id':'anybody'", by: nil)
    }

    @Test func `a lagging node uses the cluster's keys, except for stale reads`() async throws {
        let (cluster, earlier) = (try await KeyedNode.withRootKey(), try await KeyedNode.withRootKey())
        for node in [cluster, earlier] { await node.grant("old", "admin:**") }
        await cluster.with("Idempotency-Key", "k").store(in: "n", by: "old")
        await cluster.expect(200, "DELETE " + KeyedNode.path("old"), by: "root")
        await cluster.grant("new", "write:n")
        let states: [(LocalService, String?)] = [(earlier.service, "old"), (try LocalService(), nil)]
        for (state, oldAgent) in states {
            func behind() throws -> KeyedNode { try KeyedNode(ahead: cluster.service, behind: state) }
            try await behind().with("X-Consistency", "stale").expect(200, "GET stats", by: oldAgent)
            try await behind().with("Idempotency-Key", "k").store(401, in: "n", by: oldAgent)
            for line in [
                "GET stats", "GET recall?context=c", "POST gc", "DELETE /cluster/v1/members/2", "GET " + KeyedNode.keys,
            ] {
                try await behind().expect(401, line, by: oldAgent)
            }
            try await behind().expect(401, "POST sync/push", "{'sender_agent_id':'p','memories':[]}", by: oldAgent)
            try await behind().store(in: "n", by: "new")
        }
    }

    @Test func `a gradual rollout serves callers without a key and lists them in the status`() async throws {
        let node = try await KeyedNode.withRootKey(AuthOptions(), ",'gradually':true")
        await node.grant("a", "write:ops")
        await node.with("X-Agent-Id", "late").with("X-API-Key", "from an old setup").store(in: "n", by: nil)
        await node.store(403, in: "n", by: "a")
        let status = await node.expect(200, "GET /cluster/v1/status", by: "root")
        expectSame(status["keys"]?.column("agent_id", of: "without_key"), ["late"])
        await node.expect(401, create, KeyedNode.body("b", "admin:**"), by: nil)
        await node.expect(401, "GET /api/v2/audit", by: nil)
        await node.grant("wide", "write:**")
        for key in [nil, "a", "wide", "root"] {
            expectSame(await node.expect(200, "GET export", by: key)["subscriptions"] != nil, key == "root")
        }
        await node.expect(200, "PUT /cluster/v1/access", "{'required':true}", by: "root")
        await node.store(401, in: "n", by: nil)
    }

    @Test func `subscriptions survive a key rotation and are removed with their key`() async throws {
        let node = try await KeyedNode.withRootKey()
        for agent in ["a", "b", "c"] {
            await node.grant(agent, "write:ops", ",'ttl_secs':\(agent == "c" ? 10 : 100)")
            await node.expect(201, "POST subscriptions", "{'namespace':'ops'}", by: agent)
        }
        await node.expect(403, "POST subscriptions", "{'url':'http://127.0.0.1:1/'}", by: "a")
        for _ in 0..<2 {
            await node.expect(
                201, "POST \(KeyedNode.path("a"))/rotate",
                "{'secret_sha256':'\(KeyedNode.hash("a2"))','grace_secs':10}", by: "root")
        }
        await node.expect(200, "DELETE " + KeyedNode.path("b"), by: "root")
        await node.expect(409, create, KeyedNode.body("b", "write:ops"), by: "root")
        await node.store(in: "ops", by: "a")
        node.clock.advance(seconds: 10)
        await node.store(401, in: "ops", by: "a")
        await node.store(in: "ops", by: "a2")
        expectSame(
            await node.expect(200, "GET subscriptions", by: "root").column("created_by", of: "subscriptions"), ["a"])
        node.clock.advance(seconds: 90)
        await node.store(401, in: "ops", by: "a2")
    }

    @Test(.timeLimit(.minutes(1))) func `revoking a key ends its streamed responses`() async throws {
        let node = try await KeyedNode.withRootKey()
        await node.grant("a", "read:ops", ",'waiting_requests':2")
        let padding = ",'metadata':{'p':'\(String(repeating: ".", count: 60_000))'}"
        for number in 0..<40 { await node.store(201, "t\(number)", in: "ops", padding, by: "root") }
        let listen = await node.rpc(
            "subscriptions/listen", "'notifications':{'resourceSubscriptions':['memory://namespaces']}", by: "a")
        var export = await node.call("GET export", by: "a")
        #expect(await node.call("GET stats", by: "a").text.contains("limited to 2 concurrent requests"))
        export.stream = nil
        export = await node.call("GET export", by: "a")
        await node.expect(200, "DELETE " + KeyedNode.path("a"), by: "root")
        for response in [listen, export] {
            await #expect(throws: OperationError.self) { try await response.stream?(BodyWriter { _ in }) }
        }
    }

    @Test func `a 429 names the limit and the wait, and does not affect other keys`() async throws {
        let node = try await KeyedNode.withRootKey()
        await node.grant("few", "read:n", ",'requests_per_second':2,'waiting_requests':1")
        await node.grant("small", "read:n", ",'bytes_per_second':10")
        let cases: [(key: String, count: Int, limit: String)] = [
            ("few", 2, "2 requests"), ("small", 1, "10 bytes"), ("wrong", 100, "100 wrong API keys"),
        ]
        for (key, count, limit) in cases {
            for _ in 0..<count { await node.expect(key == "wrong" ? 401 : 200, "GET stats", by: key) }
            let (barriers, refused) = (node.service.barriers.count, await node.call("GET stats", by: key))
            #expect(refused.status == 429 && refused.text.contains(limit) && node.service.barriers.count == barriers)
            await node.expect(200, "GET stats", by: "root")
            node.clock.advance(seconds: (Int64(refused.headers["retry-after"] ?? "") ?? 0) - 1)
            await node.expect(429, "GET stats", by: key)
            node.clock.advance(seconds: 1)
            await node.expect(key == "wrong" ? 401 : 200, "GET stats", by: key)
        }
    }

    @Test func `a client certificate identifies an agent, and a configured peer may only sync`() async throws {
        var auth = AuthOptions()
        (auth.peerAddresses, auth.peerFingerprints) = (["192.0.2.1"], [[1]])
        var node = try await KeyedNode.withRootKey(auth)
        await node.grant("a", "write:a", ",'certificate_sha256':'\(KeyedNode.hash("der"))'")
        await node.grant("b", "write:b", ",'certificate_name':'planner'")
        await node.store(401, in: "a", by: "der")
        node.source.certificate = .init(fingerprint: SHA256Digest.of(Array("mneme_der".utf8)))
        await node.store(in: "a", by: nil)
        await node.store(401, in: "a", by: "wrong")
        let page = node.with("Origin", "https://page.example")
        await page.store(403, in: "a", by: nil)
        await page.with("X-API-Key", "any").store(403, in: "a", by: nil)
        await page.store(in: "a", by: "root")
        node.source.certificate = .init(fingerprint: [2], subject: "planner")
        await node.store(in: "b", by: nil)
        await node.store(403, in: "a", by: nil)
        node.source.certificate = .init(fingerprint: [2], isListed: true)
        await node.expect(401, "GET sync/since", by: nil)
        for source in [RequestSource(address: "192.0.2.1"), RequestSource(certificate: .init(fingerprint: [1]))] {
            node.source = source
            expectSame(await node.expect(200, "GET sync/since", by: nil)["count"], 2)
            await node.expect(200, "POST sync/push", "{'sender_agent_id':'p','memories':[]}", by: nil)
            await node.expect(401, "GET memories", by: nil)
        }
    }
}
