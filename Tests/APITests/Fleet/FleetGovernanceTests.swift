import JSON
import Testing

@testable import API
@testable import HTTPServer
@testable import MnemeStore
@testable import Operations
@testable import StateMachine
@testable import TestSupport

/// Tokens, subtree rules, residency and registration across shards.
@Suite(.timeLimit(.minutes(2))) struct FleetGovernanceTests {
    private static let put = "PUT /api/v2/subtrees"
    private let fleet: TestFleet
    private let s1: KeyedNode
    private let s2: KeyedNode

    init() async throws {
        let fleet = try await TestFleet(shards: 3, placing: ["org/eu": "s2"])
        func node(_ shard: String) throws -> KeyedNode {
            var node = try KeyedNode(ahead: fleet[shard].service)
            node.api = fleet[shard].api
            return node
        }
        (self.fleet, s1, s2) = (fleet, try node("s1"), try node("s2"))
    }

    @Test func `a forwarded token keeps its own grants, and ends with its issuer on every shard`() async throws {
        let issuer = try TestIssuer()
        await s1.expect(201, "POST \(KeyedNode.keys)", KeyedNode.body("root", "admin:**"), by: nil)
        await s1.expect(201, "POST \(KeyedNode.keys)", issuer.key(for: "ai:*", "write:**"), by: "root")
        await s1.store(in: "org/eu/b", by: "root")
        let token = try issuer.token("ai:a", "write:org/eu/a write:home")
        let id = await s1.bearing(token).store(in: "org/eu/a", by: nil)
        await s1.bearing(token).store(403, in: "org/eu/b", by: nil)
        await s2.bearing(token).store(in: "home", by: nil)
        expectSame(await s1.bearing(token).expect(200, "GET memories", by: nil)["count"], 2)
        let change = await s2.expect(200, "GET /api/v2/audit?id=\(id)", by: "root")["changes"]?.arrayValue?.first
        expectSame(change?["agent_id"], "ai:a")
        await s2.expect(200, "DELETE \(issuer.path)", by: "root")
        await s2.bearing(token).store(401, in: "org/eu/a", by: nil)
    }

    @Test func `a node refuses keys that the root has not confirmed within its limit`() async throws {
        let fleet = try await TestFleet(shards: 2, placing: ["eu": "s2"]) { $1.auth.keyStalenessSecondsMax = 60 }
        let (root, other) = (fleet.node("s1"), fleet.node("s2"))
        let rootShard = try #require(fleet["s1"].service.fleet()?.ownShard)
        await root.expect(201, "POST \(KeyedNode.keys)", KeyedNode.body("root", "admin:**"), by: nil)
        for _ in 0..<2 {
            for node in [root, other] { await node.store(503, in: "eu", by: "root") }
            await root.expect(200, "GET memories?namespace=us", by: "root")
            let status = await other.expect(200, "GET /cluster/v1/status", by: "root")
            #expect(status["shard"]?["problem"]?.stringValue?.contains("--max-key-staleness") == true)
            _ = try await FleetCoordinator(fleet["s2"].operations).pullSettings(from: rootShard)
            fleet.advance(seconds: 59)
            await other.expect(200, "GET memories?namespace=eu", by: "root")
            fleet.advance(seconds: 2)
        }
    }

    @Test func `a rule holds on every shard, and a standard cannot span them`() async throws {
        let rule = "'governance':{'write':'approve'}"
        await s1.expect(409, "POST namespaces", "{'namespace':'org/**',\(rule)}", by: nil)
        await s2.expect(200, Self.put, "{'pattern':'org/**',\(rule)}", by: nil)
        for namespace in ["org/us", "org/eu/x"] { await s1.store(202, in: namespace, by: nil) }
        fleet.stop("s3")
        expectSame(await s1.expect(202, "DELETE /api/v2/subtrees?pattern=org", by: nil)["pending_shards"], ["s3"])
        await s1.store(201, in: "org/eu/x", by: nil)
    }

    @Test func `only a write whose policy needs a registration asks the root`() async throws {
        await s1.expect(200, Self.put, "{'pattern':'org/eu/closed','governance':{'write':'registered'}}", by: nil)
        let ada = s2.with("x-agent-id", "ada")
        await ada.store(403, in: "org/eu/closed", by: nil)
        await ada.expect(201, "POST subscriptions", "{'namespace':'org/eu'}", by: nil)
        expectSame(await s1.expect(200, "GET agents", by: nil)["count"], 1)
        let rows = ["open", "closed"].map { "{'title':'b','content':'c','namespace':'org/eu/\($0)'}" }
        let bulk = await ada.call("POST memories/bulk", "[\(rows.joined(separator: ","))]", by: nil)
        expectSame(bulk.json["created"], 2)

        fleet.stop("s1")
        await ada.store(in: "org/eu/open", by: nil)
        let retrying = ada.with("idempotency-key", "once")
        await retrying.store(503, in: "org/eu/closed", by: nil)
        fleet.start("s1")
        await retrying.store(in: "org/eu/closed", by: nil)
    }

    @Test func `the votes of registered agents count on another shard`() async throws {
        let policy = "{'write':'approve','approver':{'consensus':2}}"
        await s2.expect(201, "POST namespaces", "{'namespace':'org/eu','governance':\(policy)}", by: nil)
        let approve = "POST pending/\(await s2.store(202, in: "org/eu", by: nil))/approve"
        await s2.with("x-agent-id", "ada").expect(403, approve, by: nil)
        for (agent, status) in [("ada", 202), ("bob", 200)] {
            await s2.expect(201, "POST agents", "{'agent_id':'\(agent)','agent_type':'human'}", by: nil)
            await s2.with("x-agent-id", agent).expect(status, approve, by: nil)
        }
    }

    @Test func `a subtree stays within its regions`() async throws {
        let rule = "{'pattern':'org/eu','regions':['eu-west','eu-north']}"
        fleet["s3"].service.locateMembers(in: ["eu-west", "us"])
        for regions in [["eu-west", nil], ["us"], ["eu-west", "eu-north"]] as [[String?]] {
            fleet["s2"].service.locateMembers(in: regions)
            await s1.expect(regions.last == "eu-north" ? 200 : 409, Self.put, rule, by: nil)
        }
        let kept = await s1.expect(200, Self.put, "{'pattern':'org/eu','governance':{'write':'any'}}", by: nil)
        expectSame(kept["regions"], ["eu-north", "eu-west"])
        await s1.expect(409, Self.put, "{'pattern':'org','regions':['eu-west','eu-north']}", by: nil)
        for pattern in ["org/eu", "org/eu/new"] {
            let refusal = await s1.expect(409, "POST /fleet/v1/moves", "{'pattern':'\(pattern)','to':'s3'}", by: nil)
            #expect(refusal.text.contains("has a member in 'us'"), "\(refusal.text)")
        }
        fleet["s3"].service.locateMembers(in: ["eu-west"])
        var mover = TestMover(fleet)
        try await mover.begin("org/eu", to: "s3")
        await s1.expect(409, Self.put, "{'pattern':'org/eu','regions':['eu-west','eu-north','us']}", by: nil)
        expectSame(try await mover.finish().state, .done)
    }

    @Test func `a member or a copy elsewhere does not get the subtree`() async throws {
        fleet["s2"].service.locateMembers(in: ["eu"])
        for namespace in ["org/eu/open", "org/eu/bound"] { await s2.store(in: namespace, by: nil) }
        let before = await s2.expect(200, "GET /api/v2/feed", by: nil)["position"]?.stringValue ?? ""
        await s1.expect(200, Self.put, "{'pattern':'org/eu/bound','regions':['eu']}", by: nil)
        for (region, count) in [("", 1), ("&region=us", 1), ("&region=eu", 2)] {
            expectSame(
                await s2.expect(200, "GET /api/v2/feed?limit=9\(region)", by: nil)["memories"]?.arrayValue?.count, count
            )
        }
        let next = await s2.expect(200, "GET /api/v2/feed?after=\(before)", by: nil)
        #expect(next["restart"] == "grants" && !next.text.contains("bound"))

        // These clusters cannot change their members, so a request that passes the check gets 503.
        for (node, region, status) in [
            (s2, "", 409), (s2, ",'region':'us'", 409), (s2, ",'region':'eu'", 503), (s1, "", 503),
        ] {
            await node.expect(
                status, "POST /cluster/v1/members", "{'address':'127.0.0.1:1','learner':true\(region)}", by: nil)
        }
    }
}
