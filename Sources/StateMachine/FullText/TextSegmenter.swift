/// Splits text into the tokens of the full-text index, with one mode for documents and one for queries.
///
/// In scripts without spaces a word can start at any character, so these are indexed as n-grams. At each position the
/// index has a short n-gram (one CJK character, or two letters of a script such as Thai) and a colocated n-gram that is
/// one character longer. A query uses only the longer n-grams in sequence, so it matches its text anywhere, and a
/// one-character word can still be found. `C++` and `C#` are single tokens.
///
/// The segmenter determines token boundaries, and `CharacterTable` classifies the characters. The boundaries must never
/// change for an existing index (`Schema`). Only one thread may use a segmenter at a time.
///
/// Existing tokenizers do not fit. `unicode61`, which v0.6.3 and feature levels below 3 use, makes a Chinese sentence
/// one word, splits Thai at its vowels and turns `C++` into `C`. FTS5's `trigram` cannot find two-character words,
/// which most Chinese words are. Dictionaries as in ICU differ between versions, so nodes would delete different
/// memories in a forget by pattern.
package final class TextSegmenter {
    package enum Purpose {
        /// Text that is being indexed.
        case document
        /// Text that is being searched for.
        case query
    }
    /// Receives each token.
    /// - Parameters:
    ///   - word: the normalized token, valid only during the call.
    ///   - isColocated: whether the token has the same position as the previous one.
    /// - Returns: 0 to continue, or a nonzero code that stops tokenization.
    package typealias Receiver = (_ word: UnsafeRawBufferPointer, _ isColocated: Bool) -> Int32

    private static let numberSign: UInt8 = 0x23

    /// The number of token positions passed to FTS5 so far, not counting colocated tokens (`WordTokenizer`).
    var positionCount = 0
    private var characters = CharacterTable()
    /// The normalized bytes of the current word, or of the current run of characters in a script without spaces.
    private var current: [UInt8] = []
    /// The end offset in `current` of each character of a run. It is empty for an ordinary word.
    private var ends: [Int] = []
    /// The length in characters of the current run's longer n-grams; 0 for an ordinary word or between tokens.
    private var ngramLength = 0
    /// The short n-grams at the end of a run in a query, which the longer n-grams already cover. They are emitted only
    /// if another token follows, so that its position is the same as in the document.
    private var trailingNgrams: [[UInt8]] = []

    package init() {}

    package func tokenize(_ text: UnsafeRawBufferPointer, for purpose: Purpose, _ receive: Receiver) -> Int32 {
        resetCurrent()
        trailingNgrams.removeAll(keepingCapacity: true)
        let code = tokenize(text, as: .typed, purpose, receive)
        return code == 0 ? end(purpose, receive) : code
    }

    private func resetCurrent() {
        current.removeAll(keepingCapacity: true)
        if !ends.isEmpty { ends.removeAll(keepingCapacity: true) }
        ngramLength = 0
    }

    /// The kind of input that is being tokenized.
    private enum Part {
        case typed, composed
        /// The expansion of a single character. The current word may continue after it.
        case expansion
    }

    private func tokenize(
        _ text: UnsafeRawBufferPointer, as part: Part, _ purpose: Purpose, _ receive: Receiver
    ) -> Int32 {
        var isComposed = part != .typed
        var offset = 0
        while offset < text.count {
            if part != .expansion, current.isEmpty, trailingNgrams.isEmpty,
                let end = Self.endOfPlainWord(text, from: offset)
            {
                let code = receive(UnsafeRawBufferPointer(rebasing: text[offset..<end]), false)
                if code != 0 { return code }
                offset = end
                continue
            }
            let byte = text[offset]
            if byte < 0x80 {
                offset += 1
                let folded = byte &- 0x41 < 26 ? byte | 0x20 : byte
                if folded &- 0x61 < 26 || folded &- 0x30 < 10 {
                    if ngramLength > 0 {
                        let code = end(purpose, receive)
                        if code != 0 { return code }
                    }
                    current.append(folded)
                } else if !current.isEmpty, ngramLength != 2 || !Self.isLineInsideRun(text, at: offset - 1) {
                    offset += takeSymbolSuffix(text, at: offset - 1)
                    let code = end(purpose, receive)
                    if code != 0 { return code }
                }
                continue
            }
            if !isComposed {
                isComposed = true
                let rest = UnsafeRawBufferPointer(rebasing: text[offset...])
                if let composed = Self.composed(rest) {
                    var composed = composed
                    return composed.withUTF8 {
                        tokenize(UnsafeRawBufferPointer($0), as: .composed, purpose, receive)
                    }
                }
            }
            let (value, length) = Self.scalar(text, at: offset)
            offset += length
            let code = take(value, purpose, receive)
            if code != 0 { return code }
        }
        return 0
    }

    /// Finds the end of a lowercase ASCII word. Most words are already normalized like this and need not be copied.
    /// - Returns: nil if no such word of at least two characters starts here.
    private static func endOfPlainWord(_ text: UnsafeRawBufferPointer, from offset: Int) -> Int? {
        var end = offset
        while end < text.count, text[end] &- 0x61 < 26 || text[end] &- 0x30 < 10 { end += 1 }
        guard end > offset + 1 else { return nil }
        return end == text.count || text[end] < 0x80 && text[end] &- 0x41 >= 26 ? end : nil
    }

    /// Whether there is a line break at `offset` and non-ASCII text continues after it. Emails and documents wrap CJK
    /// text in the middle of words. The caller excludes alphabetic scripts, because a single letter at the end of a
    /// line would no longer be found.
    private static func isLineInsideRun(_ text: UnsafeRawBufferPointer, at offset: Int) -> Bool {
        var next = offset
        if text[next] == 0x0D { next += 1 }
        guard next + 1 < text.count, text[next] == 0x0A else { return false }
        return text[next + 1] >= 0x80
    }

    /// Appends the suffix of a one-letter word such as `C++` or `F#`. `++` is accepted only after `c`, because `i++` is
    /// not a word.
    /// - Returns: the number of additional bytes consumed.
    private func takeSymbolSuffix(_ text: UnsafeRawBufferPointer, at offset: Int) -> Int {
        guard current.count == 1, ngramLength == 0, current[0] &- 0x61 < 26 else { return 0 }
        let next = offset + 1 < text.count ? text[offset + 1] : 0x20
        if current[0] == UInt8(ascii: "c"), text[offset] == UInt8(ascii: "+"), next == UInt8(ascii: "+") {
            current += [UInt8(ascii: "+"), UInt8(ascii: "+")]
            return 1
        }
        if text[offset] == Self.numberSign, (next | 0x20) &- 0x61 >= 26 { current.append(Self.numberSign) }
        return 0
    }

    /// Returns the n-gram length for the scalar's script: 0 for letters of ordinary words, and nil if the scalar is not
    /// part of a token.
    private func length(ofNgramsFor scalar: Unicode.Scalar) -> Int? {
        switch characters.kind(scalar.value) {
        case .letter: 0
        case .ignored, .separator, .expansion: nil
        case .symbol: 1
        case .syllable: 2
        case .unspacedLetter: 3
        }
    }

    private func take(_ value: UInt32, _ purpose: Purpose, _ receive: Receiver) -> Int32 {
        let length: Int
        switch characters.kind(value) {
        case .ignored: return 0
        case .separator: return current.isEmpty ? 0 : end(purpose, receive)
        case .expansion:
            return characters.form(of: value).withUnsafeBytes { tokenize($0, as: .expansion, purpose, receive) }
        case .letter: length = 0
        case .syllable: length = 2
        case .unspacedLetter: length = 3
        case .symbol: length = 1
        }
        if !current.isEmpty, length != ngramLength {
            let code = end(purpose, receive)
            if code != 0 { return code }
        }
        ngramLength = length
        current += characters.form(of: value)
        if length > 0 { ends.append(current.count) }
        return 0
    }

    /// Emits the tokens of the current word or run.
    private func end(_ purpose: Purpose, _ receive: Receiver) -> Int32 {
        guard !current.isEmpty else { return 0 }
        defer { resetCurrent() }
        if !trailingNgrams.isEmpty {
            for ngram in trailingNgrams {
                let code = ngram.withUnsafeBytes { receive($0, false) }
                if code != 0 { return code }
            }
            trailingNgrams.removeAll(keepingCapacity: true)
        }
        return current.withUnsafeBytes { bytes in
            guard ngramLength > 0 else { return receive(bytes, false) }
            return purpose == .document ? emitDocumentNgrams(bytes, receive) : emitQueryNgrams(bytes, receive)
        }
    }

    private func ngram(_ bytes: UnsafeRawBufferPointer, from first: Int, _ count: Int) -> UnsafeRawBufferPointer {
        let start = first == 0 ? 0 : ends[first - 1]
        return UnsafeRawBufferPointer(rebasing: bytes[start..<ends[first + count - 1]])
    }

    private func emitDocumentNgrams(_ bytes: UnsafeRawBufferPointer, _ receive: Receiver) -> Int32 {
        for first in ends.indices {
            let left = ends.count - first
            let short = min(max(1, ngramLength - 1), left)
            var code = receive(ngram(bytes, from: first, short), false)
            if code == 0, ngramLength > short, left > short {
                code = receive(ngram(bytes, from: first, ngramLength), true)
            }
            if code != 0 { return code }
        }
        return 0
    }

    private func emitQueryNgrams(_ bytes: UnsafeRawBufferPointer, _ receive: Receiver) -> Int32 {
        let count = max(1, ends.count - ngramLength + 1)
        for first in 0..<count {
            let code = receive(ngram(bytes, from: first, min(ngramLength, ends.count)), false)
            if code != 0 { return code }
        }
        for first in count..<max(count, ends.count) {
            trailingNgrams.append(Array(ngram(bytes, from: first, min(max(1, ngramLength - 1), ends.count - first))))
        }
        return 0
    }

    // MARK: characters

    /// Applies Unicode composition, because some keyboards and programs write one character as two code points.
    /// - Returns: nil if the text needs no composition.
    private static func composed(_ text: UnsafeRawBufferPointer) -> String? {
        var isNeeded = false
        for offset in text.indices where text[offset] >= 0xC2 {
            let next = offset + 1 < text.count ? text[offset + 1] : 0
            let last = offset + 2 < text.count ? text[offset + 2] : 0
            switch (text[offset], next, last) {
            // Half-width katakana with separate voicing marks, as written by old Japanese programs.
            case (0xEF, 0xBE, 0x9E...0x9F): return ComposedText.compatible(String(decoding: text, as: UTF8.self))
            // Combining accents, Indic and neighbouring scripts, Burmese, Hangul jamo, Khmer, and Japanese voicing
            // marks.
            case (0xCC, _, _), (0xCD, 0x80...0xAF, _), (0xE0, _, _), (0xE1, 0x80...0x87, _), (0xE1, 0x9E...0x9F, _),
                (0xE3, 0x82, 0x99...0x9A):
                isNeeded = true
            default: break
            }
        }
        return isNeeded ? ComposedText.of(String(decoding: text, as: UTF8.self)) : nil
    }

    /// Decodes the scalar at `offset` and returns it with its length in bytes. Invalid UTF-8 is returned as a one-byte
    /// space.
    private static func scalar(_ text: UnsafeRawBufferPointer, at offset: Int) -> (value: UInt32, length: Int) {
        let first = UInt32(text[offset])
        let length = first >= 0xF0 ? 4 : first >= 0xE0 ? 3 : 2
        guard first >= 0xC2, offset + length <= text.count else { return (0x20, 1) }
        var value = first & (0xFF >> UInt32(length + 1))
        for next in text[offset + 1..<offset + length] {
            guard next & 0xC0 == 0x80 else { return (0x20, 1) }
            value = value << 6 | UInt32(next & 0x3F)
        }
        return (value, length)
    }
}

extension TextSegmenter {
    /// Returns the tokens of a query, in order.
    package func words(of query: String) -> [[UInt8]] {
        var query = query
        return query.withUTF8 { bytes in
            var words: [[UInt8]] = []
            _ = tokenize(UnsafeRawBufferPointer(bytes), for: .query) { word, _ in
                words.append(Array(word))
                return 0
            }
            return words
        }
    }

    /// Splits runs in scripts without spaces into the n-grams of the index, and leaves other words as they were typed.
    package func segments(of text: String) -> [String] {
        if ComposedText.isASCII(text) { return [text] }
        var chunks: [String] = []
        var run: [Unicode.Scalar] = []
        var runLength = 0
        func end() {
            defer { run = [] }
            guard !run.isEmpty else { return }
            let length = runLength == 0 ? run.count : min(runLength, run.count)
            for first in 0...(run.count - length) {
                chunks.append(String(String.UnicodeScalarView(run[first..<first + length])))
            }
        }
        for scalar in expandedScalars(text) {
            let length = self.length(ofNgramsFor: scalar)
            if let length, length != runLength {
                end()
                runLength = length
            }
            // A non-letter, such as the hyphen in a date, stays part of an ordinary word but ends a run.
            if length == nil, runLength > 0 {
                end()
                runLength = 0
            } else {
                run.append(scalar)
            }
        }
        end()
        return chunks
    }

    /// Returns the text's scalars after composition and expansion.
    private func expandedScalars(_ text: String) -> [Unicode.Scalar] {
        var text = text
        let composed = text.withUTF8 { Self.composed(UnsafeRawBufferPointer($0)) } ?? text
        return composed.unicodeScalars.flatMap { scalar in
            characters.kind(scalar.value) == .expansion
                ? Array(String(decoding: characters.form(of: scalar.value), as: UTF8.self).unicodeScalars) : [scalar]
        }
    }
}
