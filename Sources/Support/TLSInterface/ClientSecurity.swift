import Foundation
import NIOCore

/// A client's trusted CAs and certificate, ready for use on connections.
///
/// The protocols in this file are a client connection's only interface to TLS. `MnemeHTTPClient` uses them and `TLS`
/// implements them. Neither imports the other, so a program that uses only plain HTTP does not link libssl.
public protocol ClientSecurity: Sendable {
    /// Returns the handler that encrypts one connection. It must be the first in the pipeline, next to the socket.
    /// - Parameter host: The name or address that the server's certificate must match.
    func clientHandler(host: String) -> any ChannelHandler
}

/// The event that the TLS handler sends up the pipeline when the handshake is complete.
public protocol SecuredEvent {}

/// An error that the TLS handler sends up the pipeline.
public protocol SecurityFailure: Error {
    /// Whether the peer merely closed the connection without a TLS `close_notify` alert.
    var isTruncation: Bool { get }
    /// Whether the peer rejected this side's certificate, and therefore read none of the data sent after it.
    var refusesCertificate: Bool { get }
}

/// A factory for `ClientSecurity` values, implemented by the `TLS` module.
package protocol ClientSecuritySource: AnyObject, SendableMetatype {
    /// - Parameter directory: Contains `ca.crt`, and optionally `tls.crt` and `tls.key`. Nil uses the system's CAs.
    static func security(directory: String?) throws -> any ClientSecurity
}

/// Finds the TLS implementation at run time, if the program links one.
package enum LinkedSecurity {
    /// Nil in a program without the `TLS` target. Swift has no module initializers, so the class is looked up by name.
    /// Otherwise every program would have to register it before its first connection.
    package static let source = NSClassFromString("TLS.ClientContexts") as? any ClientSecuritySource.Type
}

/// How a TLS port begins its response to a plain HTTP request. Clients of all releases recognize this text.
package let plainHTTPRejection = "a plain HTTP request came to a port for TLS"
