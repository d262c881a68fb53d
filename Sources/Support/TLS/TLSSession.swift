import COpenSSL
import NIOCore

/// The TLS state of one connection. It reads and writes encrypted bytes through buffers, and has no socket.
///
/// A session is confined to one event loop and must not be used after it has failed. It must leave OpenSSL's error
/// queue empty, because all connections of a thread share that queue.
final class TLSSession {
    enum Step {
        case done
        /// No progress is possible until more bytes from the peer are fed in.
        case needsBytes
        /// The peer sent `close_notify`.
        case ended
        case failed(TLSError)
    }

    /// The maximum plaintext size of one TLS record.
    private static let recordBytes = 16 << 10

    /// The newest context against which the peer was verified.
    private var context: TLSContext
    private let pointer: OpaquePointer
    private let buffers: UnsafeMutablePointer<CipherBuffers>
    /// The host that the server's certificate must match. Nil on a server and between nodes.
    private let host: String?
    /// The certificate that a client or another node presented.
    private(set) var peerCertificate: CertificateInfo?
    private var isVerifiedByCA = false
    /// Whether the first byte received was a valid start of a TLS connection.
    private(set) var peerSpeaksTLS = false
    private var hasReceivedBytes = false

    /// - Parameter host: Nil for a server, and when `dialsNode` is true.
    init(_ context: TLSContext, host: String?, dialsNode: Bool = false) throws(TLSError) {
        ERR_clear_error()
        guard let pointer = SSL_new(context.pointer) else { throw .failed(OpenSSLErrors.take()) }
        guard let stream = CipherBuffers.makeStream() else {
            SSL_free(pointer)
            throw .failed(OpenSSLErrors.take())
        }
        self.context = context
        self.host = host
        self.pointer = pointer
        buffers = .allocate(capacity: 1)
        buffers.initialize(to: CipherBuffers())
        BIO_set_data(stream, buffers)
        // The connection takes ownership of the BIO and frees it.
        SSL_set_bio(pointer, stream, stream)
        // With read-ahead, a record's header and body are fetched in one read.
        SSL_set_read_ahead(pointer, 1)
        // Unretained is safe: `verifyPeer` reads this pointer only during calls made by this object.
        SSL_set_ex_data(pointer, 0, Unmanaged.passUnretained(self).toOpaque())
        if let host {
            SSL_set_connect_state(pointer)
            try PeerName(host).expect(on: pointer)
        } else if dialsNode {
            SSL_set_connect_state(pointer)
        } else {
            SSL_set_accept_state(pointer)
        }
    }

    deinit {
        SSL_free(pointer)
        buffers.deinitialize(count: 1)
        buffers.deallocate()
    }

    /// "TLSv1.2" or "TLSv1.3", once the handshake is done.
    var version: String { String(cString: SSL_get_version(pointer)) }

    /// Buffers bytes from the peer for the next handshake step or read.
    func feed(_ bytes: ByteBuffer) {
        guard bytes.readableBytes > 0 else { return }
        if !hasReceivedBytes, let first = bytes.getInteger(at: bytes.readerIndex, as: UInt8.self) {
            hasReceivedBytes = true
            // The record type is handshake (0x16) or alert (0x15).
            peerSpeaksTLS = first == 0x16 || first == 0x15
        }
        CipherBuffers.append(bytes, to: &buffers.pointee.received)
    }

    /// Whether a read might return data. Checking first avoids OpenSSL's buffer allocation for an empty read.
    var hasInput: Bool { buffers.pointee.received != nil || SSL_has_pending(pointer) == 1 }

    func handshake() -> Step {
        ERR_clear_error()
        return step(SSL_do_handshake(pointer))
    }

    /// Decrypts at most one record and appends it to `plain`.
    func read(into plain: inout ByteBuffer) -> Step {
        Self.clearErrors()
        var result: Int32 = 0
        plain.writeWithUnsafeMutableBytes(minimumWritableBytes: 1) { space in
            result = SSL_read(pointer, space.baseAddress, Int32(min(space.count, Self.recordBytes)))
            return max(0, Int(result))
        }
        return step(result)
    }

    /// Encrypts one record of `plain`, which must not be empty.
    func write(_ plain: inout ByteBuffer) -> Step {
        Self.clearErrors()
        var result: Int32 = 0
        plain.readWithUnsafeReadableBytes { bytes in
            result = SSL_write(pointer, bytes.baseAddress, Int32(min(bytes.count, Self.recordBytes)))
            return max(0, Int(result))
        }
        return step(result)
    }

    /// Queues a `close_notify` alert for the peer. The handshake must be complete.
    func end() {
        ERR_clear_error()
        // Zero means that the peer has not sent its own `close_notify` yet, which is not an error.
        if SSL_shutdown(pointer) < 0 { ERR_clear_error() }
    }

    /// The number of encrypted bytes waiting to be sent.
    var outputBytes: Int { buffers.pointee.unsent?.readableBytes ?? 0 }

    /// Removes and returns the encrypted bytes to send. After a failure they contain the error alert.
    func takeOutput() -> ByteBuffer? { buffers.pointee.unsent.take() }

    /// Clears the error queue only if needed, because clearing visits every slot even when the queue is empty.
    private static func clearErrors() { if ERR_peek_error() != 0 { ERR_clear_error() } }

    /// Interprets the result of an OpenSSL call. It must be called immediately after that call.
    private func step(_ result: Int32) -> Step {
        if result > 0 { return .done }
        switch SSL_get_error(pointer, result) {
        case SSL_ERROR_WANT_READ: return .needsBytes
        case SSL_ERROR_ZERO_RETURN: return .ended
        default: return .failed(OpenSSLErrors.take(self))
        }
    }

    // MARK: Peer verification

    /// OpenSSL's callback during a handshake. Returns whether the certificate of a client or another node is accepted.
    static func verifyPeer(_ store: OpaquePointer?) -> Bool {
        guard let connection = X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx()),
            let owner = SSL_get_ex_data(OpaquePointer(connection), 0),
            let certificate = X509_STORE_CTX_get0_cert(store)
        else { return false }
        let session = Unmanaged<TLSSession>.fromOpaque(owner).takeUnretainedValue()
        let shown = CertificateInfo(certificate)
        session.peerCertificate = shown
        session.isVerifiedByCA = session.context.hasCAFile && X509_verify_cert(store) == 1
        // Errors left by the verification would be mistaken for a handshake failure.
        ERR_clear_error()
        guard let isListed = session.context.allowlist?.contains(shown.fingerprint) else {
            return session.isVerifiedByCA
        }
        X509_STORE_CTX_set_error(store, isListed ? X509_V_OK : X509_V_ERR_CERT_REJECTED)
        return isListed
    }

    /// The result of the completed handshake.
    var established: TLSEstablished {
        TLSEstablished(
            version: version, clientFingerprint: peerCertificate?.fingerprint, isListed: context.allowlist != nil,
            verifiedCertificate: isVerifiedByCA ? peerCertificate : nil)
    }

    /// Whether a reloaded context still accepts the peer. Validity dates are ignored, so that a peer that renewed its
    /// certificate in time keeps the connection that it opened with the old one.
    func isStillAccepted(by newer: TLSContext) -> Bool {
        guard newer !== context, let shown = self.peerCertificate else { return true }
        context = newer
        guard newer.allowlist?.contains(shown.fingerprint) ?? true else { return false }
        return !isVerifiedByCA
            || newer.verify(SSL_get0_peer_certificate(pointer), SSL_get_peer_cert_chain(pointer), for: nil)
                == X509_V_OK
    }

    /// Why the peer's certificate was not accepted.
    var verificationError: TLSError {
        let result = SSL_get_verify_result(pointer)
        guard let host else {
            guard context.allowlist != nil else {
                let reason =
                    peerCertificate?.validityProblem.map { "it \($0)" }
                    ?? TLSContext.verificationMessage(Int32(truncatingIfNeeded: result))
                return .notVouched(name: peerCertificate?.commonName ?? "?", reason: reason)
            }
            let digits = (peerCertificate?.fingerprint ?? []).prefix(6).map { byte in
                let text = String(byte, radix: 16)
                return text.count == 1 ? "0" + text : text
            }
            return .notListed(fingerprint: digits.joined())
        }
        switch Int32(truncatingIfNeeded: result) {
        case X509_V_ERR_HOSTNAME_MISMATCH, X509_V_ERR_IP_ADDRESS_MISMATCH: return .wrongHost(host)
        case X509_V_ERR_CERT_HAS_EXPIRED: return .expired
        case X509_V_ERR_CERT_NOT_YET_VALID: return .notYetValid
        case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT: return .selfSigned
        case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN, X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT,
            X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY, X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
            let locations = SystemTrustStore.current
            return context.hasCAFile || !locations.areMissing
                ? .unknownAuthority : .noAuthorities(file: locations.file, directories: locations.directories)
        default: return .untrusted(String(cString: X509_verify_cert_error_string(result)))
        }
    }
}
