/// Receives the words of a text one at a time.
protocol WordSink {
    mutating func accept(_ word: [Unicode.Scalar])
}

/// Splits text into the words that WordPiece looks up: lower case, without accents or control characters, and with
/// punctuation as separate words.
///
/// To bound its cost, the splitter reads and normalises one character at a time, and keeps only enough of a word to
/// know that it is too long.
struct WordSplitter {
    private var word: [Unicode.Scalar] = []
    /// The combining class of each character in `word`. The characters from `reorderableFrom` on are combining marks,
    /// which canonical ordering sorts by class.
    private var classes: [UInt8] = []
    private var reorderableFrom = 0

    init() {
        word.reserveCapacity(WordPiece.wordLengthMax + 1)
        classes.reserveCapacity(WordPiece.wordLengthMax + 1)
    }

    /// Consumes one character, and passes any word that it completes to `sink`.
    mutating func take(_ scalar: Unicode.Scalar, into sink: inout some WordSink) {
        switch ScalarClass.of(scalar) {
        case .ignored:
            break
        case .space:
            finish(into: &sink)
        case .ideograph:
            finish(into: &sink)
            fold(scalar, into: &sink)
            finish(into: &sink)
        case .punctuation where scalar.isASCII:
            finish(into: &sink)
            append(scalar, combiningClass: 0)
            finish(into: &sink)
        case .letter where scalar.isASCII:
            append(WordSplitter.lowercased(scalar), combiningClass: 0)
        case .punctuation, .letter, .mark:
            fold(scalar, into: &sink)
        }
    }

    /// Ends the current word, if there is one.
    mutating func finish(into sink: inout some WordSink) {
        guard !word.isEmpty else { return }
        sink.accept(word)
        word.removeAll(keepingCapacity: true)
        classes.removeAll(keepingCapacity: true)
        reorderableFrom = 0
    }

    /// Decomposes a character and classifies each part. For example, U+2260 is an equals sign (punctuation) plus a
    /// stroke.
    private mutating func fold(_ scalar: Unicode.Scalar, into sink: inout some WordSink) {
        CanonicalDecomposition.shared.forEachPart(of: scalar) { part in
            let properties = part.properties
            let combiningClass = properties.canonicalCombiningClass.rawValue
            switch ScalarClass.of(part) {
            case .mark:
                // The mark is dropped, but one of class 0 still blocks reordering.
                if combiningClass == 0 { reorderableFrom = word.count }
            case .punctuation:
                finish(into: &sink)
                append(part, combiningClass: 0)
                finish(into: &sink)
            case .ignored, .space, .ideograph, .letter:
                guard properties.changesWhenLowercased else { return append(part, combiningClass: combiningClass) }
                for lower in properties.lowercaseMapping.unicodeScalars {
                    append(lower, combiningClass: combiningClass)
                }
            }
        }
    }

    private mutating func append(_ scalar: Unicode.Scalar, combiningClass: UInt8) {
        guard word.count <= WordPiece.wordLengthMax else { return }
        guard combiningClass > 0 else {
            word.append(scalar)
            classes.append(0)
            reorderableFrom = word.count
            return
        }
        var index = word.count
        while index > reorderableFrom && classes[index - 1] > combiningClass { index -= 1 }
        word.insert(scalar, at: index)
        classes.insert(combiningClass, at: index)
    }

    private static func lowercased(_ scalar: Unicode.Scalar) -> Unicode.Scalar {
        guard (0x41...0x5a).contains(scalar.value) else { return scalar }
        return Unicode.Scalar(UInt8(truncatingIfNeeded: scalar.value) | 0x20)
    }
}
