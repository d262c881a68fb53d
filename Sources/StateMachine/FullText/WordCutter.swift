/// Cuts text into the words of the index: one way for what is stored and for what is asked.
///
/// Where no blanks stand between words, every place begins a word: the index has the character (or two sounds) there
/// and, at the same place, the longer piece that begins with it. A question has the longer pieces only, one behind the
/// other, so it finds its text wherever it stands, and a word of one character is found as well. `C++` and `C#` are
/// words.
///
/// The cutter decides where words begin and end, and `LetterTable` says what a character is. The cuts must never change
/// for an index that exists (`Schema`). Only one thread may use a cutter at a time.
final class WordCutter {
    enum Purpose {
        /// To be found.
        case text
        /// To find it.
        case question
    }
    /// - Parameters:
    ///   - word: its compared form; valid during the call.
    ///   - isBeside: it stands where the word before it stands.
    /// - Returns: 0, or a code that ends the cutting.
    typealias Receiver = (_ word: UnsafeRawBufferPointer, _ isBeside: Bool) -> Int32

    private static let numberSign: UInt8 = 0x23

    /// Words at places of their own that FTS5 has been given so far (`WordTokenizer`).
    var placeCount = 0
    private var letters = LetterTable()
    /// The word, or the run of characters without blanks, that has begun.
    private var begun: [UInt8] = []
    /// Where the characters of a run end in `begun`; empty for a word.
    private var ends: [Int] = []
    /// Characters of the longer pieces of the run; 0: a word has begun, or nothing.
    private var pieceLength = 0
    /// The last places of a run in a question, which its longer pieces cover already. They are asked for only when a word
    /// follows, which has to be as far away as in the text.
    private var owed: [[UInt8]] = []

    func cut(_ text: UnsafeRawBufferPointer, for purpose: Purpose, _ receive: Receiver) -> Int32 {
        forget()
        owed.removeAll(keepingCapacity: true)
        let code = cut(text, as: .typed, purpose, receive)
        return code == 0 ? end(purpose, receive) : code
    }

    private func forget() {
        begun.removeAll(keepingCapacity: true)
        if !ends.isEmpty { ends.removeAll(keepingCapacity: true) }
        pieceLength = 0
    }

    /// What is being cut.
    private enum Part {
        case typed, composed
        /// What one character stands for: words may go on behind it.
        case phrase
    }

    private func cut(
        _ text: UnsafeRawBufferPointer, as part: Part, _ purpose: Purpose, _ receive: Receiver
    ) -> Int32 {
        var isComposed = part != .typed
        var place = 0
        while place < text.count {
            if part != .phrase, begun.isEmpty, owed.isEmpty, let end = Self.endOfPlainWord(text, from: place) {
                let code = receive(UnsafeRawBufferPointer(rebasing: text[place..<end]), false)
                if code != 0 { return code }
                place = end
                continue
            }
            let byte = text[place]
            if byte < 0x80 {
                place += 1
                let folded = byte &- 0x41 < 26 ? byte | 0x20 : byte
                if folded &- 0x61 < 26 || folded &- 0x30 < 10 {
                    if pieceLength > 0 {
                        let code = end(purpose, receive)
                        if code != 0 { return code }
                    }
                    begun.append(folded)
                } else if !begun.isEmpty, pieceLength != 2 || !Self.isLineInsideRun(text, at: place - 1) {
                    place += takeSign(text, at: place - 1)
                    let code = end(purpose, receive)
                    if code != 0 { return code }
                }
                continue
            }
            if !isComposed {
                isComposed = true
                let rest = UnsafeRawBufferPointer(rebasing: text[place...])
                if let composed = Self.composed(rest) {
                    var composed = composed
                    return composed.withUTF8 {
                        cut(UnsafeRawBufferPointer($0), as: .composed, purpose, receive)
                    }
                }
            }
            let (value, length) = Self.scalar(text, at: place)
            place += length
            let code = take(value, purpose, receive)
            if code != 0 { return code }
        }
        return 0
    }

    /// Most words are written as they are compared, and need not be copied.
    /// - Returns: nil when no such word of two characters or more begins here.
    private static func endOfPlainWord(_ text: UnsafeRawBufferPointer, from place: Int) -> Int? {
        var end = place
        while end < text.count, text[end] &- 0x61 < 26 || text[end] &- 0x30 < 10 { end += 1 }
        guard end > place + 1 else { return nil }
        return end == text.count || text[end] < 0x80 && text[end] &- 0x41 >= 26 ? end : nil
    }

    /// Whether a line ends there and a text without blanks goes on behind it: mails and documents wrap it inside its words.
    /// Alphabets are left out, because a single letter at the end of a line would no longer be found.
    private static func isLineInsideRun(_ text: UnsafeRawBufferPointer, at place: Int) -> Bool {
        var next = place
        if text[next] == 0x0D { next += 1 }
        guard next + 1 < text.count, text[next] == 0x0A else { return false }
        return text[next + 1] >= 0x80
    }

    /// What belongs to a single letter before it: `C++`, `F#`. Nobody means a word by `i++`.
    /// - Returns: further bytes that were taken.
    private func takeSign(_ text: UnsafeRawBufferPointer, at place: Int) -> Int {
        guard begun.count == 1, pieceLength == 0, begun[0] &- 0x61 < 26 else { return 0 }
        let next = place + 1 < text.count ? text[place + 1] : 0x20
        if begun[0] == UInt8(ascii: "c"), text[place] == UInt8(ascii: "+"), next == UInt8(ascii: "+") {
            begun += [UInt8(ascii: "+"), UInt8(ascii: "+")]
            return 1
        }
        if text[place] == Self.numberSign, (next | 0x20) &- 0x61 >= 26 { begun.append(Self.numberSign) }
        return 0
    }

    /// - Returns: 0 for letters of words, nil for what is neither of a word nor of a run.
    private func length(ofPiecesOf scalar: Unicode.Scalar) -> Int? {
        switch letters.kind(scalar.value) {
        case .letter: 0
        case .hidden, .gap, .phrase: nil
        case .sign: 1
        case .syllable: 2
        case .sound: 3
        }
    }

    private func take(_ value: UInt32, _ purpose: Purpose, _ receive: Receiver) -> Int32 {
        let length: Int
        switch letters.kind(value) {
        case .hidden: return 0
        case .gap: return begun.isEmpty ? 0 : end(purpose, receive)
        case .phrase:
            return letters.form(of: value).withUnsafeBytes { cut($0, as: .phrase, purpose, receive) }
        case .letter: length = 0
        case .syllable: length = 2
        case .sound: length = 3
        case .sign: length = 1
        }
        if !begun.isEmpty, length != pieceLength {
            let code = end(purpose, receive)
            if code != 0 { return code }
        }
        pieceLength = length
        begun += letters.form(of: value)
        if length > 0 { ends.append(begun.count) }
        return 0
    }

    /// Hands on what has begun.
    private func end(_ purpose: Purpose, _ receive: Receiver) -> Int32 {
        guard !begun.isEmpty else { return 0 }
        defer { forget() }
        if !owed.isEmpty {
            for piece in owed {
                let code = piece.withUnsafeBytes { receive($0, false) }
                if code != 0 { return code }
            }
            owed.removeAll(keepingCapacity: true)
        }
        return begun.withUnsafeBytes { bytes in
            guard pieceLength > 0 else { return receive(bytes, false) }
            return purpose == .text ? endText(bytes, receive) : endQuestion(bytes, receive)
        }
    }

    private func piece(_ bytes: UnsafeRawBufferPointer, from first: Int, _ count: Int) -> UnsafeRawBufferPointer {
        let start = first == 0 ? 0 : ends[first - 1]
        return UnsafeRawBufferPointer(rebasing: bytes[start..<ends[first + count - 1]])
    }

    private func endText(_ bytes: UnsafeRawBufferPointer, _ receive: Receiver) -> Int32 {
        for first in ends.indices {
            let left = ends.count - first
            let short = min(max(1, pieceLength - 1), left)
            var code = receive(piece(bytes, from: first, short), false)
            if code == 0, pieceLength > short, left > short {
                code = receive(piece(bytes, from: first, pieceLength), true)
            }
            if code != 0 { return code }
        }
        return 0
    }

    private func endQuestion(_ bytes: UnsafeRawBufferPointer, _ receive: Receiver) -> Int32 {
        let count = max(1, ends.count - pieceLength + 1)
        for first in 0..<count {
            let code = receive(piece(bytes, from: first, min(pieceLength, ends.count)), false)
            if code != 0 { return code }
        }
        for first in count..<max(count, ends.count) {
            owed.append(Array(piece(bytes, from: first, min(max(1, pieceLength - 1), ends.count - first))))
        }
        return 0
    }

    // MARK: characters

    /// What some keyboards and programs write as two characters is one to everybody else.
    /// - Returns: nil when there is nothing to compose.
    private static func composed(_ text: UnsafeRawBufferPointer) -> String? {
        var isNeeded = false
        for place in text.indices where text[place] >= 0xC2 {
            let next = place + 1 < text.count ? text[place + 1] : 0
            let last = place + 2 < text.count ? text[place + 2] : 0
            switch (text[place], next, last) {
            // Old Japanese programs have letters of half the width, and marks behind them.
            case (0xEF, 0xBE, 0x9E...0x9F): return ComposedText.compatible(String(decoding: text, as: UTF8.self))
            // Accents; India and its neighbours; Burmese and Korean letters; Khmer; marks of Japanese voiced sounds.
            case (0xCC, _, _), (0xCD, 0x80...0xAF, _), (0xE0, _, _), (0xE1, 0x80...0x87, _), (0xE1, 0x9E...0x9F, _),
                (0xE3, 0x82, 0x99...0x9A):
                isNeeded = true
            default: break
            }
        }
        return isNeeded ? ComposedText.of(String(decoding: text, as: UTF8.self)) : nil
    }

    /// - Returns: the character at a place, and its bytes; of what is no UTF-8, one byte that separates words.
    private static func scalar(_ text: UnsafeRawBufferPointer, at place: Int) -> (value: UInt32, length: Int) {
        let first = UInt32(text[place])
        let length = first >= 0xF0 ? 4 : first >= 0xE0 ? 3 : 2
        guard first >= 0xC2, place + length <= text.count else { return (0x20, 1) }
        var value = first & (0xFF >> UInt32(length + 1))
        for next in text[place + 1..<place + length] {
            guard next & 0xC0 == 0x80 else { return (0x20, 1) }
            value = value << 6 | UInt32(next & 0x3F)
        }
        return (value, length)
    }
}

extension WordCutter {
    /// The words of a question in its order.
    func words(of question: String) -> [[UInt8]] {
        var question = question
        return question.withUTF8 { bytes in
            var words: [[UInt8]] = []
            _ = cut(UnsafeRawBufferPointer(bytes), for: .question) { word, _ in
                words.append(Array(word))
                return 0
            }
            return words
        }
    }

    /// A word as it was typed, and instead of a run without blanks the pieces that the index has of it.
    func pieces(of text: String) -> [String] {
        if ComposedText.isASCII(text) { return [text] }
        var pieces: [String] = []
        var run: [Unicode.Scalar] = []
        var runLength = 0
        func end() {
            defer { run = [] }
            guard !run.isEmpty else { return }
            let length = runLength == 0 ? run.count : min(runLength, run.count)
            for first in 0...(run.count - length) {
                pieces.append(String(String.UnicodeScalarView(run[first..<first + length])))
            }
        }
        for scalar in spelledOut(text) {
            let length = self.length(ofPiecesOf: scalar)
            if let length, length != runLength {
                end()
                runLength = length
            }
            // What is no letter stays with its word, as the dash of a date does, and ends a run.
            if length == nil, runLength > 0 {
                end()
                runLength = 0
            } else {
                run.append(scalar)
            }
        }
        end()
        return pieces
    }

    /// The characters that are cut.
    private func spelledOut(_ text: String) -> [Unicode.Scalar] {
        var text = text
        let composed = text.withUTF8 { Self.composed(UnsafeRawBufferPointer($0)) } ?? text
        return composed.unicodeScalars.flatMap { scalar in
            letters.kind(scalar.value) == .phrase
                ? Array(String(decoding: letters.form(of: scalar.value), as: UTF8.self).unicodeScalars) : [scalar]
        }
    }
}
