import Client
import ClusterTools
import Foundation
import LocalStore
import Logging
import MnemeStore
import Posix
import Synchronization
import Testing

@testable import Operations
@testable import Server
@testable import Service

/// A bag-of-words embedder: each word adds 1 to, or subtracts 1 from, the component that its hash selects. The same
/// text has the same vector on every node, and texts that share words are similar.
struct HashingEmbedder: TextEmbedding {
    static let dimension = 32
    let model = VectorModel(tag: "hashed-words-32", dimension: HashingEmbedder.dimension)

    func embed(_ text: String) -> [Float] {
        var vector = [Float](repeating: 0, count: Self.dimension)
        for word in text.split(separator: " ") {
            let hash = Self.hash(word)
            vector[Int(hash % UInt64(Self.dimension))] += hash & (1 << 40) == 0 ? 1 : -1
        }
        let length = vector.reduce(0) { $0 + $1 * $1 }.squareRoot()
        guard length > 0 else { return [1] + [Float](repeating: 0, count: Self.dimension - 1) }
        return vector.map { $0 / length }
    }

    /// FNV-1a with an extra mixing step, so that words ending in consecutive numbers get very different hashes.
    private static func hash(_ word: Substring) -> UInt64 {
        var hash: UInt64 = 0xcbf2_9ce4_8422_2325
        for byte in word.utf8 { hash = (hash ^ UInt64(byte)) &* 0x100_0000_01b3 }
        hash = (hash ^ (hash >> 32)) &* 0xbf58_476d_1ce4_e5b9
        return hash ^ (hash >> 29)
    }
}

/// Runs three complete nodes in this process on loopback, with a hashing embedder instead of a model.
///
/// All nodes stop before the test ends. They need no file that is missing from a fresh checkout.
enum InProcessCluster {
    private static let nodes = 3
    private static let startLimit = Duration.seconds(30)

    /// Runs `body` while the nodes serve, and stops them whether or not it throws.
    /// - Parameter files: The additional models that each node can load.
    static func run(
        files: (UInt64) -> ModelFiles = { _ in ModelFiles() }, embedder: any TextEmbedding = HashingEmbedder(),
        _ body: @escaping @Sendable ([Client.Endpoint]) async throws -> Void
    ) async throws {
        let directory = try TemporaryDirectory(prefix: "mneme-freshness-test")
        defer {
            do { try directory.remove() } catch { Issue.record("cannot remove \(directory.path): \(error)") }
        }
        let layout = try ClusterLayout(nodes: nodes, directory: directory.path, clusterID: "freshness", basePort: nil)
        let servers = try layout.members.map { try server($0, layout, files($0.id), embedder) }
        let stops = servers.map { _ in AsyncStream.makeStream(of: Void.self) }
        try await withThrowingTaskGroup(of: Void.self) { group in
            for (server, stop) in zip(servers, stops) {
                group.addTask {
                    let end = try await server.run(until: stop.stream)
                    guard case .stopped = end else { throw ToolError("a node ended by itself: \(end)") }
                }
            }
            group.addTask {
                // Stop the nodes even if `body` throws, because the task group waits for them.
                defer { for stop in stops { stop.continuation.finish() } }
                _ = try await ClusterPoller(endpoints: layout.endpoints).wait(
                    for: "all nodes up with a leader", within: startLimit, until: ClusterPoller.isHealthy)
                try await body(layout.endpoints)
            }
            while let result = await group.nextResult() {
                guard case .failure(let error) = result else { continue }
                for stop in stops { stop.continuation.finish() }
                throw error
            }
        }
    }

    private static func server(
        _ member: ClusterLayout.Member, _ layout: ClusterLayout, _ files: ModelFiles, _ embedder: any TextEmbedding
    ) throws -> NodeServer {
        let flags = ServeFlags(
            dataDirectory: member.dataDirectory, host: "127.0.0.1", port: member.httpPort, nodeID: member.id,
            clusterName: layout.clusterID, peers: layout.members.map { "\($0.id)=127.0.0.1:\($0.raftPort)" },
            raftPort: member.raftPort)
        var logger = Logger(label: "freshness")
        logger.logLevel = .error
        var configuration = try ServeConfiguration(flags: flags, bootstrap: nil)
        // Otherwise the nodes would load a reranker that the user has installed.
        configuration.reranker.use = .off
        return NodeServer(
            configuration: configuration, logger: logger,
            modelFiles: { _ in files }, openEmbedder: { _ in embedder })
    }
}

/// Simulates a node that has not applied the newest log entries yet.
///
/// Reads see the older store until a write or a non-stale read barrier makes the node catch up, as on a real node.
final class LaggingNode: ServiceDouble {
    private let ahead: LocalService
    private let before: LocalService
    private let hasCaughtUp = Atomic<Bool>(false)

    /// - Parameters:
    ///   - ahead: The cluster's current state.
    ///   - before: The older state that this node has applied.
    init(ahead: LocalService, before: LocalService) {
        self.ahead = ahead
        self.before = before
    }

    func submit(
        _ envelope: CommandEnvelope, timeoutMilliseconds: Int
    ) async throws(ServiceError) -> Committed {
        let committed = try await ahead.submit(envelope, timeoutMilliseconds: timeoutMilliseconds)
        hasCaughtUp.store(true, ordering: .releasing)
        return committed
    }

    func readBarrier(
        _ consistency: Service.Consistency, timeoutMilliseconds: Int
    ) async throws(ServiceError) -> ReadStamp {
        let stamp = try await ahead.readBarrier(consistency, timeoutMilliseconds: timeoutMilliseconds)
        if !consistency.isStale { hasCaughtUp.store(true, ordering: .releasing) }
        return stamp
    }

    func read<Result: Sendable>(
        _ body: @escaping @Sendable (StoreReader) throws(StoreError) -> Result
    ) async throws(ServiceError) -> Result {
        try await (hasCaughtUp.load(ordering: .acquiring) ? ahead : before).read(body)
    }

    func readIfIdle<Result: Sendable>(
        _ body: @Sendable (StoreReader) throws(StoreError) -> Result
    ) throws(ServiceError) -> Result? {
        try (hasCaughtUp.load(ordering: .acquiring) ? ahead : before).readIfIdle(body)
    }

    func featureLevel() -> UInt16 { ahead.featureLevel() }
    func clusterIdentity() -> UInt64 { ahead.clusterIdentity() }
    func observeChanges(_ observer: @escaping @Sendable () -> Void) { ahead.observeChanges(observer) }
    func keyRing() -> KeyRing { (hasCaughtUp.load(ordering: .acquiring) ? ahead : before).keyRing() }
    func recentDigests() -> [RecentDigests.Entry] { ahead.recentDigests() }
    func enqueueTouch(ids: [String], by recaller: RecallCaller, mayWait: Bool) {}
    func status() async -> NodeStatus { await ahead.status() }
    func metricsText() async -> String { await ahead.metricsText() }
}
