/// An absolute `http` or `https` URL without a user name. Parsing neither resolves names nor decodes escapes.
package struct HTTPURL: Hashable, Sendable {
    /// The reason why a URL cannot be parsed.
    package enum Problem: Error, Hashable, Sendable {
        case unsupportedScheme
        case hasUserName
        case invalidAuthority(reason: String)
    }

    package let isTLS: Bool
    /// Host and optional port as they were written, in lower case.
    package let authority: String
    /// The host in lower case. An IPv6 address keeps its brackets.
    package private(set) var host: String
    /// The host and port to connect to, without TLS settings.
    package private(set) var endpoint: Endpoint
    /// Path and query without the fragment; empty if the URL has neither.
    package let pathAndQuery: String

    package init(parsing text: String) throws(Problem) {
        let scheme = text.prefix { $0 != ":" }
        guard ["http", "https"].contains(scheme.lowercased()), text[scheme.endIndex...].hasPrefix("://") else {
            throw .unsupportedScheme
        }
        isTLS = scheme.lowercased() == "https"
        let rest = text[scheme.endIndex...].dropFirst(3)
        let written = rest.prefix { $0 != "/" && $0 != "?" && $0 != "#" }
        guard !written.contains("@") else { throw .hasUserName }
        let authority = written.lowercased()
        // A colon inside brackets belongs to an IPv6 address.
        let portColon = authority.lastIndex(of: ":").flatMap { authority[$0...].contains("]") ? nil : $0 }
        let hostAndPort = portColon != nil ? authority : authority + (isTLS ? ":443" : ":80")
        do { endpoint = try Endpoint(parsing: hostAndPort) } catch { throw .invalidAuthority(reason: error.reason) }
        self.authority = authority
        host = String(authority[..<(portColon ?? authority.endIndex)])
        pathAndQuery = String(rest[written.endIndex...].prefix { $0 != "#" })
    }

    /// Path and query as they appear in a request line.
    package var target: String { pathAndQuery.hasPrefix("/") ? pathAndQuery : "/" + pathAndQuery }

    /// The value of the `Host` header. It omits the default port, which would invalidate a signed URL.
    package var hostHeader: String { endpoint.port == (isTLS ? 443 : 80) ? host : "\(host):\(endpoint.port)" }

    /// The same URL without the final dot of a fully qualified name, which certificates do not have.
    package var withoutTrailingDot: HTTPURL {
        guard host.hasSuffix(".") else { return self }
        var url = self
        url.host.removeLast()
        url.endpoint.host.removeLast()
        return url
    }
}
