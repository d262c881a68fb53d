import LegacySync
import MnemeHTTPClient
import NIOCore
import TLS

/// The HTTP connection from this node to one peer.
struct PeerConnection: Sendable {
    /// The maximum response size. If a page exceeds it, `PeerPageReader` requests fewer rows.
    private static let responseBytesMax = 32 << 20

    let peer: PeerURL
    private let connection: SyncConnection

    init(_ peer: PeerURL, options: FederationOptions, tls: TLSContext, loops: any EventLoopGroup) {
        self.peer = peer
        connection = SyncConnection(
            to: peer.url.withoutTrailingDot, sender: options.sender, apiKey: options.apiKey, tls: tls,
            responseBytesMax: Self.responseBytesMax, on: loops.next())
    }

    func send(_ request: PeerRequest) async throws(ExchangeError) -> HTTPResponse {
        try await connection.send(
            request.method, request.target, body: request.method == "POST" ? request.body : nil, key: request.key,
            timeoutMilliseconds: request.timeoutMilliseconds)
    }

    func close() async { await connection.close() }
}
