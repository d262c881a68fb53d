import Foundation
import Synchronization

/// What each character is to the text index, and the form in which it is compared.
///
/// Accents, the width of a letter and ligatures make no difference, because those who search have other keyboards than
/// those who wrote. Apply depends on these rules (`forget` by a pattern), and nodes may be built with different
/// versions of Unicode, so characters younger than the oldest version stand for themselves. The rules must never change
/// for an index that exists; a change needs a new index (`Schema`).
struct LetterTable {
    enum Kind: UInt8 {
        /// Ends a word.
        case gap
        /// Shows nothing, or belongs to the letter before it: passed over.
        case hidden
        /// It belongs to a script that sets blanks between its words.
        case letter
        /// It belongs to a script without blanks, whose words have one character or more: Chinese, Japanese, Korean.
        case syllable
        /// The same with an alphabet: Thai, Lao, Khmer, Burmese.
        case sound
        /// A word of its own, such as an emoji.
        case sign
        /// Stands for several characters, which are cut in its place: `㎏`, `ﬁ`.
        case phrase
    }
    /// The characters that share all but their last eight bits.
    private struct Block {
        var kinds: [Kind] = []
        /// Where the compared form of each ends in `bytes`.
        var ends: [UInt16] = []
        var bytes: [UInt8] = []
    }

    private static let blockBits = 8
    /// All instances share these: most texts have characters of a few blocks, and each takes a moment to make.
    private static let made = Mutex<[Int: Block]>([:])
    private var blocks: [Block?] = Array(repeating: nil, count: 0x110000 >> blockBits)

    mutating func kind(_ value: UInt32) -> Kind {
        let number = Int(value) >> Self.blockBits
        guard number < blocks.count else { return .gap }
        if blocks[number] == nil { blocks[number] = Self.block(number) }
        return blocks[number]?.kinds[Int(value) & 0xFF] ?? .gap
    }

    /// - Parameter value: its kind was asked for before.
    func form(of value: UInt32) -> ArraySlice<UInt8> {
        guard let block = blocks[Int(value) >> Self.blockBits] else { return [] }
        let place = Int(value) & 0xFF
        return block.bytes[Int(place == 0 ? 0 : block.ends[place - 1])..<Int(block.ends[place])]
    }

    private static func block(_ number: Int) -> Block {
        if let known = made.withLock({ $0[number] }) { return known }
        var block = Block()
        for value in UInt32(number) << blockBits..<UInt32(number + 1) << blockBits {
            let (kind, form) = Unicode.Scalar(value).map(rule) ?? (.gap, "")
            block.kinds.append(kind)
            block.bytes += form.utf8
            block.ends.append(UInt16(block.bytes.count))
        }
        made.withLock { $0[number] = block }
        return block
    }

    // MARK: the rules

    /// What Unicode says about characters that were there by then does not change.
    private static let knownVersion: Unicode.Version = (15, 0)
    static func rule(_ scalar: Unicode.Scalar) -> (kind: Kind, form: String) {
        let own = String(scalar)
        guard let age = scalar.properties.age, age <= knownVersion else { return (.letter, own) }
        switch scalar.value {
        // Most of all letters, and nothing is to be found out about them.
        case 0x3400...0x4DBF, 0x4E00...0x9FFF, 0xAC00...0xD7A3: return (.syllable, own)
        default: break
        }
        if isHidden(scalar) { return (.hidden, "") }
        if isSign(scalar.value) { return (.sign, own) }
        if let phrase = phrase(scalar) { return (.phrase, phrase) }
        guard isOfWord(scalar) else { return (.gap, "") }
        var form = compared(own)
        if form.isEmpty || !form.unicodeScalars.allSatisfy(isOfWord) { form = own.lowercased() }
        return (kind(form.unicodeScalars.first ?? scalar), form)
    }

    /// What a character stands for that is written as one to save room.
    private static func phrase(_ scalar: Unicode.Scalar) -> String? {
        let isOfWord = isOfWord(scalar)
        switch scalar.value {
        // Trade and service marks are behind a name, and no part of it.
        case 0x2120, 0x2122: return nil
        case 0x2100...0x214F, 0x3200...0x33FF: break
        default: if !isOfWord { return nil }
        }
        let text = String(scalar).precomposedStringWithCompatibilityMapping
        guard text.unicodeScalars.contains(where: Self.isOfWord), !isOfWord || text.unicodeScalars.count > 1 else {
            return nil
        }
        // *3½* is no 31, and *№5* no *no5*.
        let isApart =
            scalar.properties.generalCategory == .otherNumber || !isOfWord && (0x2100...0x214F).contains(scalar.value)
        return isApart ? " \(text) " : text
    }

    private static func isOfWord(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar.properties.generalCategory {
        case .uppercaseLetter, .lowercaseLetter, .titlecaseLetter, .modifierLetter, .otherLetter, .decimalNumber,
            .letterNumber, .otherNumber, .privateUse, .nonspacingMark, .spacingMark, .enclosingMark:
            true
        default: false
        }
    }

    private static func kind(_ scalar: Unicode.Scalar) -> Kind {
        if scalar.properties.generalCategory == .decimalNumber { return .letter }
        switch scalar.value {
        case 0x2E80...0x303F, 0x3040...0x318F, 0x31A0...0x31FF, 0x3400...0x4DBF, 0x4E00...0xA4CF, 0xA960...0xA97F,
            0xAC00...0xD7FF, 0xF900...0xFAFF, 0x1100...0x11FF, 0x1B000...0x1B16F, 0x20000...0x3FFFF:
            return .syllable
        case 0x0E00...0x0EFF, 0x1000...0x109F, 0x1780...0x17FF, 0x1950...0x19DF, 0x1A20...0x1AAF, 0x1B00...0x1B7F,
            0xA980...0xA9FF, 0xAA60...0xAADF:
            return .sound
        default: return .letter
        }
    }

    /// Emoji and other pictures, without the colours of their skin.
    static func isSign(_ value: UInt32) -> Bool {
        switch value {
        case 0x2300...0x23FF, 0x25A0...0x27BF, 0x2B00...0x2BFF, 0x1F000...0x1FAFF: true
        default: false
        }
    }

    /// What shows nothing, the number of a footnote, the line that stretches Arabic words, accents and the points of Hebrew
    /// and Arabic, which most people leave out.
    private static func isHidden(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar.value {
        case 0x00AD, 0x034F, 0x061C, 0x180E, 0x200B...0x200F, 0x202A...0x202E, 0x2060...0x2064, 0x2066...0x2069,
            0xFE00...0xFE0F, 0xFEFF, 0x1F3FB...0x1F3FF, 0xE0100...0xE01EF, 0xB2...0xB3, 0xB9, 0x2070...0x207F:
            true
        case 0x0300...0x036F, 0x0483...0x0487, 0x0591...0x05BD, 0x05BF, 0x05C1...0x05C2, 0x05C4...0x05C5, 0x05C7,
            0x0610...0x061A, 0x0640, 0x064B...0x065F, 0x0670, 0x06D6...0x06DC, 0x06DF...0x06E4, 0x06E7...0x06E8,
            0x06EA...0x06ED, 0x1AB0...0x1AFF, 0x1DC0...0x1DFF, 0x20D0...0x20F0, 0xFE20...0xFE2F:
            true
        default: false
        }
    }

    private static func compared(_ own: String) -> String {
        let plain = own.precomposedStringWithCompatibilityMapping.lowercased()
        guard let first = plain.unicodeScalars.first else { return own }
        if first.properties.generalCategory == .decimalNumber, let digit = first.properties.numericValue,
            plain.unicodeScalars.count == 1
        {
            return String(Int(digit))
        }
        // Composed letters of these scripts are another letter with an accent; those of the others are themselves.
        switch first.value {
        case 0x0000...0x03FF, 0x0590...0x08FF, 0x1E00...0x1FFF, 0x2C60...0x2C7F, 0xA720...0xA7FF, 0xAB30...0xAB6F:
            let bare = plain.decomposedStringWithCompatibilityMapping.unicodeScalars.filter { !isHidden($0) }
            return bare.map { lookalikes[$0] ?? String($0) }.joined()
        default: return plain.unicodeScalars.map { lookalikes[$0] ?? String($0) }.joined()
        }
    }

    /// Letters that many type as others, and that Unicode keeps apart.
    private static let lookalikes: [Unicode.Scalar: String] = [
        "ß": "ss", "æ": "ae", "œ": "oe", "ø": "o", "đ": "d", "ð": "d", "ł": "l", "ħ": "h", "ı": "i", "ŧ": "t",
        "ς": "σ", "ё": "е", "\u{0649}": "\u{064A}", "\u{06CC}": "\u{064A}", "\u{06A9}": "\u{0643}",
    ]
}
