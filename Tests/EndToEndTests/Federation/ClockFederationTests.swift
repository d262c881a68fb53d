import Client
import ClusterTools
import Foundation
import JSON
import LegacyPeer
import Posix
import ShimState
import TestSupport
import Testing

/// Federated stores that write the same titles while their clocks are an hour apart.
@Suite(.serialized) struct ClockFederationTests {
    /// The preloaded shim that offsets a node's clock.
    private static let library = URL(fileURLWithPath: MnemeProcess.executable).deletingLastPathComponent()
        .appendingPathComponent("libClockShim.so").path

    /// Starts a standalone node whose clock is offset by `clockSeconds`.
    private static func start(
        _ name: String, in directory: String, port: Int, peers: [String], clockSeconds: Int64
    ) async throws -> SingleNode {
        let state = "\(directory)/clock-\(name)"
        var setting = clock_shim_setting()
        setting.wall_offset = clockSeconds * 1_000_000_000
        #expect(clock_shim_set(state, &setting) == 0)
        return try await SingleNode.start(
            data: "\(directory)/\(name)", output: "\(directory)/\(name).log",
            environment: ["LD_PRELOAD": library, CLOCK_SHIM_STATE_VARIABLE: state],
            Mesh.arguments(peers: peers, quorum: 1, catchUpSeconds: 1) + ["--port", "\(port)"])
    }

    private static func contents(_ rows: [String: MeshRow]) -> [String: String] {
        Dictionary(rows.values.map { ($0.title, $0.content) }) { first, _ in first }
    }

    /// Runs two Mneme nodes, the second an hour ahead, and one v0.6.3 node, an hour behind.
    private func withClocks(_ body: (MemoryClient, MemoryClient, LegacyNode) async throws -> Void) async throws {
        let directory = try TemporaryDirectory(prefix: "mneme-clocks")
        let ports = try LoopbackPorts.free(2)
        let urls = ports.map { "http://127.0.0.1:\($0)" }
        var settings = LegacyNodeOptions(port: 0)
        settings.quorumWrites = 1
        settings.quorumPeers = urls
        settings.catchupInterval = .seconds(1)
        settings.catchupDelay = .seconds(1)
        settings.clockOffset = .seconds(-3_600)
        settings.hostName = "former"
        let peer = LegacyNode(settings)
        try await peer.start()
        let first = try await Self.start(
            "first", in: directory.path, port: ports[0], peers: [urls[1], peer.url], clockSeconds: 0)
        let second = try await Self.start(
            "second", in: directory.path, port: ports[1], peers: [urls[0], peer.url], clockSeconds: 3_600)
        let outcome: Result<Void, any Error>
        do { outcome = .success(try await body(first.client, second.client, peer)) } catch { outcome = .failure(error) }
        await first.stop()
        await second.stop()
        await peer.stop()
        try directory.remove()
        try outcome.get()
    }

    /// Waits until three seconds pass without a new log entry or a push to the peer.
    private func waitUntilIdle(_ clients: [MemoryClient], _ peer: LegacyNode) async throws {
        func traffic() async throws -> [UInt64] {
            var counts = [UInt64(peer.receivedPushes.count)]
            for client in clients { counts.append(try await client.status(of: 0).commitIndex) }
            return counts
        }
        var last = try await traffic()
        var since = ContinuousClock.now
        try await waitUntil("all stores are idle", within: .seconds(45)) {
            let now = try await traffic()
            if now != last { (last, since) = (now, .now) }
            return ContinuousClock.now - since > .seconds(3)
        }
    }

    @Test(.enabled(if: FileManager.default.fileExists(atPath: library), "the clock shim is built with the harness"))
    func `stores with clocks an hour apart converge after writing the same titles`() async throws {
        try await withClocks { first, second, peer in
            for number in 0..<10 { try await first.remember("title \(number)", "start") }
            try await waitUntil("all have the titles") {
                try await second.allMemories().count == 10 && peer.memories.count == 10
            }
            try await withThrowingTaskGroup(of: Void.self) { group in
                for number in 0..<10 {
                    group.addTask {
                        for turn in 0..<4 { try await first.remember("title \(number)", "first \(turn)") }
                    }
                    group.addTask {
                        for turn in 0..<4 { try await second.remember("title \(number)", "second \(turn)") }
                    }
                    group.addTask {
                        for turn in 0..<4 { try await peer.remember("title \(number)", "former \(turn)") }
                    }
                }
                try await group.waitForAll()
            }
            try await waitUntilIdle([first, second], peer)
            let (mine, others) = (try await first.allMemories(), try await second.allMemories())
            #expect(mine == others && mine.count == 10)
            // A new write wins in every store immediately, regardless of the clock skew.
            for (turn, client) in [first, second, first].enumerated() {
                try await client.remember("title 0", "last \(turn)")
                try await waitUntil("the last write wins in every store", within: .seconds(10)) {
                    let found = [
                        Self.contents(try await first.allMemories()), Self.contents(try await second.allMemories()),
                        Self.contents(peer.rows),
                    ]
                    return found.allSatisfy { $0["title 0"] == "last \(turn)" }
                }
            }
        }
    }
}
