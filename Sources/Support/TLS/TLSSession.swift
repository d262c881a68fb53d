import COpenSSL
import NIOCore

/// One connection's TLS between two buffers: encrypted bytes in, encrypted bytes out, no socket.
///
/// A session lives on one event loop and must not be used after it has failed. It must leave OpenSSL's error queue
/// empty, because all connections of a thread share that queue.
final class TLSSession {
    enum Step {
        case done
        /// Nothing more until further bytes of the peer were fed.
        case needsBytes
        /// The peer said that this was all.
        case ended
        case failed(TLSError)
    }

    /// What fits into one record.
    private static let recordBytes = 16 << 10

    /// The newest context by which the peer was judged.
    private var context: TLSContext
    private let pointer: OpaquePointer
    private let buffers: UnsafeMutablePointer<CipherBuffers>
    /// Whom this client wants to speak to; nil on a server and between nodes.
    private let host: String?
    /// The certificate that a client or another node showed.
    private(set) var shown: CertificateFacts?
    private var isVouched = false
    /// Whether the first byte was one with which TLS can begin.
    private(set) var hasHeardTLS = false
    private var hasHeard = false

    /// - Parameter host: nil for a server, and for a node that `dialsNode`.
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
        // The connection frees the stream with itself.
        SSL_set_bio(pointer, stream, stream)
        // The head and the body of a record are then fetched in one step.
        SSL_set_read_ahead(pointer, 1)
        // Read by `admits` during calls of this object only, and never longer than it lives.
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

    /// Takes what the peer sent, for the next handshake step or read.
    func feed(_ bytes: ByteBuffer) {
        guard bytes.readableBytes > 0 else { return }
        if !hasHeard, let first = bytes.getInteger(at: bytes.readerIndex, as: UInt8.self) {
            hasHeard = true
            // A handshake, or an alert instead of one.
            hasHeardTLS = first == 0x16 || first == 0x15
        }
        CipherBuffers.append(bytes, to: &buffers.pointee.received)
    }

    /// Whether a read may find something. One that finds nothing costs OpenSSL a buffer.
    var hasInput: Bool { buffers.pointee.received != nil || SSL_has_pending(pointer) == 1 }

    func handshake() -> Step {
        ERR_clear_error()
        return step(SSL_do_handshake(pointer))
    }

    /// Adds what can be decrypted to `plain`, at most one record.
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

    /// Tells the peer that nothing more comes. The handshake must be complete.
    func end() {
        ERR_clear_error()
        // Zero means that the peer has not said the same yet, which is no error.
        if SSL_shutdown(pointer) < 0 { ERR_clear_error() }
    }

    /// How much waits to be sent.
    var outputBytes: Int { buffers.pointee.unsent?.readableBytes ?? 0 }

    /// What has to be sent. Also after a failure, when it is the alert that says why.
    func takeOutput() -> ByteBuffer? { buffers.pointee.unsent.take() }

    /// Clearing walks every slot of the queue, also of an empty one.
    private static func clearErrors() { if ERR_peek_error() != 0 { ERR_clear_error() } }

    /// Must follow the call that it judges at once.
    private func step(_ result: Int32) -> Step {
        if result > 0 { return .done }
        switch SSL_get_error(pointer, result) {
        case SSL_ERROR_WANT_READ: return .needsBytes
        case SSL_ERROR_ZERO_RETURN: return .ended
        default: return .failed(OpenSSLErrors.take(self))
        }
    }

    // MARK: Who the peer is

    /// Asked by OpenSSL, in the middle of a handshake, about the certificate of a client or another node.
    static func admits(_ store: OpaquePointer?) -> Bool {
        guard let connection = X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx()),
            let owner = SSL_get_ex_data(OpaquePointer(connection), 0),
            let certificate = X509_STORE_CTX_get0_cert(store)
        else { return false }
        let session = Unmanaged<TLSSession>.fromOpaque(owner).takeUnretainedValue()
        let shown = CertificateFacts(certificate)
        session.shown = shown
        session.isVouched = session.context.namesAuthority && X509_verify_cert(store) == 1
        // What the check left in the queue would be taken for a failure of the handshake.
        ERR_clear_error()
        guard let isListed = session.context.allowlist?.contains(shown.fingerprint) else { return session.isVouched }
        X509_STORE_CTX_set_error(store, isListed ? X509_V_OK : X509_V_ERR_CERT_REJECTED)
        return isListed
    }

    /// What the handshake has proved, once it is done.
    var established: TLSEstablished {
        TLSEstablished(
            version: version, clientFingerprint: shown?.fingerprint, isListed: context.allowlist != nil,
            vouched: isVouched ? shown : nil)
    }

    /// Whether newer files still stand for the peer. Dates do not count: a peer that has renewed its certificate in time
    /// keeps the connection that it made with the old one.
    func isStillAdmitted(by newer: TLSContext) -> Bool {
        guard newer !== context, let shown else { return true }
        context = newer
        guard newer.allowlist?.contains(shown.fingerprint) ?? true else { return false }
        return !isVouched
            || newer.verify(SSL_get0_peer_certificate(pointer), SSL_get_peer_cert_chain(pointer), for: nil).code
                == X509_V_OK
    }

    /// Why the peer's certificate was not accepted.
    var verificationError: TLSError {
        let result = SSL_get_verify_result(pointer)
        guard let host else {
            guard context.allowlist != nil else {
                let reason = shown?.lapse.map { "it \($0)" } ?? TLSContext.words(Int32(truncatingIfNeeded: result))
                return .notVouched(name: shown?.commonName ?? "?", reason: reason)
            }
            let digits = (shown?.fingerprint ?? []).prefix(6).map { byte in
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
            let places = SystemAuthorities.places
            return context.namesAuthority || !places.areMissing
                ? .unknownAuthority : .noAuthorities(file: places.file, directories: places.directories)
        default: return .untrusted(String(cString: X509_verify_cert_error_string(result)))
        }
    }
}
