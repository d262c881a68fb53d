import COpenSSL
import TextFormats

/// Reads certificates and keys from PEM files.
///
/// Reading a key must never prompt for a passphrase, which OpenSSL does by default.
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

    /// Returns all certificates in the file, in order. Throws if there are none.
    static func certificates(_ path: String, role: String) throws(TLSError) -> [Certificate] {
        var certificates: [Certificate] = []
        let problem = try withText(path, role) { text in
            // The `_AUX` variant also reads blocks that begin with `TRUSTED CERTIFICATE`.
            while let found = PEM_read_bio_X509_AUX(text, nil, mneme_tls_no_passphrase, nil) {
                certificates.append(Certificate(found))
            }
            // After the last certificate, OpenSSL reports "no start line". That is the normal end of the file.
            return ERR_GET_REASON(UInt(ERR_peek_last_error())) == PEM_R_NO_START_LINE ? nil : OpenSSLErrors.take()
        }
        if let problem { throw .unusable("\(role) \(path) is damaged: \(problem)") }
        guard !certificates.isEmpty else { throw .unusable("\(role) \(path) contains no PEM certificate") }
        return certificates
    }

    /// Reads a private key in PKCS#8 or the traditional RSA or EC format. The caller must free it.
    static func privateKey(_ path: String, role: String) throws(TLSError) -> OpaquePointer {
        let key = try withText(path, role) { PEM_read_bio_PrivateKey($0, nil, mneme_tls_no_passphrase, nil) }
        if let key { return key }
        // Both PEM formats for an encrypted key contain this word.
        guard try !text(path, role).contains("ENCRYPTED") else {
            throw .unusable("\(role) \(path) is encrypted: store it without a passphrase")
        }
        throw .unusable("\(role) \(path) contains no PEM private key")
    }

    private static func text(_ path: String, _ role: String) throws(TLSError) -> String {
        String(decoding: try bytes(path, role), as: UTF8.self)
    }

    private static func bytes(_ path: String, _ role: String) throws(TLSError) -> [UInt8] {
        do throws(TextFile.Problem) { return try TextFile.read(path) } catch {
            // A binary certificate or key is not UTF-8 either.
            let format = error.reason == WrittenText.notUTF8 ? ", in the PEM format" : ""
            throw .unusable("failed to read \(role) from \(path): \(error.reason)\(format)")
        }
    }

    private static func withText<Result>(
        _ path: String, _ role: String, _ body: (OpaquePointer) -> Result
    ) throws(TLSError) -> Result {
        let bytes = try bytes(path, role)
        ERR_clear_error()
        defer { ERR_clear_error() }
        let result: Result? = bytes.withUnsafeBytes { bytes in
            guard let text = BIO_new_mem_buf(bytes.baseAddress, Int32(bytes.count)) else { return nil }
            defer { BIO_free(text) }
            return body(text)
        }
        guard let result else { throw .failed("out of memory while reading \(path)") }
        return result
    }
}
