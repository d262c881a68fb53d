/// The hashed words of a title, for counting how many of them another text contains.
///
/// A word is a case-insensitive run of letters and digits, or a character bigram in scripts without spaces. Matching
/// does not allocate, because it runs whenever a memory is stored.
struct TitleWords {
    /// The distinct hashes in order of appearance. A title has at most 512 characters, and its first 64 words are
    /// enough.
    private var hashes: [UInt64] = []

    init(_ title: String) {
        var title = title
        var collected: [UInt64] = []
        title.withUTF8 { bytes in
            TitleWords.forEachWord(UnsafeRawBufferPointer(bytes)) { hash in
                if collected.count < 64 && !collected.contains(hash) { collected.append(hash) }
            }
        }
        hashes = collected
    }

    func sharedCount(with title: UnsafeRawBufferPointer) -> Int {
        var seen: UInt64 = 0
        TitleWords.forEachWord(title) { hash in
            if let position = hashes.firstIndex(of: hash) { seen |= 1 << UInt64(position) }
        }
        return seen.nonzeroBitCount
    }

    func sharedCount(with text: String) -> Int {
        var text = text
        return text.withUTF8 { sharedCount(with: UnsafeRawBufferPointer($0)) }
    }

    /// The lowercase mapping for Latin, Greek and Cyrillic, indexed by code point.
    private static let lowercaseMap: [UInt32] = (0..<0x530 as Range<UInt32>).map {
        Unicode.Scalar($0)?.properties.lowercaseMapping.unicodeScalars.first?.value ?? $0
    }

    /// Calls `body` with the FNV-1a hash of each word.
    private static func forEachWord(_ bytes: UnsafeRawBufferPointer, _ body: (UInt64) -> Void) {
        let start: UInt64 = 0xCBF2_9CE4_8422_2325
        var hash = start
        var before = UInt32(0)
        var decoder = UTF8()
        var rest = bytes.makeIterator()
        while case .scalarValue(let scalar) = decoder.decode(&rest) {
            var letter = UInt32(0)
            var paired = UInt32(0)
            switch scalar.value {
            case 0x61...0x7A, 0x30...0x39: letter = scalar.value
            case 0x41...0x5A: letter = scalar.value | 0x20
            case 0..<0xC0, 0x2000..<0x2070, 0x3000..<0x3040: break
            case 0xC0..<0x530: letter = lowercaseMap[Int(scalar.value)]
            case 0x0E00..<0x0F00, 0x3040..<0xD7B0: paired = scalar.value
            default: letter = scalar.value
            }
            if letter != 0 {
                hash = (hash ^ UInt64(letter)) &* 0x100_0000_01B3
            } else if hash != start {
                body(exchange(&hash, with: start))
            }
            if paired != 0, before != 0 { body(UInt64(before) << 32 | UInt64(paired)) }
            before = paired
        }
        if hash != start { body(hash) }
    }
}
