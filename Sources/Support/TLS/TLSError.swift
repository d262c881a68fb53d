import MnemeTLSInterface

/// Why a connection is not private, or why TLS could not be set up, in words for whoever has to mend it.
public enum TLSError: Error, Equatable, Sendable, CustomStringConvertible {
    /// A certificate, key, authority or allowlist file cannot be used. The text says which and why.
    case unusable(String)
    /// The server's certificate is good, but for somebody else.
    case wrongHost(String)
    case expired
    case notYetValid
    case selfSigned
    case unknownAuthority
    /// The certificate was not accepted, and the system has no trusted authorities at these locations.
    case noAuthorities(file: String, directories: [String])
    /// Any other fault of the server's certificate, in OpenSSL's words.
    case untrusted(String)
    /// The peer ended the handshake, or the connection, with this alert.
    case refused(String)
    /// A client showed a certificate that is not on this server's allowlist; the fingerprint's first twelve digits.
    case notListed(fingerprint: String)
    /// The authority does not vouch for the certificate of a client or of another node.
    case notVouched(name: String, reason: String)
    /// The allowlist or the authorities have changed, and no longer stand for the peer of an open connection.
    case withdrawn(name: String)
    /// This server demands one, and a client showed no certificate.
    case noClientCertificate
    /// The connection ended without the peer's word that this was all: what it said last may be incomplete.
    case truncated
    /// The connection ended before it was private.
    case closedInHandshake
    case handshakeTimeout(milliseconds: Int64)
    /// A client spoke plain HTTP to a port for TLS.
    case plainHTTP
    /// The peer speaks something else than TLS.
    case notTLS
    /// Anything else, in OpenSSL's words.
    case failed(String)

    /// Whether the peer turned this side's certificate down, and so has read nothing of what followed it.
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
        case .selfSigned: "the server's certificate is signed by itself, and nobody said to trust it"
        case .unknownAuthority: "the server's certificate is signed by an authority that is not trusted here"
        case .noAuthorities(let file, let directories):
            "the server's certificate cannot be checked: this machine has no certificates of authorities, neither in "
                + "\(([file] + directories).joined(separator: " nor in ")). Install ca-certificates, or name a file with "
                + "them in SSL_CERT_FILE, and start again"
        case .untrusted(let reason): "the server's certificate is not good: \(reason)"
        case .refused(let reason): "the other side refused: \(reason)"
        case .notListed(let fingerprint): "client cert fingerprint \(fingerprint)… not in mTLS allowlist"
        case .notVouched(let name, let reason): "the certificate of '\(name)' is not accepted: \(reason)"
        case .withdrawn(let name): "the certificate of '\(name)' is no longer accepted"
        case .noClientCertificate: "the client showed no certificate, and nobody may enter without one"
        case .truncated: "the connection was cut: what came last may be incomplete"
        case .closedInHandshake: "the connection was closed before TLS was agreed on"
        case .handshakeTimeout(let milliseconds): "TLS was not agreed on within \(milliseconds) ms"
        case .plainHTTP: "\(plainHTTPRejection): the address begins with https://"
        case .notTLS: "the other side does not speak TLS"
        case .failed(let reason): "TLS failed: \(reason)"
        }
    }
}
