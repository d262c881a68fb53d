import COpenSSL
import JSON

/// A public key that verifies tokens (RFC 7517). Its type fixes its algorithm, so a token cannot choose another.
public struct JSONWebKey: Hashable, Sendable {
    /// The signature algorithms of RFC 7518 and RFC 8037 that can be checked.
    public enum Algorithm: String, Sendable {
        case rsa = "RS256"
        case ecdsa = "ES256"
        case eddsa = "EdDSA"

        init?(_ name: JSONValue?) {
            // RFC 9864 gives EdDSA a second name.
            self.init(rawValue: name == "Ed25519" ? "EdDSA" : name?.stringValue ?? "")
        }
    }

    public static let usableKinds = "RS256 with at least 2048 bits, ES256 or EdDSA"
    private static let coordinateBytes = 32

    public let algorithm: Algorithm
    /// The members that are needed to read the key again.
    public let json: JSONValue
    /// An Ed25519 key itself, or the SubjectPublicKeyInfo of another.
    private let bytes: [UInt8]

    /// Returns the usable keys of a key set, or nil if the document is none. Others are skipped (RFC 7517, section 5).
    public static func keys(in set: JSONValue) -> [JSONWebKey]? { set["keys"]?.arrayValue?.compactMap(Self.init) }

    public static func set(of keys: [JSONWebKey]) -> JSONValue { ["keys": .array(keys.map(\.json))] }

    private init?(_ key: JSONValue) {
        func member(_ name: String) -> JSONValue? { key[name].flatMap { $0.isNull ? nil : $0 } }
        func octets(_ name: String) -> [UInt8] {
            // Some providers pad these values.
            key[name]?.stringValue.flatMap { Base64URL.decode(Array($0.utf8).prefix { $0 != UInt8(ascii: "=") }) } ?? []
        }
        // `d` is the private key, with which every reader of the set could sign.
        guard member("d") == nil, member("use") ?? "sig" == "sig",
            member("key_ops")?.arrayValue?.contains("verify") != false
        else { return nil }
        switch (key["kty"]?.stringValue, key["crv"]?.stringValue) {
        case ("RSA", _):
            let modulus = octets("n").drop { $0 == 0 }
            let exponent = octets("e").drop { $0 == 0 }
            let bits = 8 * modulus.count - (modulus.first?.leadingZeroBitCount ?? 0)
            guard (2_048...16_384).contains(bits), (1...8).contains(exponent.count), exponent != [1] else { return nil }
            algorithm = .rsa
            bytes = DER.publicKey(DER.integers(modulus, exponent), of: DER.rsaEncryption)
        case ("EC", "P-256"):
            let point = [octets("x"), octets("y")]
            guard point.allSatisfy({ (1...Self.coordinateBytes).contains($0.count) }) else { return nil }
            // Some providers drop the leading zeros of a coordinate.
            let padded: [UInt8] = point.flatMap { [UInt8](repeating: 0, count: Self.coordinateBytes - $0.count) + $0 }
            algorithm = .ecdsa
            bytes = DER.publicKey([DER.uncompressedPoint] + padded, of: DER.curveP256)
        case ("OKP", "Ed25519") where Ed25519.isAcceptable(publicKey: octets("x")):
            algorithm = .eddsa
            bytes = octets("x")
        default: return nil
        }
        if let named = member("alg"), Algorithm(named) != algorithm { return nil }
        json = ["kty", "kid", "crv", "n", "e", "x", "y"].reduce([:]) { $0.adding($1, member($1)) }
    }

    /// Verifies a signature. A key that libcrypto rejects, such as a point that is not on its curve, verifies nothing.
    func verifies(_ signature: [UInt8], of message: [UInt8]) -> Bool {
        var encoded = signature
        switch algorithm {
        case .rsa: break
        // A key or signature that is malformed verifies nothing.
        case .eddsa: do { return try Ed25519.isValid(signature, of: message, by: bytes) } catch { return false }
        case .ecdsa:
            guard signature.count == 2 * Self.coordinateBytes else { return false }
            encoded = DER.integers(signature[..<Self.coordinateBytes], signature[Self.coordinateBytes...])
        }
        let key = bytes.withUnsafeBufferPointer { buffer in
            var start = buffer.baseAddress
            return d2i_PUBKEY(nil, &start, buffer.count)
        }
        return withDigestContext(for: key) { key, context in
            EVP_DigestVerifyInit(context, nil, EVP_sha256(), nil, key) == 1
                && EVP_DigestVerify(context, encoded, encoded.count, message, message.count) == 1
        } ?? false
    }
}

/// Writes the ASN.1 structures in which libcrypto reads keys and signatures (RFC 3279, RFC 5480).
private enum DER {
    private enum Tag: UInt8 {
        case integer = 2
        case bitString = 3
        case null = 5
        case identifier = 6
        case sequence = 0x30
    }

    static let uncompressedPoint: UInt8 = 4
    static let rsaEncryption = value(.identifier, [0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 1, 1, 1]) + value(.null, [])
    static let curveP256 =
        value(.identifier, [0x2a, 0x86, 0x48, 0xce, 0x3d, 2, 1])
        + value(.identifier, [0x2a, 0x86, 0x48, 0xce, 0x3d, 3, 1, 7])

    static func publicKey(_ key: [UInt8], of algorithm: [UInt8]) -> [UInt8] {
        value(.sequence, value(.sequence, algorithm) + value(.bitString, [0] + key))
    }

    /// Returns a sequence of unsigned big-endian numbers.
    static func integers(_ numbers: ArraySlice<UInt8>...) -> [UInt8] { value(.sequence, numbers.flatMap(integer)) }

    private static func integer(_ number: ArraySlice<UInt8>) -> [UInt8] {
        var digits = Array(number.drop { $0 == 0 })
        // A set top bit would make the number negative.
        if digits.isEmpty || digits[0] >= 0x80 { digits.insert(0, at: 0) }
        return value(.integer, digits)
    }

    private static func value(_ tag: Tag, _ content: [UInt8]) -> [UInt8] {
        guard content.count >= 0x80 else { return [tag.rawValue, UInt8(content.count)] + content }
        let length: [UInt8] = withUnsafeBytes(of: content.count.bigEndian) { Array($0.drop { $0 == 0 }) }
        let head: [UInt8] = [tag.rawValue, 0x80 | UInt8(length.count)]
        return head + length + content
    }
}
