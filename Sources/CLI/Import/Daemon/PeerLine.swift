import Client
import ClusterTools
import NIOCore
import NIOPosix
import Posix
import TLS

/// The requests of `mneme sync-daemon` to one node of v0.6.3, which may hear any of them twice.
struct PeerLine: Sendable {
    /// As patient as v0.6.3.
    private static let timeoutMilliseconds: Int64 = 30_000
    private static let answerBytesMax = 1 << 30

    private let peer: SyncPeer
    private let agentID: String
    private let apiKey: String?
    private let connection: KeptConnection

    init(_ peer: SyncPeer, tls: TLSContext, agentID: String, apiKey: String?) {
        self.peer = peer
        self.agentID = agentID
        self.apiKey = apiKey
        connection = KeptConnection(
            to: peer.endpoint, security: peer.isTLS ? (tls, peer.endpoint.host) : nil,
            responseBytesMax: Self.answerBytesMax, on: MultiThreadedEventLoopGroup.singleton.next())
    }

    func send(_ method: String, _ target: String, body: [UInt8]? = nil) async throws(ToolError) -> HTTPResponse {
        var headers = [ClientRequest.Header("X-Agent-Id", agentID), ClientRequest.Header("X-Peer-Id", agentID)]
        if let apiKey { headers.append(ClientRequest.Header("X-API-Key", apiKey)) }
        let request = ClientRequest(method: method, target: peer.path + target, headers: headers, body: body)
        do {
            return try await connection.exchange(
                request.encoded(for: peer.endpoint), timeoutMilliseconds: Self.timeoutMilliseconds)
        } catch {
            throw ToolError("\(error)")
        }
    }

    func close() async { await connection.close() }
}
