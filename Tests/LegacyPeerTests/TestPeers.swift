// Starts model nodes on free ports for one test.
//
// These helpers wait for conditions, never for a fixed time.

import Foundation
import JSON
import Testing

@testable import LegacyPeer

/// Runs `body` with nodes that are each other's peers, then stops them. Automatic catch-up is off, so that tests
/// trigger it explicitly.
func withPeers(
    _ count: Int, quorum: Int = 2, timeout: Duration = .seconds(20),
    _ configure: (Int, inout LegacyNodeOptions) -> Void = { _, _ in },
    _ body: ([LegacyNode]) async throws -> Void
) async throws {
    let peers = (0..<count).map { index in
        var options = LegacyNodeOptions(port: 0)
        options.quorumWrites = quorum
        options.quorumTimeout = timeout
        options.catchupInterval = .zero
        configure(index, &options)
        return LegacyNode(options)
    }
    for peer in peers { try await peer.start() }
    for (index, peer) in peers.enumerated() {
        try peer.setPeers(peers.enumerated().filter { $0.offset != index }.map(\.element.url))
    }
    let outcome: Result<Void, any Error>
    do {
        outcome = .success(try await body(peers))
    } catch {
        outcome = .failure(error)
    }
    for peer in peers { await peer.stop() }
    try outcome.get()
}

extension LegacyNode {
    /// Creates a memory with `POST /memories`, expects success, and returns its id.
    @discardableResult
    func remember(_ title: String, _ content: String = "text", _ more: JSONObject = JSONObject()) async throws -> String
    {
        var body = more
        body["title"] = .string(title)
        body["content"] = .string(content)
        let reply = try await call("POST", "/api/v1/memories", .object(body))
        #expect(reply.status == 201, "\(reply.text)")
        return try #require(reply.json["id"]?.stringValue)
    }

    func push(_ fields: JSONObject, headers: [PeerHeader] = []) async throws -> PeerReply {
        var body: JSONObject = JSONObject([("sender_agent_id", "host:elsewhere"), ("memories", [])])
        for member in fields.members { body[member.key] = member.value }
        return try await call("POST", "/api/v1/sync/push", .object(body), headers: headers)
    }
}

extension PeerReply {
    /// The non-zero counters in the response to a push.
    var counters: [String: Int] {
        var found: [String: Int] = [:]
        for member in json.objectValue?.members ?? [] {
            if let count = member.value.integerValue, count != 0 { found[member.key] = count }
        }
        return found
    }
}

/// Builds a memory row as a peer would send it.
func row(
    _ id: String, _ title: String, _ content: String = "text", at time: String = "2026-05-20T10:00:00+00:00",
    _ change: (inout PeerMemory) -> Void = { _ in }
) -> PeerMemory {
    var memory = PeerMemory(id: id, title: title, content: content, at: time)
    change(&memory)
    return memory
}
