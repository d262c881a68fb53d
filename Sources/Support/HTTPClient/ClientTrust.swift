import Foundation
import MnemeTLSInterface

/// Whom a client of an `https` endpoint trusts, and what it shows.
public enum ClientTrust: Hashable, Sendable {
    /// The authorities of the system, and no certificate of the client's own.
    case system
    /// The directory's `ca.crt` and no other authority; `tls.crt` and `tls.key` if they are there.
    case directory(String)

    public static let variable = "MNEME_CERTS"

    /// What `MNEME_CERTS` names, if anything.
    public static var ofEnvironment: ClientTrust? {
        ProcessInfo.processInfo.environment[variable].flatMap { $0.isEmpty ? nil : .directory($0) }
    }

    func security() throws(ExchangeError) -> any ClientSecurity {
        guard let source = LinkedSecurity.source else {
            throw .connectFailed(
                "this program was built without TLS: add traits: [\"TLS\"] where its Package.swift names mneme")
        }
        var directory: String?
        if case .directory(let path) = self { directory = path }
        do { return try source.security(directory: directory) } catch { throw .connectFailed("\(error)") }
    }
}
