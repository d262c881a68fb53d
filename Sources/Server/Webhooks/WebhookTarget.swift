import MnemeHTTPClient
import NIOCore
import NIOPosix
import Operations

/// The destination of a webhook: its parsed URL and the validation of its resolved addresses.
///
/// The connection goes to exactly the address that was validated, which prevents DNS rebinding. This type does not
/// resolve names, and it rejects everything that `WebhookURL` rejects.
struct WebhookTarget: Sendable {
    let url: HTTPURL
    var host: String { url.host }
    var port: Int { url.endpoint.port }
    var isTLS: Bool { url.isTLS }
    /// Path and query.
    var path: String { url.target }
    /// The address (4 or 16 bytes) if the host is an IP literal, or nil if it is a name.
    var literal: [UInt8]?

    struct Problem: Error, CustomStringConvertible {
        var description: String
    }

    init(url: String) throws(Problem) {
        do { self.url = try WebhookURL.parse(url) } catch { throw Problem(description: error.description) }
        literal = IPAddress.v4(host)
        if host.hasPrefix("[") { literal = IPAddress.v6(String(host.dropFirst().dropLast())) }
    }

    /// Validates the resolved addresses and returns them in the order in which to try them. If any address is
    /// forbidden, none is used.
    func addresses(among found: [[UInt8]]) throws -> [SocketAddress] {
        guard !found.isEmpty else { throw Problem(description: "'\(host)' resolves to no address") }
        // An IP literal was already validated when the URL was parsed.
        for bytes in literal == nil ? found : [] {
            if let kind = WebhookURL.refusal(of: bytes, allowsLoopback: isLocalName) {
                throw Problem(description: "'\(host)' resolves to a \(kind) address")
            }
        }
        return try found.map { try SocketAddress(packedIPAddress: ByteBuffer(bytes: $0), port: port) }
    }

    /// Whether the host is a localhost name. No other name may resolve to a loopback address.
    private var isLocalName: Bool { host == "localhost" || host == "localhost.localdomain" }
}
