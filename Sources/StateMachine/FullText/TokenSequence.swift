/// The tokens of a row's title, content and tags as hashes, in which phrases match as in the full-text index.
struct TokenSequence: Sendable {
    /// The hashes of consecutive tokens of a query. It is never empty.
    typealias Phrase = [Int]

    /// FTS5 ignores the bytes of a token beyond this length.
    private static let tokenBytesMax = 32_768
    /// Separates columns, because a phrase cannot span two of them.
    private static let gap = 0

    /// The lowest bit marks a token that has the same position as the previous one.
    private let entries: [Int]
    private let sizes: (positions: Int32, bytes: Int32)

    /// The number of tokens, without colocated ones.
    var length: Int { Int(sizes.positions) }
    /// The size of the original text.
    var textBytes: Int { Int(sizes.bytes) }
    /// The memory that it takes, including its allocation's header and its slot in a collection.
    var heapBytes: Int { Self.heapBytes(of: TextTotals(rows: 1, tokens: entries.count)) }

    static func heapBytes(of totals: TextTotals) -> Int { 112 * totals.rows + 8 * totals.tokens }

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
    init(_ row: Statement, _ segmenter: TextSegmenter) {
        self.init([row.text(0), row.text(1), row.text(2)], segmenter)
    }

    /// Returns a 63-bit hash with the process's secret key, so that no writer can make two tokens collide.
    static func hash(_ token: UnsafeRawBufferPointer) -> Int {
        var hasher = Hasher()
        hasher.combine(bytes: UnsafeRawBufferPointer(rebasing: token.prefix(tokenBytesMax)))
        return hasher.finalize() & ~1
    }

    /// Returns nil for a text without tokens, which matches nothing.
    static func phrase(_ text: String, _ segmenter: TextSegmenter) -> Phrase? {
        var (text, phrase) = (text, Phrase())
        _ = text.withUTF8 { bytes in
            segmenter.tokenize(UnsafeRawBufferPointer(bytes), for: .query) { token, _ in
                phrase.append(hash(token))
                return 0
            }
        }
        return phrase.isEmpty ? nil : phrase
    }

    /// Where the tokens are in memory, for `prefetch` only.
    var address: UInt { entries.withUnsafeBytes { UInt(bitPattern: $0.baseAddress) } }

    var offsets: Range<Int> { entries.indices }

    /// The hash of the token at an offset.
    subscript(offset: Int) -> Int { entries[offset] & ~1 }

    var distinctTokens: [Int] {
        var tokens: [Int] = []
        tokens.reserveCapacity(entries.count)
        var seen = Set<IntegerKey>(minimumCapacity: entries.count)
        for entry in entries where entry != Self.gap && seen.insert(IntegerKey(entry & ~1)).inserted {
            tokens.append(entry & ~1)
        }
        return tokens
    }

    /// Returns how many leading tokens of a phrase match, starting at an offset.
    func matchLength(of phrase: Phrase, at offset: Int) -> Int {
        guard self[offset] == phrase[0] else { return 0 }
        var next = offset + 1
        while next < entries.count, entries[next] & 1 == 1 { next += 1 }
        for matched in 1..<phrase.count {
            guard next < entries.count else { return matched }
            var isFound = false
            repeat {
                if self[next] == phrase[matched] { isFound = true }
                next += 1
            } while next < entries.count && entries[next] & 1 == 1
            guard isFound else { return matched }
        }
        return phrase.count
    }

    func contains(anyOf phrases: [Phrase]) -> Bool {
        phrases.contains { phrase in offsets.contains { matchLength(of: phrase, at: $0) == phrase.count } }
    }
}
