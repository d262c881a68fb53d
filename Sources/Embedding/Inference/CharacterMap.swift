/// The normalisation that a SentencePiece model brings along: runs of bytes, and what replaces each.
///
/// It is NFKC as of the day of training, with controls dropped and all kinds of white space made blanks. The runs are
/// the keys of a double-array trie in the layout of darts-clone; its values point into a list of strings that end in 0.
struct CharacterMap: Sendable {
    private let units: [UInt32]
    private let replacements: [UInt8]

    /// - Parameter bytes: the length of the trie in four bytes, the trie, the strings.
    init?(_ bytes: ArraySlice<UInt8>) {
        let trieByteCount = Int(bytes.littleEndianWord)
        let rest = bytes.dropFirst(4)
        guard trieByteCount >= 4, trieByteCount <= rest.count else { return nil }
        units = (0..<trieByteCount / 4).map { rest.dropFirst(4 * $0).littleEndianWord }
        replacements = Array(rest.dropFirst(trieByteCount))
    }

    /// Hands out the characters of the normalised text for as long as `body` returns true.
    func forEachScalar(of text: [UInt8], _ body: (Unicode.Scalar) -> Bool) {
        var start = 0
        while start < text.count {
            let bytes: ArraySlice<UInt8>
            if let (replacement, end) = longestRule(in: text, from: start) {
                bytes = replacements.dropFirst(replacement).prefix { $0 != 0 }
                start = end
            } else {
                // The first byte of a character says by its leading ones how many it has.
                bytes = text[start...].prefix(max(1, (~text[start]).leadingZeroBitCount))
                start += bytes.count
            }
            guard String(decoding: bytes, as: UTF8.self).unicodeScalars.allSatisfy(body) else { return }
        }
    }

    private func longestRule(in text: [UInt8], from start: Int) -> (replacement: Int, end: Int)? {
        var found: (replacement: Int, end: Int)?
        var node = CharacterMap.offset(units[0])
        for index in start..<text.count {
            node ^= Int(text[index])
            // The top bit marks a value, so no byte equals the label of one.
            guard node < units.count, units[node] & 0x8000_00ff == UInt32(text[index]) else { break }
            let endsKey = units[node] & 0x100 != 0
            node ^= CharacterMap.offset(units[node])
            if endsKey, node < units.count { found = (Int(units[node] & 0x7fff_ffff), index + 1) }
        }
        return found
    }

    /// Where the children of a unit are, relative to it. Bit 9 says that the offset counts in steps of 256.
    private static func offset(_ unit: UInt32) -> Int { Int(unit >> 10) << (unit & 0x200 == 0 ? 0 : 8) }
}

extension ArraySlice<UInt8> {
    /// The first four bytes as a number, the lowest first.
    var littleEndianWord: UInt32 { prefix(4).reversed().reduce(0) { $0 << 8 | UInt32($1) } }
}
