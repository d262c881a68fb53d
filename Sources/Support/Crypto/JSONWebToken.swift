import JSON

/// A JSON Web Token (RFC 7519) in the compact form of a signature (RFC 7515), whose claims are not yet verified.
///
/// Only Ed25519 signatures (RFC 8037) can be checked. The token never chooses the key or the algorithm (RFC 8725).
public struct JSONWebToken: Sendable {
    public static let bytesMax = 8_192
    /// The second name replaces the first in RFC 9864.
    private static let algorithms: [JSONValue] = ["EdDSA", "Ed25519"]
    private static let separator = UInt8(ascii: ".")

    public let header: JSONObject
    /// Without those that are null, which is how some libraries write a claim that was not set.
    public let claims: JSONObject
    private let signedBytes: [UInt8]
    private let signature: [UInt8]

    /// Returns nil unless the text has three parts in base64url, of which the first two are JSON objects.
    public init?(_ text: String) {
        guard text.utf8.count <= Self.bytesMax, text.utf8.contains(Self.separator) else { return nil }
        let bytes = Array(text.utf8)
        let parts = bytes.split(separator: Self.separator, maxSplits: 2, omittingEmptySubsequences: false)
        guard parts.count == 3, let header = Self.object(parts[0]), let claims = Self.object(parts[1]),
            let signature = Base64URL.decode(parts[2])
        else { return nil }
        self.header = header
        var present = claims
        for member in claims.members where claims[member.key]?.isNull == true { present[member.key] = nil }
        self.claims = present
        self.signature = signature
        signedBytes = Array(bytes[..<parts[1].endIndex])
    }

    /// Returns the text of a new token.
    public static func signing(
        _ claims: JSONValue, keyID: String, with privateKey: [UInt8]
    ) throws(Ed25519.Unavailable) -> String {
        let header: JSONValue = ["alg": algorithms[0], "kid": .string(keyID), "typ": "JWT"]
        let signed = Base64URL.encode(header.encoded()) + [separator] + Base64URL.encode(claims.encoded())
        let signature = try Ed25519.sign(signed, with: privateKey)
        return String(decoding: signed + [separator] + Base64URL.encode(signature), as: UTF8.self)
    }

    /// Returns the reason why the owner of `publicKey` does not vouch for the claims, or nil if it does.
    public func signatureProblem(by publicKey: [UInt8]) throws(Ed25519.Unavailable) -> String? {
        guard Self.algorithms.contains(header["alg"] ?? .null) else { return "its alg must be EdDSA or Ed25519" }
        guard header["crit"] == nil else { return "it has a crit header, but no extension is supported" }
        return try Ed25519.isValid(signature, of: signedBytes, by: publicKey)
            ? nil : "its signature was not made with its issuer's private key"
    }

    private static func object(_ part: ArraySlice<UInt8>) -> JSONObject? {
        guard let bytes = Base64URL.decode(part) else { return nil }
        do { return try JSONValue.parse(bytes).objectValue } catch { return nil }
    }
}

/// Base64 with the alphabet for URLs and without padding (RFC 4648, section 5).
enum Base64URL {
    private static let digits = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_".utf8)
    private static let values = (0...UInt8.max).map(digits.firstIndex(of:))

    static func encode(_ bytes: [UInt8]) -> [UInt8] {
        var (text, bits, count) = ([UInt8](), 0, 0)
        for byte in bytes {
            (bits, count) = ((bits & 0xff) << 8 | Int(byte), count + 8)
            while count >= 6 {
                count -= 6
                text.append(digits[(bits >> count) & 63])
            }
        }
        return count == 0 ? text : text + [digits[(bits << (6 - count)) & 63]]
    }

    /// Accepts only what `encode` writes, so that no two texts are the same token.
    static func decode(_ text: ArraySlice<UInt8>) -> [UInt8]? {
        var (bytes, bits, count) = ([UInt8](), 0, 0)
        for digit in text {
            guard let value = values[Int(digit)] else { return nil }
            (bits, count) = (bits << 6 | value, count + 6)
            guard count >= 8 else { continue }
            count -= 8
            bytes.append(UInt8(bits >> count))
            bits &= (1 << count) - 1
        }
        return bits == 0 && count < 6 ? bytes : nil
    }
}
