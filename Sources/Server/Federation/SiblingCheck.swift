import JSON
/// Whether what was named as a peer is a node of this very cluster.
///
/// v0.6.3 names all its nodes as peers, and whoever comes from there does the same here. A member would acknowledge
/// what no other store has. Nobody can tell by the address; but a push takes an entry of the log, and only nodes of one
/// cluster have the same digest at its index.
///
/// The digests are compared once for each peer and leadership. Another store must never be taken for a sibling.
import MnemeHTTPClient
import Service
import StateMachine
import Synchronization

final class SiblingCheck: Sendable {
    static let refusal = ExchangeError.connectFailed("it is a node of this cluster, not another store")

    private let connection: PeerConnection
    private let service: any MemoryService
    /// nil: not known yet.
    private let isSibling = Mutex<Bool?>(nil)

    init(_ connection: PeerConnection, _ service: any MemoryService) {
        self.connection = connection
        self.service = service
    }

    /// - Throws: when it is known that there is nobody to tell.
    func beforePush() throws(ExchangeError) {
        if isSibling.withLock({ $0 }) == true { throw Self.refusal }
    }

    /// - Parameter answer: to a push. Nodes of v0.6.3 do not say at which index they took it, and are asked nothing.
    func afterPush(_ answer: HTTPResponse) async throws(ExchangeError) {
        guard isSibling.withLock({ $0 }) == nil, answer.status == 200,
            let index = answer.header("x-mneme-applied-index").flatMap({ UInt64($0) })
        else { return }
        let found = try await hasSameLog(at: index)
        isSibling.withLock { $0 = found }
        if found { throw Self.refusal }
    }

    /// A node of this cluster may have applied the entry a moment before this one does.
    private func digest(at index: UInt64) async -> RecentDigests.Entry? {
        for _ in 0..<50 {
            let recent = service.recentDigests()
            if let last = recent.last, last.index >= index { return recent.first { $0.index == index } }
            do { try await Task.sleep(for: .milliseconds(10)) } catch { return nil }
        }
        return nil
    }

    private func hasSameLog(at index: UInt64) async throws(ExchangeError) -> Bool {
        guard let own = await digest(at: index) else { return false }
        let answer = try await connection.send(
            PeerRequest(method: "GET", target: "/cluster/v1/digests", timeoutMilliseconds: 2_000))
        guard answer.status == 200 else { return false }
        let document: JSONValue
        do throws(JSONError) { document = try JSONValue.parse(answer.bodyBytes) } catch { return false }
        let digest = hexadecimal(own.digest)
        return document["recent"]?.arrayValue?.contains { entry in
            entry.arrayValue?.first?.integerValue == Int(exactly: index)
                && entry.arrayValue?.last?.stringValue == digest
        } ?? false
    }
}
