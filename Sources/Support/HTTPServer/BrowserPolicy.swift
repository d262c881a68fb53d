import NIOCore

/// Protects a node from cross-site requests and DNS rebinding by web pages in a browser that can reach it.
///
/// A cross-site request is identified by its `Origin`. A page that rebinds its own name to the node's address sends no
/// `Origin` with a GET, but its name still appears in `Host`. Non-browser clients may use any `Host`, as they do behind
/// a proxy.
public struct BrowserPolicy: Hashable, Sendable {
    private var names: Set<String> = ["localhost", "127.0.0.1", "::1"]

    public init() {}

    /// Allows browsers to use a host name.
    /// - Parameter text: A host name or IP address. A scheme and a port are ignored.
    /// - Returns: False if `text` is neither.
    @discardableResult public mutating func allow(_ text: String) -> Bool {
        guard let name = Self.name(in: Self.authority(of: text) ?? text) else { return false }
        names.insert(name)
        return true
    }

    /// Returns the reason for refusing the request, or nil if it is allowed.
    public func refusal(of request: APIRequest) -> String? {
        let headers = request.headers
        guard Self.isBrowser(headers) else { return nil }
        let host = headers["host"]
        // An IP address cannot be rebound, and with TLS the browser has checked the name against the certificate.
        if let host, !request.source.isEncrypted {
            let name = Self.name(in: host)
            guard let name, names.contains(name) || Self.isAddress(name) else {
                return "browser access to this node as \(host.prefix(100)) is not allowed\(Self.advice(name))"
            }
        }
        guard let origin = headers["origin"] else { return nil }
        let authority = Self.authority(of: origin)
        let name = authority.flatMap(Self.name)
        // A page loaded without TLS could have been forged, so it must not use the browser's client certificate.
        let isOwn = authority == host?.lowercased() && (!request.source.isEncrypted || origin.hasPrefix("https:"))
        if let name, isOwn || names.contains(name) { return nil }
        return "a page from \(origin.prefix(100)) may not call this node\(Self.advice(name))"
    }

    /// Whether the headers come from a browser. Over plain HTTP a browser sends no `Sec-Fetch-` fields, and a page can
    /// set `User-Agent`, so `Accept-Language` also counts. The exception is a request with `Sec-Fetch-Mode` but no
    /// `Sec-Fetch-Site`: that is Node.js `fetch`, and a page cannot set that field.
    private static func isBrowser(_ headers: APIHeaders) -> Bool {
        if headers["origin"] != nil || headers["sec-fetch-site"] != nil { return true }
        // Deno's `fetch` offers Brotli without deflate. No browser does, and no page can set this field either.
        let isDeno = ["gzip,br", "gzip, br"].contains(headers["accept-encoding"] ?? "")
        if headers["accept-language"] != nil, headers["sec-fetch-mode"] == nil, !isDeno { return true }
        guard let agent = headers["user-agent"] else { return false }
        return agent.hasPrefix("Mozilla/") && !agent.contains("PowerShell/")
    }

    private static func advice(_ name: String?) -> String {
        name.map { "; if the name is yours, start the node with --allow-host \($0)" } ?? ""
    }

    private static func authority(of origin: String) -> String? {
        guard let mark = origin.firstRange(of: "://") else { return nil }
        return origin[mark.upperBound...].prefix { $0 != "/" }.lowercased()
    }

    private static func name(in authority: String) -> String? {
        var name = authority.lowercased()
        if isAddress(name) { return name }
        if let colon = name.lastIndex(of: ":"), UInt16(name[colon...].dropFirst()) != nil {
            name = String(name[..<colon])
        }
        if name.hasPrefix("["), name.hasSuffix("]") {
            let address = String(name.dropFirst().dropLast())
            return isAddress(address) ? address : nil
        }
        if name.hasSuffix(".") { name.removeLast() }
        let isName = name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-._".contains($0)) }
        return isName && (1...253).contains(name.count) ? name : nil
    }

    private static func isAddress(_ text: String) -> Bool {
        // Text that does not parse is not an IP address.
        (try? SocketAddress(ipAddress: text, port: 0)) != nil
    }
}
