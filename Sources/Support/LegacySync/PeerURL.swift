import MnemeHTTPClient
import TextFormats

/// The base URL of a store that speaks the sync protocol of ai-memory v0.6.3. Parsing does not resolve its host name.
public struct PeerURL: Hashable, Sendable, CustomStringConvertible {
    /// The reason why a peer URL or a list of them is invalid.
    public struct Problem: Error, Hashable, Sendable, CustomStringConvertible {
        public var description: String
    }

    /// As given, without trailing slashes. The replicated state identifies a peer by this text.
    public let text: String
    /// The parsed URL. Its path is prepended to `/api/v1`.
    package let url: HTTPURL

    public var description: String { text }

    public init(parsing text: String) throws(Problem) {
        func problem(_ reason: String) -> Problem { Problem(description: "peer URL '\(text)': \(reason)") }
        let notBase = problem("it must be a base URL without whitespace, user name, query or fragment")
        var trimmed = String(WrittenText.trimmed(text))
        while trimmed.hasSuffix("/") { trimmed.removeLast() }
        do { url = try HTTPURL(parsing: trimmed) } catch {
            switch error {
            case .unsupportedScheme: throw problem("it must begin with http:// or https://")
            case .hasUserName: throw notBase
            case .invalidAuthority(let reason): throw problem(reason)
            }
        }
        guard trimmed.utf8.allSatisfy({ ASCII.isVisible($0) }), !trimmed.contains(where: { "?#@".contains($0) }) else {
            throw notBase
        }
        guard url.host != "." else { throw problem("the host is missing") }
        self.text = trimmed
    }

    /// Parses a comma-separated list, skipping empty entries.
    /// - Parameters:
    ///   - flag: the option that gave the list, for the error message.
    ///   - identity: two entries with the same identity are duplicates.
    public static func list(
        parsing text: String, flag: String = "--quorum-peers",
        identity: (PeerURL) -> String = { $0.text.lowercased() }
    ) throws(Problem) -> [PeerURL] {
        var found: [PeerURL] = []
        for part in text.split(separator: ",") where !WrittenText.trimmed(String(part)).isEmpty {
            let peer = try PeerURL(parsing: String(part))
            guard !found.contains(where: { identity($0) == identity(peer) }) else {
                throw Problem(description: "duplicate peer URL in \(flag): \(identity(peer))")
            }
            found.append(peer)
        }
        return found
    }
}
