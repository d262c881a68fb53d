/// The normalisation rules embedded in a SentencePiece model, which map byte sequences to their replacements.
///
/// The rules are NFKC as of the model's training, with control characters dropped and all whitespace mapped to spaces.
/// The sequences are the keys of a double-array trie in the darts-clone layout. Its values are offsets into a list of
/// NUL-terminated strings.
struct CharacterMap: Sendable {
    private let units: [UInt32]
    private let replacements: [UInt8]

    /// - Parameter bytes: The trie's length in four bytes, followed by the trie and the strings.
    init?(_ bytes: ArraySlice<UInt8>) {
        let trieByteCount = Int(bytes.littleEndianWord)
        let rest = bytes.dropFirst(4)
        guard trieByteCount >= 4, trieByteCount <= rest.count else { return nil }
        units = (0..<trieByteCount / 4).map { rest.dropFirst(4 * $0).littleEndianWord }
        replacements = Array(rest.dropFirst(trieByteCount))
    }

    /// Calls `body` with each character of the normalised text, until it returns false.
    func forEachScalar(of text: [UInt8], _ body: (Unicode.Scalar) -> Bool) {
        var start = 0
        while start < text.count {
            let bytes: ArraySlice<UInt8>
            if let (replacement, end) = longestRule(in: text, from: start) {
                bytes = replacements.dropFirst(replacement).prefix { $0 != 0 }
                start = end
            } else {
                // The number of leading ones in a UTF-8 lead byte is the character's length.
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
            // The top bit marks a value unit, so a value unit never matches an input byte.
            guard node < units.count, units[node] & 0x8000_00ff == UInt32(text[index]) else { break }
            let endsKey = units[node] & 0x100 != 0
            node ^= CharacterMap.offset(units[node])
            if endsKey, node < units.count { found = (Int(units[node] & 0x7fff_ffff), index + 1) }
        }
        return found
    }

    /// Returns the relative offset of a unit's children. If bit 9 is set, the offset is in multiples of 256.
    private static func offset(_ unit: UInt32) -> Int { Int(unit >> 10) << (unit & 0x200 == 0 ? 0 : 8) }
}

extension ArraySlice<UInt8> {
    /// The first four bytes as a little-endian integer.
    var littleEndianWord: UInt32 { prefix(4).reversed().reduce(0) { $0 << 8 | UInt32($1) } }
}
