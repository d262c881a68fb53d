import COpenSSL

/// Converts OpenSSL's errors into `TLSError` values and messages.
///
/// OpenSSL keeps its errors in a per-thread queue, which all connections on an event loop share. Callers must clear the
/// queue before an OpenSSL call and read it right after, because a leftover error would fail another connection.
enum OpenSSLErrors {
    /// Returns OpenSSL's message for the oldest queued error, which is the root cause, and clears the queue.
    static func take() -> String {
        defer { ERR_clear_error() }
        return message(ERR_peek_error())
    }

    /// Returns the reason that a call on a connection failed, and clears the queue.
    /// - Parameter session: The connection's session, which knows the certificate that the peer presented.
    static func take(_ session: TLSSession) -> TLSError {
        defer { ERR_clear_error() }
        let code = ERR_peek_error()
        guard ERR_GET_LIB(code) == ERR_LIB_SSL else { return .failed(message(code)) }
        let reason = ERR_GET_REASON(code)
        switch reason {
        case SSL_R_CERTIFICATE_VERIFY_FAILED: return session.verificationError
        case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE: return .noClientCertificate
        case SSL_R_UNEXPECTED_EOF_WHILE_READING: return .truncated
        case SSL_R_HTTP_REQUEST, SSL_R_HTTPS_PROXY_REQUEST: return .plainHTTP
        default: break
        }
        if let alert = alert(reason) { return .refused(alert) }
        return session.peerSpeaksTLS ? .failed(message(code)) : .notTLS
    }

    /// The texts of `TLSError.refused` that mean that the peer rejected this side's certificate.
    static let certificateAlerts: [String] = [
        SSL_AD_BAD_CERTIFICATE, SSL_AD_UNSUPPORTED_CERTIFICATE, SSL_AD_CERTIFICATE_EXPIRED, SSL_AD_UNKNOWN_CA,
        SSL_AD_CERTIFICATE_REQUIRED,
    ].compactMap { alert($0 + SSL_AD_REASON_OFFSET) }

    /// Describes an alert received from the peer, which OpenSSL reports as a reason code at a fixed offset.
    private static func alert(_ reason: Int32) -> String? {
        let number = reason - SSL_AD_REASON_OFFSET
        guard (0...255).contains(number) else { return nil }
        switch number {
        case SSL_AD_HANDSHAKE_FAILURE: return "no TLS parameters in common, or a required certificate is missing"
        case SSL_AD_BAD_CERTIFICATE, SSL_AD_CERTIFICATE_UNKNOWN:
            return "it rejected the presented certificate"
        case SSL_AD_CERTIFICATE_EXPIRED: return "it reports that the presented certificate has expired"
        case SSL_AD_UNKNOWN_CA: return "it does not trust the CA of the presented certificate"
        case SSL_AD_ACCESS_DENIED: return "access denied"
        case SSL_AD_PROTOCOL_VERSION: return "it supports none of this side's TLS versions"
        case SSL_AD_UNRECOGNIZED_NAME: return "it does not recognise the requested server name"
        case SSL_AD_CERTIFICATE_REQUIRED: return "it requires a client certificate"
        default: return "alert \(number) (\(String(cString: SSL_alert_desc_string_long(number))))"
        }
    }

    private static func message(_ code: UInt) -> String {
        guard code != 0 else { return "no reason given" }
        if let reason = ERR_reason_error_string(code) { return String(cString: reason) }
        return "error \(code)"
    }
}
