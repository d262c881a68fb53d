import Testing

@testable import Embedding

/// The multilingual tokenizer, tested with a vocabulary of a few pieces.
@Suite struct SentencePieceTests {
    private static func field(_ number: UInt8, _ bytes: [UInt8]) -> [UInt8] {
        [number << 3 | 2, UInt8(bytes.count)] + bytes
    }

    private static func words(_ words: [UInt32]) -> [UInt8] {
        words.flatMap { word in (0..<4).map { UInt8(truncatingIfNeeded: word >> (8 * $0)) } }
    }

    /// A minimal model. The IDs of ordinary pieces start at 4, and the only normalization rule maps a tab to a space.
    private static let model: [UInt8] = {
        let special = ["<unk>", "<s>", "</s>"].flatMap { field(1, field(1, Array($0.utf8)) + [3 << 3, 3]) }
        let pieces: [(String, Float)] = [
            ("▁", -2), ("a", -3), ("b", -3), ("c", -9), ("▁ab", -4), ("bc", -1), ("▁a", -3),
        ]
        let ordinary = pieces.flatMap { field(1, field(1, Array($0.utf8)) + [2 << 3 | 5] + words([$1.bitPattern])) }
        let trie = words([8 << 10, 3 << 10 | 0x100 | 9, 0x8000_0000])
        return special + ordinary + field(3, field(2, words([12]) + trie + [0x20, 0]))
    }()

    @Test func `the best total score wins, whitespace collapses, and unknown text is one token`() throws {
        let pieces = try SentencePiece(model: Self.model, file: "")
        #expect(pieces.ids(of: "ab") == [0, 8, 2])
        #expect(pieces.ids(of: "abc") == [0, 10, 9, 2])
        #expect(pieces.ids(of: "  ab \t ab\t") == [0, 8, 8, 2])
        #expect(pieces.ids(of: "a<s>üb") == [0, 10, 3, 6, 2])
        #expect(pieces.ids(of: " ") == [0, 2])
        #expect(pieces.ids(of: String(repeating: "ab ", count: 5_000)) == [0] + repeatElement(8, count: 254) + [2])
    }

    @Test func `a corrupt model is rejected or yields valid IDs, and never crashes`() {
        let noise = KernelTests.numbers(1_000, seed: 3).map { Int(abs($0) * 1_000_000) }
        var refusedCount = 0
        for round in 0..<200 {
            var bytes = Self.model
            bytes[noise[2 * round] % bytes.count] = UInt8(truncatingIfNeeded: noise[2 * round + 1])
            if round % 2 == 0 { bytes.removeLast(round / 2) }
            do {
                let pieces = try SentencePiece(model: bytes, file: "")
                #expect(pieces.ids(of: "abc\tü b").allSatisfy { (0..<pieces.vocabularyCount).contains(Int($0)) })
            } catch {
                refusedCount += 1
            }
        }
        #expect((90..<200).contains(refusedCount))
    }
}
