import MnemeHTTPClient
import Operations

/// Base address of another store, as `--quorum-peers` names it.
///
/// The address is only parsed here; its name is not looked up.
public struct PeerURL: Hashable, Sendable, CustomStringConvertible {
    /// As given, without slashes at the end: what the peer is known by, whatever its place in the list.
    public let text: String
    let isTLS: Bool
    /// A name, or an address without brackets.
    let host: String
    let port: Int
    /// What stands before `/api/v1`.
    let path: String

    public var description: String { text }
    var endpoint: MnemeHTTPClient.Endpoint { MnemeHTTPClient.Endpoint(host: host, port: port) }

    public struct Problem: Error, Hashable, Sendable, CustomStringConvertible {
        public var description: String
    }

    public init(parsing text: String) throws(Problem) {
        var trimmed = String(Validation.trimmed(text))
        while trimmed.hasSuffix("/") { trimmed.removeLast() }
        func problem(_ reason: String) -> Problem { Problem(description: "peer URL '\(text)': \(reason)") }
        let scheme = trimmed.prefix { $0 != ":" }.lowercased()
        guard scheme == "http" || scheme == "https", trimmed.contains("://") else {
            throw problem("it must begin with http:// or https://")
        }
        guard trimmed.utf8.allSatisfy({ ASCII.isVisible($0) }), !trimmed.contains(where: { "?#@".contains($0) }) else {
            throw problem("it must be a base address, without blanks, user name, query or fragment")
        }
        guard let parts = WebhookURL.parts(trimmed) else { throw problem("it has no valid host") }
        self.text = trimmed
        isTLS = parts.isTLS
        host = parts.host.hasPrefix("[") ? String(parts.host.dropFirst().dropLast()) : parts.host
        port = parts.port ?? (parts.isTLS ? 443 : 80)
        path = parts.path == "/" ? "" : parts.path
    }

    /// A list with commas.
    /// - Throws: for one that is no address, or stands there twice.
    public static func list(parsing text: String) throws(Problem) -> [PeerURL] {
        var found: [PeerURL] = []
        for part in text.split(separator: ",") where !Validation.isBlank(String(part)) {
            let peer = try PeerURL(parsing: String(part))
            if found.contains(where: { $0.text.lowercased() == peer.text.lowercased() }) {
                throw Problem(description: "duplicate peer URL in --quorum-peers: \(peer.text)")
            }
            found.append(peer)
        }
        return found
    }
}
