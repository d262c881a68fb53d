import JSON
import Testing

@testable import Client
@testable import TestSupport

/// Several leases, also on a node before release 0.3.0, which takes one.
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

    @Test(arguments: [("a/b/1", "inner/2"), ("a/b/0", "a/b/0"), ("gone/1", "gone/1")])
    func `a write names the innermost lease, or an outer one that has ended`(outer: String, sent: String) async throws {
        let node = try ScriptedNode { request in
            if request.headers["if-lease"]?.contains(" ") == true {
                return .json(400, #"{"error":"invalid lease name"}"#)
            }
            return .json(request.method == "GET" && outer == "gone/1" ? 404 : 200, #"{"name":"a/b","token":1}"#)
        }
        defer { node.stop() }
        var options = ClientOptions(apiKey: nil)
        options.ifLease = "inner/2, \(outer)"
        let client = MemoryClient(endpoints: [node.endpoint], options: options)
        _ = try await client.send(ClientRequest(method: "POST", target: "/api/v2/write", idempotencyKey: "k"))
        #expect(node.requests.map { $0.headers["if-lease"] } == [options.ifLease, nil, sent])
    }
}
