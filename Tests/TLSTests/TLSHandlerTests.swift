import NIOCore
import NIOEmbedded
import TestCertificates
import Testing

import struct RaftCore.SplitMix64

@testable import TLS

/// The handler between two channels in memory: what arrives, in which order, and who is told of an end.
@Suite("TLS handler")
struct TLSHandlerTests {
    private static let longText = String((0..<300_000).map { Character(Unicode.Scalar(UInt8(97 + $0 % 23))) })

    @Test(
        "both sides understand each other, in one piece and byte by byte", arguments: Pair.Version.allCases,
        [1, 7, .max])
    func conversation(_ version: Pair.Version, _ step: Int) async throws {
        let pair = try await Pair.make(version: version)
        defer { pair.end() }
        let text = step == 1 ? String(Self.longText.prefix(20_000)) : Self.longText
        // Written before the handshake is done, so it has to wait.
        let fates = Pair.Fates()
        pair.write("hello ", on: pair.client, into: fates)
        #expect(fates.told.isEmpty)
        try pair.carry(step: step)
        pair.write(text, on: pair.client, into: fates)
        pair.write("and to you", on: pair.server, into: fates)
        try pair.carry(step: step)
        #expect(fates.told == ["written", "written", "written"])
        #expect(String(buffer: pair.atServer.received) == "hello " + text)
        #expect(String(buffer: pair.atClient.received) == "and to you")
        #expect(pair.atServer.established?.version == (version == .tls12 ? "TLSv1.2" : "TLSv1.3"))
        #expect(pair.atClient.errors.isEmpty && pair.atServer.errors.isEmpty)
    }

    @Test("no plain byte leaves, and none of the writes of a flush is lost or told twice")
    func writes() async throws {
        let pair = try await Pair.make()
        defer { pair.end() }
        let fates = Pair.Fates()
        for number in 0..<100 {
            // Every tenth says nothing, which OpenSSL must not be asked to encrypt.
            pair.write(number % 10 == 0 ? "" : "secret\(number);", on: pair.client, into: fates, flush: false)
        }
        #expect(fates.told.isEmpty)
        pair.client.flush()
        try pair.carry { #expect(!$0.readableBytesView.contains(sequence: Array("secret".utf8))) }
        #expect(fates.told == Array(repeating: "written", count: 100))
        let expected = (0..<100).filter { $0 % 10 != 0 }.map { "secret\($0);" }.joined()
        #expect(String(buffer: pair.atServer.received) == expected)
        // Who hears that a write is done may write the next one at once.
        pair.write("a", on: pair.client) { pair.client.writeAndFlush(ByteBuffer(string: "b"), promise: nil) }
        try pair.carry()
        #expect(String(buffer: pair.atServer.received) == expected + "ab")
    }

    @Test("a clean end is told from a cut, whatever came before")
    func ends() async throws {
        for isClean in [true, false] {
            let pair = try await Pair.make()
            defer { pair.end() }
            try pair.carry()
            pair.server.writeAndFlush(ByteBuffer(string: "all or part?"), promise: nil)
            if isClean {
                pair.server.close(promise: nil)
            }
            try pair.carry()
            if !isClean { pair.client.pipeline.fireChannelInactive() }
            #expect(
                pair.atClient.story
                    == (isClean ? ["read", "inactive"] : ["read", "\(TLSError.truncated)", "inactive"]))
        }
    }

    @Test("each write ends once when the handshake fails, when its deadline passes, and when somebody closes")
    func abandoned() async throws {
        for cause in ["garbage", "silence", "close", "gone"] {
            let pair = try await Pair.make()
            defer { pair.end() }
            let fates = Pair.Fates()
            for _ in 0..<3 { pair.write("x", on: pair.client, into: fates) }
            switch cause {
            case "garbage": pair.client.pipeline.fireChannelRead(ByteBuffer(string: "HTTP/1.1 400 Bad Request\r\n\r\n"))
            case "silence":
                pair.loop.advanceTime(by: .milliseconds(9_999))
                #expect(fates.told.isEmpty && pair.client.isActive)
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
            #expect(fates.told == Array(repeating: "\(reason)", count: 3), "\(cause)")
            #expect(pair.atClient.isInactive)
            #expect(pair.atClient.errors.map { "\($0)" } == (cause == "close" ? [] : ["\(reason)"]), "\(cause)")
        }
    }

    @Test("random garbage in any state ends that connection with a reason, and no other one on the thread")
    func garbage() async throws {
        let steady = try await Pair.make()
        defer { steady.end() }
        try steady.carry()
        var random = SplitMix64(seed: 7)
        var noticed = 0
        // Reading all the authorities that the system trusts takes longer than the rest of a round.
        let server = try await Sockets.server()
        let clients = try await [Sockets.client(), Sockets.client()]
        for round in 0..<400 {
            let pair = try Pair(
                server: server, client: clients[round % 2], version: round % 2 == 0 ? .tls12 : .tls13)
            // After so many messages between the two, one is damaged or replaced.
            var left = Int.random(in: 0..<6, using: &random)
            var isHurt = false
            let hurt = { (bytes: inout ByteBuffer) in
                left -= 1
                guard left < 0, !isHurt else { return }
                isHurt = true
                if Bool.random(using: &random) {
                    let noise = (0..<Int.random(in: 1...600, using: &random)).map { _ in
                        UInt8.random(in: 0...255, using: &random)
                    }
                    bytes = ByteBuffer(bytes: noise + Array(repeating: 0xff, count: 20_000))
                } else {
                    let place = Int.random(in: bytes.readerIndex..<bytes.writerIndex, using: &random)
                    let old = bytes.getInteger(at: place, as: UInt8.self) ?? 0
                    bytes.setInteger(old ^ UInt8.random(in: 1...255, using: &random), at: place)
                }
            }
            try pair.carry(change: hurt)
            pair.client.writeAndFlush(ByteBuffer(string: "question"), promise: nil)
            try pair.carry(change: hurt)
            pair.server.writeAndFlush(ByteBuffer(string: "answer"), promise: nil)
            try pair.carry(change: hurt)
            // All or nothing. A damaged length makes them wait for more, until the deadline of whoever wants an answer.
            #expect(["", "question"].contains(String(buffer: pair.atServer.received)), "round \(round)")
            #expect(["", "answer"].contains(String(buffer: pair.atClient.received)), "round \(round)")
            if !pair.atServer.tlsErrors.isEmpty || !pair.atClient.tlsErrors.isEmpty { noticed += 1 }
            pair.end()
            steady.client.writeAndFlush(ByteBuffer(string: "."), promise: nil)
            try steady.carry()
            #expect(steady.atServer.received.readableBytes == round + 1, "round \(round)")
        }
        #expect(steady.atClient.errors.isEmpty && steady.atServer.errors.isEmpty)
        #expect(noticed > 200, "the garbage did no harm")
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
