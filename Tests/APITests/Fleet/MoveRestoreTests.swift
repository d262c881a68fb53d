import HTTPServer
import JSON
import Testing

@testable import API
@testable import Operations
@testable import StateMachine
@testable import TestSupport

/// A shard is lost during a move, and replaced by a backup from before it.
@Suite struct MoveRestoreTests {
    private let node: MoveFixture
    private var fleet: TestFleet { node.fleet }

    init() async throws { node = try await MoveFixture() }

    /// Stops a shard, restores a cluster from the beginning of its log, and takes that in.
    private func replace(_ shard: String, by backup: [CommandEnvelope]) async throws -> APIFixture {
        fleet.stop(shard)
        let cluster = try APIFixture(identity: 90) { $0.fleetTransport = fleet.network }
        for envelope in backup { _ = try await cluster.service.submit(envelope, timeoutMilliseconds: 1_000) }
        fleet.network.listen(cluster.api, at: "http://new")
        try await node.expect(200, "POST /fleet/v1/shards/\(shard)/replace", "{'addresses':['new']}")
        return cluster
    }

    /// Runs the drivers of some clusters for more steps than a small move has.
    private func drive(_ clusters: APIFixture...) async {
        var drivers = clusters.map { MoveDriver($0.operations) }
        for _ in 0..<30 { for index in drivers.indices { _ = await drivers[index].step() } }
    }

    @Test(arguments: [("s2", LocalMove.Phase.staging, "s2"), ("s2", .sealed, "s3"), ("s3", .sealed, "s2")])
    func `the other party decides the move`(lost: String, phase: LocalMove.Phase, owner: String) async throws {
        try await fleet.move("org/eu", to: "s2")
        let id = try await node.store("note")
        let backup = fleet[lost].service.submitted
        var mover = TestMover(fleet)
        try await mover.begin("org/eu", to: "s3")
        try await mover.run(until: phase, on: "s3")
        let restored = try await replace(lost, by: backup)
        let other = fleet[lost == "s2" ? "s3" : "s2"]
        await drive(fleet["s1"], other, restored)
        for cluster in [fleet["s1"], other, restored] {
            expectSame(cluster.service.fleet()?.map.owner(of: "org/eu"), owner)
            expectSame(cluster.service.fleet()?.move, nil)
        }
        expectSame(await fleet["s1"].send("GET", "/api/v1/memories/\(id)").status, 200)
    }

    @Test func `a restored root aborts a move between two other shards`() async throws {
        try await fleet.move("org/eu", to: "s2")
        try await node.store("note")
        let backup = fleet["s1"].service.submitted
        var mover = TestMover(fleet)
        try await mover.begin("org/eu", to: "s3")
        try await mover.run(until: .staging, on: "s3")
        let root = try await replace("s1", by: backup)
        await drive(root, fleet["s2"], fleet["s3"])
        for cluster in [root, fleet["s2"], fleet["s3"]] {
            expectSame(cluster.service.fleet()?.map.owner(of: "org/eu"), "s2")
        }
        try node.expectEmpty("s3")
    }

    @Test(arguments: [false, true])
    func `a target drops the sealed copy that a restored root has forgotten`(isRepeated: Bool) async throws {
        try await node.store("note")
        let backup = fleet["s1"].service.submitted
        var mover = TestMover(fleet)
        try await mover.begin("org/eu", to: "s2")
        try await mover.run(until: .sealed, on: "s2")
        let root = try await replace("s1", by: backup)
        if isRepeated {
            // The same move gets the same number, and reaches the target before that has noticed the restore.
            _ = try await root.operations.beginMove(MoveRequest(pattern: "org/eu", to: "s2"), .fleet)
            await drive(root)
            expectSame(try await root.operations.move(1, .fleet).move.state, .aborted)
        }
        await drive(root, fleet["s2"])
        expectSame(fleet["s2"].service.fleet()?.move, nil)
        try node.expectEmpty("s2")
    }

    @Test func `a target activates the sealed copy that the former root had released`() async throws {
        let backup = fleet["s1"].service.submitted
        let id = try await node.store("note")
        var mover = TestMover(fleet)
        try await mover.begin("org/eu", to: "s2")
        try await mover.run(until: .released, on: "s1")
        try await fleet.apply(.fleet(.adopt(.init(map: try #require(fleet["s1"].service.fleet()).map))), on: "s3")
        let root = try await replace("s1", by: backup)
        await drive(root, fleet["s2"])
        expectSame(await root.send("GET", "/api/v1/memories/\(id)").status, 200)
    }
}
