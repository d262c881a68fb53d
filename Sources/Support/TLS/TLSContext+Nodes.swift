import COpenSSL

/// The TLS context for connections between nodes, and certificate chain verification outside a handshake.
extension TLSContext {
    /// Creates the context for both ends of a connection between nodes. It trusts only the CAs in `files`, not the
    /// system's.
    ///
    /// The node's own certificate is verified here as its peers will verify it, so that a mistake is reported on the
    /// machine that has the file.
    public static func node(_ files: CertificateFiles, number: UInt64, cluster: String) throws(TLSError) -> TLSContext {
        let context = try TLSContext(TLS_method(), hasCAFile: true, isBetweenNodes: true)
        guard mneme_tls_forbid_resumption(context.pointer) == 1,
            SSL_CTX_ctrl(context.pointer, SSL_CTRL_SET_MIN_PROTO_VERSION, Int(TLS1_3_VERSION), nil) == 1
        else { throw .failed(OpenSSLErrors.take()) }
        try context.use(certificateFile: files.certificate, keyFile: files.key)
        try context.trust(files.authority)
        context.askForCertificate(isRequired: true)
        let name = "TLS cert \(files.certificate)"
        let own = context.certificate
        if let lapse = own?.validityProblem { throw .unusable("\(name) \(lapse)") }
        if let mismatch = own?.mismatch(node: number, cluster: cluster) {
            throw .unusable(
                """
                \(name) \(mismatch). It needs the subject alternative name \
                URI:\(CertificateInfo.nodePrefix)\(number); `mneme certs create --nodes \(number)=HOST` creates such \
                a certificate
                """
            )
        }
        for purpose in [X509_PURPOSE_SSL_SERVER, X509_PURPOSE_SSL_CLIENT] {
            let code = context.verify(SSL_CTX_get0_certificate(context.pointer), context.ownChain, for: purpose)
            guard code != X509_V_OK else { continue }
            let hint = code == X509_V_ERR_INVALID_PURPOSE ? "; a node needs both serverAuth and clientAuth" : ""
            throw .unusable(
                "\(name) cannot be verified with the CA \(files.authority): \(verificationMessage(code))\(hint)")
        }
        return context
    }

    /// The certificate that this side presents. Nil for a client without one.
    public var certificate: CertificateInfo? { SSL_CTX_get0_certificate(pointer).map { CertificateInfo($0) } }

    /// The certificates that this side sends after its own.
    var ownChain: OpaquePointer? {
        var chain: OpaquePointer?
        SSL_CTX_ctrl(pointer, SSL_CTRL_GET_CHAIN_CERTS, 0, &chain)
        return chain
    }

    /// Verifies a certificate against this context's trusted CAs.
    /// - Parameter purpose: The required key usage. Nil checks only the signatures, ignoring dates and usage.
    /// - Returns: OpenSSL's result code.
    func verify(_ certificate: OpaquePointer?, _ intermediates: OpaquePointer?, for purpose: Int32?) -> Int32 {
        let code = withVerification(of: certificate, intermediates) { check in
            if let purpose {
                X509_STORE_CTX_set_purpose(check, purpose)
                // A handshake sets this automatically. Without it, keys and digests of any strength would be accepted.
                X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(check), SSL_CTX_get_security_level(pointer))
            } else {
                X509_STORE_CTX_set_flags(check, UInt(X509_V_FLAG_NO_CHECK_TIME))
            }
            let isGood = X509_verify_cert(check) == 1
            return isGood ? X509_V_OK : max(X509_V_ERR_UNSPECIFIED, X509_STORE_CTX_get_error(check))
        }
        return code ?? X509_V_ERR_OUT_OF_MEM
    }

    /// Calls `body` with an `X509_STORE_CTX` that trusts this context's CAs. Returns nil if there is no memory for it.
    func withVerification<Value>(
        of certificate: OpaquePointer?, _ intermediates: OpaquePointer?, _ body: (OpaquePointer) -> Value
    ) -> Value? {
        guard let check = X509_STORE_CTX_new() else { return nil }
        defer {
            X509_STORE_CTX_free(check)
            ERR_clear_error()
        }
        guard X509_STORE_CTX_init(check, SSL_CTX_get_cert_store(pointer), certificate, intermediates) == 1 else {
            return nil
        }
        X509_STORE_CTX_set_flags(check, UInt(X509_V_FLAG_PARTIAL_CHAIN))
        return body(check)
    }

    /// Describes an OpenSSL verification error code.
    static func verificationMessage(_ code: Int32) -> String {
        switch code {
        case X509_V_ERR_CERT_HAS_EXPIRED: "it or its CA certificate has expired"
        case X509_V_ERR_CERT_NOT_YET_VALID: "it or its CA certificate is not valid yet"
        case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT: "it is self-signed"
        case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN, X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT,
            X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY, X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
            "it is signed by a different CA, or an intermediate certificate is missing"
        default: String(cString: X509_verify_cert_error_string(Int(code)))
        }
    }
}
