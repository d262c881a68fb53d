import MnemeTLSInterface

/// A failure to set up TLS or to secure a connection, with a description that helps the operator fix it.
public enum TLSError: Error, Equatable, Sendable, CustomStringConvertible {
    /// A certificate, key, CA or allowlist file cannot be used. The text names the file and the reason.
    case unusable(String)
    /// The server's certificate is valid, but not for this host.
    case wrongHost(String)
    case expired
    case notYetValid
    case selfSigned
    case unknownAuthority
    /// The certificate was not accepted, and the system has no trusted CA certificates at these locations.
    case noAuthorities(file: String, directories: [String])
    /// Any other problem with the server's certificate, with OpenSSL's message.
    case untrusted(String)
    /// The peer ended the handshake, or the connection, with this alert.
    case refused(String)
    /// A client presented a certificate that is not on the allowlist. The value is its fingerprint's first twelve
    /// digits.
    case notListed(fingerprint: String)
    /// The certificate of a client or another node could not be verified with the trusted CAs.
    case notVouched(name: String, reason: String)
    /// The allowlist or the trusted CAs changed, and the peer of an open connection is no longer accepted.
    case withdrawn(name: String)
    /// This server requires a client certificate, but the client presented none.
    case noClientCertificate
    /// The connection ended without the peer's `close_notify` alert, so the last data may be incomplete.
    case truncated
    /// The connection ended before the handshake was complete.
    case closedInHandshake
    case handshakeTimeout(milliseconds: Int64)
    /// A client sent plain HTTP to a TLS port.
    case plainHTTP
    /// The peer uses a protocol other than TLS.
    case notTLS
    /// Any other failure, with OpenSSL's message.
    case failed(String)

    /// Whether the peer rejected this side's certificate, and therefore read none of the data sent after it.
    public var refusesCertificate: Bool {
        guard case .refused(let reason) = self else { return false }
        return OpenSSLErrors.certificateAlerts.contains(reason)
    }

    public var description: String {
        switch self {
        case .unusable(let text): text
        case .wrongHost(let host): "the server's certificate is not for '\(host)'"
        case .expired: "the server's certificate has expired"
        case .notYetValid: "the server's certificate is not valid yet; is this machine's clock right?"
        case .selfSigned: "the server's certificate is self-signed and not trusted"
        case .unknownAuthority: "the server's certificate is signed by an untrusted CA"
        case .noAuthorities(let file, let directories):
            """
            the server's certificate cannot be verified: this machine has no CA certificates in \
            \(([file] + directories).joined(separator: " or ")). Install ca-certificates, or set SSL_CERT_FILE to a CA \
            bundle, and restart
            """
        case .untrusted(let reason): "the server's certificate is invalid: \(reason)"
        case .refused(let reason): "the peer refused the TLS connection: \(reason)"
        case .notListed(let fingerprint): "client cert fingerprint \(fingerprint)… not in mTLS allowlist"
        case .notVouched(let name, let reason): "the certificate of '\(name)' is not accepted: \(reason)"
        case .withdrawn(let name): "the certificate of '\(name)' is no longer accepted"
        case .noClientCertificate: "a client certificate is required, but none was presented"
        case .truncated: "the connection was closed without a TLS shutdown: the last data may be incomplete"
        case .closedInHandshake: "the connection was closed during the TLS handshake"
        case .handshakeTimeout(let milliseconds): "the TLS handshake did not complete within \(milliseconds) ms"
        case .plainHTTP: "\(plainHTTPRejection): use https://"
        case .notTLS: "the peer does not speak TLS"
        case .failed(let reason): "TLS failed: \(reason)"
        }
    }
}
