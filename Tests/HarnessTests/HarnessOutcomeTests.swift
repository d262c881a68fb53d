import Client
import Harness
import JSON
import Testing

@testable import TestSupport

/// How the fault harness classifies responses. A write that may have happened must never be recorded as failed, and a
/// failed write never as indeterminate.
@Suite("The harness classifies every write outcome by the node's guarantee", .timeLimit(.minutes(1)))
struct HarnessOutcomeTests {
    private func outcome(of reply: ScriptedNode.Reply) async throws -> String {
        let node = try ScriptedNode { _ in reply }
        defer { node.stop() }
        let request = ClientRequest(method: "PUT", target: "/cluster/v1/registers/r", body: Array("1".utf8))
        return Self.name(await MnemeDatabase.send(request, on: NodeConnection(node.endpoint)))
    }

    private static func name(_ result: OperationResult) -> String {
        switch result {
        case .ok: "ok"
        case .mismatch: "mismatch"
        case .failed: "failed"
        case .unknown: "unknown"
        }
    }

    @Test func `a response is classified by its status and its outcome field`() async throws {
        let cases: [(ScriptedNode.Reply, String)] = [
            (.json(200, #"{"version":3}"#, headers: ["ETag: \"3\""]), "ok"),
            (.json(409, #"{"error":"version differs"}"#), "mismatch"),
            (.json(400, #"{"error":"bad"}"#), "failed"),
            (.json(503, #"{"error":"no leader"}"#, headers: ["Retry-After: 1"]), "failed"),
            (.json(503, #"{"error":"outcome unknown: x","outcome":"unknown"}"#), "unknown"),
            (.json(500, #"{"error":"?"}"#), "unknown"),
            (.rawThenClose(""), "unknown"),
            (.rawThenClose("HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\n{"), "unknown"),
        ]
        for (reply, expected) in cases { #expect(try await outcome(of: reply) == expected, "\(reply)") }
    }

    @Test func `a request that was never sent counts as failed`() async throws {
        let connection = NodeConnection(try ScriptedNode.deadEndpoint())
        let request = ClientRequest(method: "PUT", target: "/cluster/v1/registers/r", body: Array("1".utf8))
        #expect(Self.name(await MnemeDatabase.send(request, on: connection)) == "failed")
    }

    @Test func `a request is never sent twice`() async throws {
        let node = try ScriptedNode { $0.target == "/first" ? .json(200, "{}") : .rawThenClose("") }
        defer { node.stop() }
        let connection = NodeConnection(node.endpoint)
        _ = await MnemeDatabase.send(ClientRequest(method: "POST", target: "/first"), on: connection)
        _ = await MnemeDatabase.send(ClientRequest(method: "POST", target: "/second"), on: connection)
        #expect(node.requests.count { $0.target == "/second" } == 1)
    }
}
