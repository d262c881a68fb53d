import COpenSSL

/// SHA-256 of bytes at hand, for callers outside the apply lane.
public enum SHA256Digest {
    /// Takes the same time wherever two digests differ.
    public static func areEqual(_ left: [UInt8], _ right: [UInt8]) -> Bool {
        left.count == right.count && CRYPTO_memcmp(left, right, left.count) == 0
    }

    /// Looking the algorithm up costs more than hashing a key. It is never changed or freed, so every thread may use it.
    nonisolated(unsafe) private static let algorithm = EVP_MD_fetch(nil, "SHA256", nil)

    /// The 32 bytes of the digest.
    public static func of(_ bytes: [UInt8]) -> [UInt8] {
        [UInt8](unsafeUninitializedCapacity: Int(SHA256_DIGEST_LENGTH)) { digest, count in
            let result = EVP_Digest(bytes, bytes.count, digest.baseAddress, nil, algorithm ?? EVP_sha256(), nil)
            precondition(result == 1, "libcrypto computes no SHA-256")
            count = Int(SHA256_DIGEST_LENGTH)
        }
    }
}
