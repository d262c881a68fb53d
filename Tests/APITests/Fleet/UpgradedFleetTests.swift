import HTTPServer
import JSON
import Testing

@testable import MnemeStore
@testable import Operations
@testable import StateMachine
@testable import TestSupport

/// A fleet copes with what the imports and moves of version 0.2.0 have left.
@Suite struct UpgradedFleetTests {
    /// Runs the root's job until its second round begins.
    private func runRootJob(_ fleet: TestFleet) async {
        let (rounds, round) = AsyncStream.makeStream(of: Void.self)
        let job = Task {
            await FleetCoordinator(fleet["s1"].operations).followRoot {
                round.yield()
                return true
            }
        }
        for await _ in rounds.prefix(2) {}
        job.cancel()
        await job.value
    }

    @Test(arguments: [("org/**", "s3"), ("**", "s1")])
    func `a policy that spans shards comes to hold on all`(pattern: String, holder: String) async throws {
        let node = try await MoveFixture()
        try await node.fleet.place("org", on: holder)
        try await node.expect(201, "POST namespaces", "{'namespace':'\(pattern)','governance':{'write':'approve'}}")
        try await node.fleet.place("org/eu", on: "s2")
        await runRootJob(node.fleet)
        let operations = node.fleet[holder].operations
        expectSame(await FleetCoordinator(operations).policyProblem(), nil)
        for namespace in ["org/eu", "org/us"] {
            let memory = "{'title':'t','content':'c','namespace':'\(namespace)'}"
            let id = try #require(await node.expect(202, "POST memories", memory)["pending_id"]?.stringValue)
            await node.fleet.node("s1").with("x-agent-id", "bob").expect(200, "POST pending/\(id)/approve", by: nil)
        }
        try await node.expect(200, "PUT /api/v2/subtrees", "{'pattern':'\(pattern)','governance':{'write':'any'}}")
        await runRootJob(node.fleet)
        #expect(await FleetCoordinator(operations).policyProblem() != nil)
    }

    @Test(arguments: [true, false])
    func `a standard that differs from its rule is shown as enforced, with remedies`(keepsRule: Bool) async throws {
        let node = try await MoveFixture()
        let (fleet, bob) = (node.fleet, node.fleet.node("s1").with("x-agent-id", "bob"))
        let (put, rule) = ("PUT /api/v2/subtrees", "{'pattern':'org/**','governance':{'write':'approve'}}")
        try await node.expect(201, "POST namespaces", "{'namespace':'org/**','governance':{'write':'owner'}}")
        try await fleet.place("org/eu", on: "s2")
        await bob.expect(200, put, rule, by: nil)
        await FleetCoordinator(fleet["s1"].operations).adoptSpanningPolicies()
        for shard in fleet.names {
            let eve = fleet.node(shard).with("x-agent-id", "eve")
            for (namespace, status, levels) in [("org/eu", 202, ["approve"]), ("org/us", 403, ["owner", "approve"])] {
                let shown = await eve.expect(200, "GET namespaces?namespace=\(namespace)", by: nil)["subtree_policies"]
                expectSame(shown?.arrayValue?.compactMap { $0["governance"]?["write"]?.stringValue }, levels)
                await eve.store(status, in: namespace, by: nil)
            }
            let standard = await eve.expect(200, "GET namespaces?namespace=org/**", by: nil)
            #expect(standard["warning"]?.text.contains("only on shard 's1'") == true)
        }
        let problem = try #require(await FleetCoordinator(fleet["s1"].operations).policyProblem())
        let clear = "DELETE namespaces?namespace=org/**"
        await bob.expect(403, clear, by: nil)
        try await node.expect(403, clear)
        if keepsRule {
            #expect(problem.contains("'ann' must set the rule"))
            try await node.expect(200, put, rule)
            try await node.expect(200, clear)
        } else {
            let policy = try #require(problem.firstMatch(of: /--policy '(.*?)'/)).1
            await bob.expect(200, put, "{'pattern':'org/**','governance':\(policy)}", by: nil)
        }
        expectSame(await FleetCoordinator(fleet["s1"].operations).policyProblem(), nil)
        await fleet.node("s2").with("x-agent-id", "eve").store(keepsRule ? 202 : 403, in: "org/eu", by: nil)
    }

    @Test func `whole ids work after a party of a move has been removed`() async throws {
        let node = try await MoveFixture()
        try await node.fleet.place("eu", on: "s2")
        for id in ["7", "75"] { try await node.fleet.store(id: id, in: "eu") }
        try await node.fleet.move("eu", to: "s1")
        try await node.expect(200, "DELETE /fleet/v1/shards/s2")
        for line in ["GET memories/7", "DELETE memories/7", "GET /api/v2/memories/7/history"] {
            try await node.expect(200, line)
        }
        try await node.expect(202, "POST /api/v2/memories/7/erase", "{'wait_ms':0}")
        try await node.expect(200, "GET memories/75")
    }

    @Test func `a removed id that stayed on the source is no prefix`() async throws {
        let old = FeatureLevel.fleet
        let node = try await MoveFixture(levels: ["s1": old, "s2": old, "s3": old])
        let fleet = node.fleet
        try await fleet.move("eu", to: "s2")
        for id in ["doc-2", "doc-25"] { try await fleet.store(id: id, in: "eu") }
        try await node.expect(200, "DELETE memories/doc-2")
        try await fleet.move("eu", to: "s3")
        fleet.advance(seconds: 40 * 86_400)
        let target = [("X-Mneme-Shard", "s3")]
        try await node.expect(200, "PUT /api/v2/retention", "{'history_secs':0}", target)
        try await node.expect(200, "GET memories/doc-")
        for headers in [[], target] { try await node.expect(404, "DELETE memories/doc-2", nil, headers) }
        fleet.stop("s2")
        try await node.expect(503, "DELETE memories/doc-2")
        fleet.start("s2")
        try await node.expect(200, "DELETE /fleet/v1/shards/s2?force=true")
        try await node.expect(400, "DELETE memories/doc-2")
        try await node.expect(200, "DELETE memories/doc-25")
    }

    @Test(arguments: [FeatureLevel.fleet, FeatureLevel.max], [nil, "us", "eu"])
    func `a new cluster under a removed name does not make a removed id a prefix`(
        level: UInt16, movedIn: String?
    ) async throws {
        let old = FeatureLevel.fleet
        let fleet = try TestFleet(unjoined: 4, levels: ["s1": old, "s2": old, "s3": old, "s4": level])
        let (root, node) = (FleetCoordinator(fleet["s1"].operations), fleet.node("s3"))
        func add(_ name: String, at address: String) async throws {
            let identity = try await root.join([address], as: name, key: nil)
            _ = try await root.listShard(name, identity, [address], isReplacement: false, .fleet)
        }
        await fleet.node("s1").expect(200, "POST /fleet/v1/init", "{'name':'s1','addresses':['s1']}", by: nil)
        for name in ["s2", "s3"] { try await add(name, at: "http://\(name)") }
        try await fleet.move("eu", to: "s2")
        for id in ["doc-2", "doc-25"] { try await fleet.store(id: id, in: "eu") }
        await node.expect(200, "DELETE memories/doc-2", by: nil)
        try await fleet.move("eu", to: "s3")
        fleet.advance(seconds: 40 * 86_400)
        await node.with("x-mneme-shard", "s3").expect(200, "PUT /api/v2/retention", "{'history_secs':0}", by: nil)
        await node.expect(200, "DELETE /fleet/v1/shards/s2?force=true", by: nil)
        try await add("s2", at: "http://s4")
        if let movedIn {
            await node.expect(202, "POST /fleet/v1/moves", "{'pattern':'\(movedIn)','to':'s2'}", by: nil)
            var drivers = ["s1", "s3", "s4"].map { MoveDriver(fleet[$0].operations) }
            for _ in 0..<30 { for index in drivers.indices { _ = await drivers[index].step() } }
            expectSame(fleet["s1"].operations.fleetView.fleetMap()?.owner(of: movedIn), "s2")
        }
        await node.expect(400, "DELETE memories/doc-2", by: nil)
        for name in ["s1", "s3", "s4"] where fleet[name].service.featureLevel() == old {
            try fleet[name].service.raise(to: FeatureLevel.max)
        }
        await root.recordRootUpgrade()
        await node.expect(400, "DELETE memories/doc-2", by: nil)
        await node.expect(200, "DELETE memories/doc-25", by: nil)
    }

    @Test func `prefixes work after a shard has been emptied and used again since the upgrade`() async throws {
        let fleet = try await TestFleet(shards: 2, levels: ["s1": FeatureLevel.fleet, "s2": FeatureLevel.fleet])
        try await fleet.move("eu", to: "s2")
        try await fleet.store(id: "doc-25", in: "eu")
        for name in fleet.names { try fleet[name].service.raise(to: FeatureLevel.max) }
        await FleetCoordinator(fleet["s1"].operations).recordRootUpgrade()
        for target in ["s1", "s2"] { try await fleet.move("eu", to: target) }
        await fleet.node("s1").expect(200, "GET memories/doc-2", by: nil)
    }

    @Test func `an empty cluster needs force to replace a root that may run an earlier release`() async throws {
        let fleet = try TestFleet(unjoined: 3, levels: ["s1": FeatureLevel.fleet])
        await fleet.node("s1").expect(200, "POST /fleet/v1/init", "{'name':'s1','addresses':['s1']}", by: nil)
        let root = FleetCoordinator(fleet["s1"].operations)
        let identity = try await root.join(["http://s2"], as: "s2", key: nil)
        _ = try await root.listShard("s2", identity, ["http://s2"], isReplacement: false, .fleet)
        let (node, replace) = (fleet.node("s2"), "POST /fleet/v1/shards/s1/replace")
        let forced = "{'addresses':['s3'],'empty':true,'force':true}"
        #expect(await node.expect(409, replace, forced, by: nil).text.contains("still responds"))
        fleet.stop("s1")
        let refusal = await node.expect(409, replace, "{'addresses':['s3'],'empty':true}", by: nil)
        #expect(refusal.text.contains("--force"))
        await fleet.node("s3").store(503, in: "us", by: nil)
        #expect(await node.expect(200, replace, forced, by: nil).text.contains("lost all their data"))
        await fleet.node("s3").store(in: "us", by: nil)
    }

    @Test(arguments: [false, true])
    func `a root from before the upgrade needs force, except in a rehearsal`(isRehearsal: Bool) async throws {
        let fleet = try await TestFleet(shards: 2, levels: ["s1": FeatureLevel.fleet])
        let copy = try APIFixture(featureLevel: FeatureLevel.fleet, identity: 9) { $0.fleetTransport = fleet.network }
        for entry in fleet["s1"].service.submitted {
            _ = try await copy.service.submit(entry, timeoutMilliseconds: 1_000)
        }
        try copy.service.raise(to: FeatureLevel.max)
        if isRehearsal { try await FleetCoordinator(copy.operations).commit(.detach(.rehearsal)) }
        fleet.network.listen(copy.api, at: "http://copy")
        for name in fleet.names { fleet.stop(name) }
        let replace = "POST /fleet/v1/shards/s1/replace"
        await KeyedNode(copy).expect(isRehearsal ? 202 : 409, replace, "{'addresses':['copy']}", by: nil)
        await KeyedNode(copy).expect(202, replace, "{'addresses':['copy'],'force':true}", by: nil)
        expectSame(copy.service.fleet()?.recovery.isRootUpgraded, false)
    }

    @Test func `the root records the upgrade only after the last shard`() async throws {
        let fleet = try await TestFleet(shards: 2, levels: ["s1": FeatureLevel.fleet, "s2": FeatureLevel.fleet])
        for name in fleet.names {
            try fleet[name].service.raise(to: FeatureLevel.max)
            await FleetCoordinator(fleet["s1"].operations).recordRootUpgrade()
            expectSame(fleet["s1"].service.fleet()?.recovery.isRootUpgraded, name == "s2")
        }
    }

    @Test func `an undo skips a moved removal that does not say whether it cleared a standard`() async throws {
        let node = try await MoveFixture()
        let id = try await node.store("rules")
        try await node.expect(201, "POST namespaces", "{'namespace':'org/eu','id':'\(id)'}")
        await node.fleet.node("s1").with("x-agent-id", "bot").expect(200, "DELETE memories/\(id)", by: nil)
        try await node.fleet.move("org/eu", to: "s2")
        let path = try node.column("SELECT file FROM pragma_database_list", on: "s2")[0]
        let database = try Database(path: path, files: PosixStoreFiles(), mode: .readWrite, cacheBytes: 1 << 20)
        try database.execute("UPDATE changes SET detail = NULL")
        for target in ["s3", "s1"] {
            let plan = try await node.expect(
                200, "GET /api/v2/undo?agent_id=bot&since=2020-01-01T00:00:00Z&namespace=org/eu")
            expectSame(plan.column("action", of: "steps"), ["skip"])
            try await node.fleet.move("org/eu", to: target)
        }
    }
}
