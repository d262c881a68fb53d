import COpenSSL

/// What OpenSSL says about a failure, turned into errors of ours.
///
/// OpenSSL keeps its errors in a queue of the thread, which all connections of an event loop share. Whoever calls it
/// therefore empties the queue first and reads it right after; what is left there would end somebody else's connection.
enum OpenSSLErrors {
    /// The oldest error in OpenSSL's own words: it is the cause of those behind it. Empties the queue.
    static func take() -> String {
        defer { ERR_clear_error() }
        return words(ERR_peek_error())
    }

    /// Why a call on a connection failed. Empties the queue.
    /// - Parameter session: knows what its peer showed.
    static func take(_ session: TLSSession) -> TLSError {
        defer { ERR_clear_error() }
        let code = ERR_peek_error()
        guard ERR_GET_LIB(code) == ERR_LIB_SSL else { return .failed(words(code)) }
        let reason = ERR_GET_REASON(code)
        switch reason {
        case SSL_R_CERTIFICATE_VERIFY_FAILED: return session.verificationError
        case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE: return .noClientCertificate
        case SSL_R_UNEXPECTED_EOF_WHILE_READING: return .truncated
        case SSL_R_HTTP_REQUEST, SSL_R_HTTPS_PROXY_REQUEST: return .plainHTTP
        default: break
        }
        if let alert = alert(reason) { return .refused(alert) }
        return session.hasHeardTLS ? .failed(words(code)) : .notTLS
    }

    /// What `TLSError.refused` says when the peer did not let this side in.
    static let certificateAlerts: [String] = [
        SSL_AD_BAD_CERTIFICATE, SSL_AD_UNSUPPORTED_CERTIFICATE, SSL_AD_CERTIFICATE_EXPIRED, SSL_AD_UNKNOWN_CA,
        SSL_AD_CERTIFICATE_REQUIRED,
    ].compactMap { alert($0 + SSL_AD_REASON_OFFSET) }

    /// OpenSSL numbers an alert that came from the peer as a reason of its own.
    private static func alert(_ reason: Int32) -> String? {
        let number = reason - SSL_AD_REASON_OFFSET
        guard (0...255).contains(number) else { return nil }
        switch number {
        case SSL_AD_HANDSHAKE_FAILURE: return "no common way to speak TLS, or no certificate that it wants"
        case SSL_AD_BAD_CERTIFICATE, SSL_AD_CERTIFICATE_UNKNOWN:
            return "it does not accept the certificate it was shown"
        case SSL_AD_CERTIFICATE_EXPIRED: return "it says that the certificate it was shown has expired"
        case SSL_AD_UNKNOWN_CA: return "it does not know the authority of the certificate it was shown"
        case SSL_AD_ACCESS_DENIED: return "access denied"
        case SSL_AD_PROTOCOL_VERSION: return "it speaks no version of TLS that is spoken here"
        case SSL_AD_UNRECOGNIZED_NAME: return "it does not answer to that name"
        case SSL_AD_CERTIFICATE_REQUIRED: return "it wants to see a certificate"
        default: return "alert \(number) (\(String(cString: SSL_alert_desc_string_long(number))))"
        }
    }

    private static func words(_ code: UInt) -> String {
        guard code != 0 else { return "no reason given" }
        if let reason = ERR_reason_error_string(code) { return String(cString: reason) }
        return "error \(code)"
    }
}
