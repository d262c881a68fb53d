import Foundation
import MnemeTLSInterface

/// The TLS settings for an `https` endpoint: which CAs to trust, and which client certificate to present.
public enum ClientTrust: Hashable, Sendable {
    /// Trusts the system's CAs and presents no client certificate.
    case system
    /// Trusts only `ca.crt` in this directory, and presents `tls.crt` and `tls.key` if they exist.
    case directory(String)

    /// The environment variable that names the certificate directory.
    public static let variable = "MNEME_CERTS"

    /// The directory in `MNEME_CERTS`, or nil if the variable is unset or empty.
    public static var ofEnvironment: ClientTrust? {
        ProcessInfo.processInfo.environment[variable].flatMap { $0.isEmpty ? nil : .directory($0) }
    }

    func security() throws(ExchangeError) -> any ClientSecurity {
        guard let source = LinkedSecurity.source else {
            throw .connectFailed(
                "this program was built without TLS: add traits: [\"TLS\"] to the mneme dependency in its Package.swift"
            )
        }
        var directory: String?
        if case .directory(let path) = self { directory = path }
        do { return try source.security(directory: directory) } catch { throw .connectFailed("\(error)") }
    }
}
