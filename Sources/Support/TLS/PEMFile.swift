import COpenSSL

/// Certificates and keys in PEM files.
///
/// Reading a key must never prompt for a passphrase, which OpenSSL does unless it is told not to.
enum PEMFile {
    /// A certificate that is freed with its last reference.
    final class Certificate {
        let pointer: OpaquePointer
        init(_ pointer: OpaquePointer) { self.pointer = pointer }
        deinit { X509_free(pointer) }

        /// Adds a reference, for passing the certificate to a function that takes ownership of it.
        func retained() -> OpaquePointer {
            X509_up_ref(pointer)
            return pointer
        }
    }

    /// All certificates of the file, in its order; at least one.
    static func certificates(_ path: String, what: String) throws(TLSError) -> [Certificate] {
        var certificates: [Certificate] = []
        let problem = try withText(path, what) { text in
            while let found = PEM_read_bio_X509(text, nil, mneme_tls_no_passphrase, nil) {
                certificates.append(Certificate(found))
            }
            // Behind the last one it finds no further beginning: that is how the file ends well.
            return ERR_GET_REASON(UInt(ERR_peek_last_error())) == PEM_R_NO_START_LINE ? nil : OpenSSLErrors.take()
        }
        if let problem { throw .unusable("\(what) \(path) is damaged: \(problem)") }
        guard !certificates.isEmpty else { throw .unusable("\(what) \(path) holds no certificate in PEM form") }
        return certificates
    }

    /// PKCS#8, or the older forms of RSA and elliptic keys. The caller frees it.
    static func privateKey(_ path: String, what: String) throws(TLSError) -> OpaquePointer {
        let key = try withText(path, what) { PEM_read_bio_PrivateKey($0, nil, mneme_tls_no_passphrase, nil) }
        if let key { return key }
        // Both forms of an encrypted key say so in plain words.
        guard try !text(path, what).contains("ENCRYPTED") else {
            throw .unusable("\(what) \(path) is encrypted: store it without a passphrase")
        }
        throw .unusable("\(what) \(path) holds no private key in PEM form")
    }

    private static func text(_ path: String, _ what: String) throws(TLSError) -> String {
        String(decoding: try bytes(path, what), as: UTF8.self)
    }

    private static func bytes(_ path: String, _ what: String) throws(TLSError) -> [UInt8] {
        do throws(TextFile.Problem) { return try TextFile.read(path) } catch {
            throw .unusable("failed to read \(what) from \(path): \(error.reason)")
        }
    }

    private static func withText<Result>(
        _ path: String, _ what: String, _ body: (OpaquePointer) -> Result
    ) throws(TLSError) -> Result {
        let bytes = try bytes(path, what)
        ERR_clear_error()
        defer { ERR_clear_error() }
        let result: Result? = bytes.withUnsafeBytes { bytes in
            guard let text = BIO_new_mem_buf(bytes.baseAddress, Int32(bytes.count)) else { return nil }
            defer { BIO_free(text) }
            return body(text)
        }
        guard let result else { throw .failed("no memory for \(path)") }
        return result
    }
}
