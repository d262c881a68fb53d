import Foundation
/// The address of a file on a hub, and where a redirect from it leads.
import MnemeHTTPClient

public struct HubError: Error, Hashable, Sendable, CustomStringConvertible {
    public var description: String
    /// Whether asking again may help.
    var isPassing = false
    /// Whether the server has no such file.
    var isMissing = false

    init(_ description: String, isPassing: Bool = false, isMissing: Bool = false) {
        self.description = description
        self.isPassing = isPassing
        self.isMissing = isMissing
    }
}

struct HubAddress: Hashable, Sendable {
    let url: URL
    let endpoint: Endpoint
    /// The value of the `Host` header. Signed addresses are valid only without a port that goes without saying.
    let host: String
    /// Path and query as they are sent.
    let target: String

    /// - Returns: nil for anything but an `http` or `https` address without a user name.
    init?(_ text: String, relativeTo base: HubAddress? = nil) {
        guard let url = URL(string: text, relativeTo: base?.url)?.absoluteURL,
            // The caller reports the failure, with the whole address.
            let parsed = try? HTTPURL(parsing: url.absoluteString)
        else { return nil }
        self.url = url
        endpoint = Endpoint(host: parsed.endpoint.host, port: parsed.endpoint.port, trust: parsed.isTLS ? .system : nil)
        host = parsed.hostHeader
        target = parsed.target
    }

    /// Where a `Location` header leads.
    func following(_ location: String?) throws(HubError) -> HubAddress {
        guard let location, let next = HubAddress(location, relativeTo: self) else {
            throw HubError("\(host) redirects to something that is no http or https address")
        }
        guard endpoint.trust == nil || next.endpoint.trust != nil else {
            throw HubError("\(host) redirects from https to http")
        }
        return next
    }
}
