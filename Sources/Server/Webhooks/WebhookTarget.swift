import MnemeHTTPClient
import NIOCore
import NIOPosix
import Operations

/// Where a webhook goes: the parts of its address, and the machine that its name stands for.
///
/// The connection goes to the very address that was checked, so that a name cannot stand for another machine a moment
/// later. This code looks up no names, and lets nothing through that `WebhookURL` refuses.
struct WebhookTarget: Sendable {
    let url: HTTPURL
    var host: String { url.host }
    var port: Int { url.endpoint.port }
    var isTLS: Bool { url.isTLS }
    /// Path and query.
    var path: String { url.target }
    /// 4 or 16 bytes when the host is an address and no name.
    var literal: [UInt8]?

    struct Problem: Error, CustomStringConvertible {
        var description: String
    }

    init(url: String) throws(Problem) {
        do { self.url = try WebhookURL.parse(url) } catch { throw Problem(description: error.description) }
        literal = IPAddress.v4(host)
        if host.hasPrefix("[") { literal = IPAddress.v6(String(host.dropFirst().dropLast())) }
    }

    /// Those to connect to, one after the other until one answers. All addresses of the name have to be allowed, or none is
    /// used.
    func addresses(among found: [[UInt8]]) throws -> [SocketAddress] {
        guard !found.isEmpty else { throw Problem(description: "'\(host)' stands for no address") }
        // An address that the URL names was checked with it.
        for bytes in literal == nil ? found : [] {
            if let what = WebhookURL.refusal(of: bytes, allowsLoopback: isLocalName) {
                throw Problem(description: "'\(host)' stands for a \(what) address")
            }
        }
        return try found.map { try SocketAddress(packedIPAddress: ByteBuffer(bytes: $0), port: port) }
    }

    /// Only names that say so may stand for this machine.
    private var isLocalName: Bool { host == "localhost" || host == "localhost.localdomain" }
}
