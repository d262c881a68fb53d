import HTTPServer
import JSON
import Testing

@testable import MnemeStore
@testable import Operations
@testable import StateMachine
@testable import TestSupport

/// A fleet copes with what the imports and moves of version 0.2.0 have left. `Fixtures/README.md` describes the
/// saved stores.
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
        let fleet = try await SavedStores("removed-id").upgraded()
        let node = MoveFixture(fleet)
        let target = [("X-Mneme-Shard", "s3")]
        try await node.expect(200, "GET memories/doc-")
        for headers in [[], target] { try await node.expect(404, "DELETE memories/doc-2", nil, headers) }
        fleet.stop("s2")
        try await node.expect(503, "DELETE memories/doc-2")
        try await node.expect(200, "DELETE /fleet/v1/shards/s2?force=true")
        try await node.expect(400, "DELETE memories/doc-2")
        try await node.expect(200, "DELETE memories/doc-25")
    }

    @Test(arguments: [12, 17], ["empty", "us", "eu"])
    func `a new cluster under a removed name does not make a removed id a prefix`(
        level: Int, movedIn: String
    ) async throws {
        let fleet = try await SavedStores("reused-name-\(level)-\(movedIn)").upgraded()
        let node = fleet.node("s3")
        await node.expect(400, "DELETE memories/doc-2", by: nil)
        await FleetCoordinator(fleet["s1"].operations).recordRootUpgrade()
        expectSame(fleet["s1"].service.fleet()?.recovery.isRootUpgraded, true)
        await node.expect(400, "DELETE memories/doc-2", by: nil)
        await node.expect(200, "DELETE memories/doc-25", by: nil)
    }

    @Test func `prefixes work after a shard has been emptied and used again since the upgrade`() async throws {
        let fleet = try await SavedStores("one-move").upgraded()
        await FleetCoordinator(fleet["s1"].operations).recordRootUpgrade()
        for target in ["s1", "s2"] { try await fleet.move("eu", to: target) }
        await fleet.node("s1").expect(200, "GET memories/doc-2", by: nil)
    }

    @Test func `an empty cluster needs force to replace a root that may run an earlier release`() async throws {
        let fleet = try await SavedStores("two-shards").upgraded()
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
        let saved = try SavedStores("two-shards")
        let fleet = try await saved.upgraded()
        let copy = try APIFixture(featureLevel: FeatureLevel.fleet, identity: 9) { $0.fleetTransport = fleet.network }
        try await saved.replay("s1", into: copy.service)
        if isRehearsal { try await FleetCoordinator(copy.operations).commit(.detach(.rehearsal)) }
        fleet.network.listen(copy.api, at: "http://copy")
        for name in fleet.names { fleet.stop(name) }
        let replace = "POST /fleet/v1/shards/s1/replace"
        await KeyedNode(copy).expect(isRehearsal ? 202 : 409, replace, "{'addresses':['copy']}", by: nil)
        await KeyedNode(copy).expect(202, replace, "{'addresses':['copy'],'force':true}", by: nil)
        expectSame(copy.service.fleet()?.recovery.isRootUpgraded, false)
    }

    @Test func `the root records the upgrade only after the last shard`() async throws {
        let fleet = try await SavedStores("two-shards").upgraded()
        for isOutdated in [true, false] {
            fleet.setOutdated("s2", isOutdated)
            await FleetCoordinator(fleet["s1"].operations).recordRootUpgrade()
            expectSame(fleet["s1"].service.fleet()?.recovery.isRootUpgraded, !isOutdated)
        }
    }

    /// A pause of a minute is longer than a subtree may stay frozen.
    @Test(arguments: [0, 60])
    func `a move that the upgrade interrupts at any step loses nothing`(pauseSeconds: Int64) async throws {
        let saved = try SavedStores("interrupted-move")
        let interruptions = try #require(saved.interruptions)
        let unmoved = MoveFixture(try await saved.upgraded(after: interruptions[0]))
        let ids = try unmoved.column("SELECT DISTINCT id FROM changes WHERE length(before) > 0", on: "s1")
        try #require(!ids.isEmpty)
        unmoved.fleet.advance(seconds: pauseSeconds)
        let before = try await unmoved.view(of: ids, on: "s1")
        var states: Set<Move.State> = []
        for counts in interruptions.dropFirst() {
            let node = MoveFixture(try await saved.upgraded(after: counts))
            node.fleet.advance(seconds: pauseSeconds)
            var mover = TestMover(node.fleet)
            let state = try await mover.finish().state
            states.insert(state)
            expectSame(try await node.view(of: ids, on: state == .done ? "s2" : "s1"), before)
            try node.expectEmpty(state == .done ? "s1" : "s2")
        }
        expectSame(states, pauseSeconds == 0 ? [.done] : [.done, .aborted])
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
