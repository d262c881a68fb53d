import COpenSSL
import Synchronization

/// The TLS configuration that connections of one kind share: certificate and key, trusted CAs, and accepted clients.
///
/// The OpenSSL context is created once, because that reads files, and is never modified, because connections share it.
/// A client verifies both the server's chain and its name unless the user explicitly turns that off.
public final class TLSContext: Sendable {
    /// Configured only during creation. Afterwards any thread may create connections from it, which OpenSSL allows as
    /// long as it is not modified; its reference count is atomic.
    nonisolated(unsafe) let pointer: OpaquePointer
    let allowlist: CertificateAllowlist?
    /// Whether the user gave a CA file. If so, an empty system trust store may be intentional.
    let hasCAFile: Bool
    let isBetweenNodes: Bool
    /// The newest context that `ReloadingContext` has built from the same file paths.
    let successor = Mutex<TLSContext?>(nil)

    /// The most recently loaded context, which new connections must use.
    public var current: TLSContext { successor.withLock { $0 } ?? self }

    init(
        _ method: OpaquePointer?, allowlist: CertificateAllowlist? = nil, hasCAFile: Bool = false,
        isBetweenNodes: Bool = false
    ) throws(TLSError) {
        guard let pointer = SSL_CTX_new(method) else { throw .failed(OpenSSLErrors.take()) }
        self.pointer = pointer
        self.allowlist = allowlist
        self.hasCAFile = hasCAFile
        self.isBetweenNodes = isBetweenNodes
        guard mneme_tls_set_common(pointer) == 1 else { throw .failed(OpenSSLErrors.take()) }
    }

    deinit { SSL_CTX_free(pointer) }

    /// Creates the context for a server that accepts client connections.
    /// - Parameters:
    ///   - certificateFile: A PEM file with the server's certificate, followed by any intermediate certificates.
    ///   - allowlist: The client certificates to accept, regardless of their issuer.
    ///   - authorityFile: The CAs that verify client certificates. Without an allowlist, other certificates are
    ///     refused.
    ///   - requiresCertificate: With `authorityFile`, also refuses a client that presents no certificate.
    public static func server(
        certificateFile: String, keyFile: String, allowlist: CertificateAllowlist?, authorityFile: String? = nil,
        requiresCertificate: Bool = false
    ) throws(TLSError) -> TLSContext {
        let context = try TLSContext(TLS_server_method(), allowlist: allowlist, hasCAFile: authorityFile != nil)
        // A resumed session would skip the allowlist, and session tickets break clients that only write and close.
        guard mneme_tls_forbid_resumption(context.pointer) == 1 else { throw .failed(OpenSSLErrors.take()) }
        try context.use(certificateFile: certificateFile, keyFile: keyFile)
        if let authorityFile { try context.trust(authorityFile) }
        // With an allowlist, do not advertise CAs, because a listed certificate may come from any CA.
        if let authorityFile, allowlist == nil { try context.advertiseCAs(authorityFile) }
        if allowlist != nil || authorityFile != nil {
            context.askForCertificate(isRequired: allowlist != nil || requiresCertificate)
        }
        return context
    }

    /// Creates a client context that trusts the system's CAs and those in `authorityFile`.
    /// - Parameters:
    ///   - authorityFile: A PEM file with CA certificates. It may also contain a server's self-signed certificate.
    ///   - certificateFile: The client certificate to present on request. It requires `keyFile`.
    ///   - verifiesServer: If false, any server certificate is accepted.
    ///   - trustsSystem: If false, only `authorityFile` is trusted.
    public static func client(
        authorityFile: String?, certificateFile: String?, keyFile: String?, verifiesServer: Bool = true,
        trustsSystem: Bool = true
    ) throws(TLSError) -> TLSContext {
        let context = try TLSContext(TLS_client_method(), hasCAFile: authorityFile != nil)
        SSL_CTX_set_verify(context.pointer, verifiesServer ? SSL_VERIFY_PEER : SSL_VERIFY_NONE, nil)
        // An empty system trust store is not an error, because the file may contain the only CA that is needed.
        if trustsSystem { SSL_CTX_set_default_verify_paths(context.pointer) }
        ERR_clear_error()
        // Trust a CA that the user gave even if it is an intermediate one, as curl and rustls do.
        X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context.pointer), UInt(X509_V_FLAG_PARTIAL_CHAIN))
        if let authorityFile { try context.trust(authorityFile) }
        switch (certificateFile, keyFile) {
        case (let certificateFile?, let keyFile?):
            try context.use(certificateFile: certificateFile, keyFile: keyFile)
        case (nil, nil): break
        default: throw .unusable("a client certificate and its key must be given together")
        }
        return context
    }

    func askForCertificate(isRequired: Bool) {
        X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(pointer), UInt(X509_V_FLAG_PARTIAL_CHAIN))
        SSL_CTX_set_verify(pointer, SSL_VERIFY_PEER | (isRequired ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0), nil)
        SSL_CTX_set_cert_verify_callback(pointer, { store, _ in TLSSession.verifyPeer(store) ? 1 : 0 }, nil)
    }

    /// Advertises the accepted CAs to clients. Go and Java choose their certificate by these names, and otherwise
    /// present their first one, whatever its purpose.
    private func advertiseCAs(_ authorityFile: String) throws(TLSError) {
        let authorities = try PEMFile.certificates(authorityFile, role: "TLS CA cert")
        defer { withExtendedLifetime(authorities) {} }
        // The names of a whole CA bundle would bloat every handshake, and some would lead clients to the wrong
        // certificate.
        guard authorities.count <= 32 else { return }
        for authority in authorities {
            guard SSL_CTX_add_client_CA(pointer, authority.pointer) == 1 else { throw .failed(OpenSSLErrors.take()) }
        }
    }

    func use(certificateFile: String, keyFile: String) throws(TLSError) {
        let chain = try PEMFile.certificates(certificateFile, role: "TLS cert")
        for (index, certificate) in chain.enumerated() {
            // OpenSSL retains the leaf certificate itself, but takes ownership of the chain certificates.
            let isTaken =
                index == 0
                ? SSL_CTX_use_certificate(pointer, certificate.pointer)
                : mneme_tls_add_chain(pointer, certificate.retained())
            guard isTaken == 1 else {
                throw .unusable("TLS cert \(certificateFile) cannot be used: \(OpenSSLErrors.take())")
            }
        }
        let key = try PEMFile.privateKey(keyFile, role: "TLS key")
        defer { EVP_PKEY_free(key) }
        guard SSL_CTX_use_PrivateKey(pointer, key) == 1, SSL_CTX_check_private_key(pointer) == 1 else {
            let reason = OpenSSLErrors.take()
            throw .unusable("TLS key \(keyFile) does not match TLS cert \(certificateFile): \(reason)")
        }
    }

    func trust(_ authorityFile: String) throws(TLSError) {
        for certificate in try PEMFile.certificates(authorityFile, role: "TLS CA cert") {
            guard X509_STORE_add_cert(SSL_CTX_get_cert_store(pointer), certificate.pointer) == 1 else {
                throw .unusable("TLS CA cert \(authorityFile) cannot be used: \(OpenSSLErrors.take())")
            }
        }
    }
}
