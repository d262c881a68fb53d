import NIOCore
import NIOEmbedded
import TestFiles
import Testing

import struct RaftCore.SplitMix64

@testable import TLS

/// Tests the handler between two in-memory channels: the data delivered, its order and how closure is reported.
@Suite("TLS handler")
struct TLSHandlerTests {
    private static let longText = String((0..<300_000).map { Character(Unicode.Scalar(UInt8(97 + $0 % 23))) })

    @Test(
        "data is exchanged in both directions, all at once or byte by byte", arguments: Pair.Version.allCases,
        [1, 7, .max])
    func conversation(_ version: Pair.Version, _ step: Int) async throws {
        let pair = try await Pair.make(version: version)
        defer { pair.end() }
        let text = step == 1 ? String(Self.longText.prefix(20_000)) : Self.longText
        // This write precedes the end of the handshake, so it must be buffered.
        let results = Pair.WriteResults()
        pair.write("hello ", on: pair.client, into: results)
        #expect(results.values.isEmpty)
        try pair.transferBytes(step: step)
        pair.write(text, on: pair.client, into: results)
        pair.write("and to you", on: pair.server, into: results)
        try pair.transferBytes(step: step)
        #expect(results.values == ["written", "written", "written"])
        #expect(String(buffer: pair.atServer.received) == "hello " + text)
        #expect(String(buffer: pair.atClient.received) == "and to you")
        #expect(pair.atServer.established?.version == (version == .tls12 ? "TLSv1.2" : "TLSv1.3"))
        #expect(pair.atClient.errors.isEmpty && pair.atServer.errors.isEmpty)
    }

    @Test("no plaintext is sent, and each write of a flush completes exactly once")
    func writes() async throws {
        let pair = try await Pair.make()
        defer { pair.end() }
        let results = Pair.WriteResults()
        for number in 0..<100 {
            // Every tenth write is empty, and must not be passed to OpenSSL.
            pair.write(number % 10 == 0 ? "" : "secret\(number);", on: pair.client, into: results, flush: false)
        }
        #expect(results.values.isEmpty)
        pair.client.flush()
        try pair.transferBytes { #expect(!$0.readableBytesView.contains(sequence: Array("secret".utf8))) }
        #expect(results.values == Array(repeating: "written", count: 100))
        let expected = (0..<100).filter { $0 % 10 != 0 }.map { "secret\($0);" }.joined()
        #expect(String(buffer: pair.atServer.received) == expected)
        // A write's completion callback may start the next write immediately.
        pair.write("a", on: pair.client) { pair.client.writeAndFlush(ByteBuffer(string: "b"), promise: nil) }
        try pair.transferBytes()
        #expect(String(buffer: pair.atServer.received) == expected + "ab")
    }

    @Test("a clean shutdown is distinguished from a truncated connection")
    func ends() async throws {
        for isClean in [true, false] {
            let pair = try await Pair.make()
            defer { pair.end() }
            try pair.transferBytes()
            pair.server.writeAndFlush(ByteBuffer(string: "all or part?"), promise: nil)
            if isClean {
                pair.server.close(promise: nil)
            }
            try pair.transferBytes()
            if !isClean { pair.client.pipeline.fireChannelInactive() }
            #expect(
                pair.atClient.events
                    == (isClean ? ["read", "inactive"] : ["read", "\(TLSError.truncated)", "inactive"]))
        }
    }

    @Test("each pending write fails exactly once if the handshake fails, times out or is closed")
    func abandoned() async throws {
        for cause in ["garbage", "silence", "close", "gone"] {
            let pair = try await Pair.make()
            defer { pair.end() }
            let results = Pair.WriteResults()
            for _ in 0..<3 { pair.write("x", on: pair.client, into: results) }
            switch cause {
            case "garbage": pair.client.pipeline.fireChannelRead(ByteBuffer(string: "HTTP/1.1 400 Bad Request\r\n\r\n"))
            case "silence":
                pair.loop.advanceTime(by: .milliseconds(9_999))
                #expect(results.values.isEmpty && pair.client.isActive)
                pair.loop.advanceTime(by: .milliseconds(1))
            case "close": pair.client.close(promise: nil)
            default: pair.client.pipeline.fireChannelInactive()
            }
            pair.loop.run()
            let reason: any Error =
                switch cause {
                case "garbage": TLSError.notTLS
                case "silence": TLSError.handshakeTimeout(milliseconds: 10_000)
                case "close": ChannelError.ioOnClosedChannel
                default: TLSError.closedInHandshake
                }
            #expect(results.values == Array(repeating: "\(reason)", count: 3), "\(cause)")
            #expect(pair.atClient.isInactive)
            #expect(pair.atClient.errors.map { "\($0)" } == (cause == "close" ? [] : ["\(reason)"]), "\(cause)")
        }
    }

    @Test("random garbage in any state fails that connection with a reason, without affecting others")
    func garbage() async throws {
        let steady = try await Pair.make()
        defer { steady.end() }
        try steady.transferBytes()
        var random = SplitMix64(seed: 7)
        var noticed = 0
        // Reuse the contexts, because loading the system's CA certificates takes longer than the rest of a round.
        let server = try await Sockets.server()
        let clients = try await [Sockets.client(), Sockets.client()]
        for round in 0..<400 {
            let pair = try Pair(
                server: server, client: clients[round % 2], version: round % 2 == 0 ? .tls12 : .tls13)
            // Corrupt or replace one message, after a random number of intact ones.
            var left = Int.random(in: 0..<6, using: &random)
            var isCorrupted = false
            let corrupt = { (bytes: inout ByteBuffer) in
                left -= 1
                guard left < 0, !isCorrupted else { return }
                isCorrupted = true
                if Bool.random(using: &random) {
                    let noise = (0..<Int.random(in: 1...600, using: &random)).map { _ in
                        UInt8.random(in: 0...255, using: &random)
                    }
                    bytes = ByteBuffer(bytes: noise + Array(repeating: 0xff, count: 20_000))
                } else {
                    let offset = Int.random(in: bytes.readerIndex..<bytes.writerIndex, using: &random)
                    let old = bytes.getInteger(at: offset, as: UInt8.self) ?? 0
                    bytes.setInteger(old ^ UInt8.random(in: 1...255, using: &random), at: offset)
                }
            }
            try pair.transferBytes(change: corrupt)
            pair.client.writeAndFlush(ByteBuffer(string: "question"), promise: nil)
            try pair.transferBytes(change: corrupt)
            pair.server.writeAndFlush(ByteBuffer(string: "answer"), promise: nil)
            try pair.transferBytes(change: corrupt)
            // Data arrives completely or not at all. A corrupt length makes the receiver wait for more, until the
            // caller times out.
            #expect(["", "question"].contains(String(buffer: pair.atServer.received)), "round \(round)")
            #expect(["", "answer"].contains(String(buffer: pair.atClient.received)), "round \(round)")
            if !pair.atServer.tlsErrors.isEmpty || !pair.atClient.tlsErrors.isEmpty { noticed += 1 }
            pair.end()
            steady.client.writeAndFlush(ByteBuffer(string: "."), promise: nil)
            try steady.transferBytes()
            #expect(steady.atServer.received.readableBytes == round + 1, "round \(round)")
        }
        #expect(steady.atClient.errors.isEmpty && steady.atServer.errors.isEmpty)
        #expect(noticed > 200, "too few corruptions were detected")
    }
}

extension ByteBufferView {
    func contains(sequence: [UInt8]) -> Bool {
        guard count >= sequence.count else { return false }
        return (startIndex...(endIndex - sequence.count)).contains {
            self[$0..<($0 + sequence.count)].elementsEqual(sequence)
        }
    }
}
