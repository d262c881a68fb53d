import COpenSSL

/// Ed25519 signatures (RFC 8032) through the system's libcrypto. Keys are their 32 raw bytes.
public enum Ed25519 {
    public static let keyBytes = 32
    public static let signatureBytes = 64
    private static let pointsOfOrderEight: [[UInt8]] = [
        "26e8958fc2b227b045c3f489f2ef98f0d5dfac05d3c63339b13802886d53fc05",
        "c7176a703d4dd84fba3c0b760d10670f2a2053fa2c39ccc64ec7fd7792ac037a",
    ].compactMap { [UInt8](hexadecimal: $0, count: keyBytes) }

    /// libcrypto could not do the work. This is never the answer to a wrong signature, because a replica that took
    /// its own failure for one would part from the others.
    public struct Unavailable: Error, CustomStringConvertible {
        public var description: String { "libcrypto could not compute Ed25519" }
    }

    public static func publicKey(of privateKey: [UInt8]) throws(Unavailable) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: keyBytes)
        var count = keyBytes
        return try using(load(privateKey)) { key, _ in
            EVP_PKEY_get_raw_public_key(key, &bytes, &count) == 1 ? bytes : nil
        }
    }

    public static func sign(_ message: [UInt8], with privateKey: [UInt8]) throws(Unavailable) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: signatureBytes)
        var count = signatureBytes
        return try using(load(privateKey)) { key, context -> [UInt8]? in
            guard EVP_DigestSignInit(context, nil, nil, nil, key) == 1 else { return nil }
            return EVP_DigestSign(context, &bytes, &count, message, message.count) == 1 ? bytes : nil
        }
    }

    /// False for a point of small order, such as a placeholder of zeros, under which anybody can sign, and for a
    /// spelling that RFC 8032 forbids. libcrypto takes both, and replicas must not depend on its going on to do so.
    public static func isSound(publicKey: [UInt8]) -> Bool {
        guard publicKey.count == keyBytes else { return false }
        // Without the sign of x, the bytes are y, lowest first.
        var y = publicKey
        y[31] &= 0x7f
        if y[0] <= 1, y[1...].allSatisfy({ $0 == 0 }) { return false }
        // From p - 1 upwards, where p is 2^255 - 19.
        if y[0] >= 0xec, y[31] == 0x7f, y[1..<31].allSatisfy({ $0 == 0xff }) { return false }
        return !pointsOfOrderEight.contains(y)
    }

    public static func isValid(
        _ signature: [UInt8], of message: [UInt8], by publicKey: [UInt8]
    ) throws(Unavailable) -> Bool {
        guard signature.count == signatureBytes, isSound(publicKey: publicKey) else { return false }
        return try using(EVP_PKEY_new_raw_public_key(NID_ED25519, nil, publicKey, keyBytes)) { key, context -> Bool? in
            guard EVP_DigestVerifyInit(context, nil, nil, nil, key) == 1 else { return nil }
            return EVP_DigestVerify(context, signature, signatureBytes, message, message.count) == 1
        }
    }

    private static func load(_ privateKey: [UInt8]) -> OpaquePointer? {
        EVP_PKEY_new_raw_private_key(NID_ED25519, nil, privateKey, privateKey.count)
    }

    /// Lends the key and a fresh context to `body`, and frees both.
    private static func using<Value>(
        _ key: OpaquePointer?, _ body: (OpaquePointer, OpaquePointer) -> Value?
    ) throws(Unavailable) -> Value {
        let fresh = EVP_MD_CTX_new()
        defer {
            EVP_MD_CTX_free(fresh)
            EVP_PKEY_free(key)
            // TLS on this thread would take what is left in the queue for its own error.
            ERR_clear_error()
        }
        guard let loaded = key, let context = fresh, let value = body(loaded, context) else { throw Unavailable() }
        return value
    }
}
