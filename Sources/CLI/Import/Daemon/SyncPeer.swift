import Client
import ClusterTools
import Posix

/// Base address of a node of v0.6.3, as `--peers` names it.
///
/// Progress is saved under the text of the address. Host names are not resolved here.
public struct SyncPeer: Hashable, Sendable, CustomStringConvertible {
    /// The address with scheme and host in lower case and no trailing slash, so that one peer has one name.
    public let description: String
    let isTLS: Bool
    let endpoint: Endpoint
    /// What stands before `/api/v1`.
    let path: String

    public init(parsing text: String) throws(ToolError) {
        func problem(_ reason: String) -> ToolError { ToolError("peer URL '\(text)': \(reason)") }
        var rest = Substring(text)
        while rest.last == "/" { rest.removeLast() }
        guard let mark = rest.firstRange(of: "://") else { throw problem("it must begin with http:// or https://") }
        let scheme = rest[..<mark.lowerBound].lowercased()
        guard scheme == "http" || scheme == "https" else { throw problem("it must begin with http:// or https://") }
        guard rest.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }), !rest.contains(where: { "@?#".contains($0) }) else {
            throw problem("it must be a base address, without blanks, user name, query or fragment")
        }
        rest = rest[mark.upperBound...]
        let end = rest.firstIndex(of: "/") ?? rest.endIndex
        var authority = rest[..<end].lowercased()
        // The last colon belongs to an address of the sixth version, unless it stands behind its bracket.
        let hasPort = authority.lastIndex(of: ":").map { !authority[$0...].contains("]") } ?? false
        if !hasPort { authority += scheme == "https" ? ":443" : ":80" }
        do throws(EndpointError) {
            endpoint = try Endpoint(parsing: authority)
        } catch {
            throw problem(error.reason)
        }
        isTLS = scheme == "https"
        path = String(rest[end...])
        description = "\(scheme)://\(rest[..<end].lowercased())\(path)"
    }

    /// A comma list; blanks around the commas are dropped.
    /// - Throws: if the list is empty, or an entry is invalid or repeated.
    public static func list(parsing text: String) throws(ToolError) -> [SyncPeer] {
        var found: [SyncPeer] = []
        for part in text.split(separator: ",") {
            let trimmed = part.drop { $0 == " " }.reversed().drop { $0 == " " }.reversed()
            if trimmed.isEmpty { continue }
            let peer = try SyncPeer(parsing: String(trimmed))
            guard !found.contains(peer) else { throw ToolError("duplicate peer URL in --peers: \(peer)") }
            found.append(peer)
        }
        guard !found.isEmpty else { throw ToolError("at least one --peers URL is required") }
        return found
    }
}
