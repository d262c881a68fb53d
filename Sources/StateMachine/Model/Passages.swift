/// Splits a long memory into overlapping passages, because a model reads only about the first 1,000 bytes of a text.
///
/// The split depends only on the content and is not stored: a vector identifies its passage by index. Changing these
/// constants would associate stored vectors with the wrong passages.
///
/// The split is by bytes, so that it is the same for all models. The cost is that a model reads only part of a passage
/// with very short tokens, such as hexadecimal digits.
public struct Passages: Sendable {
    /// Content up to this length is one passage.
    package static let shortBytesMax = 900
    /// The maximum number of vectors of a text, which is enough for every passage of a memory. If a record has more
    /// passages, the embedded ones are spread evenly over its text.
    public static let vectorsMax = 128
    /// The same below feature level 18. It is also the number of vectors that a write may bring.
    public static let earlierVectorsMax = 16
    /// A longer content has more passages than `earlierVectorsMax`.
    package static let earlierCoveredBytes = lengthBytes + (earlierVectorsMax - 1) * strideBytesMax

    private static let lengthBytes = 800
    private static let strideBytesMax = 600
    /// A passage is trimmed by up to this many bytes at each end to align with a sentence boundary. Adjacent passages
    /// still overlap.
    private static let trimBytesMax = 80
    private static let titleScalarsMax = 60

    private let title: String
    private let content: String
    /// How many passages cover the content.
    public let count: Int
    private let vectorsMax: Int

    public init(title: String, content: String, vectorsMax: Int = Self.vectorsMax) {
        self.vectorsMax = vectorsMax
        self.title = title
        self.content = content
        let beyond = content.utf8.count - Self.lengthBytes
        let isShort = content.utf8.count <= Self.shortBytesMax
        count = isShort ? 1 : 1 + (beyond + Self.strideBytesMax - 1) / Self.strideBytesMax
    }

    /// The indexes of the passages that are embedded, in ascending order. The first and last are always included.
    package var embedded: [Int] {
        count <= vectorsMax ? Array(0..<count) : (0..<vectorsMax).map { $0 * (count - 1) / (vectorsMax - 1) }
    }

    /// The model input for each vector. The first is the whole text, as for a short memory, so that the first vector
    /// means the same for all memories, including those embedded by an earlier build.
    public var embeddedTexts: [String] {
        [EmbeddedText.of(title: title, content: content)]
            + embedded.dropFirst().map { Self.titled(text($0), title: title) }
    }

    /// The model input for each vector of a memory with a derived title, which only repeats the start of the content.
    package var textsWithoutFirstTitle: [String] { [content] + embeddedTexts.dropFirst() }

    /// The model input for each vector of a text that has no title, which is that of a record.
    package var untitledTexts: [String] { embedded.map(text) }

    /// Prefixes a passage with the start of its memory's title, which often names the topic.
    public static func titled(_ passage: String, title: String) -> String {
        EmbeddedText.of(title: String(title.unicodeScalars.prefix(titleScalarsMax)), content: passage)
    }

    /// Returns the passage at `index`, which must be less than `count`.
    package func text(_ index: Int) -> String {
        guard count > 1 else { return content }
        var content = content
        return content.withUTF8 { bytes in
            var start = index * (bytes.count - Self.lengthBytes) / (count - 1)
            var end = start + Self.lengthBytes
            if index > 0 { start = Self.boundary(in: bytes, from: start, step: 1) }
            if index < count - 1 { end = Self.boundary(in: bytes, from: end, step: -1) }
            while start < end, Self.isWhitespace(bytes[start]) { start += 1 }
            while start < end, Self.isWhitespace(bytes[end - 1]) { end -= 1 }
            return String(decoding: bytes[start..<end], as: UTF8.self)
        }
    }

    /// Returns the nearest sentence boundary, falling back to a word boundary and then to a character boundary.
    private static func boundary(in bytes: UnsafeBufferPointer<UInt8>, from first: Int, step: Int) -> Int {
        let offsets = stride(from: first, to: first + step * trimBytesMax, by: step)
        return offsets.first { bytes[$0] == 0x0a || (isWhitespace(bytes[$0]) && ".?!".utf8.contains(bytes[$0 - 1])) }
            ?? offsets.first { isWhitespace(bytes[$0]) } ?? offsets.first { bytes[$0] & 0xc0 != 0x80 } ?? first
    }

    private static func isWhitespace(_ byte: UInt8) -> Bool { byte == 0x20 || (0x09...0x0d).contains(byte) }
}
