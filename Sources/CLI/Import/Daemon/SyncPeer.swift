import LegacySync
import MnemeHTTPClient
import Posix

/// A v0.6.3 node given in `--peers`.
public struct SyncPeer: Hashable, Sendable, CustomStringConvertible {
    let url: HTTPURL

    /// The URL with scheme and host in lower case and no trailing slash. `SyncLedger` saves progress under this text.
    public var description: String { (url.isTLS ? "https://" : "http://") + url.authority + url.pathAndQuery }

    private init(_ peer: PeerURL) { url = peer.url }

    /// Parses one base URL.
    public init(parsing text: String) throws(ToolError) {
        do { self.init(try PeerURL(parsing: text)) } catch { throw ToolError(error.description) }
    }

    /// Parses a comma-separated list.
    /// - Throws: if the list is empty, or an entry is invalid or repeated.
    public static func list(parsing text: String) throws(ToolError) -> [SyncPeer] {
        let peers: [PeerURL]
        do {
            peers = try PeerURL.list(parsing: text, flag: "--peers") { SyncPeer($0).description }
        } catch {
            throw ToolError(error.description)
        }
        guard !peers.isEmpty else { throw ToolError("at least one --peers URL is required") }
        return peers.map { SyncPeer($0) }
    }
}
