import NIOCore

/// Keeps web pages away from a node that their visitor's browser can reach.
///
/// A page of another site gives itself away by `Origin`. A page that has pointed its own name at the node's address
/// sends none with a GET, but cannot hide that name in `Host`. Programs may use any `Host`, as they do behind a proxy.
public struct BrowserRule: Hashable, Sendable {
    private var names: Set<String> = ["localhost", "127.0.0.1", "::1"]

    public init() {}

    /// - Parameter text: a name or address; a scheme and a port around it are ignored.
    /// - Returns: false when it is none.
    @discardableResult public mutating func allow(_ text: String) -> Bool {
        guard let name = Self.name(in: Self.authority(of: text) ?? text) else { return false }
        names.insert(name)
        return true
    }

    /// Why the request is refused; nil when it is not.
    public func refusal(of request: APIRequest) -> String? {
        let headers = request.headers
        guard Self.isBrowser(headers) else { return nil }
        let host = headers["host"]
        // An address cannot be pointed elsewhere, and under TLS the browser has checked the name against the certificate.
        if let host, !request.source.isEncrypted {
            let name = Self.name(in: host)
            guard let name, names.contains(name) || Self.isAddress(name) else {
                return "a browser may not reach this node as \(host.prefix(100))\(Self.advice(name))"
            }
        }
        guard let origin = headers["origin"] else { return nil }
        let authority = Self.authority(of: origin)
        let name = authority.flatMap(Self.name)
        // A page that came without TLS may be anybody's, and must not use the browser's client certificate.
        let isOwn = authority == host?.lowercased() && (!request.source.isEncrypted || origin.hasPrefix("https:"))
        if let name, isOwn || names.contains(name) { return nil }
        return "a page from \(origin.prefix(100)) may not call this node\(Self.advice(name))"
    }

    /// Over plain HTTP a browser sends no `Sec-Fetch-` fields, and a page may set `User-Agent`. So `Accept-Language`
    /// counts too, except beside `Sec-Fetch-Mode` alone: that is the `fetch` of Node.js, and no page can set it.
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
        // What does not parse is no address.
        (try? SocketAddress(ipAddress: text, port: 0)) != nil
    }
}
