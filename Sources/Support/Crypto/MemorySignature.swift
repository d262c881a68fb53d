import JSON
/// What an agent signs of a memory or a link, and how the signature is written. Nodes and clients share this.
import TextFormats

public struct MemorySignature: Hashable, Sendable {
    /// The signature stands in a memory's metadata, so that it goes wherever the memory goes.
    public static let metadataKey = "mneme_signature"

    /// The name under which the public key is registered.
    public var signer: String
    public var bytes: [UInt8]

    public init(signer: String, bytes: [UInt8]) {
        self.signer = signer
        self.bytes = bytes
    }

    public init?(_ json: JSONValue?) {
        guard let signer = json?["key"]?.stringValue, let text = json?["value"]?.stringValue,
            let bytes = [UInt8](hexadecimal: text, count: Ed25519.signatureBytes)
        else { return nil }
        self.init(signer: signer, bytes: bytes)
    }

    public var json: JSONValue { ["key": .string(signer), "value": .string(hexadecimal(bytes))] }

    public static func message(title: String, namespace: String, content: String, tags: [String]) -> [UInt8] {
        message("memory", [title, namespace, content] + tags)
    }

    public static func message(source: String, target: String, relation: String) -> [UInt8] {
        message("link", [source, target, relation])
    }

    /// Each text has its length in front, so that no byte can move from one to the next unnoticed.
    private static func message(_ kind: String, _ texts: [String]) -> [UInt8] {
        var bytes = Array("mneme \(kind) 1\n".utf8)
        for text in texts { bytes.append(contentsOf: "\(text.utf8.count):\(text),".utf8) }
        return bytes
    }

    /// A signer is called `AGENT` or `AGENT~LABEL`, so nobody can take a name that looks like another agent's.
    public static func agent(ofSigner name: String) -> String {
        String(decoding: name.utf8.prefix { $0 != UInt8(ascii: "~") }, as: UTF8.self)
    }
}

extension [UInt8] {
    /// The SHA-256 of a certificate, as a line of an allowlist has it.
    public init?(fingerprint text: String) {
        self.init(
            hexadecimal: String(text.dropFirst(text.hasPrefix("sha256:") ? 7 : 0).filter { $0 != ":" }), count: 32)
    }

    /// nil unless the text is exactly so many bytes in hexadecimal digits.
    public init?(hexadecimal text: String, count: Int) {
        let digits: [UInt8] = text.utf8.compactMap(ASCII.hexadecimalDigit)
        guard digits.count == 2 * count, digits.count == text.utf8.count else { return nil }
        self = []
        for place in stride(from: 0, to: digits.count, by: 2) { append(digits[place] << 4 | digits[place + 1]) }
    }
}
