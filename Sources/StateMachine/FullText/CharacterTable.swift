import Foundation
import Synchronization

/// Classifies characters for the full-text tokenizer and gives their normalized forms.
///
/// Accents, character width and ligatures are folded, because searchers and authors use different keyboards. Apply
/// depends on these rules (`forget` by pattern) and nodes may be built with different Unicode versions, so characters
/// newer than the oldest supported version map to themselves. The rules must never change for an existing index; a
/// change requires a new index (`Schema`).
package struct CharacterTable {
    enum Kind: UInt8 {
        /// Ends a token.
        case separator
        /// Invisible, or a mark that modifies the preceding letter. It is skipped.
        case ignored
        /// A character of a script that separates words with spaces.
        case letter
        /// A character of a script without spaces in which one character can be a word: Chinese, Japanese, Korean.
        case syllable
        /// A character of an alphabetic script without spaces: Thai, Lao, Khmer, Burmese.
        case unspacedLetter
        /// A token by itself, such as an emoji.
        case symbol
        /// Expands to several characters, which are tokenized in its place: `㎏`, `ﬁ`.
        case expansion
    }
    /// The entries for 256 consecutive code points.
    private struct Block {
        var kinds: [Kind] = []
        /// The end offset in `bytes` of each character's normalized form.
        var ends: [UInt16] = []
        var bytes: [UInt8] = []
    }

    private static let blockBits = 8
    /// A cache shared by all instances. Blocks are built on demand, because building one is slow and most texts need
    /// only a few.
    private static let sharedBlocks = Mutex<[Int: Block]>([:])
    private var blocks: [Block?] = Array(repeating: nil, count: 0x110000 >> blockBits)

    mutating func kind(_ value: UInt32) -> Kind {
        let number = Int(value) >> Self.blockBits
        guard number < blocks.count else { return .separator }
        if blocks[number] == nil { blocks[number] = Self.block(number) }
        return blocks[number]?.kinds[Int(value) & 0xFF] ?? .separator
    }

    /// Returns a character's normalized form. `kind(_:)` must have been called for it first, to load its block.
    func form(of value: UInt32) -> ArraySlice<UInt8> {
        guard let block = blocks[Int(value) >> Self.blockBits] else { return [] }
        let offset = Int(value) & 0xFF
        return block.bytes[Int(offset == 0 ? 0 : block.ends[offset - 1])..<Int(block.ends[offset])]
    }

    private static func block(_ number: Int) -> Block {
        if let known = sharedBlocks.withLock({ $0[number] }) { return known }
        var block = Block()
        for value in UInt32(number) << blockBits..<UInt32(number + 1) << blockBits {
            let (kind, form) = Unicode.Scalar(value).map(rule) ?? (.separator, "")
            block.kinds.append(kind)
            block.bytes += form.utf8
            block.ends.append(UInt16(block.bytes.count))
        }
        sharedBlocks.withLock { $0[number] = block }
        return block
    }

    // MARK: the rules

    /// The oldest supported Unicode version. The properties of characters assigned by then are stable.
    private static let knownVersion: Unicode.Version = (15, 0)
    static func rule(_ scalar: Unicode.Scalar) -> (kind: Kind, form: String) {
        let own = String(scalar)
        guard let age = scalar.properties.age, age <= knownVersion else { return (.letter, own) }
        switch scalar.value {
        // Fast path for CJK ideographs and Hangul syllables, which are the majority of all letters and need no
        // normalization.
        case 0x3400...0x4DBF, 0x4E00...0x9FFF, 0xAC00...0xD7A3: return (.syllable, own)
        default: break
        }
        if isIgnored(scalar) { return (.ignored, "") }
        if isSymbol(scalar.value) { return (.symbol, own) }
        if let phrase = expansion(scalar) { return (.expansion, phrase) }
        guard isOfWord(scalar) else { return (.separator, "") }
        var form = normalized(own)
        if form.isEmpty || !form.unicodeScalars.allSatisfy(isOfWord) { form = own.lowercased() }
        return (kind(form.unicodeScalars.first ?? scalar), form)
    }

    /// Returns the expansion of a character that abbreviates several characters, or nil for any other character.
    private static func expansion(_ scalar: Unicode.Scalar) -> String? {
        let isOfWord = isOfWord(scalar)
        switch scalar.value {
        // Trademark and service mark signs follow a name but are not part of it.
        case 0x2120, 0x2122: return nil
        case 0x2100...0x214F, 0x3200...0x33FF: break
        default: if !isOfWord { return nil }
        }
        let text = String(scalar).precomposedStringWithCompatibilityMapping
        guard text.unicodeScalars.contains(where: Self.isOfWord), !isOfWord || text.unicodeScalars.count > 1 else {
            return nil
        }
        // Pad with spaces, so that *3½* does not become *31* and *№5* does not become *no5*.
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
            return .unspacedLetter
        default: return .letter
        }
    }

    /// Whether the code point is an emoji or another pictograph. Skin tone modifiers are in these ranges, but `rule`
    /// skips them first.
    package static func isSymbol(_ value: UInt32) -> Bool {
        switch value {
        case 0x2300...0x23FF, 0x25A0...0x27BF, 0x2B00...0x2BFF, 0x1F000...0x1FAFF: true
        default: false
        }
    }

    /// Whether the tokenizer skips this scalar: invisible characters, superscripts (footnote numbers), the Arabic
    /// tatweel, accents, and the Hebrew and Arabic vowel points that most writers omit.
    private static func isIgnored(_ scalar: Unicode.Scalar) -> Bool {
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

    private static func normalized(_ own: String) -> String {
        let plain = own.precomposedStringWithCompatibilityMapping.lowercased()
        guard let first = plain.unicodeScalars.first else { return own }
        if first.properties.generalCategory == .decimalNumber, let digit = first.properties.numericValue,
            plain.unicodeScalars.count == 1
        {
            return String(Int(digit))
        }
        // In these scripts a precomposed letter is a base letter with an accent, which is removed. In other scripts it
        // is a distinct letter.
        switch first.value {
        case 0x0000...0x03FF, 0x0590...0x08FF, 0x1E00...0x1FFF, 0x2C60...0x2C7F, 0xA720...0xA7FF, 0xAB30...0xAB6F:
            let bare = plain.decomposedStringWithCompatibilityMapping.unicodeScalars.filter { !isIgnored($0) }
            return bare.map { lookalikes[$0] ?? String($0) }.joined()
        default: return plain.unicodeScalars.map { lookalikes[$0] ?? String($0) }.joined()
        }
    }

    /// Letters that are commonly typed as other letters, but that Unicode normalization does not fold.
    private static let lookalikes: [Unicode.Scalar: String] = [
        "ß": "ss", "æ": "ae", "œ": "oe", "ø": "o", "đ": "d", "ð": "d", "ł": "l", "ħ": "h", "ı": "i", "ŧ": "t",
        "ς": "σ", "ё": "е", "\u{0649}": "\u{064A}", "\u{06CC}": "\u{064A}", "\u{06A9}": "\u{0643}",
    ]
}
