import Foundation
import MnemeHTTPClient

/// A failure to download a model.
public struct HubError: Error, Hashable, Sendable, CustomStringConvertible {
    public var description: String
    /// Whether a retry may succeed.
    var isTransient = false
    /// Whether the server has no such file.
    var isMissing = false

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
        guard let url = URL(string: text, relativeTo: base?.url)?.absoluteURL,
            // The caller reports an invalid URL, so the parse error is not needed.
            let parsed = try? HTTPURL(parsing: url.absoluteString)
        else { return nil }
        self.url = url
        endpoint = Endpoint(host: parsed.endpoint.host, port: parsed.endpoint.port, trust: parsed.isTLS ? .system : nil)
        host = parsed.hostHeader
        target = parsed.target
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
