import MnemeHTTPClient
import NIOCore
import TLS

/// Requests to one peer, with the headers that v0.6.3 sends. A peer may hear any of them twice.
struct PeerConnection: Sendable {
    /// Whoever asks for many rows at once asks for fewer when they come to more.
    private static let answerBytesMax = 32 << 20

    let peer: PeerURL
    private let options: FederationOptions
    private let connection: KeptConnection

    init(_ peer: PeerURL, options: FederationOptions, tls: TLSContext, loops: any EventLoopGroup) {
        self.peer = peer
        self.options = options
        connection = KeptConnection(
            to: peer.endpoint, security: peer.isTLS ? (tls, peer.host) : nil, responseBytesMax: Self.answerBytesMax,
            on: loops.next())
    }

    func send(_ request: PeerRequest) async throws(ExchangeError) -> HTTPResponse {
        try await connection.exchange(
            encoded(request.method, request.target, body: request.body, key: request.key),
            timeoutMilliseconds: request.timeoutMilliseconds)
    }

    func close() async { await connection.close() }

    private func encoded(_ method: String, _ target: String, body: [UInt8], key: String?) -> ByteBuffer {
        var head = "\(method) \(peer.path)\(target) HTTP/1.1\r\nHost: \(peer.endpoint)\r\n"
        head += "X-Agent-Id: \(options.sender)\r\nX-Peer-Id: \(options.sender)\r\n"
        if let apiKey = options.apiKey { head += "X-API-Key: \(apiKey)\r\n" }
        // Control characters would end the header; v0.6.3 peers ignore it, and it is theirs to recognise.
        if let key, !key.utf8.contains(where: { $0 < 0x20 || $0 == 0x7F }) { head += "Idempotency-Key: \(key)\r\n" }
        if method == "POST" { head += "Content-Type: application/json\r\nContent-Length: \(body.count)\r\n" }
        var buffer = ByteBufferAllocator().buffer(capacity: head.utf8.count + body.count + 2)
        buffer.writeString(head + "\r\n")
        buffer.writeBytes(body)
        return buffer
    }
}
