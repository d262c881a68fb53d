import Foundation
import NIOCore

/// All that a client's connection knows of TLS.
///
/// `Exchange` uses these protocols and `TLS` fulfils them. Neither imports the other, so a program that speaks plain HTTP
/// only does not link libssl.
///
/// Whom a client trusts and what it shows, ready for use on connections.
public protocol ClientSecurity: Sendable {
    /// The handler that goes next to the socket and makes one connection private.
    /// - Parameter host: the name or address for which the server has to show a certificate.
    func clientHandler(host: String) -> any ChannelHandler
}

/// The handler sends one up the pipeline when the connection is private.
public protocol SecuredEvent {}

/// What the handler sends up the pipeline when it fails.
public protocol SecurityFailure: Error {
    /// Whether the peer did no more than hang up without the last word of TLS.
    var isTruncation: Bool { get }
    /// Whether the peer turned this side's certificate down, and so has read nothing of what followed it.
    var refusesCertificate: Bool { get }
}

package protocol ClientSecuritySource: AnyObject, SendableMetatype {
    /// - Parameter directory: holds `ca.crt`, and perhaps `tls.crt` and `tls.key`; nil trusts what the system trusts.
    static func security(directory: String?) throws -> any ClientSecurity
}

package enum LinkedSecurity {
    /// nil in a program without the target `TLS`. Swift runs no code of a module when a program starts, so the class is
    /// found by its name: otherwise every program would have to remember a call before its first connection.
    package static let source = NSClassFromString("TLS.ClientContexts") as? any ClientSecuritySource.Type
}

/// How a TLS port begins its response to a plain HTTP request. Clients of all releases recognize this text.
package let plainHTTPRejection = "a plain HTTP request came to a port for TLS"
