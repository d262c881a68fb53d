import NIOCore

/// The HTTP address of a node: a host and port, or a Unix socket.
///
/// Parsing an endpoint neither resolves names nor connects.
public struct Endpoint: Hashable, Sendable, CustomStringConvertible {
    /// A host name, an IPv4 address, or an IPv6 address without brackets.
    public var host: String
    /// The TCP port, from 1 to 65535. It is 0 for a Unix socket, whose path is in `host`.
    public var port: Int
    /// The TLS settings, or nil for plain HTTP.
    public var trust: ClientTrust?
    /// The path under which a reverse proxy serves the node, such as `/mneme`, without a trailing slash. Usually empty.
    public var pathPrefix = ""
    /// False for a connection between the nodes of one cluster, which ignores the proxy variables.
    package var allowsProxy = true

    /// Creates a TCP endpoint, which uses TLS if `trust` is given. The arguments are not validated.
    public init(host: String, port: Int, trust: ClientTrust? = nil) {
        self.trust = trust
        self.host = host
        self.port = port
    }

    /// The endpoint that a client uses if none is configured: `127.0.0.1:9077`.
    public static let `default` = Endpoint(host: "127.0.0.1", port: 9077)

    /// Creates an endpoint for a Unix socket.
    /// - Parameter socketPath: An absolute path.
    public init(socketPath: String) { self.init(host: socketPath, port: 0) }

    /// The path of the Unix socket, or nil for a TCP endpoint.
    public var socketPath: String? { port == 0 && host.hasPrefix("/") ? host : nil }
    public var description: String {
        socketPath.map { "unix:\($0)" } ?? (trust == nil && pathPrefix.isEmpty ? authority : url)
    }
    /// The base URL, such as `http://127.0.0.1:9077`.
    public var url: String { (trust == nil ? "http://" : "https://") + authority + pathPrefix }

    /// `host:port`, or `localhost` for a Unix socket.
    public var authority: String {
        socketPath != nil
            ? "localhost" : host.utf8.contains(UInt8(ascii: ":")) ? "[\(host)]:\(port)" : "\(host):\(port)"
    }

    /// The value of the `Host` header. It omits the scheme's default port, as browsers do.
    package var hostHeader: String {
        port == (trust == nil ? 80 : 443) ? String(authority.dropLast(":\(port)".count)) : authority
    }

    /// Parses `host:port`, `[v6]:port` or `unix:/path`. The first two may be followed by a path, and may begin with
    /// `http://` or `https://`, which makes the port optional.
    /// - Parameter trust: If given, the endpoint uses TLS unless the text starts with `http://`.
    /// - Throws: `EndpointError` with the text and the reason why it is invalid.
    public init(parsing text: String, trust: ClientTrust? = nil) throws(EndpointError) {
        if text.hasPrefix("unix:/") {
            self.init(socketPath: String(text.dropFirst("unix:".count)))
            return
        }
        var rest = Substring(text)
        var trust = trust
        var defaultPort: Substring?
        if rest.lowercased().hasPrefix("https://") {
            trust = trust ?? .system
            defaultPort = "443"
            rest = rest.dropFirst("https://".count)
        } else if rest.lowercased().hasPrefix("http://") {
            trust = nil
            defaultPort = "80"
            rest = rest.dropFirst("http://".count)
        } else if rest.contains("://") {
            throw EndpointError(
                text: text, reason: "unknown scheme; use host:port, http://host:port or https://host:port")
        }
        while rest.hasSuffix("/") { rest = rest.dropLast() }
        guard !rest.isEmpty else { throw EndpointError(text: text, reason: "it is empty") }
        guard !rest.contains("?") && !rest.contains("#") else {
            throw EndpointError(text: text, reason: "it must not contain a query or a fragment")
        }
        let path = rest.drop { $0 != "/" }
        rest = rest[..<path.startIndex]
        guard path.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7f }) else {
            throw EndpointError(text: text, reason: "the path contains characters that must be percent-encoded")
        }
        guard !path.hasSuffix("/api/v1") else {
            throw EndpointError(text: text, reason: "omit /api/v1, which is added to each request")
        }
        guard !rest.contains("@") else {
            throw EndpointError(text: text, reason: "it must not contain a user name")
        }
        let (host, portText) = try Endpoint.split(rest, of: text, defaultPort: defaultPort)
        guard !host.isEmpty else { throw EndpointError(text: text, reason: "the host is missing") }
        guard host.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7f }) else {
            throw EndpointError(text: text, reason: "the host contains invalid characters")
        }
        guard let port = Int(portText), (1...65535).contains(port), portText.utf8.allSatisfy({ $0 != 0x2b }) else {
            throw EndpointError(text: text, reason: "the port must be a number from 1 to 65535 (got '\(portText)')")
        }
        self.init(host: String(host), port: port, trust: trust)
        pathPrefix = String(path)
    }

    private static func split(
        _ rest: Substring, of text: String, defaultPort: Substring?
    ) throws(EndpointError) -> (host: Substring, port: Substring) {
        if let defaultPort, rest.hasSuffix("]") || !rest.contains(":") {
            return try split(rest + ":" + defaultPort, of: text, defaultPort: nil)
        }
        if rest.hasPrefix("[") {
            guard let closing = rest.firstIndex(of: "]") else {
                throw EndpointError(text: text, reason: "the closing ']' of the address is missing")
            }
            let after = rest[rest.index(after: closing)...]
            guard after.hasPrefix(":") else { throw EndpointError(text: text, reason: "the port is missing") }
            return (rest[rest.index(after: rest.startIndex)..<closing], after.dropFirst())
        }
        guard let colon = rest.lastIndex(of: ":") else {
            throw EndpointError(text: text, reason: "the port is missing")
        }
        let host = rest[..<colon]
        guard !host.contains(":") else {
            throw EndpointError(text: text, reason: "an IPv6 address needs brackets: [address]:port")
        }
        return (host, rest[rest.index(after: colon)...])
    }

    /// Parses a comma-separated list of endpoints, ignoring spaces around the commas.
    /// - Throws: `EndpointError` for the first invalid or duplicate endpoint, or if the list is empty.
    public static func list(
        parsing text: String, trust: ClientTrust? = .ofEnvironment
    ) throws(EndpointError) -> [Endpoint] {
        var endpoints: [Endpoint] = []
        for part in text.split(separator: ",", omittingEmptySubsequences: true) {
            let trimmed = part.drop(while: { $0 == " " }).reversed().drop(while: { $0 == " " }).reversed()
            let endpoint = try Endpoint(parsing: String(trimmed), trust: trust)
            guard !endpoints.contains(endpoint) else {
                throw EndpointError(text: text, reason: "\(endpoint) is listed twice")
            }
            endpoints.append(endpoint)
        }
        guard !endpoints.isEmpty else { throw EndpointError(text: text, reason: "no endpoint is listed") }
        return endpoints
    }
}

/// The error thrown when text cannot be parsed as an endpoint or a list of endpoints.
public struct EndpointError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The text that was parsed.
    public var text: String
    /// Why the text is invalid.
    public var reason: String
    public var description: String { "invalid endpoint '\(text)': \(reason)" }

    package init(text: String, reason: String) {
        self.text = text
        self.reason = reason
    }
}

extension Endpoint {
    /// Whether the host is `localhost` or a loopback address. No name is resolved.
    package var isLoopback: Bool {
        // The only failure is that the host is not an IP address.
        guard let address = try? SocketAddress(ipAddress: host, port: 0).ipAddress else { return host == "localhost" }
        return address.hasPrefix("127.") || address == "::1"
    }
}
