import MnemeHTTPClient
import MnemeTLSInterface
import NIOCore

/// Sends requests to one peer with the headers that ai-memory v0.6.3 sends. The peer may receive any request twice.
package struct SyncConnection: Sendable {
    private let url: HTTPURL
    private let headers: [(String, String)]
    private let connection: KeptConnection

    /// Creates the connection, which is opened on first use.
    /// - Parameter sender: The agent id that identifies this side to the peer.
    package init(
        to url: HTTPURL, sender: String, apiKey: String?, tls: any ClientSecurity, responseBytesMax: Int,
        on loop: any EventLoop
    ) {
        self.url = url
        headers = [("X-Agent-Id", sender), ("X-Peer-Id", sender)] + (apiKey.map { [("X-API-Key", $0)] } ?? [])
        connection = KeptConnection(
            to: url.endpoint, security: url.isTLS ? (tls, url.endpoint.host) : nil, responseBytesMax: responseBytesMax,
            on: loop)
    }

    /// Sends one request and returns the response, whatever its status.
    /// - Parameters:
    ///   - target: The path and query, relative to the peer's base URL.
    ///   - body: A JSON document.
    ///   - key: The `Idempotency-Key`. Peers do not depend on it, so a key with a control character is omitted.
    package func send(
        _ method: String, _ target: String, body: [UInt8]?, key: String? = nil, timeoutMilliseconds: Int64
    ) async throws(ExchangeError) -> HTTPResponse {
        var headers = headers
        if let key, !key.utf8.contains(where: { $0 < 0x20 || $0 == 0x7F }) { headers.append(("Idempotency-Key", key)) }
        if body != nil { headers.append(("Content-Type", "application/json")) }
        let request = HTTPRequest(
            method: method, target: url.pathAndQuery + target, host: url.endpoint.authority, headers: headers,
            body: body)
        return try await connection.exchange(request, timeoutMilliseconds: timeoutMilliseconds)
    }

    package func close() async { await connection.close() }
}
