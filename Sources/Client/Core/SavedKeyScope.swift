import Foundation

/// The endpoints to which a key may go that a parent process took from a saved connection.
///
/// The parent sets `MNEME_SAVED_FOR` to a checksum of the key, a space and the endpoints. Any other key in
/// `MNEME_API_KEY` is the user's own, and is not limited. The Python and TypeScript clients read it in the same way.
package struct SavedKeyScope: Hashable, Sendable {
    package static let variable = "MNEME_SAVED_FOR"

    /// The value of the variable.
    package let text: String
    package let endpoints: String

    package init(key: String, endpoints: String) {
        text = Self.prefix(of: key) + endpoints
        self.endpoints = endpoints
    }

    /// Returns nil unless the environment limits its key.
    package init?(environment: [String: String]) {
        guard let text = environment[Self.variable], let key = environment[ClientOptions.keyVariable],
            case let prefix = Self.prefix(of: key), text.hasPrefix(prefix)
        else { return nil }
        self.init(key: key, endpoints: String(text.dropFirst(prefix.count)))
    }

    /// A key that was saved for TLS is never sent without it.
    package func allows(_ list: String, trust: ClientTrust? = nil) -> Bool {
        Endpoint.addresses(in: list).isSubset(of: Endpoint.addresses(in: endpoints))
            && Endpoint.addresses(in: list, trust: trust, where: { $0.trust == nil })
                .isSubset(of: Endpoint.addresses(in: endpoints, where: { $0.trust == nil }))
    }

    /// Explains a 401 from a node that did not get the key.
    package var explanation: String {
        "the key in \(ClientOptions.keyVariable) was saved for \(endpoints), and was not sent"
    }

    /// The checksum is the 32-bit FNV-1a in decimal, because this library has no cryptography.
    private static func prefix(of key: String) -> String {
        let checksum: UInt32 = APIKeyFile.trimmed(key).utf8.reduce(0x811C_9DC5) { ($0 ^ UInt32($1)) &* 0x0100_0193 }
        return "\(checksum) "
    }
}

extension Endpoint {
    /// Returns the addresses in a comma-separated list, without the differences of spelling.
    package static func addresses(
        in text: String, trust: ClientTrust? = nil, where isIncluded: (Endpoint) -> Bool = { _ in true }
    ) -> Set<String> {
        // An invalid list is reported where it is used.
        guard let list = try? list(parsing: text, trust: trust) else { return [text] }
        let names = list.filter(isIncluded).map { $0.socketPath == nil ? $0.authority + $0.pathPrefix : $0.description }
        return Set(names.map { $0.hasPrefix("localhost:") ? "127.0.0.1" + $0.dropFirst("localhost".count) : $0 })
    }
}
