import JSON
import Testing

@testable import Client
@testable import TestSupport

/// Writes under several leases.
@Suite(.timeLimit(.minutes(1))) struct NestedLeaseTests {
    @Test func `a task that outlives a block keeps that lease until it takes its own`() async throws {
        func lease(_ token: JSONValue) throws -> HeldLease {
            let fields = JSONObject([("name", "job"), ("token", token), ("holder", "ann"), ("ttl_secs", 9)])
            return try #require(HeldLease(fields, sentAt: .now))
        }
        let own = try lease(2)
        let (ended, end) = AsyncStream.makeStream(of: Void.self)
        let task = try await lease(1).guarding {
            #expect(await own.guarding { HeldLease.current } == ["job/2", "job/1"])
            return Task {
                for await _ in ended {}
                return [HeldLease.current, await own.guarding { HeldLease.current }]
            }
        }
        end.finish()
        #expect(await task.value == [["job/1"], ["job/2"]])
    }

    @Test func `a write names all its leases`() async throws {
        let node = try ScriptedNode { _ in .json(200, "{}") }
        defer { node.stop() }
        var options = ClientOptions(apiKey: nil)
        options.ifLease = "inner/2, a/é/1"
        let client = MemoryClient(endpoints: [node.endpoint], options: options)
        _ = try await client.send(ClientRequest(method: "POST", target: "/api/v2/write", idempotencyKey: "k"))
        #expect(node.requests.map { $0.headers["if-lease"] } == ["inner/2, a/%C3%A9/1"])
    }
}
