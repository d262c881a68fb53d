// Vectors in log entries, either attached to a command that writes text or as a command of their own.
//
// The proposer computes a vector; replicas never do. Each vector identifies its text by a digest, so that it is ignored
// if the row holds a different text when the entry is applied.

/// A hash that identifies the text that a vector was computed from.
public struct TextDigest: Hashable, Sendable {
    public static let byteCount = 16
    public var bytes: [UInt8]

    init(bytes: [UInt8]) { self.bytes = bytes }

    /// The first half of the SHA-256 of the embedded text.
    public init(_ text: String) { bytes = Array(SHA256Digest.of(Array(text.utf8)).prefix(Self.byteCount)) }

    public init(title: String, content: String) { self.init(EmbeddedText.of(title: title, content: content)) }

    init(from reader: inout ByteReader) throws(CodecError) {
        bytes = try reader.blob("text digest", max: Self.byteCount)
        guard bytes.count == Self.byteCount else {
            throw reader.failure("text digest: \(bytes.count) bytes, must be \(Self.byteCount)")
        }
    }
}

/// Builds the input of the embedding model.
public enum EmbeddedText {
    /// Returns the text to embed for a memory, in the same form as ai-memory v0.6.3.
    public static func of(title: String, content: String) -> String { title + " " + content }
}

/// Vectors of one model for texts that a command may write. From feature level 16 on, the entries with the same digest
/// are the passages of that text, in order.
public struct TextVectors: Hashable, Sendable {
    /// A vector and the digest of its text.
    public struct Entry: Hashable, Sendable {
        public var text: TextDigest
        /// A unit-length vector as little-endian 32-bit floats.
        public var vector: [UInt8]
        public init(text: TextDigest, vector: [UInt8]) {
            self.text = text
            self.vector = vector
        }
    }
    /// The tag of the model that computed the vectors. Vectors of different models cannot be compared.
    public var model: String
    public var entries: [Entry]
    public init(model: String, entries: [Entry]) {
        self.model = model
        self.entries = entries
    }
}

extension TextVectors {
    func write(to writer: inout ByteWriter) {
        writer.text(model)
        writer.varint(UInt64(entries.count))
        for entry in entries { entry.write(to: &writer) }
    }
    init(from reader: inout ByteReader) throws(CodecError) {
        model = try reader.text("model", max: CommandLimits.modelBytesMax)
        let count = try reader.length("vectors", max: CommandLimits.vectorsMax)
        entries = []
        for _ in 0..<count { entries.append(try Entry(from: &reader)) }
    }
}

extension TextVectors.Entry {
    func write(to writer: inout ByteWriter) {
        writer.blob(text.bytes)
        writer.blob(vector)
    }
    init(from reader: inout ByteReader) throws(CodecError) {
        text = try TextDigest(from: &reader)
        vector = try reader.blob("vector", max: CommandLimits.vectorBytesMax)
        guard !vector.isEmpty, vector.count.isMultiple(of: 4) else {
            throw reader.failure("vector: \(vector.count) bytes are not a whole number of 32-bit floats")
        }
    }
}
