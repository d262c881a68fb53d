/// The tokens of a text as hashes with positions, for counting phrases as the full-text index does.
struct HashedText {
    /// The hashes of consecutive tokens.
    typealias Phrase = [UInt64]

    /// Further tokens count toward `length`, but are not found.
    private static let tokensMax = 4_096
    /// The filter seldom passes a short text by mistake, so scanning it then is cheaper than sorting it at every write.
    private static let unsortedTokensMax = 96
    /// The low bits, which are zero in a hash and hold the position in `tokens`.
    private static let positionMask: UInt64 = 0xFFFF

    /// The number of token positions.
    private(set) var length = 0
    /// Each token's hash plus its position. More than `unsortedTokensMax` are in ascending order.
    private var tokens: [UInt64] = []
    /// A Bloom filter of the hashes, which avoids searching most texts that lack a token.
    private var filter = SIMD8<UInt64>.zero

    /// - Parameter parts: The fields of the text. No phrase spans two of them.
    init(_ parts: [String], _ segmenter: TextSegmenter) {
        var tokens: [UInt64] = []
        tokens.reserveCapacity(min(Self.tokensMax, parts.reduce(0) { $0 + $1.utf8.count } / 5))
        var length = 0
        for (gaps, part) in parts.enumerated() {
            Self.forEachHash(in: part, for: .document, segmenter) { hash, isColocated in
                if !isColocated { length += 1 }
                if tokens.count < Self.tokensMax { tokens.append(hash | UInt64(length + gaps)) }
            }
        }
        for (lane, bits) in tokens.lazy.map(Self.filterBits) { filter[lane] |= bits }
        if tokens.count > Self.unsortedTokensMax { tokens.sort() }
        self.tokens = tokens
        self.length = length
    }

    func occurrences(of phrase: Phrase) -> Int {
        guard let first = phrase.first, case let (lane, bits) = Self.filterBits(first), filter[lane] & bits == bits
        else { return 0 }
        let isSorted = tokens.count > Self.unsortedTokensMax
        let range = isSorted ? lowerBound(of: first)..<lowerBound(of: first | Self.positionMask) : tokens.indices
        return tokens[range].count { start in
            guard start & ~Self.positionMask == first else { return false }
            return phrase.indices.dropFirst().allSatisfy { offset in
                let token = phrase[offset] | (start & Self.positionMask + UInt64(offset))
                return isSorted ? tokens[lowerBound(of: token)...].first == token : tokens.contains(token)
            }
        }
    }

    private func lowerBound(of token: UInt64) -> Int { tokens.partitionPoint { $0 < token } }

    /// Returns the distinct phrases of a title: its words, and its n-grams in scripts without spaces.
    static func phrases(of title: String, _ segmenter: TextSegmenter) -> [Phrase] {
        var phrases: [Phrase] = []
        for part in WordQuery.phrases(title).flatMap(segmenter.segments(of:)).prefix(FullTextQuery.wordsMax) {
            var phrase = Phrase()
            forEachHash(in: part, for: .query, segmenter) { hash, _ in phrase.append(hash) }
            if !phrase.isEmpty, !phrases.contains(phrase) { phrases.append(phrase) }
        }
        return phrases
    }

    /// Calls `body` with the hash of each token. It is FNV-1a, multiplied once more because a token's last letters
    /// barely affect the high bits.
    static func forEachHash(
        in text: String, for purpose: TextSegmenter.Purpose, _ segmenter: TextSegmenter,
        _ body: (_ hash: UInt64, _ isColocated: Bool) -> Void
    ) {
        var text = text
        text.withUTF8 { bytes in
            _ = segmenter.tokenize(UnsafeRawBufferPointer(bytes), for: purpose) { token, isColocated in
                let hash: UInt64 = token.reduce(0xCBF2_9CE4_8422_2325) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 }
                body((hash &* 0x9E37_79B9_7F4A_7C15) & ~positionMask, isColocated)
                return 0
            }
        }
    }

    private static func filterBits(_ hash: UInt64) -> (lane: Int, bits: UInt64) {
        let (first, second): (UInt64, UInt64) = (hash >> 55 & 63, hash >> 49 & 63)
        let one: UInt64 = 1
        return (Int(hash >> 61), one << first | one << second)
    }
}
