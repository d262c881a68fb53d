import COpenSSL
import Synchronization

/// What all connections of one kind have in common: certificate and key, whom to trust, whom to let in.
///
/// OpenSSL's context is created once, because that reads files, and is never changed, because connections share it. A
/// client verifies both the chain and the name of a server unless the user explicitly turns that off.
public final class TLSContext: Sendable {
    /// Set up by `init` alone. Afterwards connections are made from it on any thread, which OpenSSL allows as long as
    /// nothing changes it; it counts its users atomically.
    nonisolated(unsafe) let pointer: OpaquePointer
    let allowlist: CertificateAllowlist?
    /// Whether a person said whom to trust, so that a system without authorities may be meant.
    let namesAuthority: Bool
    let isBetweenNodes: Bool
    /// What `WatchedContext` has made of the same files since.
    let successor = Mutex<TLSContext?>(nil)

    /// The context for a connection that begins now.
    public var current: TLSContext { successor.withLock { $0 } ?? self }

    init(
        _ method: OpaquePointer?, allowlist: CertificateAllowlist? = nil, namesAuthority: Bool = false,
        isBetweenNodes: Bool = false
    ) throws(TLSError) {
        guard let pointer = SSL_CTX_new(method) else { throw .failed(OpenSSLErrors.take()) }
        self.pointer = pointer
        self.allowlist = allowlist
        self.namesAuthority = namesAuthority
        self.isBetweenNodes = isBetweenNodes
        guard mneme_tls_set_common(pointer) == 1 else { throw .failed(OpenSSLErrors.take()) }
    }

    deinit { SSL_CTX_free(pointer) }

    /// - Parameters:
    ///   - certificateFile: PEM, the server's own certificate first, then those that lead to its authority.
    ///   - allowlist: who may enter, whoever signed their certificates.
    ///   - authorityFile: vouches for the names of clients. Without an allowlist, any other certificate is refused.
    ///   - requiresCertificate: with an authority, a client that shows none is refused too.
    public static func server(
        certificateFile: String, keyFile: String, allowlist: CertificateAllowlist?, authorityFile: String? = nil,
        requiresCertificate: Bool = false
    ) throws(TLSError) -> TLSContext {
        let context = try TLSContext(TLS_server_method(), allowlist: allowlist, namesAuthority: authorityFile != nil)
        // A resumed session would skip the allowlist, and tickets hit clients that only write and close.
        guard mneme_tls_forbid_resumption(context.pointer) == 1 else { throw .failed(OpenSSLErrors.take()) }
        try context.use(certificateFile: certificateFile, keyFile: keyFile)
        if let authorityFile { try context.trust(authorityFile) }
        // A listed certificate may be of any authority.
        if let authorityFile, allowlist == nil { try context.announce(authorityFile) }
        if allowlist != nil || authorityFile != nil {
            context.askForCertificate(isRequired: allowlist != nil || requiresCertificate)
        }
        return context
    }

    /// Trusts the authorities that the system trusts, and those of a file.
    /// - Parameters:
    ///   - authorityFile: PEM; may also hold a certificate that a server signed by itself.
    ///   - certificateFile: what to show to a server that asks; goes with `keyFile`.
    ///   - verifiesServer: false speaks to whoever answers.
    ///   - trustsSystem: false trusts the file alone.
    public static func client(
        authorityFile: String?, certificateFile: String?, keyFile: String?, verifiesServer: Bool = true,
        trustsSystem: Bool = true
    ) throws(TLSError) -> TLSContext {
        let context = try TLSContext(TLS_client_method(), namesAuthority: authorityFile != nil)
        SSL_CTX_set_verify(context.pointer, verifiesServer ? SSL_VERIFY_PEER : SSL_VERIFY_NONE, nil)
        // A system without authorities is no error: the file may name the only one that is wanted.
        if trustsSystem { SSL_CTX_set_default_verify_paths(context.pointer) }
        ERR_clear_error()
        // An authority that a person names is trusted, whoever signed it: curl and rustls take an intermediate one too.
        X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context.pointer), UInt(X509_V_FLAG_PARTIAL_CHAIN))
        if let authorityFile { try context.trust(authorityFile) }
        switch (certificateFile, keyFile) {
        case (let certificateFile?, let keyFile?):
            try context.use(certificateFile: certificateFile, keyFile: keyFile)
        case (nil, nil): break
        default: throw .unusable("a client's certificate and its key are given together or not at all")
        }
        return context
    }

    func askForCertificate(isRequired: Bool) {
        X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(pointer), UInt(X509_V_FLAG_PARTIAL_CHAIN))
        SSL_CTX_set_verify(pointer, SSL_VERIFY_PEER | (isRequired ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0), nil)
        SSL_CTX_set_cert_verify_callback(pointer, { store, _ in TLSSession.admits(store) ? 1 : 0 }, nil)
    }

    /// Go and Java choose their certificate by these names. Told none, they show their first, whatever it is for.
    private func announce(_ authorityFile: String) throws(TLSError) {
        let authorities = try PEMFile.certificates(authorityFile, what: "TLS authority")
        defer { withExtendedLifetime(authorities) {} }
        // The names of a whole bundle would swell every handshake, and some of them would mislead.
        guard authorities.count <= 32 else { return }
        for authority in authorities {
            guard SSL_CTX_add_client_CA(pointer, authority.pointer) == 1 else { throw .failed(OpenSSLErrors.take()) }
        }
    }

    func use(certificateFile: String, keyFile: String) throws(TLSError) {
        let chain = try PEMFile.certificates(certificateFile, what: "TLS cert")
        for (place, certificate) in chain.enumerated() {
            // The first one is copied by reference, the others are taken over.
            let isTaken =
                place == 0
                ? SSL_CTX_use_certificate(pointer, certificate.pointer)
                : mneme_tls_add_chain(pointer, certificate.retained())
            guard isTaken == 1 else {
                throw .unusable("TLS cert \(certificateFile) cannot be used: \(OpenSSLErrors.take())")
            }
        }
        let key = try PEMFile.privateKey(keyFile, what: "TLS key")
        defer { EVP_PKEY_free(key) }
        guard SSL_CTX_use_PrivateKey(pointer, key) == 1, SSL_CTX_check_private_key(pointer) == 1 else {
            let reason = OpenSSLErrors.take()
            throw .unusable("TLS key \(keyFile) does not go with TLS cert \(certificateFile): \(reason)")
        }
    }

    func trust(_ authorityFile: String) throws(TLSError) {
        for certificate in try PEMFile.certificates(authorityFile, what: "TLS authority") {
            guard X509_STORE_add_cert(SSL_CTX_get_cert_store(pointer), certificate.pointer) == 1 else {
                throw .unusable("TLS authority \(authorityFile) cannot be used: \(OpenSSLErrors.take())")
            }
        }
    }
}
