import Foundation
import JSON

/// A JSON Web Token (RFC 7519) in the compact form of a signature (RFC 7515), whose claims are not yet verified.
///
/// The caller supplies the keys, and a key fixes its algorithm. No key or URL in the header is used (RFC 8725).
public struct JSONWebToken: Sendable {
    public static let bytesMax = 32_768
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
        let header: JSONValue = ["alg": "EdDSA", "kid": .string(keyID), "typ": "JWT"]
        let signed = Base64URL.encode(header.encoded()) + [separator] + Base64URL.encode(claims.encoded())
        let signature = try Ed25519.sign(signed, with: privateKey)
        return String(decoding: signed + [separator] + Base64URL.encode(signature), as: UTF8.self)
    }

    /// Returns the reason why the owner of `publicKey` does not vouch for the claims, or nil if it does.
    public func signatureProblem(by publicKey: [UInt8]) throws(Ed25519.Unavailable) -> String? {
        guard algorithm == .eddsa else { return "its alg must be EdDSA or Ed25519" }
        if let headerProblem { return headerProblem }
        return try Ed25519.isValid(signature, of: signedBytes, by: publicKey)
            ? nil : "its signature was not made with its issuer's private key"
    }

    /// Returns the reason why none of the keys vouches for the claims, or nil if one does.
    public func signatureProblem(byOneOf keys: [JSONWebKey]) -> String? {
        if let headerProblem { return headerProblem }
        let id = header["kid"] ?? .null
        let candidates = keys.filter { $0.algorithm == algorithm && (id.isNull || $0.json["kid"] ?? id == id) }
        guard !candidates.isEmpty else { return "its issuer has no signing key with its kid and alg" }
        return candidates.contains { $0.verifies(signature, of: signedBytes) }
            ? nil : "its signature was not made with its issuer's private key"
    }

    /// The reason why no key at all could verify the token.
    public var headerProblem: String? {
        guard algorithm != nil else { return "its alg must be RS256, ES256 or EdDSA" }
        return header["crit"] == nil ? nil : "it has a crit header, but no extension is supported"
    }

    private var algorithm: JSONWebKey.Algorithm? { JSONWebKey.Algorithm(header["alg"]) }

    private static func object(_ part: ArraySlice<UInt8>) -> JSONObject? {
        guard let bytes = Base64URL.decode(part) else { return nil }
        // The caller treats the text as not being a token.
        do { return try JSONValue.parse(bytes).objectValue } catch { return nil }
    }
}

/// Base64 with the alphabet for URLs and without padding (RFC 4648, section 5).
enum Base64URL {
    private static let plus = UInt8(ascii: "+")
    private static let minus = UInt8(ascii: "-")
    private static let slash = UInt8(ascii: "/")
    private static let underscore = UInt8(ascii: "_")
    private static let padding = UInt8(ascii: "=")

    static func encode(_ bytes: [UInt8]) -> [UInt8] {
        Array(Data(bytes).base64EncodedData()).prefix { $0 != padding }.map {
            $0 == plus ? minus : $0 == slash ? underscore : $0
        }
    }

    /// Accepts only what `encode` writes, so that each value has one text.
    static func decode(_ text: ArraySlice<UInt8>) -> [UInt8]? {
        var standard: [UInt8] = text.map { $0 == minus ? plus : $0 == underscore ? slash : $0 }
        while !standard.count.isMultiple(of: 4) { standard.append(padding) }
        guard let bytes = Data(base64Encoded: Data(standard)).map(Array.init) else { return nil }
        return encode(bytes)[...] == text ? bytes : nil
    }
}
