import HTTPServer
import JSON
import Testing

@testable import API
@testable import MnemeStore
@testable import Operations
@testable import StateMachine
@testable import TestSupport

/// A shard is lost during a move, and replaced by a backup from before it.
@Suite struct MoveRestoreTests {
    private let node: MoveFixture
    private var fleet: TestFleet { node.fleet }

    init() async throws { node = try await MoveFixture() }

    /// Stops a shard, restores a cluster from the beginning of its log, and takes that in.
    private func replace(_ shard: String, by backup: [CommandEnvelope], status: Int = 200) async throws -> APIFixture {
        fleet.stop(shard)
        let cluster = try APIFixture(identity: 90 + fleet[shard].service.clusterIdentity()) {
            $0.fleetTransport = fleet.network
        }
        for envelope in backup { _ = try await cluster.service.submit(envelope, timeoutMilliseconds: 1_000) }
        fleet.network.listen(cluster.api, at: "http://new-\(shard)")
        let response = await fleet[shard == "s1" ? "s3" : "s1"].send(
            "POST", "/fleet/v1/shards/\(shard)/replace", json: #"{"addresses":["new-\#(shard)"]}"#)
        try #require(response.status == status, "\(response.text)")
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

    /// Begins to move a note from `s2` to `s3`, and returns the backups of both from before that.
    @discardableResult
    private func moveNote(until phase: LocalMove.Phase, on shard: String) async throws -> [String: [CommandEnvelope]] {
        try await node.store("note")
        try await fleet.move("org/eu", to: "s2")
        let backups = ["s2": fleet["s2"].service.submitted, "s3": fleet["s3"].service.submitted]
        var mover = TestMover(fleet)
        try await mover.begin("org/eu", to: "s3")
        try await mover.run(until: phase, on: shard)
        return backups
    }

    private func expectNote(on owner: String) async {
        let response = await fleet["s1"].send("GET", "/api/v1/memories?namespace=org/eu")
        #expect(response.text.contains("lantern note"), "\(response.text)")
        expectSame(fleet["s1"].service.fleet()?.map.owner(of: "org/eu"), owner)
    }

    /// Checks that a shard reports its hidden note, and removes it only when an operator says so.
    private func expectKeptNote(on shard: String, root: APIFixture) async throws {
        expectSame(try node.column("SELECT title FROM memories", on: shard), ["note"])
        #expect(fleet[shard].operations.fleetView.shardStatus?.problem?.contains("hides rows") == true)
        expectSame(await root.send("DELETE", "/fleet/v1/shards/\(shard)").status, 409)
        let body = #"{"addresses":["\#(shard)"],"discard":true}"#
        expectSame(await root.send("POST", "/fleet/v1/shards/\(shard)/replace", json: body).status, 200)
        await drive(fleet[shard])
        try node.expectEmpty(shard)
    }

    @Test(arguments: [["s2", "s3"], ["s3", "s2"]])
    func `both parties of a move can be replaced in either order`(order: [String]) async throws {
        let backups = try await moveNote(until: .released, on: "s2")
        fleet.stop(order[1])
        let first = try await replace(order[0], by: #require(backups[order[0]]), status: 202)
        await drive(first)
        _ = try await replace(order[1], by: #require(backups[order[1]]))
        await expectNote(on: "s2")
    }

    @Test func `a restored source serves nothing until its silent target has answered`() async throws {
        let backups = try await moveNote(until: .active, on: "s3")
        fleet.stop("s3")
        let restored = try await replace("s2", by: #require(backups["s2"]), status: 202)
        await drive(fleet["s1"], restored)
        #expect(restored.operations.fleetView.shardStatus?.problem != nil)
        fleet.start("s3")
        await drive(fleet["s1"], fleet["s3"])
        expectSame(restored.operations.fleetView.shardStatus?.problem, nil)
        await expectNote(on: "s3")
    }

    @Test func `a source gets back the subtree that it has released to a lost target`() async throws {
        let backups = try await moveNote(until: .released, on: "s2")
        await drive(fleet["s1"], fleet["s2"], try await replace("s3", by: #require(backups["s3"])))
        await expectNote(on: "s2")
    }

    @Test func `a root keeps the rows that it has released to a lost target`() async throws {
        try await node.store("note")
        let backup = fleet["s2"].service.submitted
        var mover = TestMover(fleet)
        try await mover.begin("org/eu", to: "s2")
        try await mover.run(until: .sealed, on: "s2")
        try await FleetCoordinator(fleet["s1"].operations).proposeMove(.moveStep(MoveStepCommand(1, .release)))
        await drive(fleet["s1"], try await replace("s2", by: backup))
        try await expectKeptNote(on: "s1", root: fleet["s1"])
    }

    @Test(arguments: [(LocalMove.Phase.staging, 200, "s2"), (.sealed, 503, "s3")])
    func `a move from a silent source can be aborted until the seal`(
        phase: LocalMove.Phase, status: Int, owner: String
    ) async throws {
        try await moveNote(until: phase, on: "s3")
        fleet.stop("s2")
        try await node.expect(status, "DELETE /fleet/v1/moves/2")
        fleet.start("s2")
        await drive(fleet["s1"], fleet["s2"], fleet["s3"])
        await expectNote(on: owner)
    }

    @Test func `no move begins from a silent source`() async throws {
        try await fleet.move("org/eu", to: "s2")
        fleet.stop("s2")
        try await node.expect(503, "POST /fleet/v1/moves", "{'pattern':'org/eu','to':'s3'}")
    }

    @Test(arguments: [false, true])
    func `a target drops an aborted copy without its source`(isRemoved: Bool) async throws {
        try await moveNote(until: .sealed, on: "s3")
        fleet.stop("s3")
        try await node.expect(200, "DELETE /fleet/v1/moves/2")
        if isRemoved {
            try await TestMover(fleet).begin("org/eu", to: "s1")
            await drive(fleet["s1"], fleet["s2"])
            try await node.expect(202, "DELETE /fleet/v1/shards/s2")
        }
        fleet.stop("s2")
        fleet.start("s3")
        await drive(fleet["s3"])
        try node.expectEmpty("s3")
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
    func `a target keeps the sealed copy that a restored root has forgotten`(isRepeated: Bool) async throws {
        try await node.store("note")
        let backup = fleet["s1"].service.submitted
        var mover = TestMover(fleet)
        try await mover.begin("org/eu", to: "s2")
        try await mover.run(until: .sealed, on: "s2")
        let root = try await replace("s1", by: backup)
        if isRepeated {
            // The same move gets the same number, and reaches the target before that has noticed the restore.
            _ = try await FleetCoordinator(root.operations).beginMove(MoveRequest(pattern: "org/eu", to: "s2"), .fleet)
            await drive(root)
            expectSame(try await FleetCoordinator(root.operations).move(1, .fleet).move.state, .aborted)
        }
        await drive(root, fleet["s2"])
        expectSame(fleet["s2"].service.fleet()?.move, nil)
        try await expectKeptNote(on: "s2", root: root)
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

    @Test func `a move to the root ends although its silent source was removed`() async throws {
        try await fleet.move("org/eu", to: "s2")
        let id = try await node.store("note")
        var mover = TestMover(fleet)
        try await mover.begin("org/eu", to: "s1")
        try await mover.run(until: .active, on: "s1")
        fleet.stop("s2")
        expectSame(await fleet["s1"].send("DELETE", "/fleet/v1/shards/s2?force=true").status, 200)
        await drive(fleet["s1"])
        #expect(try fleet["s1"].service.store.read { reader throws(StoreError) in try reader.runningMove() } == nil)
        expectSame(await fleet["s1"].send("GET", "/api/v1/memories/\(id)").status, 200)
    }
}
