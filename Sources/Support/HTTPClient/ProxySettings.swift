import Foundation
import NIOCore

/// The choice of a proxy by `https_proxy`, `http_proxy` and `no_proxy`, or by the same names in upper case.
///
/// Loopback addresses and Unix sockets never use a proxy, because it cannot reach them. No name is resolved.
package struct ProxySettings: Sendable {
    package static let ofProcess = ProxySettings(environment: ProcessInfo.processInfo.environment)

    private typealias Variable = (name: String, value: String)

    private let forTLS: Variable?
    private let forPlain: Variable?
    private let exceptions: [HostPattern]

    package init(environment: [String: String]) {
        func variable(_ name: String) -> Variable? {
            [name, name.uppercased()]
                .map { (name: $0, value: environment[$0, default: ""].trimmingCharacters(in: .whitespacesAndNewlines)) }
                .first { !$0.value.isEmpty }
        }
        forTLS = variable("https_proxy")
        forPlain = variable("http_proxy")
        let listed = variable("no_proxy")?.value.split { $0 == "," || $0.isWhitespace } ?? []
        exceptions = HostPattern.local + listed.map { HostPattern(String($0)) }
    }

    /// Returns the proxy for a server, or nil for a direct connection.
    /// - Throws: `ExchangeError.connectFailed` if the variable that applies is invalid. Connecting directly instead
    ///   would send data where the user did not want it.
    package func proxy(for server: Endpoint, isTLS: Bool) throws(ExchangeError) -> HTTPProxy? {
        guard let variable = isTLS ? forTLS : forPlain, server.socketPath == nil, server.allowsProxy,
            !exceptions.contains(where: { $0.matches(server) })
        else { return nil }
        return try HTTPProxy(variable.value, variable: variable.name)
    }
}

/// One entry of `no_proxy`: `*`, a domain with its subdomains, or an IP address, each with an optional port; or a network
/// in CIDR notation.
private struct HostPattern: Sendable {
    /// The hosts that stand for this machine.
    static let local = ["localhost", "localhost.localdomain", "127.0.0.0/8", "0.0.0.0", "::1", "::"].map(Self.init)

    private enum Hosts {
        case all
        case domain(String)
        case network(address: [UInt8], bits: Int)
    }

    private let hosts: Hosts
    private let port: Int?

    init(_ text: String) {
        // An entry that is not `host:port` is a host or a network.
        let endpoint = try? Endpoint(parsing: text)
        port = endpoint?.port
        let host = endpoint?.host ?? text.filter { $0 != "[" && $0 != "]" }
        let parts = host.split(separator: "/", maxSplits: 1).map(String.init)
        if let address = parts.first.flatMap(Self.address),
            let bits = parts.count == 2 ? Int(parts[1]) : address.count * 8,
            (0...address.count * 8).contains(bits)
        {
            hosts = .network(address: address, bits: bits)
        } else {
            hosts = host == "*" ? .all : .domain(Self.domain(host))
        }
    }

    func matches(_ server: Endpoint) -> Bool {
        guard port == nil || port == server.port else { return false }
        switch (hosts, Self.address(server.host)) {
        case (.all, _): return true
        case (.domain(let domain), nil): return ("." + Self.domain(server.host)).hasSuffix("." + domain)
        case (.network(let network, let bits), let address?) where address.count == network.count:
            return (0..<bits).allSatisfy { (network[$0 / 8] ^ address[$0 / 8]) & (0x80 >> ($0 % 8)) == 0 }
        default: return false
        }
    }

    /// `*.example.org`, `.example.org` and `example.org.` all stand for `example.org`.
    private static func domain(_ text: String) -> String { text.lowercased().trimmingCharacters(in: ["*", "."]) }

    /// The bytes of an IP address, or nil for a name. An IPv4-mapped IPv6 address counts as the IPv4 address.
    private static func address(_ text: String) -> [UInt8]? {
        // The only failure is that the text is not an IP address.
        switch try? SocketAddress(ipAddress: text, port: 0) {
        case .v4(let found): return withUnsafeBytes(of: found.address.sin_addr) { Array($0) }
        case .v6(let found):
            let bytes = withUnsafeBytes(of: found.address.sin6_addr) { Array($0) }
            return bytes.starts(with: [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xFF, 0xFF]) ? Array(bytes.suffix(4)) : bytes
        default: return nil
        }
    }
}
