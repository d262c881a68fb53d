import JSON
import TextFormats

/// An agent's signature of a memory or a link. Nodes and clients share its JSON form and the format of the signed
/// bytes.
public struct MemorySignature: Hashable, Sendable {
    /// The metadata key that holds the signature, so that it is copied wherever the memory is copied.
    public static let metadataKey = "mneme_signature"

    /// The name under which the public key is registered.
    public var signer: String
    public var bytes: [UInt8]

    public init(signer: String, bytes: [UInt8]) {
        self.signer = signer
        self.bytes = bytes
    }

    /// Parses the JSON form `{"key": SIGNER, "value": HEX}`, or returns nil if it is malformed.
    public init?(_ json: JSONValue?) {
        guard let signer = json?["key"]?.stringValue, let text = json?["value"]?.stringValue,
            let bytes = [UInt8](hexadecimal: text, count: Ed25519.signatureBytes)
        else { return nil }
        self.init(signer: signer, bytes: bytes)
    }

    public var json: JSONValue { ["key": .string(signer), "value": .string(hexadecimal(bytes))] }

    /// Returns the bytes that are signed for a memory.
    public static func message(title: String, namespace: String, content: String, tags: [String]) -> [UInt8] {
        message("memory", [title, namespace, content] + tags)
    }

    /// Returns the bytes that are signed for a link.
    public static func message(source: String, target: String, relation: String) -> [UInt8] {
        message("link", [source, target, relation])
    }

    /// Prefixes each field with its length, so that moving bytes between fields changes the message.
    private static func message(_ kind: String, _ texts: [String]) -> [UInt8] {
        var bytes = Array("mneme \(kind) 1\n".utf8)
        for text in texts { bytes.append(contentsOf: "\(text.utf8.count):\(text),".utf8) }
        return bytes
    }

    /// Returns the agent that owns a signer name. Names have the form `AGENT` or `AGENT~LABEL`, so an agent cannot
    /// register a name that looks like another agent's.
    public static func agent(ofSigner name: String) -> String {
        String(decoding: name.utf8.prefix { $0 != UInt8(ascii: "~") }, as: UTF8.self)
    }
}

extension [UInt8] {
    /// Parses a certificate's SHA-256 fingerprint as written in an allowlist. Colons and a `sha256:` prefix are
    /// optional.
    public init?(fingerprint text: String) {
        self.init(
            hexadecimal: String(text.dropFirst(text.hasPrefix("sha256:") ? 7 : 0).filter { $0 != ":" }), count: 32)
    }

    /// Decodes hexadecimal text, or returns nil unless it encodes exactly `count` bytes.
    public init?(hexadecimal text: String, count: Int) {
        let digits: [UInt8] = text.utf8.compactMap(ASCII.hexadecimalDigit)
        guard digits.count == 2 * count, digits.count == text.utf8.count else { return nil }
        self = []
        for offset in stride(from: 0, to: digits.count, by: 2) { append(digits[offset] << 4 | digits[offset + 1]) }
    }
}
