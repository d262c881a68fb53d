import HTTPServer
import JSON
import Testing

@testable import Operations

/// The `MoveDriver` of every shard of a `TestFleet`, which a test runs step by step.
struct TestMover {
    let fleet: TestFleet
    private(set) var drivers: [String: MoveDriver] = [:]

    init(_ fleet: TestFleet, pageItemsMax: Int = MoveBatch.itemsMax) {
        self.fleet = fleet
        for shard in fleet["s1"].service.fleet()?.shards ?? [] {
            drivers[shard.name] = MoveDriver(fleet[shard.name].operations, pageItemsMax: pageItemsMax)
        }
    }

    /// Begins a move, and returns its number.
    @discardableResult
    func begin(_ pattern: String, buckets: String? = nil, to target: String) async throws -> UInt64 {
        let request = MoveRequest(pattern: pattern, buckets: buckets, to: target)
        return try #require(await FleetCoordinator(fleet["s1"].operations).beginMove(request, .fleet)).plan.number
    }

    @discardableResult
    mutating func step(on shard: String) async -> MoveDriver.Progress { await drivers[shard]?.step() ?? .idle }

    /// Takes one step on every shard, and returns whether all were idle.
    mutating func round() async -> Bool {
        var isIdle = true
        for shard in drivers.keys.sorted() {
            if case .idle = await step(on: shard) { continue }
            isIdle = false
        }
        return isIdle
    }

    /// Takes steps until a shard's part in the move has reached a phase.
    mutating func run(until phase: LocalMove.Phase, on shard: String) async throws {
        for _ in 0..<1_000 {
            for name in drivers.keys.sorted() {
                if fleet[shard].service.fleet()?.move?.phase == phase { return }
                await step(on: name)
            }
        }
        try #require(Bool(false), "\(shard) did not reach the phase \(phase)")
    }

    /// Takes steps until no shard has anything left to do, and returns the last move.
    @discardableResult
    mutating func finish() async throws -> Move {
        var rounds = 0
        while await !round() {
            rounds += 1
            try #require(rounds < 1_000, "the move does not end")
        }
        return try #require(try fleet["s1"].service.store.read { reader throws(StoreError) in try reader.move(nil) })
    }
}

extension TestFleet {
    /// Moves a subtree with its rows, and waits until both parties have cleaned up.
    func move(_ pattern: String, buckets: String? = nil, to target: String, pageItemsMax: Int = 256) async throws {
        var mover = TestMover(self, pageItemsMax: pageItemsMax)
        try await mover.begin(pattern, buckets: buckets, to: target)
        let move = try await mover.finish()
        try #require(move.state == .done, "\(move.problems)")
    }
}
