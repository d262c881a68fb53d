import Synchronization

/// The texts of the open transaction, for the one read that must not force its commit: the look for similar titles.
///
/// Each transaction has a list of its own, which keeps its rows after the commit. A reader takes the list before its
/// snapshot of the database, so a row may be in both but never in neither.
final class UncommittedTexts: Sendable {
    struct Match {
        var row: Int64
        var id: String
        var title: String
    }

    private struct Text {
        var match: Match
        var namespace: String
        /// The words of title, content and tags.
        var hashes: [UInt64]
        /// A Bloom filter of them, which spares the search through most texts that lack a word.
        var filter = SIMD8<UInt64>.zero
    }

    private let texts = Mutex([Text]())

    func add(_ written: [(row: Int64, memory: Memory)], _ cutter: WordCutter) {
        let added = written.map { row, memory in
            var text = Text(
                match: Match(row: row, id: memory.id, title: memory.title), namespace: memory.namespace,
                hashes: Self.hashes(of: [memory.title, memory.content] + memory.tags, for: .text, cutter))
            for (lane, mask) in text.hashes.lazy.map(Self.bits) { text.filter[lane] |= mask }
            return text
        }
        texts.withLock { $0.append(contentsOf: added) }
    }

    /// The newest rows of a namespace that have a word of the title in their title, content or tags.
    func matches(of title: String, in namespace: String, limit: Int, _ cutter: WordCutter) -> [Match] {
        let hashes = Self.hashes(of: [title], for: .question, cutter).prefix(FullTextQuery.wordsMax)
        let wanted = hashes.map { (hash: $0, bits: Self.bits($0)) }
        return texts.withLock { texts in
            var found: [Match] = []
            for place in texts.indices.reversed() where found.count < limit {
                let filter = texts[place].filter
                let hasWord = wanted.contains { hash, bits in
                    filter[bits.lane] & bits.mask == bits.mask && texts[place].hashes.contains(hash)
                }
                guard hasWord, texts[place].namespace == namespace else { continue }
                let match = texts[place].match
                if !found.contains(where: { $0.row == match.row }) { found.append(match) }
            }
            return found
        }
    }

    /// FNV-1a of each word, in the form that the text index compares.
    private static func hashes(of texts: [String], for purpose: WordCutter.Purpose, _ cutter: WordCutter) -> [UInt64] {
        var hashes: [UInt64] = []
        hashes.reserveCapacity(texts.reduce(0) { $0 + $1.utf8.count } / 6)
        for var text in texts {
            text.withUTF8 { bytes in
                _ = cutter.cut(UnsafeRawBufferPointer(bytes), for: purpose) { word, _ in
                    hashes.append(word.reduce(0xCBF2_9CE4_8422_2325) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 })
                    return 0
                }
            }
        }
        return hashes
    }

    /// The multiplication spreads a word's last letters, which have hardly reached the high bits of its hash.
    private static func bits(_ hash: UInt64) -> (lane: Int, mask: UInt64) {
        let mixed = hash &* 0x9E37_79B9_7F4A_7C15
        let (first, second, third): (UInt64, UInt64, UInt64) = (mixed >> 55 & 63, mixed >> 49 & 63, mixed >> 43 & 63)
        let one: UInt64 = 1
        return (Int(mixed >> 61), one << first | one << second | one << third)
    }
}
