import Testing

@testable import Raft

/// Tests compression of small commands with the shared dictionary. liblz4 must be able to decode our encoder's output.
@Suite struct EntryDictionaryTests {
    private static let note = """
        The customer would rather receive the invoice at the beginning of the month, because their accounting \
        department closes early. Remember to mention the discount that was promised during the last meeting.
        """

    @Test func `the dictionary is unchanged, because stored entries refer to it`() {
        let hash = EntryDictionary.bytes.reduce(0xCBF2_9CE4_8422_2325 as UInt64) {
            ($0 ^ UInt64($1)) &* 0x100_0000_01B3
        }
        #expect(EntryDictionary.bytes.count == 35_962 && hash == 0x0467_FD37_ED52_3256)
        #expect(EntryDictionary.bytes.count + DictionaryEncoder.inputBytesMax <= Int(UInt16.max))
    }

    @Test func `a short text shrinks by a third with the dictionary, which is used only if enabled`() {
        let raw = Array(Self.note.utf8)
        let packed = EntryCompression.compress(raw, usesDictionary: true)
        #expect(packed[0] == 2 && packed.count < raw.count * 2 / 3)
        #expect(EntryCompression.compress(raw)[0] != 2)
    }

    @Test func `a mix of dictionary text, repetition and random bytes round-trips`() throws {
        var random = SplitMix64(seed: 7)
        let dictionary = EntryDictionary.bytes
        var packedCount = 0
        for round in 0..<400 {
            let count =
                round % 20 == 0
                ? DictionaryEncoder.inputBytesMax - 1 + round % 3 : Int.random(in: 120...700, using: &random)
            var raw: [UInt8] = []
            while raw.count < count {
                // Choose lengths near the thresholds at which LZ4 needs another length byte.
                let length =
                    [1, 4, 14, 18, 269, 273][Int.random(in: 0..<6, using: &random)]
                    + Int.random(in: 0...2, using: &random)
                switch Int.random(in: 0..<6, using: &random) {
                case 0: raw += dictionary.prefix(length)
                case 1: raw += dictionary.suffix(length)
                case 2: raw += dictionary[Int.random(in: dictionary.indices, using: &random)...].prefix(length)
                case 3: raw += raw.prefix(length)
                case 4: raw += repeatElement(raw.last ?? 0, count: length)
                default: raw += (0..<length).map { _ in UInt8.random(in: 0...255, using: &random) }
                }
            }
            raw.removeLast(raw.count - count)
            let stored = EntryCompression.compress(raw, usesDictionary: true)
            #expect(try EntryCompression.decompress(stored, rawBytesMax: count) == raw, "round \(round)")
            if stored[0] == 2 { packedCount += 1 }
        }
        #expect(packedCount > 300)
    }
}
