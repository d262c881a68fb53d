import Foundation
import MnemeHTTPClient

/// A failure to download a model.
public struct HubError: Error, Hashable, Sendable, CustomStringConvertible {
    public var description: String
    /// Whether a retry may succeed.
    var isTransient = false
    /// Whether the server has no such file.
    var isMissing = false
    /// How long the server asked the client to wait.
    var waitSeconds: Int?

    init(_ description: String, isTransient: Bool = false, isMissing: Bool = false) {
        self.description = description
        self.isTransient = isTransient
        self.isMissing = isMissing
    }
}

/// The parsed URL of a file on a model hub.
struct HubAddress: Hashable, Sendable {
    let url: URL
    let endpoint: Endpoint
    /// The value of the `Host` header. It omits the default port, because including it would invalidate a signed URL.
    let host: String
    /// The path and query for the request line.
    let target: String

    /// Returns nil unless the text is an `http` or `https` URL without a user name.
    init?(_ text: String, relativeTo base: HubAddress? = nil) {
        guard let url = URL(string: Self.escaped(text), relativeTo: base?.url)?.absoluteURL,
            // The caller reports an invalid URL, so the parse error is not needed.
            let parsed = try? HTTPURL(parsing: url.absoluteString)
        else { return nil }
        self.url = url
        endpoint = Endpoint(host: parsed.endpoint.host, port: parsed.endpoint.port, trust: parsed.isTLS ? .system : nil)
        host = parsed.hostHeader
        target = parsed.target
    }

    /// Drops the fragment, and escapes those bytes of the path and query that a URL may not contain. `URL` would also
    /// escape the `%` of existing escapes in such a text, which invalidates a signed URL.
    static func escaped(_ text: String) -> String {
        let origin = text.prefixMatch(of: #/([A-Za-z]+:)?//[^/?#]*/#)?.output.0 ?? ""
        let bytes = Array(text.utf8.dropFirst(origin.utf8.count).prefix { $0 != UInt8(ascii: "#") })
        var result = String(origin)
        for (index, byte) in bytes.enumerated() {
            let isEscape =
                byte == UInt8(ascii: "%")
                && bytes[index...].dropFirst().prefix(2).count { isxdigit(Int32($0)) != 0 } == 2
            let isAllowed = byte < 0x80 && (isalnum(Int32(byte)) != 0 || "-._~!$&'()*+,;=:@/?".utf8.contains(byte))
            result += isEscape || isAllowed ? String(Unicode.Scalar(byte)) : String(format: "%%%02X", byte)
        }
        return result
    }

    /// Resolves the `Location` header of a redirect. A redirect from `https` to `http` is rejected.
    func following(_ location: String?) throws(HubError) -> HubAddress {
        guard let location, let next = HubAddress(location, relativeTo: self) else {
            throw HubError("\(host) sent a redirect without a valid http or https URL")
        }
        guard endpoint.trust == nil || next.endpoint.trust != nil else {
            throw HubError("\(host) redirects from https to http")
        }
        return next
    }
}
