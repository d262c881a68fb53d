import Raft
import Testing

/// Tests framing with streams that are split or corrupted in every way.
@Suite("Frames")
struct FrameTests {
    /// Feeds `bytes` to the decoder in chunks and returns the frame bodies.
    static func bodies(
        _ bytes: [UInt8], chunkBytes: Int, decoder: inout FrameDecoder
    ) throws -> [[UInt8]] {
        var bodies: [[UInt8]] = []
        var offset = 0
        while offset < bytes.count {
            let end = min(bytes.count, offset + chunkBytes)
            try bytes[offset..<end].withUnsafeBytes { chunk in
                try decoder.feed(chunk) { body throws(WireError) in bodies.append([UInt8](body)) }
            }
            offset = end
        }
        return bodies
    }

    @Test("frames decode the same whether they arrive byte by byte, in odd chunks or all at once")
    func chopping() throws {
        var random = SplitMix64(seed: 11)
        let messages = (0..<60).map { WireSamples.message(kind: $0 % WireSamples.kinds, random: &random) }
        let stream = try messages.flatMap { try MessageCodec.frame($0) }
        for size in [1, 2, 3, 7, 8, 9, 64, 1_000, stream.count] {
            var decoder = FrameDecoder()
            let bodies = try FrameTests.bodies(stream, chunkBytes: size, decoder: &decoder)
            #expect(try bodies.map { try MessageCodec.decode($0) } == messages)
            #expect(decoder.unfinishedBytes == 0)
        }
    }

    @Test("a frame made from a body equals the frame made from its message")
    func encodings() throws {
        var random = SplitMix64(seed: 12)
        let message = WireSamples.message(kind: 4, random: &random)
        #expect(try MessageCodec.frame(message) == Frame.encode(MessageCodec.encode(message)))
    }

    @Test("the header is the length and the CRC32C of the body, little-endian")
    func header() throws {
        // "123456789" has the check value 0xE3069283 (RFC 3720 appendix B.4 defines the polynomial).
        let frame = try Frame.encode(Array("123456789".utf8))
        #expect(Array(frame[..<8]) == [9, 0, 0, 0, 0x83, 0x92, 0x06, 0xE3])
    }

    @Test("every flipped bit in a frame is detected")
    func bitFlips() throws {
        var random = SplitMix64(seed: 13)
        for kind in 0..<WireSamples.kinds {
            let frame = try MessageCodec.frame(
                WireSamples.message(kind: kind, payloadBytesMax: 24, random: &random))
            for bit in 0..<frame.count * 8 {
                var damaged = frame
                damaged[bit / 8] ^= 1 << UInt8(bit % 8)
                var decoder = FrameDecoder(bodyBytesMax: 1 << 20)
                do {
                    let bodies = try FrameTests.bodies(damaged, chunkBytes: damaged.count, decoder: &decoder)
                    // With an increased length the decoder waits for more bytes, which cannot match the checksum.
                    #expect(bodies.isEmpty && decoder.unfinishedBytes == damaged.count)
                } catch let error as WireError {
                    switch error {
                    case .checksumMismatch, .frameTooLarge, .emptyFrame: continue
                    default: Issue.record("unexpected: \(error)")
                    }
                }
            }
        }
    }

    @Test("a length beyond the limit is rejected at the header, and the decoder stays failed")
    func tooLong() throws {
        var decoder = FrameDecoder(bodyBytesMax: 1_024)
        let expected = WireError.frameTooLarge(bytes: 1_025, bytesMax: 1_024)
        #expect(throws: expected) {
            try FrameTests.bodies([0x01, 0x04, 0, 0, 0, 0, 0, 0], chunkBytes: 3, decoder: &decoder)
        }
        let good = try Frame.encode([1, 2, 3])
        #expect(throws: expected) { try FrameTests.bodies(good, chunkBytes: good.count, decoder: &decoder) }
        #expect(throws: expected) { try Frame.encode([UInt8](repeating: 0, count: 1_025), bodyBytesMax: 1_024) }
    }

    @Test("a frame without a body is refused")
    func empty() {
        var decoder = FrameDecoder()
        #expect(throws: WireError.emptyFrame) {
            try FrameTests.bodies([UInt8](repeating: 0, count: 8), chunkBytes: 8, decoder: &decoder)
        }
        #expect(throws: WireError.emptyFrame) { try Frame.encode([]) }
    }

    @Test("an error thrown by the body handler stops the stream")
    func receiverError() throws {
        let stream = try Frame.encode([9]) + Frame.encode([8])
        var decoder = FrameDecoder()
        var calls = 0
        for _ in 0..<2 {
            #expect(throws: WireError.unknownType(9)) {
                try stream.withUnsafeBytes { bytes in
                    try decoder.feed(bytes) { body throws(WireError) in
                        calls += 1
                        throw .unknownType(body[0])
                    }
                }
            }
        }
        #expect(calls == 1)
    }

    @Test("random streams never crash the decoder")
    func randomStreams() {
        var random = SplitMix64(seed: 14)
        for _ in 0..<5_000 {
            var bytes = random.bytes(Int(random.next() % 64))
            if bytes.count > 3, random.next() % 2 == 0 { bytes.replaceSubrange(1...3, with: [0, 0, 0]) }
            var decoder = FrameDecoder(bodyBytesMax: 4_096)
            do {
                _ = try FrameTests.bodies(bytes, chunkBytes: 5, decoder: &decoder)
                #expect(decoder.unfinishedBytes <= bytes.count)
            } catch {
                #expect(error is WireError)
            }
        }
    }
}
