// Matches phrases in tokenized texts.

extension TokenSequence {
    /// The hashes of consecutive tokens of a query. It is never empty.
    typealias Phrase = [Int]

    /// Returns nil for a text without tokens, which matches nothing.
    static func phrase(_ text: String, _ segmenter: TextSegmenter) -> Phrase? {
        var text = text
        var phrase = Phrase()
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

extension Sequence<TextEdits> {
    /// Returns what these batches add to the number of rows that contain one of the phrases.
    func change(inRowsWith phrases: [TokenSequence.Phrase]) -> Int {
        reduce(0) { sum, batch in batch.edits.reduce(sum) { $0 + ($1.text.contains(anyOf: phrases) ? $1.step : 0) } }
    }

    /// Returns the totals after these batches, or with a factor of -1 those before them.
    func adjusting(_ totals: TextTotals, times factor: Int = 1) -> TextTotals {
        reduce(into: totals) { $0.add($1.totals, times: factor) }
    }
}
