import JSON
import MnemeHTTPClient
import NIOPosix

/// Fetches a provider's signing keys, as OpenID Connect Discovery 1.0 or RFC 8414 describes. It follows no redirects.
enum ProviderDiscovery {
    struct Failure: Error {
        var text: String
        /// The server works, but has no such document.
        var isAbsent = false
    }

    private static let timeout = Duration.seconds(5)
    private static let responseBytesMax = 1 << 20

    /// Parses a URL that can be written into a request line or a quoted header parameter as it is.
    static func url(_ text: String) -> HTTPURL? {
        guard isQuotable(text) else { return nil }
        // The caller names the field that is invalid.
        do { return try HTTPURL(parsing: text) } catch { return nil }
    }

    static func isQuotable(_ text: String) -> Bool {
        text.utf8.allSatisfy { ASCII.isVisible($0) && !#""\"#.utf8.contains($0) }
    }

    static func keys(of issuer: String) async throws(Failure) -> [JSONWebKey] {
        let deadline = ContinuousClock.now + timeout
        let isLocal = url(issuer)?.endpoint.isLoopback == true
        let (location, configuration) = try await metadata(of: issuer, isLocal: isLocal, until: deadline)
        guard configuration["issuer"]?.stringValue?.utf8.elementsEqual(issuer.utf8) == true else {
            throw Failure(text: "\(location) has the issuer \(configuration["issuer"].excerpt), not \"\(issuer)\"")
        }
        guard let source = configuration["jwks_uri"]?.stringValue else {
            throw Failure(text: "\(location) has no jwks_uri")
        }
        guard let keys = JSONWebKey.keys(in: try await document(at: source, isLocal: isLocal, until: deadline)) else {
            throw Failure(text: "\(Validation.shortened(source)) is not a JSON Web Key Set")
        }
        return keys
    }

    /// Tries OpenID Connect's location, which follows the issuer's path, and then that of RFC 8414, which precedes it.
    private static func metadata(
        of issuer: String, isLocal: Bool, until deadline: ContinuousClock.Instant
    ) async throws(Failure) -> (location: String, document: JSONValue) {
        let base = issuer.hasSuffix("/") ? String(issuer.dropLast()) : issuer
        let origin = base.split(separator: "/", omittingEmptySubsequences: false).prefix(3).joined(separator: "/")
        let openID = base + "/.well-known/openid-configuration"
        let oauth = origin + "/.well-known/oauth-authorization-server" + base.dropFirst(origin.count)
        do { return (openID, try await document(at: openID, isLocal: isLocal, until: deadline)) } catch let first {
            guard first.isAbsent else { throw first }
            do { return (oauth, try await document(at: oauth, isLocal: isLocal, until: deadline)) } catch {
                throw Failure(text: "\(first.text); \(error.text)")
            }
        }
    }

    /// - Parameter isLocal: Whether the provider is on loopback, where it needs no TLS.
    private static func document(
        at location: String, isLocal: Bool, until deadline: ContinuousClock.Instant
    ) async throws(Failure) -> JSONValue {
        let name = Validation.shortened(location).escapedLine
        guard let url = url(location)?.withoutTrailingDot, url.isTLS || (isLocal && url.endpoint.isLoopback) else {
            throw Failure(text: "\(name) is not an https URL")
        }
        let connection = KeptConnection(
            to: Endpoint(host: url.endpoint.host, port: url.endpoint.port, trust: url.isTLS ? .system : nil),
            security: nil, responseBytesMax: responseBytesMax, on: MultiThreadedEventLoopGroup.singleton.next())
        let request = HTTPRequest(
            method: "GET", target: url.target, host: url.hostHeader,
            headers: [("Accept", "application/json, application/jwk-set+json"), ("User-Agent", "mneme")])
        let remaining = Int64((deadline - .now) / .milliseconds(1))
        let response: HTTPResponse
        do { response = try await connection.exchange(request, timeoutMilliseconds: remaining) } catch {
            throw Failure(text: "\(name): \(error)")
        }
        await connection.close()
        guard response.status == 200 else {
            throw Failure(text: "\(name) responded with status \(response.status)", isAbsent: response.status < 500)
        }
        do { return try JSONValue.parse(response.bodyBytes) } catch {
            throw Failure(text: "\(name) is not JSON: \(error)", isAbsent: true)
        }
    }
}
