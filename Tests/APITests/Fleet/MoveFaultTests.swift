import HTTPServer
import JSON
import Testing

@testable import MnemeStore
@testable import Operations
@testable import StateMachine
@testable import TestSupport

/// Moves that are aborted, that stall, or whose commands arrive late and twice.
@Suite struct MoveFaultTests {
    private let node: MoveFixture
    private var fleet: TestFleet { node.fleet }

    init() async throws { node = try await MoveFixture() }

    /// Applies every step and page that a shard has been sent once more, and returns how many had an effect.
    private func repeatCommands(
        on shard: String, where isWanted: (FleetCommand) -> Bool = { _ in true }
    ) async throws -> Int {
        var count = 0
        for envelope in fleet[shard].service.submitted {
            guard case .fleet(let command) = envelope.command, isWanted(command) else { continue }
            switch command {
            case .moveStep, .movePage:
                if try await FleetCoordinator(fleet[shard].operations).proposeMove(command) { count += 1 }
            default: break
            }
        }
        return count
    }

    @Test func `a move can be aborted after every step before the release, and leaves nothing`() async throws {
        let ids = try await node.fill()
        let before = try await node.view(of: ids, on: "s1")
        var mover = TestMover(fleet, pageItemsMax: 16)
        var steps = 0
        while true {
            let number = try await mover.begin("org/eu", to: "s2")
            for _ in 0..<steps { await mover.step(on: "s1") }
            let status = await node.call("DELETE /fleet/v1/moves/\(number)").status
            let move = try await mover.finish()
            guard status == 200 else {
                expectSame([status, Int(move.state.rawValue)], [409, Int(Move.State.done.rawValue)])
                break
            }
            expectSame(move.state, .aborted)
            try node.expectEmpty("s2")
            steps += 1
        }
        #expect(steps >= 8)
        expectSame(try await node.view(of: ids, on: "s2"), before)
        for shard in ["s1", "s2"] { expectSame(try await repeatCommands(on: shard), 0) }
        try await fleet.move("org/eu", to: "s1")
        expectSame(try await node.view(of: ids, on: "s1"), before)
    }

    @Test func `a former leader's page is refused before and after the seal`() async throws {
        let id = try await node.store("note")
        var (former, leader) = (TestMover(fleet), TestMover(fleet))
        try await leader.begin("org/eu", to: "s2")
        try await former.run(until: .staging, on: "s2")
        // The former leader begins a pass and makes a page of the first text, but does not send it yet.
        for _ in 0..<2 { await former.step(on: "s1") }
        try await node.expect(200, "PUT memories/\(id)", "{'content':'newer'}")
        try await leader.run(until: .frozen, on: "s1")
        let late = try #require(former.drivers["s1"]?.pass?.unsent.first)
        #expect(try await !FleetCoordinator(fleet["s2"].operations).proposeMove(.movePage(late)))
        try await leader.run(until: .sealed, on: "s2")
        var counted = late
        counted.earlierPages = try #require(await fleet["s1"].operations.movePart(of: "s2")).pages
        #expect(try await !FleetCoordinator(fleet["s2"].operations).proposeMove(.movePage(counted)))
        try await leader.finish()
        expectSame(try await node.expect(200, "GET memories/\(id)")["memory"]?["content"], "newer")
    }

    @Test func `a page that arrives during the last pass makes it begin again`() async throws {
        let id = try await node.store("a")
        var (former, leader) = (TestMover(fleet), TestMover(fleet, pageItemsMax: 1))
        for title in ["b", "c"] { try await node.store(title) }
        try await leader.begin("org/eu", to: "s2")
        try await former.run(until: .staging, on: "s2")
        for _ in 0..<2 { await former.step(on: "s1") }
        var late = try #require(former.drivers["s1"]?.pass?.unsent.first)
        try await node.expect(200, "PUT memories/\(id)", "{'content':'newer'}")
        try await leader.run(until: .frozen, on: "s1")
        for _ in 0..<4 { await leader.step(on: "s1") }
        late.earlierPages = try #require(await fleet["s1"].operations.movePart(of: "s2")).pages
        #expect(try await FleetCoordinator(fleet["s2"].operations).proposeMove(.movePage(late)))
        try await leader.finish()
        expectSame(try await node.expect(200, "GET memories/\(id)")["memory"]?["content"], "newer")
    }

    @Test func `a record that is put again while a stale copy of it is staged is not lost`() async throws {
        func put(_ key: String, _ value: Int) async throws {
            let step = "{'op':'put','space':['org','eu'],'key':'\(key)','value':\(value)}"
            try await node.expect(200, "POST /api/v2/write", "{'steps':[\(step)]}")
        }
        for key in ["a", "b", "c"] { try await put(key, 1) }
        var mover = TestMover(fleet, pageItemsMax: 1)
        try await mover.begin("org/eu", to: "s2")
        try await mover.run(until: .staging, on: "s2")
        // The first batch, with a and b, has been copied and compared.
        for _ in 0..<5 { await mover.step(on: "s1") }
        try await put("a", 2)
        let before = try await node.export(of: "s1")
        try await mover.finish()
        expectSame(try await node.export(of: "s2"), before)
    }

    @Test func `a source that stays frozen aborts by itself, permanently`() async throws {
        let id = try await node.store("note")
        let deleted = try await node.store("deleted")
        try await node.expect(200, "DELETE memories/\(deleted)")
        var mover = TestMover(fleet)
        let number = try await mover.begin("org/eu", to: "s2")
        try await mover.run(until: .sealed, on: "s2")
        fleet.stop("s2")
        let erasure = CommandEnvelope(timeNanoseconds: TestClock.start, command: .erase(EraseCommand(id: deleted)))
        let outcome = try await fleet["s1"].service.submit(erasure, timeoutMilliseconds: 1_000).outcome
        expectSame(outcome, .refused(.frozen, detail: "org/eu"))
        try await node.expect(200, "GET memories/\(id)")
        fleet["s1"].clock.advance(seconds: 16)
        await mover.step(on: "s1")
        expectSame(try await node.expect(200, "GET /fleet/v1/moves/\(number)")["state"], "aborted")
        #expect(
            try await !FleetCoordinator(fleet["s1"].operations).proposeMove(
                .moveStep(MoveStepCommand(number, .release))))
        try await node.expect(200, "PUT memories/\(id)", "{'content':'newer'}")
        fleet.start("s2")
        try await mover.finish()
        try node.expectEmpty("s2")
    }

    @Test func `a target keeps its sealed copy while the source is away, and a new leader finishes`() async throws {
        try await fleet.move("org/eu", to: "s2")
        let id = try await node.store("note")
        var mover = TestMover(fleet)
        try await mover.begin("org/eu", to: "s3")
        try await mover.run(until: .released, on: "s2")
        fleet.stop("s2")
        fleet["s3"].clock.advance(seconds: 3_600)
        await mover.step(on: "s3")
        expectSame(fleet["s3"].service.fleet()?.move?.phase, .sealed)
        fleet.start("s2")
        mover = TestMover(fleet)
        expectSame(try await mover.finish().state, .done)
        expectSame(try node.column("SELECT id FROM memories", on: "s3"), [id])
    }

    @Test func `a subscription moves only after its events have been delivered`() async throws {
        try await node.expect(
            201, "POST subscriptions", "{'url':'https://example.com/hook','namespace_filter':'org/eu/**'}")
        try await node.store("note")
        var mover = TestMover(fleet)
        try await mover.begin("org/eu", to: "s2")
        try await mover.run(until: .frozen, on: "s1")
        for _ in 0..<10 { _ = await mover.round() }
        expectSame(fleet["s2"].service.fleet()?.move?.phase, .staging)
        fleet["s1"].clock.advance(seconds: 16)
        #expect(try await mover.finish().problems.first?.contains("did not take its waiting events") == true)
    }

    @Test func `a target that is short of disk space fails the dry run, and aborts the move`() async throws {
        try await node.store("note")
        fleet["s2"].service.reportFreeSpace(bytes: 40 << 20)
        let dryRun = try await node.expect(200, "POST /fleet/v1/moves", "{'pattern':'org/eu','to':'s2','dry_run':true}")
        var mover = TestMover(fleet)
        try await mover.begin("org/eu", to: "s2")
        let problems = try await mover.finish().problems
        #expect(problems.first?.contains("shard 's2' has 40 MiB of disk space left") == true)
        expectSame(dryRun["problems"], .strings(problems))
        try node.expectEmpty("s2")
        try await fleet.move("empty", to: "s2")
    }

    @Test func `a move is aborted with the cause when its target has taken nothing for a minute`() async throws {
        try await node.store("note")
        var mover = TestMover(fleet)
        let path = "GET /fleet/v1/moves/\(try await mover.begin("org/eu", to: "s2"))"
        try await mover.run(until: .staging, on: "s2")
        fleet["s2"].service.failSubmits(.overloaded(reason: "the disk is full"))
        for (seconds, state) in [(0, "running"), (59, "running"), (1, "aborted")] {
            fleet.advance(seconds: Int64(seconds))
            for _ in 0..<4 { await mover.step(on: "s1") }
            expectSame(try await node.expect(200, path)["state"]?.stringValue, state)
        }
        fleet["s2"].service.failSubmits(nil)
        expectSame(
            try await mover.finish().problems, ["nothing could be copied to shard 's2' for 60 s: the disk is full"])
    }

    @Test func `a memory that expires during a move is archived once`() async throws {
        func collect(on shard: String) async throws -> Outcome {
            let now = fleet[shard].operations.now()
            let command = Command.collect(CollectCommand(at: now.text, archives: true, countMax: 10))
            let envelope = CommandEnvelope(timeNanoseconds: now.nanoseconds, command: command)
            return try await fleet[shard].service.submit(envelope, timeoutMilliseconds: 1_000).outcome
        }
        let early = try await node.store("early", in: "org/eu", ",'ttl_secs':5")
        let late = try await node.store("late", in: "org/eu", ",'ttl_secs':15")
        var mover = TestMover(fleet)
        try await mover.begin("org/eu", to: "s2")
        while try node.column("SELECT id FROM memories", on: "s2").isEmpty { _ = await mover.round() }
        fleet.advance(seconds: 10)
        expectSame([try await collect(on: "s2"), try await collect(on: "s1")], [.counted(0), .counted(1)])
        try await mover.run(until: .sealed, on: "s2")
        fleet.advance(seconds: 10)
        expectSame([try await collect(on: "s2"), try await collect(on: "s1")], [.counted(0), .counted(0)])
        try await mover.finish()
        expectSame(try await collect(on: "s2"), .counted(1))
        expectSame(try node.column("SELECT id FROM archive ORDER BY archived_at", on: "s2"), [early, late])
        try node.expectEmpty("s1")
    }

    @Test func `a restored shard removes what has moved away`() async throws {
        _ = try await node.fill()
        try await fleet.place("org/eu", on: "s2")
        var listed = try #require(fleet["s1"].service.fleet()?.ownShard)
        // The root lists another cluster in its place, and then this one again.
        for identity in [listed.identity + 100, listed.identity] {
            listed.identity = identity
            let command = Command.fleet(.listShard(ListShardCommand(listed, isReplacement: true)))
            let envelope = CommandEnvelope(timeNanoseconds: TestClock.start, command: command)
            _ = try await fleet["s1"].service.submit(envelope, timeoutMilliseconds: 1_000)
        }
        var mover = TestMover(fleet)
        for _ in 0..<4 { await mover.step(on: "s1") }
        expectSame(fleet["s1"].service.fleet()?.hidesRows, false)
        try node.expectEmpty("s1")
    }
}
