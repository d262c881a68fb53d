import HTTPServer
import JSON
import Synchronization
import Testing

@testable import MnemeStore
@testable import Operations
@testable import StateMachine
@testable import TestSupport

/// Retries of acknowledged writes whose stored outcome moves while the shards are looking for it.
@Suite struct MoveRetryTests {
    private final class Counter: Sendable { let value = Atomic(0) }

    private static let headers = [("Idempotency-Key", "once"), ("X-Agent-Id", "ann")]
    private static let phases: [LocalMove.Phase] = [.sealed, .active]

    /// Sends a write, and repeats it during a move of `eu`. In turn 0 the move ends just before the source proposes the
    /// retry, and in turn N just before the retry's Nth message between shards.
    private func expectFirstOutcome(
        from phase: LocalMove.Phase, through entry: String, deleting id: String? = nil,
        of prepare: (MoveFixture) async throws -> (APIFixture) async -> APIResponse
    ) async throws {
        for turn in 0... {
            let node = try await MoveFixture()
            let (fleet, send) = (node.fleet, try await prepare(node))
            let first = await send(fleet["s1"])
            try #require(first.status < 300 && !first.text.contains("isError"), "\(first.text)")
            if let id { _ = await node.call("DELETE memories/\(id)") }
            var newer: [String: String] = [:]
            for id in ["document-2", PrefixWrite.newerID] {
                try await fleet.store(id: id, in: "world")
                newer[id] = await node.call("GET memories/\(id)").text
            }
            try await fleet.move("us", to: "s3")
            var mover = TestMover(fleet)
            try await mover.begin("eu", to: "s2")
            try await mover.run(until: phase, on: "s2")

            let messages = Counter()
            let endMove: @Sendable () async -> Void = {
                var rest = TestMover(fleet)
                do { try await rest.finish() } catch { Issue.record(error) }
            }
            if turn == 0 { fleet["s1"].service.delayProposal(until: endMove) }
            fleet.network.intercept { _, _ in
                if messages.value.add(1, ordering: .relaxed).newValue == turn { await endMove() }
                return .delivered
            }
            let retry = await send(fleet[entry])
            fleet.network.intercept(nil)
            fleet["s1"].service.delayProposal(until: nil)
            if let erasure = try JSONValue.parse(first.body)["erasure"] {
                // The list of erasures stays on the source, which may also count the retry as a new erasure.
                let expected = retry.status == 202 ? PrefixWrite.firstID : "started erasure \(erasure.text),"
                #expect(retry.text.contains(expected), "turn \(turn)")
            } else {
                try #require(PrefixWrite.outcome(of: retry) == PrefixWrite.outcome(of: first), "turn \(turn)")
            }
            for (id, text) in newer { #expect(await node.call("GET memories/\(id)").text == text, "turn \(turn)") }
            if messages.value.load(ordering: .relaxed) < turn { return }
        }
    }

    private func append(to spaces: String...) -> (APIFixture) async -> APIResponse {
        let steps = spaces.map { #"{"op":"append","space":["\#($0)"],"value":1}"# }.joined(separator: ",")
        return { await $0.send("POST", "/api/v2/write", headers: Self.headers, json: #"{"steps":[\#(steps)]}"#) }
    }

    @Test(arguments: phases, ["s1", "s3"])
    func `a repeated delete gets its first outcome`(phase: LocalMove.Phase, entry: String) async throws {
        try await expectFirstOutcome(from: phase, through: entry) { node in
            let id = try await node.store("note", in: "eu")
            return { await $0.send("DELETE", "/api/v1/memories/\(id)", headers: Self.headers) }
        }
    }

    @Test(arguments: ["s1", "s3"])
    func `a repeated delete spares a newer memory with its prefix`(entry: String) async throws {
        try await expectFirstOutcome(from: .sealed, through: entry) { node in
            try await node.fleet.store(id: "document-1", in: "eu")
            return { await $0.send("DELETE", "/api/v1/memories/document", headers: Self.headers) }
        }
    }

    @Test(arguments: phases, ["s1", "s3"])
    func `a write that already spans shards gets its first outcome`(phase: LocalMove.Phase, entry: String) async throws
    {
        try await expectFirstOutcome(from: phase, through: entry) { _ in append(to: "eu", "us", "world") }
    }

    @Test(arguments: PrefixWrite.allCases, [nil, PrefixWrite.firstID])
    func `no repeated write reaches a newer memory with its prefix`(write: PrefixWrite, deleted: String?) async throws {
        // A write that names a frozen namespace would wait for the move.
        let phase: LocalMove.Phase = write == .promoteTool ? .staging : .sealed
        try await expectFirstOutcome(from: phase, through: "s1", deleting: deleted) {
            try await write.prepare(on: $0.fleet.node("s1"))
        }
    }

    @Test func `a write that the move divides gets its first outcome`() async throws {
        try await expectFirstOutcome(from: .staging, through: "s3") { _ in append(to: "eu", "world") }
    }

    @Test(arguments: ["eu", "world"], [false, true])
    func `an outcome is found by a key or an agent id in the body`(moved: String, isTool: Bool) async throws {
        let node = try await MoveFixture()
        let token = try await node.expect(200, "POST /api/v2/leases/eu%2Fjob", "{'ttl_secs':600}")["token"]?.text
        let (lease, client) = ("eu/job/\(token ?? "")", node.fleet.node("s3"))
        let memory = "'title':'t','content':'c','namespace':'world','agent_id':'ann'"
        func send(key: String) async -> String {
            if isTool {
                let arguments = "{\(memory),'lease':'\(lease)','idempotency_key':'\(key)','colour':1}"
                return await client.rpc("tools/call", "'name':'memory_store','arguments':\(arguments)", by: nil).text
            }
            let guarded = client.with("if-lease", lease).with("idempotency-key", key)
            return await guarded.call("POST memories", "{\(memory)}", by: nil).text
        }
        let first = await send(key: "once")
        try await node.fleet.move(moved, to: "s2")
        expectSame(await send(key: "once"), first)
        let refusal = await send(key: "new")
        #expect(refusal.contains("involves the shards") && refusal.contains("colour") == isTool)
    }
}
