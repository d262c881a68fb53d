import COpenSSL
import TextFormats

/// SHA-256 of bytes that come piece by piece. An instance serves one digest, on one thread at a time.
final class RunningSHA256 {
    private let context = EVP_MD_CTX_new()

    init() throws(BackupError) {
        guard context != nil, EVP_DigestInit_ex(context, EVP_sha256(), nil) == 1 else { throw .hashUnavailable }
    }

    deinit { EVP_MD_CTX_free(context) }

    func add(_ bytes: ArraySlice<UInt8>) throws(BackupError) {
        let code = bytes.withUnsafeBytes { EVP_DigestUpdate(context, $0.baseAddress, $0.count) }
        guard code == 1 else { throw .hashUnavailable }
    }

    /// The digest in hexadecimal.
    func finish() throws(BackupError) -> String {
        var digest = [UInt8](repeating: 0, count: Int(SHA256_DIGEST_LENGTH))
        guard EVP_DigestFinal_ex(context, &digest, nil) == 1 else { throw .hashUnavailable }
        return hexadecimal(digest)
    }
}
