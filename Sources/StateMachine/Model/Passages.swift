/// How a long memory is cut into passages, because a model reads only the first thousand bytes or so of a text.
///
/// The cut depends on the content alone and is not stored: a vector names its passage by its place. Other numbers here
/// would make the stored vectors speak for the wrong passages.
public struct Passages: Sendable {
    /// Content up to this length is one passage.
    static let shortBytesMax = 900
    /// Passages of one memory that get a vector. Those of a longer one are spread from its beginning to its end.
    public static let vectorsMax = 16

    private static let lengthBytes = 800
    private static let strideBytesMax = 600
    /// A passage gives up so much at either end to begin and end with a sentence. Neighbours then still overlap.
    private static let trimBytesMax = 80
    private static let titleScalarsMax = 60

    private let title: String
    private let content: String
    /// How many passages cover the content.
    let count: Int

    public init(title: String, content: String) {
        self.title = title
        self.content = content
        let beyond = content.utf8.count - Self.lengthBytes
        let isShort = content.utf8.count <= Self.shortBytesMax
        count = isShort ? 1 : 1 + (beyond + Self.strideBytesMax - 1) / Self.strideBytesMax
    }

    /// The passages that get a vector, ascending; always the first and the last.
    var embedded: [Int] {
        count <= Self.vectorsMax
            ? Array(0..<count) : (0..<Self.vectorsMax).map { $0 * (count - 1) / (Self.vectorsMax - 1) }
    }

    /// What the model is given for each vector. The first is the whole text, as for a short memory, so that one vector
    /// means the same for all memories, and for those that an earlier build has embedded.
    public var embeddedTexts: [String] {
        [EmbeddedText.of(title: title, content: content)]
            + embedded.dropFirst().map { Self.titled(text($0), title: title) }
    }

    /// A passage with the beginning of its memory's title, which often says what it is about.
    public static func titled(_ passage: String, title: String) -> String {
        EmbeddedText.of(title: String(title.unicodeScalars.prefix(titleScalarsMax)), content: passage)
    }

    /// - Parameter place: below `count`.
    func text(_ place: Int) -> String {
        guard count > 1 else { return content }
        var content = content
        return content.withUTF8 { bytes in
            var start = place * (bytes.count - Self.lengthBytes) / (count - 1)
            var end = start + Self.lengthBytes
            if place > 0 { start = Self.boundary(in: bytes, from: start, step: 1) }
            if place < count - 1 { end = Self.boundary(in: bytes, from: end, step: -1) }
            while start < end, Self.isBlank(bytes[start]) { start += 1 }
            while start < end, Self.isBlank(bytes[end - 1]) { end -= 1 }
            return String(decoding: bytes[start..<end], as: UTF8.self)
        }
    }

    /// The nearest place between two sentences, else between two words, else between two characters.
    private static func boundary(in bytes: UnsafeBufferPointer<UInt8>, from first: Int, step: Int) -> Int {
        let places = stride(from: first, to: first + step * trimBytesMax, by: step)
        return places.first { bytes[$0] == 0x0a || (isBlank(bytes[$0]) && ".?!".utf8.contains(bytes[$0 - 1])) }
            ?? places.first { isBlank(bytes[$0]) } ?? places.first { bytes[$0] & 0xc0 != 0x80 } ?? first
    }

    private static func isBlank(_ byte: UInt8) -> Bool { byte == 0x20 || (0x09...0x0d).contains(byte) }
}
