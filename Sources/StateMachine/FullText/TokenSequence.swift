/// The tokens of a row's title, content and tags as hashes, in which phrases match as in the full-text index.
package struct TokenSequence: Sendable {
    /// FTS5 ignores the bytes of a token beyond this length.
    private static let tokenBytesMax = 32_768
    /// Separates columns, because a phrase cannot span two of them.
    package static let gap = 0
    /// The six bits of a token's hash that number its ending.
    package static let endingShift = 32
    package static let endingMask = 63 << endingShift

    /// The lowest bit marks a token that has the same position as the previous one.
    package let entries: [Int]
    private let sizes: (positions: Int32, bytes: Int32)

    /// The number of tokens, without colocated ones.
    package var length: Int { Int(sizes.positions) }
    /// The size of the original text.
    package var textBytes: Int { Int(sizes.bytes) }
    /// The memory that it takes, including its allocation's header and its slot in a collection.
    package var heapBytes: Int { Self.heapBytes(of: TextTotals(rows: 1, tokens: entries.count)) }

    package static func heapBytes(of totals: TextTotals) -> Int { 112 * totals.rows + 8 * totals.tokens }

    init(_ columns: [String], _ segmenter: TextSegmenter) {
        let bytes = columns.reduce(0) { $0 + $1.utf8.count }
        var found: [Int] = []
        found.reserveCapacity(bytes / 4)
        var length = 0
        for var column in columns {
            if !found.isEmpty { found.append(Self.gap) }
            _ = column.withUTF8 { text in
                segmenter.tokenize(UnsafeRawBufferPointer(text), for: .document) { token, isColocated in
                    if !isColocated { length += 1 }
                    found.append(Self.hash(token) | (isColocated ? 1 : 0))
                    return 0
                }
            }
        }
        // The copy has no spare capacity.
        entries = found.withUnsafeBufferPointer { Array($0) }
        sizes = (Int32(clamping: length), Int32(clamping: bytes))
    }

    /// - Parameter row: a statement whose current row begins with the columns title, content and tags.
    package init(_ row: Statement, _ segmenter: TextSegmenter) {
        self.init([row.text(0), row.text(1), row.text(2)], segmenter)
    }

    package init(_ memory: Memory, _ segmenter: TextSegmenter) {
        self.init([memory.title, memory.content, TagsText.encode(memory.tags)], segmenter)
    }

    /// Hashes a token with the process's secret key, so that no writer can make two tokens collide.
    ///
    /// Only the stem is hashed, and the ending is numbered. The regular forms of most English words therefore differ
    /// only in `endingMask`, which lets readers count them together.
    package static func hash(_ token: UnsafeRawBufferPointer) -> Int {
        let (stemBytes, ending) = split(UnsafeRawBufferPointer(rebasing: token.prefix(tokenBytesMax)))
        var hasher = Hasher()
        hasher.combine(bytes: UnsafeRawBufferPointer(rebasing: token.prefix(stemBytes)))
        return hasher.finalize() & ~(endingMask | 1) | ending << endingShift
    }

    /// Splits *carried* into *car* and a number for *r*, *i* and *ed*. No two tokens give the same result.
    private static func split(_ token: UnsafeRawBufferPointer) -> (stemBytes: Int, ending: Int) {
        var end = token.count
        func drop(_ letters: StaticString) -> Bool {
            let start = end - letters.utf8CodeUnitCount
            guard start > 0, letters.withUTF8Buffer({ $0.elementsEqual(token[start..<end]) }) else { return false }
            end = start
            return true
        }
        let suffix = drop("ing") ? 1 : drop("ed") ? 2 : drop("es") ? 3 : drop("s") ? 4 : drop("e") ? 5 : 0
        let vowel = drop("y") ? 1 : drop("i") ? 2 : 0
        let doubled = end > 1 && token[end - 1] == token[end - 2] ? 1 : 0
        return (end - doubled, (suffix * 3 + vowel) * 2 + doubled)
    }
}
