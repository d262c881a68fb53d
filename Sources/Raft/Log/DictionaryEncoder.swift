/// Writes a small command as an LZ4 block whose matches may lie in `EntryDictionary`. liblz4 reads it back.
///
/// liblz4 could write it too. But its fast mode indexes a twelfth of a dictionary, and its thorough mode needs 256 KB of
/// state for each call. Here the index is made once and never changes, so any thread may use it.
/// The format is that of `doc/lz4_Block_format.md` in LZ4's sources.
struct DictionaryEncoder {
    /// With the dictionary before it, all of an input this large is within the reach of a match. Larger ones find enough
    /// in themselves.
    static let inputBytesMax = 2_048

    private static let matchBytesMin = 4
    /// A block ends with so many literals, and no match begins in its last `matchMarginBytes`.
    private static let lastLiteralBytes = 5
    private static let matchMarginBytes = 12
    /// After so many places without a match, one more is skipped each time: vectors and ids have none.
    private static let missesPerSkip = 24

    /// The last place in the dictionary of what begins with the same bytes. The longer key finds the longer match.
    private static let indexes = (short: index(keyBytes: 4), middle: index(keyBytes: 6), long: index(keyBytes: 8))
    private static let indexBits = 15
    private static let ownIndexBits = 9

    private struct Match {
        var distance = 0
        var length = 0
    }

    private let input: UnsafeRawBufferPointer
    private let dictionary: UnsafeRawBufferPointer
    /// As `indexes`, for the input so far.
    private var ownIndex = [UInt16](repeating: 0, count: 1 << ownIndexBits)

    /// - Parameter raw: at most `inputBytesMax`.
    static func encode(_ raw: [UInt8], onto output: inout [UInt8]) {
        precondition(raw.count <= inputBytesMax, "a match in so large an input could not reach the dictionary")
        raw.withUnsafeBytes { input in
            EntryDictionary.bytes.withUnsafeBytes { dictionary in
                var encoder = DictionaryEncoder(input: input, dictionary: dictionary)
                encoder.encode(onto: &output)
            }
        }
    }

    private mutating func encode(onto output: inout [UInt8]) {
        let placeMax = input.count - Self.matchMarginBytes
        var written = 0
        var place = 0
        while place <= placeMax {
            var match = bestMatch(at: place)
            guard match.length >= Self.matchBytesMin else {
                place += 1 + (place - written) / Self.missesPerSkip
                continue
            }
            // One more literal pays if a longer match begins behind it.
            while place < placeMax, case let next = bestMatch(at: place + 1), next.length > match.length {
                (match, place) = (next, place + 1)
            }
            while place > written, byte(at: place - 1 - match.distance) == input[place - 1] {
                (place, match.length) = (place - 1, match.length + 1)
            }
            append(literals: written..<place, match, to: &output)
            place += match.length
            written = place
        }
        append(literals: written..<input.count, nil, to: &output)
    }

    /// - Parameter place: below 0, it counts from the end of the dictionary.
    private func byte(at place: Int) -> UInt8? {
        if place >= 0 { return input[place] }
        return -place <= dictionary.count ? dictionary[dictionary.count + place] : nil
    }

    private mutating func bestMatch(at place: Int) -> Match {
        let word = input.loadUnaligned(fromByteOffset: place, as: UInt64.self).littleEndian
        let ownSlot = Self.slot(of: word, keyBytes: 4, bits: Self.ownIndexBits)
        let earlier = Int(exchange(&ownIndex[ownSlot], with: UInt16(place)))
        var best = Match()
        if earlier < place { best = Match(distance: place - earlier, length: length(at: place, in: input, earlier)) }
        func consider(_ index: [UInt16], keyBytes: Int) -> Bool {
            let start = Int(index[Self.slot(of: word, keyBytes: keyBytes, bits: Self.indexBits)])
            let length = length(at: place, in: dictionary, start)
            if length > best.length { best = Match(distance: place + dictionary.count - start, length: length) }
            return length >= keyBytes
        }
        _ =
            consider(Self.indexes.long, keyBytes: 8) || consider(Self.indexes.middle, keyBytes: 6)
            || consider(Self.indexes.short, keyBytes: 4)
        return best
    }

    private func length(at place: Int, in source: UnsafeRawBufferPointer, _ start: Int) -> Int {
        let lengthMax = min(input.count - Self.lastLiteralBytes - place, source.count - start)
        var length = 0
        while length < lengthMax, input[place + length] == source[start + length] { length += 1 }
        return length
    }

    /// One sequence. Each half of its first byte is a length, which goes on in further bytes from 15 on.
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

    private static func slot(of word: UInt64, keyBytes: Int, bits: Int) -> Int {
        Int(truncatingIfNeeded: ((word &<< (64 - 8 * keyBytes)) &* 0x9E37_79B9_7F4A_7C15) &>> (64 - bits))
    }

    private static func index(keyBytes: Int) -> [UInt16] {
        var index = [UInt16](repeating: 0, count: 1 << indexBits)
        EntryDictionary.bytes.withUnsafeBytes { dictionary in
            for place in 0...dictionary.count - 8 {
                let word = dictionary.loadUnaligned(fromByteOffset: place, as: UInt64.self).littleEndian
                index[slot(of: word, keyBytes: keyBytes, bits: indexBits)] = UInt16(place)
            }
        }
        return index
    }
}
