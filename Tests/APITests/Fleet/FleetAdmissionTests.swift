import HTTPServer
import MnemeStore
import Service
import Testing

@testable import TestSupport

/// In a fleet, a write waits only on its own shard.
@Suite(.timeLimit(.minutes(1))) struct FleetAdmissionTests {
    @Test(arguments: ["/api/v1/memories", "/mcp"])
    func `a write passes a full queue of the node that forwards it, and is timed at its turn`(path: String) async throws
    {
        let fleet = try await TestFleet(shards: 2, placing: ["far/**": "s2"])
        let owner = fleet["s2"]
        _ = try await fleet["s1"].service.writeQueue.enter(bytes: 1 << 30, until: .now)
        let earlier = try await owner.service.writeQueue.enter(bytes: 1 << 30, until: .now)
        let index = owner.service.index
        let memory = #"{"title": "t", "namespace": "far", "content": "\#(String(repeating: "word ", count: 1_000))"}"#
        let parameters = #"{"name": "memory_store", "arguments": \#(memory)}"#
        let call = #"{"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": \#(parameters)}"#
        async let response = fleet["s1"].send("POST", path, json: path == "/mcp" ? call : memory)
        while owner.service.writeQueue.waitingCount == 0 { try await Task.sleep(for: .milliseconds(1)) }
        fleet.advance(seconds: 19)
        earlier.end()
        #expect(await response.status < 300)
        #expect(owner.service.index == index + 1)
        #expect(owner.service.submitted.last?.timeNanoseconds == owner.clock.nanoseconds)
    }
}
