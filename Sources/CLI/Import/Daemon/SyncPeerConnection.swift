import LegacySync
import MnemeHTTPClient
import NIOCore
import NIOPosix
import Posix
import TLS

/// The connection from `mneme sync-daemon` to one v0.6.3 node.
struct SyncPeerConnection: Sendable {
    /// The same timeout as in v0.6.3.
    private static let timeoutMilliseconds: Int64 = 30_000

    private let connection: SyncConnection

    init(_ peer: SyncPeer, tls: TLSContext, agentID: String, apiKey: String?) {
        connection = SyncConnection(
            to: peer.url, sender: agentID, apiKey: apiKey, tls: tls, responseBytesMax: 1 << 30,
            on: MultiThreadedEventLoopGroup.singleton.next())
    }

    func send(_ method: String, _ target: String, body: [UInt8]? = nil) async throws(ToolError) -> HTTPResponse {
        do {
            return try await connection.send(method, target, body: body, timeoutMilliseconds: Self.timeoutMilliseconds)
        } catch {
            throw ToolError("\(error)")
        }
    }

    func close() async { await connection.close() }
}
