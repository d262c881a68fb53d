import HTTPServer
import Synchronization
import Testing

@testable import Operations
@testable import StateMachine
@testable import TestSupport

/// Retries of acknowledged writes whose stored outcome moves while the shards are looking for it.
@Suite struct MoveRetryTests {
    private final class Counter: Sendable { let value = Atomic(0) }

    private static let key = [("Idempotency-Key", "once")]
    private static let phases: [LocalMove.Phase] = [.sealed, .active]

    /// Sends a write, and repeats it during a move of `eu`. The move ends just before one of the retry's messages
    /// between shards, and each message has its turn.
    private func expectFirstOutcome(
        from phase: LocalMove.Phase, through entry: String,
        of prepare: (MoveFixture) async throws -> (APIFixture) async -> APIResponse
    ) async throws {
        for turn in 1... {
            let node = try await MoveFixture()
            let (fleet, send) = (node.fleet, try await prepare(node))
            let first = await send(fleet["s1"])
            try #require(first.status == 200, "\(first.text)")
            try await fleet.move("us", to: "s3")
            var mover = TestMover(fleet)
            try await mover.begin("eu", to: "s2")
            try await mover.run(until: phase, on: "s2")

            let messages = Counter()
            fleet.network.intercept { _, _ in
                if messages.value.add(1, ordering: .relaxed).newValue == turn {
                    var rest = TestMover(fleet)
                    do { try await rest.finish() } catch { Issue.record(error) }
                }
                return .delivered
            }
            let retry = await send(fleet[entry])
            fleet.network.intercept(nil)
            #expect(retry.text == first.text, "the move ended before message \(turn)")
            if messages.value.load(ordering: .relaxed) < turn { return }
        }
    }

    @Test(arguments: phases, ["s1", "s3"])
    func `a repeated delete gets its first outcome`(phase: LocalMove.Phase, entry: String) async throws {
        try await expectFirstOutcome(from: phase, through: entry) { node in
            let id = try await node.store("note", in: "eu")
            return { await $0.send("DELETE", "/api/v1/memories/\(id)", headers: Self.key + [("X-Agent-Id", "ann")]) }
        }
    }

    @Test(arguments: phases, ["s1", "s3"])
    func `a repeated write that now spans shards gets its first outcome`(
        phase: LocalMove.Phase, entry: String
    ) async throws {
        let steps = ["eu", "us", "world"].map { #"{"op":"append","space":["\#($0)"],"value":1}"# }
        let body = #"{"steps":[\#(steps.joined(separator: ","))]}"#
        try await expectFirstOutcome(from: phase, through: entry) { _ in
            { await $0.send("POST", "/api/v2/write", headers: Self.key + [("X-Agent-Id", "ann")], json: body) }
        }
    }
}
