/// Compresses a small command into an LZ4 block whose matches may refer to `EntryDictionary`. liblz4 decompresses it.
///
/// liblz4's own encoders are a poor fit: the fast mode indexes only a twelfth of a dictionary, and the high-compression
/// mode needs 256 KB of state per call. This encoder builds an immutable index once, which any thread can use. The
/// format is described in `doc/lz4_Block_format.md` in the LZ4 sources. liblz4 decodes each block before it is
/// proposed, because an unreadable entry would stop every node.
struct DictionaryEncoder {
    /// The largest input for which the whole dictionary stays within the maximum match distance. Larger inputs compress
    /// well without a dictionary.
    static let inputBytesMax = 2_048

    private static let matchBytesMin = 4
    /// A block must end with this many literals, and no match may start in its last `matchMarginBytes`.
    private static let lastLiteralBytes = 5
    private static let matchMarginBytes = 12
    /// The search step grows by one after this many positions without a match, because vectors and ids do not compress.
    private static let missesPerSkip = 24

    /// The index of the dictionary. It lives as long as the process, so its memory is not reference counted.
    private struct Index: @unchecked Sendable {
        // Sendable: the memory is never written after initialization.

        /// Hash tables from the first 4, 6 or 8 bytes of a sequence to its last offset in the dictionary. Longer keys
        /// find longer matches.
        let short = DictionaryEncoder.offsets(keyBytes: 4)
        let middle = DictionaryEncoder.offsets(keyBytes: 6)
        let long = DictionaryEncoder.offsets(keyBytes: 8)
        /// One bit for each hash of 4 bytes that the dictionary contains. Most positions have no match, and this
        /// small set shows it without three cache misses in the tables and three in the dictionary.
        let present: UnsafeMutableBufferPointer<UInt8>

        init() {
            let present = UnsafeMutableBufferPointer<UInt8>.allocate(capacity: 1 << (presentBits - 3))
            present.initialize(repeating: 0)
            DictionaryEncoder.forEachWord { word, _ in
                let bit = DictionaryEncoder.slot(of: word, keyBytes: 4, bits: presentBits)
                present[bit >> 3] |= 1 << (bit & 7)
            }
            self.present = present
        }

        func mayContain(_ word: UInt64) -> Bool {
            let bit = DictionaryEncoder.slot(of: word, keyBytes: 4, bits: presentBits)
            return present[bit >> 3] & 1 << (bit & 7) != 0
        }
    }

    private static let sharedIndex = Index()
    private static let presentBits = 17
    private static let indexBits = 15
    private static let ownIndexBits = 9

    private struct Match {
        var distance = 0
        var length = 0
    }

    private let input: UnsafeRawBufferPointer
    private let dictionary: UnsafeRawBufferPointer
    private let index = sharedIndex
    /// A hash table like `Index.short` for the input processed so far.
    private var ownIndex = [UInt16](repeating: 0, count: 1 << ownIndexBits)

    /// Appends the compressed form of `raw`, which must be at most `inputBytesMax` bytes, to `output`.
    static func encode(_ raw: [UInt8], onto output: inout [UInt8]) {
        precondition(raw.count <= inputBytesMax, "the input is too large for dictionary compression")
        raw.withUnsafeBytes { input in
            EntryDictionary.bytes.withUnsafeBytes { dictionary in
                var encoder = DictionaryEncoder(input: input, dictionary: dictionary)
                encoder.encode(onto: &output)
            }
        }
    }

    private mutating func encode(onto output: inout [UInt8]) {
        let positionMax = input.count - Self.matchMarginBytes
        var written = 0
        var position = 0
        while position <= positionMax {
            var match = bestMatch(at: position)
            guard match.length >= Self.matchBytesMin else {
                position += 1 + (position - written) / Self.missesPerSkip
                continue
            }
            // Lazy matching: emit one more literal if a longer match starts at the next byte.
            while position < positionMax, case let next = bestMatch(at: position + 1), next.length > match.length {
                match = next
                position += 1
            }
            while position > written, byte(at: position - 1 - match.distance) == input[position - 1] {
                position -= 1
                match.length += 1
            }
            append(literals: written..<position, match, to: &output)
            position += match.length
            written = position
        }
        append(literals: written..<input.count, nil, to: &output)
    }

    /// Returns the input byte at `position`. A negative position counts back from the end of the dictionary.
    private func byte(at position: Int) -> UInt8? {
        if position >= 0 { return input[position] }
        return -position <= dictionary.count ? dictionary[dictionary.count + position] : nil
    }

    private mutating func bestMatch(at position: Int) -> Match {
        let word = input.loadUnaligned(fromByteOffset: position, as: UInt64.self).littleEndian
        let ownSlot = Self.slot(of: word, keyBytes: 4, bits: Self.ownIndexBits)
        let earlier = Int(exchange(&ownIndex[ownSlot], with: UInt16(position)))
        var best = Match()
        if earlier < position {
            best = Match(distance: position - earlier, length: length(at: position, in: input, earlier))
        }
        guard index.mayContain(word) else { return best }
        func consider(_ offsets: UnsafeBufferPointer<UInt16>, keyBytes: Int) -> Bool {
            let start = Int(offsets[Self.slot(of: word, keyBytes: keyBytes, bits: Self.indexBits)])
            let length = length(at: position, in: dictionary, start)
            if length > best.length { best = Match(distance: position + dictionary.count - start, length: length) }
            return length >= keyBytes
        }
        _ =
            consider(index.long, keyBytes: 8) || consider(index.middle, keyBytes: 6)
            || consider(index.short, keyBytes: 4)
        return best
    }

    private func length(at position: Int, in source: UnsafeRawBufferPointer, _ start: Int) -> Int {
        let lengthMax = min(input.count - Self.lastLiteralBytes - position, source.count - start)
        var length = 0
        while length + 8 <= lengthMax {
            let difference =
                input.loadUnaligned(fromByteOffset: position + length, as: UInt64.self)
                ^ source.loadUnaligned(fromByteOffset: start + length, as: UInt64.self)
            if difference != 0 { return length + difference.littleEndian.trailingZeroBitCount / 8 }
            length += 8
        }
        while length < lengthMax, input[position + length] == source[start + length] { length += 1 }
        return length
    }

    /// Appends one LZ4 sequence. The token's two nibbles hold the literal and match lengths. Lengths of 15 or more
    /// continue in extra bytes.
    private func append(literals: Range<Int>, _ match: Match?, to output: inout [UInt8]) {
        func appendRest(of length: Int) {
            guard length >= 15 else { return }
            output += repeatElement(255, count: (length - 15) / 255)
            output.append(UInt8((length - 15) % 255))
        }
        let matchLength = match.map { $0.length - Self.matchBytesMin } ?? 0
        output.append(UInt8(min(literals.count, 15) << 4 | min(matchLength, 15)))
        appendRest(of: literals.count)
        output += UnsafeRawBufferPointer(rebasing: input[literals])
        guard let match else { return }
        output.append(UInt8(match.distance & 0xFF))
        output.append(UInt8(match.distance >> 8))
        appendRest(of: matchLength)
    }

    @inline(__always)
    private static func slot(of word: UInt64, keyBytes: Int, bits: Int) -> Int {
        Int(truncatingIfNeeded: ((word &<< (64 - 8 * keyBytes)) &* 0x9E37_79B9_7F4A_7C15) &>> (64 - bits))
    }

    private static func offsets(keyBytes: Int) -> UnsafeBufferPointer<UInt16> {
        let offsets = UnsafeMutableBufferPointer<UInt16>.allocate(capacity: 1 << indexBits)
        offsets.initialize(repeating: 0)
        forEachWord { word, offset in offsets[slot(of: word, keyBytes: keyBytes, bits: indexBits)] = UInt16(offset) }
        return UnsafeBufferPointer(offsets)
    }

    /// Calls `body` with the 8 bytes at each offset of the dictionary.
    private static func forEachWord(_ body: (_ word: UInt64, _ offset: Int) -> Void) {
        EntryDictionary.bytes.withUnsafeBytes { dictionary in
            for offset in 0...dictionary.count - 8 {
                body(dictionary.loadUnaligned(fromByteOffset: offset, as: UInt64.self).littleEndian, offset)
            }
        }
    }
}
