import JSON
import MnemeHTTPClient
import MnemeStore
import Retry
import Service
import Synchronization

/// Detects a configured peer that is really a node of this cluster.
///
/// In ai-memory v0.6.3 every node lists the others as peers, and an operator who migrates may keep that configuration.
/// A cluster member would then acknowledge writes that no other store has. The address does not reveal this. But a push
/// creates a log entry on the receiver, and only nodes of the same cluster have the same state digest at that index.
///
/// The digests are compared once per peer and leader term. A separate store must never be mistaken for a member.
final class SameClusterCheck: Sendable {
    static let refusal = ExchangeError.connectFailed("the peer is a node of this cluster, not a separate store")

    private let connection: PeerConnection
    private let service: any MemoryService
    /// Whether the peer belongs to this cluster, or nil if that is not known yet.
    private let isSameCluster = Mutex<Bool?>(nil)

    init(_ connection: PeerConnection, _ service: any MemoryService) {
        self.connection = connection
        self.service = service
    }

    /// - Throws: `refusal` if the peer is already known to belong to this cluster.
    func beforePush() throws(ExchangeError) {
        if isSameCluster.withLock({ $0 }) == true { throw Self.refusal }
    }

    /// Compares digests after the first successful push, and throws `refusal` if the peer belongs to this cluster.
    /// - Parameter response: The response to a push. A v0.6.3 node reports no applied index, so it is never checked.
    func afterPush(_ response: HTTPResponse) async throws(ExchangeError) {
        guard isSameCluster.withLock({ $0 }) == nil, response.status == 200,
            let index = response.header("x-mneme-applied-index").flatMap({ UInt64($0) })
        else { return }
        let found = try await hasSameLog(at: index)
        isSameCluster.withLock { $0 = found }
        if found { throw Self.refusal }
    }

    /// Returns this node's digest at `index`. It waits up to 500 ms, because another member may have applied the entry
    /// first.
    private func digest(at index: UInt64) async -> RecentDigests.Entry? {
        for _ in 0..<50 {
            let recent = service.recentDigests()
            if let last = recent.last, last.index >= index { return recent.first { $0.index == index } }
            guard await Task.pause(for: .milliseconds(10)) else { return nil }
        }
        return nil
    }

    private func hasSameLog(at index: UInt64) async throws(ExchangeError) -> Bool {
        guard let own = await digest(at: index) else { return false }
        let response = try await connection.send(
            PeerRequest(method: "GET", target: "/cluster/v1/digests", timeoutMilliseconds: 2_000))
        guard response.status == 200 else { return false }
        let document: JSONValue
        // A node of this cluster would respond with JSON.
        do throws(JSONError) { document = try JSONValue.parse(response.bodyBytes) } catch { return false }
        let digest = hexadecimal(own.digest)
        return document["recent"]?.arrayValue?.contains { entry in
            entry.arrayValue?.first?.integerValue == Int(exactly: index)
                && entry.arrayValue?.last?.stringValue == digest
        } ?? false
    }
}
