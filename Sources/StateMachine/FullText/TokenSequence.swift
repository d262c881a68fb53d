/// The tokens of a row's title, content and tags as hashes, in which phrases match as in the full-text index.
package struct TokenSequence: Sendable {
    /// FTS5 ignores the bytes of a token beyond this length.
    private static let tokenBytesMax = 32_768
    /// Separates columns, because a phrase cannot span two of them.
    package static let gap = 0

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

    /// Returns a 63-bit hash with the process's secret key, so that no writer can make two tokens collide.
    package static func hash(_ token: UnsafeRawBufferPointer) -> Int {
        var hasher = Hasher()
        hasher.combine(bytes: UnsafeRawBufferPointer(rebasing: token.prefix(tokenBytesMax)))
        return hasher.finalize() & ~1
    }
}
