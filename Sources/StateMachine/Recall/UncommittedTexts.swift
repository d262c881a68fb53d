import Synchronization

/// The texts written in the open transaction, so that the similar-title lookup can see them without forcing a commit.
///
/// Each transaction has its own instance, which retains its rows after the commit. A reader takes the instance before
/// it opens its SQLite snapshot, so a row may be in both but is never in neither.
final class UncommittedTexts: Sendable {
    struct Match {
        var row: Int64
        var id: String
        var title: String
    }

    private struct Text {
        var match: Match
        var namespace: String
        /// The hashes of the tokens in the title, content and tags.
        var hashes: [UInt64]
        /// A Bloom filter of `hashes`, which avoids searching most texts that lack a token.
        var filter = SIMD8<UInt64>.zero
    }

    private let texts = Mutex([Text]())

    func add(_ written: [(row: Int64, memory: Memory)], _ segmenter: TextSegmenter) {
        let added = written.map { row, memory in
            var text = Text(
                match: Match(row: row, id: memory.id, title: memory.title), namespace: memory.namespace,
                hashes: Self.hashes(of: [memory.title, memory.content] + memory.tags, for: .document, segmenter))
            for (wordIndex, mask) in text.hashes.lazy.map(Self.bits) { text.filter[wordIndex] |= mask }
            return text
        }
        texts.withLock { $0.append(contentsOf: added) }
    }

    /// Returns the namespace's newest rows whose title, content or tags contain a token of `title`.
    func matches(of title: String, in namespace: String, limit: Int, _ segmenter: TextSegmenter) -> [Match] {
        let hashes = Self.hashes(of: [title], for: .query, segmenter).prefix(FullTextQuery.wordsMax)
        let wanted = hashes.map { (hash: $0, bits: Self.bits($0)) }
        return texts.withLock { texts in
            var found: [Match] = []
            for position in texts.indices.reversed() where found.count < limit {
                let filter = texts[position].filter
                let hasWord = wanted.contains { hash, bits in
                    filter[bits.wordIndex] & bits.mask == bits.mask && texts[position].hashes.contains(hash)
                }
                guard hasWord, texts[position].namespace == namespace else { continue }
                let match = texts[position].match
                if !found.contains(where: { $0.row == match.row }) { found.append(match) }
            }
            return found
        }
    }

    /// Returns the FNV-1a hash of each token, normalized as in the full-text index.
    private static func hashes(
        of texts: [String], for purpose: TextSegmenter.Purpose, _ segmenter: TextSegmenter
    ) -> [UInt64] {
        var hashes: [UInt64] = []
        hashes.reserveCapacity(texts.reduce(0) { $0 + $1.utf8.count } / 6)
        for var text in texts {
            text.withUTF8 { bytes in
                _ = segmenter.tokenize(UnsafeRawBufferPointer(bytes), for: purpose) { word, _ in
                    hashes.append(word.reduce(0xCBF2_9CE4_8422_2325) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 })
                    return 0
                }
            }
        }
        return hashes
    }

    /// Returns a hash's Bloom filter bits. The multiplication mixes in a word's last letters, which barely affect the
    /// high bits of FNV-1a.
    private static func bits(_ hash: UInt64) -> (wordIndex: Int, mask: UInt64) {
        let mixed = hash &* 0x9E37_79B9_7F4A_7C15
        let (first, second, third): (UInt64, UInt64, UInt64) = (mixed >> 55 & 63, mixed >> 49 & 63, mixed >> 43 & 63)
        let one: UInt64 = 1
        return (Int(mixed >> 61), one << first | one << second | one << third)
    }
}
