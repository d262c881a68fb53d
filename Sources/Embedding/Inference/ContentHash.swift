import COpenSSL

/// A SHA-256 digest, computed by the system's libcrypto.
struct ContentHash: Hashable, Sendable {
    private var words: (UInt64, UInt64, UInt64, UInt64)

    /// - Returns: Nil if libcrypto does not provide SHA-256.
    init?(of bytes: UnsafeRawBufferPointer) {
        words = (0, 0, 0, 0)
        let done = withUnsafeMutableBytes(of: &words) { digest in
            EVP_Digest(
                bytes.baseAddress, bytes.count, digest.bindMemory(to: UInt8.self).baseAddress, nil, EVP_sha256(), nil)
        }
        guard done == 1 else { return nil }
    }

    init?(of text: String) {
        var contiguous = text
        let hash = contiguous.withUTF8 { ContentHash(of: UnsafeRawBufferPointer($0)) }
        guard let hash else { return nil }
        self = hash
    }

    /// The digest as 64 lower-case hexadecimal digits.
    var hexadecimal: String {
        let digits = Array("0123456789abcdef".utf8)
        return withUnsafeBytes(of: words) { bytes in
            String(decoding: bytes.flatMap { [digits[Int($0 >> 4)], digits[Int($0 & 15)]] }, as: UTF8.self)
        }
    }

    static func == (left: ContentHash, right: ContentHash) -> Bool { left.words == right.words }

    // For a hash table, 64 bits of a cryptographic hash are enough.
    func hash(into hasher: inout Hasher) { hasher.combine(words.0) }
}
