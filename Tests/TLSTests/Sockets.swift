import NIOCore
import NIOPosix
import TestFiles
import Testing

@testable import TLS

/// The data and errors that one connection received before it closed.
struct Transcript: Sendable {
    var text = ""
    var errors: [String] = []
    var version = ""
    /// Whether the peer shut down TLS cleanly before the socket closed.
    var closedCleanly: Bool { errors.isEmpty }
}

/// Collects inbound data until the connection closes, and optionally responds to it.
final class Collector: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    private let done: EventLoopPromise<Transcript>
    private let answer: (ChannelHandlerContext, String) -> Void
    private var transcript = Transcript()
    private var received = ByteBuffer()

    init(_ done: EventLoopPromise<Transcript>, answer: @escaping (ChannelHandlerContext, String) -> Void = { _, _ in })
    {
        self.done = done
        self.answer = answer
    }
    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        var buffer = unwrapInboundIn(data)
        let text = String(buffer: buffer)
        received.writeBuffer(&buffer)
        answer(context, text)
    }
    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if let event = event as? TLSEstablished { transcript.version = event.version }
        // Close this side too once the peer has closed its output.
        if case ChannelEvent.inputClosed = event { context.close(promise: nil) }
    }
    func errorCaught(context: ChannelHandlerContext, error: any Error) { transcript.errors.append("\(error)") }
    func channelInactive(context: ChannelHandlerContext) {
        transcript.text = String(buffer: received)
        done.succeed(transcript)
    }
}

/// A TLS client and server over real sockets, for testing against each other and against external programs.
enum Sockets {
    static let loops = MultiThreadedEventLoopGroup.singleton

    /// Connects to a server, sends `text` and reads until the server closes the connection.
    static func call(
        port: Int, _ tls: TLSContext, host: String = "localhost", sending text: String = "", seconds: Int64 = 30
    ) async throws -> Transcript {
        let loop = loops.next()
        let done = loop.makePromise(of: Transcript.self)
        let channel = try await ClientBootstrap(group: loop).channelInitializer { channel in
            channel.eventLoop.makeCompletedFuture {
                try channel.pipeline.syncOperations.addHandlers(TLSHandler(client: tls, host: host), Collector(done))
            }
        }.connect(host: "127.0.0.1", port: port).get()
        let alarm = loop.scheduleTask(in: .seconds(seconds)) { channel.close(promise: nil) }
        if !text.isEmpty { channel.writeAndFlush(ByteBuffer(string: text), promise: nil) }
        let transcript = try await done.futureResult.get()
        alarm.cancel()
        return transcript
    }

    /// Runs `body` with the port of a server that responds through `answer`. Returns one transcript per connection.
    static func serve(
        _ tls: TLSContext, handshakeTimeout: TimeAmount = .seconds(10), halfClosure: Bool = true,
        answer: @escaping @Sendable (ChannelHandlerContext, String) -> Void = { _, _ in },
        _ body: (Int) async throws -> Void
    ) async throws -> [Transcript] {
        let (transcripts, transcript) = AsyncStream.makeStream(of: EventLoopFuture<Transcript>.self)
        let server = try await ServerBootstrap(group: loops)
            .serverChannelOption(.backlog, value: 1_024)
            .childChannelOption(.allowRemoteHalfClosure, value: halfClosure)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    let done = channel.eventLoop.makePromise(of: Transcript.self)
                    transcript.yield(done.futureResult)
                    try channel.pipeline.syncOperations.addHandlers(
                        TLSHandler(server: tls, handshakeTimeout: handshakeTimeout), Collector(done, answer: answer))
                }
            }.bind(host: "127.0.0.1", port: 0).get()
        do {
            try await body(try #require(server.localAddress?.port))
        } catch {
            try await server.close()
            throw error
        }
        try await server.close()
        transcript.finish()
        var all: [Transcript] = []
        for await each in transcripts { all.append(try await each.get()) }
        return all
    }

    static func server(_ pair: KeyPath<TestCertificates, TestCertificates.Pair> = \.server) async throws -> TLSContext {
        let made = try await TestCertificates.made()
        return try .server(
            certificateFile: made[keyPath: pair].certificate, keyFile: made[keyPath: pair].key, allowlist: nil)
    }

    static func client(
        presenting pair: KeyPath<TestCertificates, TestCertificates.Pair>? = nil
    ) async throws -> TLSContext {
        let made = try await TestCertificates.made()
        let presented = pair.map { made[keyPath: $0] }
        return try .client(
            authorityFile: made.authority, certificateFile: presented?.certificate, keyFile: presented?.key)
    }
}
