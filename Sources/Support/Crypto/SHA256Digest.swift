import COpenSSL
import TextFormats

/// SHA-256 and HMAC-SHA256 from the system's libcrypto.
///
/// The static functions hash a whole message and are thread-safe. An instance hashes a message in chunks, on one thread
/// at a time. A libcrypto that cannot compute SHA-256 stops the process, because no part of Mneme works without it.
public final class SHA256Digest {
    public static let byteCount = 32

    /// Fetched once, because OpenSSL's implicit fetch costs more than hashing a small command. It is never changed.
    nonisolated(unsafe) private static let algorithm = EVP_MD_fetch(nil, "SHA256", nil)

    private let context = EVP_MD_CTX_new()

    public init() { reset() }

    deinit { EVP_MD_CTX_free(context) }

    /// Starts a new message, reusing the context.
    public func reset() { Self.require(context != nil && EVP_DigestInit_ex2(context, Self.algorithm, nil) == 1) }

    /// Appends bytes to the message being hashed.
    public func add(_ bytes: UnsafeRawBufferPointer) {
        Self.require(EVP_DigestUpdate(context, bytes.baseAddress, bytes.count) == 1)
    }

    /// Feeds `bytes` into the running hash.
    public func add(_ bytes: [UInt8]) { bytes.withUnsafeBytes { add($0) } }

    /// Returns the digest. Call `reset` before using the instance again.
    public func finish() -> [UInt8] { Self.output { EVP_DigestFinal_ex(context, $0, nil) == 1 } }

    /// Returns the digest of a complete message.
    public static func of(_ bytes: UnsafeRawBufferPointer) -> [UInt8] {
        output { EVP_Digest(bytes.baseAddress, bytes.count, $0, nil, algorithm, nil) == 1 }
    }

    /// Returns the 32-byte SHA-256 hash of `bytes`.
    public static func of(_ bytes: [UInt8]) -> [UInt8] { bytes.withUnsafeBytes { of($0) } }

    /// The digest as 64 lower-case hexadecimal digits.
    public static func hexadecimal(of bytes: UnsafeRawBufferPointer) -> String { TextFormats.hexadecimal(of(bytes)) }

    /// HMAC (RFC 2104) of a message.
    public static func hmac(key: [UInt8], _ message: [UInt8]) -> [UInt8] {
        output { HMAC(algorithm, key, Int32(key.count), message, message.count, $0, nil) != nil }
    }

    /// Compares in constant time.
    public static func areEqual(_ left: [UInt8], _ right: [UInt8]) -> Bool {
        left.count == right.count && CRYPTO_memcmp(left, right, left.count) == 0
    }

    private static func output(_ fill: (UnsafeMutablePointer<UInt8>?) -> Bool) -> [UInt8] {
        [UInt8](unsafeUninitializedCapacity: byteCount) { buffer, count in
            require(fill(buffer.baseAddress))
            count = byteCount
        }
    }

    private static func require(_ succeeded: Bool) { precondition(succeeded, "libcrypto cannot compute SHA-256") }
}
