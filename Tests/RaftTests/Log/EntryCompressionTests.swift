import Testing

@testable import Raft

/// Tests the compression envelope and the CRC32C checksum.
@Suite("Entry compression")
struct EntryCompressionTests {
    @Test(arguments: [2_000, 200_000]) func `a compressed entry holds no more memory than it counts`(count: Int) {
        let stored = EntryCompression.compress([UInt8](repeating: 7, count: count), usesDictionary: true)
        #expect(stored.capacity < count / 10)
    }

    @Test("data of any size round-trips", arguments: [0, 1, 5, 127, 128, 129, 300, 4096, 70_000])
    func roundTrip(count: Int) throws {
        var random = SplitMix64(seed: UInt64(count))
        let noise = (0..<count).map { _ in UInt8.random(in: 0...255, using: &random) }
        let text = (0..<count).map { UInt8(ascii: "a") + UInt8($0 / 7 % 5) }
        for raw in [noise, text] {
            let stored = EntryCompression.compress(raw)
            #expect(try EntryCompression.decompress(stored, rawBytesMax: count) == raw)
            #expect(stored.count <= raw.count + EntryCompression.headerBytes)
        }
    }

    @Test("data is compressed only if that saves at least an eighth")
    func codecChoice() throws {
        var random = SplitMix64(seed: 1)
        let noise = (0..<1000).map { _ in UInt8.random(in: 0...255, using: &random) }
        #expect(EntryCompression.compress(noise)[0] == 0)
        #expect(EntryCompression.compress([UInt8](repeating: 7, count: 100))[0] == 0, "too small to try")
        let packed = EntryCompression.compress([UInt8](repeating: 7, count: 1000))
        #expect(packed[0] == 1)
        #expect(packed.count < 50)
    }

    private func failure(_ stored: [UInt8], limit: Int = 1 << 20) -> EntryCompressionError? {
        do throws(EntryCompressionError) {
            _ = try EntryCompression.decompress(stored, rawBytesMax: limit)
            return nil
        } catch {
            return error
        }
    }

    @Test("malformed envelopes are rejected before any allocation")
    func hostile() {
        #expect(failure([]) == .tooShort(bytes: 0))
        #expect(failure([1, 0, 0, 0]) == .tooShort(bytes: 4))
        #expect(failure([3, 0, 0, 0, 0]) == .unknownCodec(3))
        #expect(
            failure([1, 255, 255, 255, 255, 0], limit: 1000) == .tooLarge(rawBytes: 4_294_967_295, rawBytesMax: 1000))
        #expect(failure([1, 0, 0, 16, 0, 31, 65]) == .lengthMismatch(statedBytes: 1_048_576))
        #expect(failure([0, 3, 0, 0, 0, 1, 2]) == .lengthMismatch(statedBytes: 3))
        #expect(failure([0, 1, 0, 0, 0, 1, 2]) == .lengthMismatch(statedBytes: 1))
        #expect(failure([1, 0, 0, 0, 0]) == .lengthMismatch(statedBytes: 0))
    }

    @Test(
        "corrupt LZ4 blocks yield an error or exactly the stated number of bytes",
        arguments: [false, true])
    func fuzz(usesDictionary: Bool) {
        var random = SplitMix64(seed: 5)
        let good = EntryCompression.compress((0..<600).map { UInt8($0 % 40) }, usesDictionary: usesDictionary)
        for _ in 0..<3000 {
            var stored = good
            for _ in 0..<Int.random(in: 1...4, using: &random) {
                stored[Int.random(in: 5..<stored.count, using: &random)] = UInt8.random(in: 0...255, using: &random)
            }
            if Bool.random(using: &random) { stored.removeLast(Int.random(in: 0...stored.count - 5, using: &random)) }
            do throws(EntryCompressionError) {
                #expect(try EntryCompression.decompress(stored, rawBytesMax: 600).count == 600)
            } catch {
                #expect(error == .lengthMismatch(statedBytes: 600))
            }
        }
    }
}

@Suite("Checksum")
struct ChecksumTests {
    @Test("the test vectors of RFC 3720 B.4 match")
    func knownAnswers() {
        #expect(Checksum.crc32c([UInt8](repeating: 0, count: 32)) == 0x8A91_36AA)
        #expect(Checksum.crc32c([UInt8](repeating: 0xFF, count: 32)) == 0x62A8_AB43)
        #expect(Checksum.crc32c((0..<32).map { $0 }) == 0x46DD_794E)
        #expect(Checksum.crc32c(Array("123456789".utf8)) == 0xE306_9283)
    }

    @Test("the fast path agrees with the table-based version for every length and seed")
    func fastIsPortable() {
        var random = SplitMix64(seed: 3)
        for length in Array(0..<200) + [4095, 4096, 10_001] {
            let bytes = (0..<length).map { _ in UInt8.random(in: 0...255, using: &random) }
            let seed = UInt32.random(in: 0...UInt32.max, using: &random)
            #expect(Checksum.crc32c(bytes, seed: seed) == Checksum.crc32cPortable(bytes, seed: seed))
        }
    }

    @Test("an incremental checksum equals a single pass")
    func continues() {
        let bytes: [UInt8] = (0..<100).map { $0 }
        for cut in [0, 1, 50, 100] {
            let first = Checksum.crc32c(Array(bytes[..<cut]))
            #expect(Checksum.crc32c(Array(bytes[cut...]), seed: first) == Checksum.crc32c(bytes))
        }
    }
}
