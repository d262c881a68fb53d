// Starts model nodes on free ports for one test.
//
// Its helpers wait for events, never for a fixed time.

import Foundation
import JSON
import Testing

@testable import LegacyPeer

/// Starts nodes that know each other, and ends them with the test. No loop catches up by itself: tests say when.
func withPeers(
    _ count: Int, quorum: Int = 2, timeout: Duration = .seconds(20),
    _ configure: (Int, inout FormerPeerOptions) -> Void = { _, _ in },
    _ body: ([FormerPeer]) async throws -> Void
) async throws {
    let peers = (0..<count).map { index in
        var options = FormerPeerOptions(port: 0)
        options.quorumWrites = quorum
        options.quorumTimeout = timeout
        options.catchupInterval = .zero
        configure(index, &options)
        return FormerPeer(options)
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

/// Asks again and again until it is so, and fails after the deadline.
func eventually(
    within limit: Duration = .seconds(10), _ words: Comment, sourceLocation: SourceLocation = #_sourceLocation,
    _ condition: () throws -> Bool
) async throws {
    let deadline = ContinuousClock.now + limit
    while ContinuousClock.now < deadline {
        if try condition() { return }
        try await Task.sleep(for: .milliseconds(2))
    }
    Issue.record(words, sourceLocation: sourceLocation)
}

extension FormerPeer {
    /// `POST /memories`, as a client that expects success.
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
    /// The counters of a push that are not zero.
    var counters: [String: Int] {
        var found: [String: Int] = [:]
        for member in json.objectValue?.members ?? [] {
            if let count = member.value.integerValue, count != 0 { found[member.key] = count }
        }
        return found
    }
}

/// A row as a peer would send it.
func row(
    _ id: String, _ title: String, _ content: String = "text", at time: String = "2026-05-20T10:00:00+00:00",
    _ change: (inout PeerMemory) -> Void = { _ in }
) -> PeerMemory {
    var memory = PeerMemory(id: id, title: title, content: content, at: time)
    change(&memory)
    return memory
}
