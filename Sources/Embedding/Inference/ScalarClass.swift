/// How BERT's tokeniser treats a character: it is dropped, ends a word, forms its own word, or is part of a word.
///
/// The rules are those of the tokeniser that the model was trained with, and do not depend on the locale. The tests
/// compare the two for every Unicode character.
enum ScalarClass {
    /// Control and format characters, NUL, the replacement character.
    case ignored
    case space
    /// Forms a word of its own.
    case punctuation
    /// Forms a word of its own, because Chinese text has no spaces between words.
    case ideograph
    /// An accent. It is dropped, but unlike an ignored character it takes part in canonical ordering.
    case mark
    case letter

    /// The reference tokeniser uses Unicode 8 tables, so any later character counts as a letter. This also keeps the
    /// token IDs stable when Swift's own Unicode tables are updated.
    private static let tableVersion = 8

    static func of(_ scalar: Unicode.Scalar) -> ScalarClass {
        let value = scalar.value
        if value < 0x80 { return ascii(UInt8(truncatingIfNeeded: value)) }
        if value == 0xfffd { return .ignored }
        if isIdeograph(value) { return .ideograph }
        let properties = scalar.properties
        guard let age = properties.age, age.major <= tableVersion else { return .letter }
        if let original = reclassified(value) { return original }
        switch properties.generalCategory {
        case .control, .format, .privateUse, .surrogate:
            return .ignored
        case .connectorPunctuation, .dashPunctuation, .openPunctuation, .closePunctuation, .initialPunctuation,
            .finalPunctuation, .otherPunctuation:
            return .punctuation
        case .spaceSeparator, .lineSeparator, .paragraphSeparator:
            return .space
        case .nonspacingMark:
            return .mark
        default:
            return .letter
        }
    }

    /// Returns the Unicode 8 class of a character that a later Unicode version reclassified.
    private static func reclassified(_ value: UInt32) -> ScalarClass? {
        switch value {
        case 0x166d, 0x111c9: .punctuation
        case 0x1734, 0x1171e: .mark
        case 0x1885, 0x1886, 0xa9bd: .letter
        default: nil
        }
    }

    private static func ascii(_ byte: UInt8) -> ScalarClass {
        switch byte {
        case 0x09, 0x0a, 0x0d, 0x20: .space
        case 0x00...0x1f, 0x7f: .ignored
        case 0x30...0x39, 0x41...0x5a, 0x61...0x7a: .letter
        default: .punctuation
        }
    }

    /// Whether the character is in a CJK ideograph block; kana and Hangul are not. U+2B820 to U+2B91F are left out to
    /// match the reference tokeniser.
    private static func isIdeograph(_ value: UInt32) -> Bool {
        switch value {
        case 0x4e00...0x9fff, 0x3400...0x4dbf, 0xf900...0xfaff, 0x20000...0x2a6df, 0x2a700...0x2b73f,
            0x2b740...0x2b81f, 0x2b920...0x2ceaf, 0x2f800...0x2fa1f:
            true
        default: false
        }
    }
}
