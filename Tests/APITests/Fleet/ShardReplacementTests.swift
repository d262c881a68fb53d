import JSON
import Testing

@testable import API
@testable import HTTPServer
@testable import MnemeStore
@testable import Operations
@testable import StateMachine
@testable import TestSupport

/// Restored copies beside running clusters, former clusters that return, and shards that missed the root's restore.
@Suite(.timeLimit(.minutes(2))) struct ShardReplacementTests {
    private let fleet: TestFleet
    private let s1: KeyedNode
    private let s2: KeyedNode

    /// Founds a fleet of `s1` and `s2` without keys. The root has one memory in `eu`.
    init() async throws {
        fleet = try TestFleet(unjoined: 3)
        (s1, s2) = (fleet.node("s1"), fleet.node("s2"))
        await s1.expect(200, "POST /fleet/v1/init", "{'name':'s1','addresses':['s1']}", by: nil)
        await add("s2")
        await store("old", on: s1)
    }

    private func add(_ name: String) async {
        await s1.expect(200, "POST /fleet/v1/shards", "{'name':'\(name)','addresses':['\(name)']}", by: nil)
    }

    private func store(_ title: String, on node: KeyedNode, _ status: Int = 201) async {
        await node.expect(status, "POST memories", "{'title':'\(title)','content':'x','namespace':'eu'}", by: nil)
    }

    private func titles(on node: KeyedNode, by agent: String? = nil) async -> [String] {
        await node.expect(200, "GET memories", by: agent).column("title", of: "memories").sorted()
    }

    private func requireKeys() async {
        await s1.expect(201, "POST \(KeyedNode.keys)", KeyedNode.body("root", "admin:**"), by: nil)
    }

    /// Starts a cluster with a shard's present data, at `new-s1` and so on.
    private func copy(_ shard: String, identity: UInt64? = nil) async throws -> APIFixture {
        let cluster = try APIFixture(identity: identity ?? UInt64(shard.utf8.last ?? 0)) {
            $0.fleetTransport = fleet.network
        }
        for envelope in fleet[shard].service.submitted {
            _ = try await cluster.service.submit(envelope, timeoutMilliseconds: 1_000)
        }
        fleet.network.listen(cluster.api, at: "http://new-\(shard)")
        return cluster
    }

    @discardableResult
    private func replace(
        _ name: String, _ status: Int, through cluster: APIFixture, at host: String? = nil, _ flag: String? = nil,
        by agent: String? = nil
    ) async -> String {
        let body = "{'addresses':['\(host ?? "new-" + name)']\(flag.map { ",'\($0)':true" } ?? "")}"
        return await KeyedNode(cluster).expect(status, "POST /fleet/v1/shards/\(name)/replace", body, by: agent).text
    }

    /// Replaces the root while all other shards are down.
    private func replaceRootAlone(with root: APIFixture, by agent: String? = nil) async {
        for name in fleet.names { fleet.stop(name) }
        await replace("s1", 202, through: root, by: agent)
    }

    /// Starts a shard, whose poll reaches the new root before that root's own job reaches the shard.
    private func start(_ name: String, under root: APIFixture) async throws {
        fleet.start(name)
        let entry = try #require(root.service.fleet()?.ownShard)
        // The root may refuse the poll.
        _ = try? await FleetCoordinator(fleet[name].operations).pullSettings(from: entry)
        await FleetCoordinator(root.operations).reconcileShards()
        await drive(root)
    }

    private func drive(_ cluster: APIFixture) async {
        var driver = MoveDriver(cluster.operations)
        for _ in 0..<6 { _ = await driver.step() }
    }

    /// Moves a subtree among some clusters, the first of which is the root.
    private func move(_ pattern: String, to target: String, among clusters: APIFixture...) async {
        let body = "{'pattern':'\(pattern)','to':'\(target)'}"
        await KeyedNode(clusters[0]).expect(202, "POST /fleet/v1/moves", body, by: nil)
        var drivers = clusters.map { MoveDriver($0.operations) }
        for _ in 0..<30 { for index in drivers.indices { _ = await drivers[index].step() } }
    }

    private func rows(on cluster: APIFixture) throws -> Int64 {
        try cluster.service.store.read { reader throws(StoreError) in
            try reader.database.integer("SELECT count(*) FROM memories")
        }
    }

    @Test func `copies cannot take over a running fleet, or send it their clients' writes`() async throws {
        let (root, other) = (try await copy("s1"), try await copy("s2"))
        let before = fleet.names.map { fleet[$0].service.submitted.count }
        for cluster in [root, other, fleet["s1"], fleet["s2"]] { await replace("s1", 409, through: cluster) }
        await replace("s2", 503, through: root)
        await store("copy", on: KeyedNode(other), 503)
        expectSame(fleet.names.map { fleet[$0].service.submitted.count }, before)
    }

    @Test(arguments: ["s1", "s2"])
    func `only force replaces a running cluster, which then stops serving and can return`(name: String) async throws {
        if name == "s2" { try await fleet.move("eu", to: "s2") }
        let other = fleet[name == "s1" ? "s2" : "s1"]
        _ = try await copy(name)
        await store("new", on: s1)
        #expect(await replace(name, 409, through: other).contains("--force"))
        await replace(name, 409, through: other, "discard")
        #expect(await replace(name, 200, through: other, "force").contains("no longer served"))
        await store("lost", on: fleet.node(name), 503)
        expectSame(await titles(on: KeyedNode(other)), ["old"])
        await replace(name, 200, through: other, at: name, "force")
        expectSame(await titles(on: KeyedNode(other)), ["new", "old"])
    }

    @Test(arguments: ["start", "revocation", "move"])
    func `a former root stops serving at its first contact with a shard`(contact: String) async throws {
        await requireKeys()
        await s1.grant("ada", "write:**")
        let root = try await copy("s1")
        var mover = TestMover(fleet)
        if contact == "move" { try await mover.begin("eu", to: "s2") }
        fleet.stop("s1")
        await replace("s1", 200, through: root, by: "root")
        switch contact {
        case "revocation": await s1.expect(503, "DELETE " + KeyedNode.path("ada"), by: "root")
        case "move": for _ in 0..<5 { await mover.step(on: "s1") }
        default: await FleetCoordinator(fleet["s1"].operations).confirmMembership()
        }
        await s1.store(503, in: "us", by: "root")
        await s1.expect(503, "GET /readyz", by: nil)
        expectSame(fleet["s2"].service.fleet()?.move, nil)

        await FleetCoordinator(fleet["s1"].operations).recordReplacement()
        let restarted = try await copy("s1", identity: 1)
        await KeyedNode(restarted).store(503, in: "us", by: "root")
    }

    @Test func `a restored root adopts the map of a shard that returns, and changes none until then`() async throws {
        let root = try await copy("s1")
        try await fleet.move("eu", to: "s2")
        await store("new", on: s2)
        await replaceRootAlone(with: root)
        let node = KeyedNode(root)
        #expect(root.operations.fleetView.shardStatus?.problem?.contains("has not heard from s2") == true)
        await node.expect(409, "DELETE /fleet/v1/shards/s2", by: nil)
        await node.expect(409, "POST /fleet/v1/moves", "{'pattern':'us','to':'s2'}", by: nil)
        try await start("s2", under: root)
        for node in [node, s2] { expectSame(await titles(on: node), ["new", "old"]) }
        #expect(try root.operations.fleetView.shardStatus?.problem == nil && rows(on: root) == 0)
    }

    @Test(arguments: ["s1", "s2"])
    func `writes to a subtree that turns out to have moved are kept for the operator`(owner: String) async throws {
        await add("s3")
        if owner == "s2" { try await fleet.move("eu", to: "s2") }
        let (root, other) = (try await copy("s1"), try await copy("s2"))
        try await fleet.move("eu", to: "s3")
        await replaceRootAlone(with: root)
        await replace("s2", 202, through: root)
        let cluster = owner == "s1" ? root : other
        await drive(cluster)
        await store("meanwhile", on: KeyedNode(root))
        try await start("s3", under: root)
        await drive(cluster)
        expectSame(await titles(on: KeyedNode(root)), ["old"])
        #expect(
            try rows(on: cluster) == 2
                && cluster.operations.fleetView.shardStatus?.problem?.contains("hides rows") == true)
        await KeyedNode(root).expect(409, "POST /fleet/v1/moves", "{'pattern':'eu','to':'\(owner)'}", by: nil)
        await replace(owner, 200, through: root, "force")
        await drive(cluster)
        expectSame(try rows(on: cluster), 2)
        await replace(owner, 200, through: root, "discard")
        await drive(cluster)
        #expect(try rows(on: cluster) == 0 && cluster.operations.fleetView.shardStatus?.problem == nil)
    }

    @Test(arguments: [false, true])
    func `a root that is taken back keeps a subtree that its successor has moved`(isTargetSilent: Bool) async throws {
        let (former, successor) = (fleet["s1"], try await copy("s1"))
        await store("new", on: s1)
        await replace("s1", 200, through: successor, "force")
        await move("eu", to: "s2", among: successor, fleet["s2"])
        if isTargetSilent { fleet.stop("s2") }
        await replace("s1", isTargetSilent ? 202 : 200, through: former, at: "s1", "force")
        try await start("s2", under: former)
        await replace("s1", 200, through: former, at: "s1", "force")
        await drive(former)
        expectSame(await titles(on: s1), ["old"])
        #expect(
            try rows(on: former) == 2
                && former.operations.fleetView.shardStatus?.problem?.contains("hides rows") == true)
    }

    @Test func `a root from before the first key takes the keys of a shard that returns`() async throws {
        try await fleet.move("eu", to: "s2")
        let root = try await copy("s1")
        await requireKeys()
        await replaceRootAlone(with: root)
        try await start("s2", under: root)
        for node in [KeyedNode(root), s2] {
            await node.expect(401, "GET memories?namespace=eu", by: nil)
            expectSame(await titles(on: node, by: "root"), ["old"])
        }
    }

    @Test func `the revocations and rules of both roots hold when a shard returns`() async throws {
        func setRule(_ pattern: String, _ write: String, on node: KeyedNode, _ status: Int) async {
            let rule = "{'pattern':'\(pattern)','governance':{'write':'\(write)'}}"
            await node.expect(status, "PUT /api/v2/subtrees", rule, by: "root")
        }
        await requireKeys()
        for agent in ["ada", "bob", "eve"] { await s1.grant(agent, "write:**") }
        let root = try await copy("s1")
        await s1.expect(200, "DELETE " + KeyedNode.path("ada"), by: "root")
        await setRule("a", "approve", on: s1, 200)
        await setRule("b", "registered", on: s1, 200)
        await replaceRootAlone(with: root, by: "root")
        await KeyedNode(root).expect(202, "DELETE " + KeyedNode.path("bob"), by: "root")
        await setRule("b", "approve", on: KeyedNode(root), 202)
        try await start("s2", under: root)
        for agent in ["ada", "bob"] { await s2.expect(401, "GET memories", by: agent) }
        for namespace in ["a", "b"] { await s2.store(202, in: namespace, by: "eve") }
    }

    @Test func `a shard that joined after all backups stops serving until it is taken in`() async throws {
        let root = try await copy("s1")
        _ = try await copy("s2")
        await add("s3")
        try await fleet.move("eu", to: "s3")
        await store("new", on: s1)
        await replaceRootAlone(with: root)
        await replace("s2", 200, through: root)
        try await start("s3", under: root)
        await store("lost", on: fleet.node("s3"), 503)
        await replace("s3", 200, through: root, at: "s3")
        expectSame(await titles(on: KeyedNode(root)), ["new", "old"])
    }

    @Test(arguments: [false, true])
    func `an empty cluster replaces a root that has no backup`(areAllLost: Bool) async throws {
        try await fleet.move("eu", to: "s2")
        await requireKeys()
        await replace("s1", 409, through: fleet["s2"], at: "s3", "empty", by: "root")
        fleet.stop("s1")
        if areAllLost {
            let other = try await copy("s2")
            fleet.stop("s2")
            await replace("s1", 202, through: other, at: "s3", "empty", by: "root")
            await replace("s2", 200, through: fleet["s3"], by: "root")
        } else {
            for _ in 0..<2 { await replace("s1", 200, through: fleet["s2"], at: "s3", "empty", by: "root") }
        }
        expectSame(await titles(on: fleet.node("s3"), by: "root"), ["old"])
        await fleet.node("s3").store(401, in: "us", by: nil)
        await fleet.node("s3").store(in: "us", by: "root")
    }

    @Test func `giving up a silent shard warns, and its subtree is reported when it is taken back`() async throws {
        let root = try await copy("s1")
        try await fleet.move("eu", to: "s2")
        await store("new", on: s2)
        await replaceRootAlone(with: root)
        fleet.start("s3")
        #expect(await replace("s2", 200, through: root, at: "s3", "empty").contains("after the root's backup"))
        // This move has the number of the one that the root does not know.
        await move("us", to: "s2", among: root, fleet["s3"])
        let third = try APIFixture(identity: 9) { $0.fleetTransport = fleet.network }
        fleet.network.listen(third.api, at: "http://s4")
        await KeyedNode(root).expect(200, "POST /fleet/v1/shards", "{'name':'s4','addresses':['s4']}", by: nil)
        await move("asia", to: "s4", among: root, third)
        fleet.stop("s3")
        fleet.start("s2")
        await replace("s2", 200, through: root, at: "s2")
        await drive(fleet["s2"])
        expectSame(try rows(on: fleet["s2"]), 2)
        #expect(fleet["s2"].operations.fleetView.shardStatus?.problem?.contains("hides rows") == true)
    }

    /// Has the first root move `us` and its successor move `eu`, under one number. `s2` ends up at the address `s3`.
    private func reuseMoveNumber() async throws -> APIFixture {
        let root = try await copy("s1")
        try await fleet.move("us", to: "s2")
        await replaceRootAlone(with: root)
        fleet.start("s3")
        await replace("s2", 200, through: root, at: "s3", "empty")
        await move("eu", to: "s2", among: root, fleet["s3"])
        return root
    }

    @Test func `a cluster that knows another move under the same number is not taken in`() async throws {
        let root = try await reuseMoveNumber()
        fleet.stop("s3")
        fleet.start("s2")
        #expect(await replace("s2", 409, through: root, at: "s2").contains("knows move 1"))
    }

    @Test func `a restored root takes the map of a shard that knows another move under the same number`() async throws {
        _ = try await reuseMoveNumber()
        let root = try await copy("s1", identity: 77)
        root.clock.advance(seconds: 60)
        await replaceRootAlone(with: root)
        fleet.start("s3")
        await replace("s2", 200, through: root, at: "s3")
        for cluster in [root, fleet["s3"]] {
            expectSame(["eu", "us"].map { cluster.service.fleet()?.map.owner(of: $0) }, ["s2", "s1"])
        }
    }

    @Test func `a frozen source that is taken back gives up the subtree that its target serves`() async throws {
        await add("s3")
        try await fleet.move("eu", to: "s2")
        _ = try await copy("s2")
        var mover = TestMover(fleet)
        try await mover.begin("eu", to: "s3")
        try await mover.run(until: .sealed, on: "s3")
        fleet.stop("s2")
        await replace("s2", 200, through: fleet["s1"])
        fleet.start("s2")
        await replace("s2", 200, through: fleet["s1"], at: "s2", "force")
        await drive(fleet["s2"])
        expectSame(fleet["s2"].service.fleet()?.map.owner(of: "eu"), "s3")
    }

    @Test func `a source keeps its released rows when a replaced target joins a later move`() async throws {
        await add("s3")
        try await fleet.move("eu", to: "s2")
        var mover = TestMover(fleet)
        let released = try await mover.begin("eu", to: "s3")
        try await mover.run(until: .released, on: "s2")
        let root = try APIFixture(identity: 11) { $0.fleetTransport = fleet.network }
        let target = try APIFixture(identity: 13) { $0.fleetTransport = fleet.network }
        for (name, cluster) in [("s1", root), ("s3", target)] {
            fleet.stop(name)
            fleet.network.listen(cluster.api, at: "http://new-\(name)")
        }
        await replace("s1", 202, through: fleet["s2"], "empty")
        await replace("s3", 200, through: root, "empty")
        await move("eu", to: "s1", among: root, target)
        expectSame(root.service.fleet()?.map.version, released + 1)
        await drive(fleet["s2"])
        expectSame(try rows(on: fleet["s2"]), 1)
        expectSame(fleet["s2"].service.fleet()?.recovery.keepsStrayRows, true)
    }

    @Test(arguments: ["s1", "s2"])
    func `an outdated cluster replaces no shard`(name: String) async throws {
        let restored = try await copy(name)
        let asked = fleet[name == "s1" ? "s2" : "s1"]
        fleet.stop(name)
        restored.service.reportedLevel.withLock { $0 = FeatureLevel.min - 1 }
        fleet.setOutdated("s3")
        #expect(await replace(name, 409, through: asked, "force").contains("below feature level"))
        #expect(await replace(name, 409, through: asked, at: "s3", "empty").contains("below feature level"))
        restored.service.reportedLevel.withLock { $0 = nil }
        await replace(name, 200, through: asked)
    }

    @Test func `an outdated cluster is not replaced while it responds, even by force`() async throws {
        _ = try await copy("s2")
        fleet.setOutdated("s2")
        #expect(await replace("s2", 409, through: fleet["s1"], "force").contains("stop it first"))
        fleet.stop("s2")
        await replace("s2", 200, through: fleet["s1"])
    }

    @Test func `a root is replaced only by force while a shard runs an earlier release`() async throws {
        fleet.setOutdated("s2")
        let root = try await copy("s1")
        fleet.stop("s1")
        #expect(await replace("s1", 409, through: root).contains("'s2' runs"))
        await store("early", on: KeyedNode(root), 503)
        await replace("s1", 200, through: root, "force")
    }
}
