import NIOCore
import NIOPosix
import TestFiles
import Testing

@testable import TLS

/// Tests behaviour that needs real sockets: resets, backpressure, and peers that disconnect or go silent.
@Suite("TLS over sockets")
struct SocketTests {
    @Test("a client that writes and closes without reading loses nothing, two hundred times")
    func writeAndClose() async throws {
        let text = String(repeating: "w", count: 4_096)
        let tls = try await Sockets.client()
        let transcripts = try await Sockets.serve(Sockets.server()) { port in
            for _ in 0..<200 {
                let channel = try await ClientBootstrap(group: Sockets.loops)
                    .channelOption(.autoRead, value: false)
                    .channelInitializer { channel in
                        channel.eventLoop.makeCompletedFuture {
                            try channel.pipeline.syncOperations.addHandler(TLSHandler(client: tls, host: "127.0.0.1"))
                        }
                    }.connect(host: "127.0.0.1", port: port).get()
                try await channel.writeAndFlush(ByteBuffer(string: text)).get()
                try await channel.close().get()
            }
        }
        #expect(transcripts.count == 200 && transcripts.allSatisfy { $0.text == text && $0.closedCleanly })
    }

    @Test("a client that is refused during a large upload always receives the reason")
    func refusedDuringUpload() async throws {
        let made = try await TestCertificates.made()
        let list = try await CertificateAllowlist(parsing: made.fingerprint(of: made.client))
        let tls = try TLSContext.server(
            certificateFile: made.server.certificate, keyFile: made.server.key, allowlist: list)
        let client = try await Sockets.client()
        let text = String(repeating: "w", count: 4_000_000)
        let transcripts = try await Sockets.serve(tls) { port in
            for _ in 0..<20 {
                let refused = try await Sockets.call(port: port, client, sending: text)
                #expect(refused.errors.first == "\(TLSError.refused("it requires a client certificate"))")
            }
        }
        #expect(transcripts.allSatisfy { $0.errors == ["\(TLSError.noClientCertificate)"] && $0.text.isEmpty })
    }

    /// Responds only after the peer has closed its output.
    private final class HalfCloseResponder: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer
        func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
            guard case ChannelEvent.inputClosed = event else { return context.fireUserInboundEventTriggered(event) }
            context.writeAndFlush(NIOAny(ByteBuffer(string: "answer")), promise: nil)
            context.close(promise: nil)
        }
    }

    @Test("a half-closed client still receives the response, but cannot write")
    func halfClose() async throws {
        let (serverTLS, tls) = try await (Sockets.server(), Sockets.client())
        let server = try await ServerBootstrap(group: Sockets.loops)
            .childChannelOption(.allowRemoteHalfClosure, value: true)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandlers(TLSHandler(server: serverTLS), HalfCloseResponder())
                }
            }.bind(host: "127.0.0.1", port: 0).get()
        let loop = Sockets.loops.next()
        let done = loop.makePromise(of: Transcript.self)
        let channel = try await ClientBootstrap(group: loop).channelInitializer { channel in
            channel.eventLoop.makeCompletedFuture {
                try channel.pipeline.syncOperations.addHandlers(
                    TLSHandler(client: tls, host: "localhost"), Collector(done))
            }
        }.connect(host: "127.0.0.1", port: #require(server.localAddress?.port)).get()
        channel.writeAndFlush(ByteBuffer(string: "question"), promise: nil)
        try await channel.close(mode: .output).get()
        await #expect(throws: ChannelError.self) {
            try await channel.writeAndFlush(ByteBuffer(string: "more")).get()
        }
        let transcript = try await done.futureResult.get()
        #expect(transcript.text == "answer" && transcript.errors.isEmpty, "\(transcript)")
        try await server.close()
    }

    /// Pauses reading briefly after each batch of reads.
    private final class SlowReader: ChannelDuplexHandler {
        typealias InboundIn = ByteBuffer
        typealias OutboundIn = ByteBuffer
        private var isAllowed = true

        func read(context: ChannelHandlerContext) {
            guard !isAllowed else { return context.read() }
        }
        func channelReadComplete(context: ChannelHandlerContext) {
            isAllowed = false
            context.eventLoop.assumeIsolated().scheduleTask(in: .microseconds(200)) {
                self.isAllowed = true
                context.read()
            }
            context.fireChannelReadComplete()
        }
    }

    @Test("a reader that pauses after every read receives all of a large response")
    func pauses() async throws {
        let text = String(repeating: "0123456789abcdef", count: 200_000)
        let tls = try await Sockets.client()
        let transcripts = try await Sockets.serve(
            Sockets.server(),
            answer: { context, _ in
                context.writeAndFlush(NIOAny(ByteBuffer(string: text)), promise: nil)
                context.close(mode: .output, promise: nil)
            }
        ) { port in
            let loop = Sockets.loops.next()
            let done = loop.makePromise(of: Transcript.self)
            let channel = try await ClientBootstrap(group: loop)
                .channelOption(.recvAllocator, value: FixedSizeRecvByteBufferAllocator(capacity: 10_000))
                .channelInitializer { channel in
                    channel.eventLoop.makeCompletedFuture {
                        try channel.pipeline.syncOperations.addHandlers(
                            TLSHandler(client: tls, host: "localhost"), SlowReader(), Collector(done))
                    }
                }.connect(host: "127.0.0.1", port: port).get()
            channel.writeAndFlush(ByteBuffer(string: "all of it, please"), promise: nil)
            let got = try await done.futureResult.get()
            #expect(got.text == text && got.errors.isEmpty, "\(got.text.utf8.count) bytes, \(got.errors)")
        }
        #expect(transcripts.map(\.text) == ["all of it, please"])
    }

    /// Opens a connection without TLS and sends `bytes`.
    private func plain(_ port: Int, sending bytes: [UInt8]) async throws -> (any Channel, EventLoopFuture<Transcript>) {
        let loop = Sockets.loops.next()
        let done = loop.makePromise(of: Transcript.self)
        let channel = try await ClientBootstrap(group: loop).channelInitializer { channel in
            channel.eventLoop.makeCompletedFuture {
                try channel.pipeline.syncOperations.addHandler(Collector(done))
            }
        }.connect(host: "127.0.0.1", port: port).get()
        if !bytes.isEmpty { channel.writeAndFlush(ByteBuffer(bytes: bytes), promise: nil) }
        return (channel, done.futureResult)
    }

    @Test("silent, stalled, non-TLS and disconnecting clients are dropped while another client is served")
    func badClients() async throws {
        let limit = TimeAmount.seconds(3)
        let transcripts = try await Sockets.serve(
            Sockets.server(), handshakeTimeout: limit,
            answer: { context, text in
                context.writeAndFlush(NIOAny(ByteBuffer(string: text)), promise: nil)
                context.close(mode: .output, promise: nil)
            }
        ) { port in
            // The start of a ClientHello that is never completed.
            let partialHello: [UInt8] = [0x16, 3, 1, 2, 0, 1, 0, 1, 0xfc, 3, 3]
            var ended: [EventLoopFuture<Transcript>] = []
            for bytes in [[], partialHello, Array("GET / HTTP/1.1\r\n\r\n".utf8), Array("SSH-2.0-x\r\n".utf8)] {
                ended.append(try await plain(port, sending: bytes).1)
            }
            try await plain(port, sending: partialHello).0.close().get()
            let served = try await Sockets.call(port: port, Sockets.client(), sending: "me too")
            #expect(served.text == "me too" && served.errors.isEmpty)
            for each in ended { _ = try await each.get() }
        }
        let late = TLSError.handshakeTimeout(milliseconds: 3_000)
        let reasons: [TLSError] = [late, late, .plainHTTP, .notTLS, .closedInHandshake]
        // Several event loops accept connections, so the order is not deterministic.
        #expect(transcripts.flatMap(\.errors).sorted() == reasons.map(\.description).sorted())
    }

    @Test("a server that does not speak TLS is reported as such")
    func plainServer() async throws {
        let server = try await ServerBootstrap(group: Sockets.loops).childChannelInitializer { channel in
            channel.writeAndFlush(ByteBuffer(string: "220 mail.example.org ESMTP\r\n"), promise: nil)
            return channel.eventLoop.makeSucceededVoidFuture()
        }.bind(host: "127.0.0.1", port: 0).get()
        let transcript = try await Sockets.call(
            port: #require(server.localAddress?.port), Sockets.client(), sending: "x")
        #expect(transcript.errors == ["\(TLSError.notTLS)"])
        try await server.close()
    }
}
