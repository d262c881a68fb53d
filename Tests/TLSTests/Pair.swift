import COpenSSL
import NIOCore
import NIOEmbedded
import TestFiles
import Testing

@testable import TLS

/// Records everything that comes up the pipeline.
final class InboundRecorder: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    var received = ByteBuffer()
    var errors: [any Error] = []
    var established: TLSEstablished?
    var inputEnded = false
    var isInactive = false
    /// The events in order. Consecutive reads count as one.
    var events: [String] = []

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        var buffer = unwrapInboundIn(data)
        received.writeBuffer(&buffer)
        if events.last != "read" { events.append("read") }
    }
    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if let event = event as? TLSEstablished { established = event }
        if case ChannelEvent.inputClosed = event {
            inputEnded = true
            events.append("input ended")
        }
    }
    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        errors.append(error)
        events.append("\(error)")
    }
    func channelInactive(context: ChannelHandlerContext) {
        isInactive = true
        events.append("inactive")
    }
    var tlsErrors: [TLSError] { errors.compactMap { $0 as? TLSError } }
}

/// A client and a server without sockets. The test moves the bytes between them in chunks of any size, and may modify
/// them.
final class Pair {
    enum Version: CaseIterable {
        case tls12, tls13
    }

    let loop = EmbeddedEventLoop()
    let client: EmbeddedChannel
    let server: EmbeddedChannel
    let atClient = InboundRecorder()
    let atServer = InboundRecorder()

    init(
        server tls: TLSContext, client clientTLS: TLSContext, host: String = "localhost",
        version: Version = .tls13
    ) throws {
        if version == .tls12 {
            #expect(SSL_CTX_ctrl(clientTLS.pointer, SSL_CTRL_SET_MAX_PROTO_VERSION, Int(TLS1_2_VERSION), nil) == 1)
        }
        client = EmbeddedChannel(loop: loop)
        server = EmbeddedChannel(loop: loop)
        try server.pipeline.syncOperations.addHandlers(TLSHandler(server: tls), atServer)
        try client.pipeline.syncOperations.addHandlers(TLSHandler(client: clientTLS, host: host), atClient)
        let address = try SocketAddress(ipAddress: "127.0.0.1", port: 1)
        server.connect(to: address, promise: nil)
        client.connect(to: address, promise: nil)
    }

    static func make(
        _ pair: KeyPath<TestCertificates, TestCertificates.Pair> = \.server, host: String = "localhost",
        version: Version = .tls13
    ) async throws -> Pair {
        let made = try await TestCertificates.made()
        return try Pair(
            server: .server(
                certificateFile: made[keyPath: pair].certificate, keyFile: made[keyPath: pair].key, allowlist: nil),
            client: .client(authorityFile: made.authority, certificateFile: nil, keyFile: nil), host: host,
            version: version)
    }

    /// The results of writes, in order.
    final class WriteResults {
        var values: [String] = []
    }

    /// Writes `text`, flushes it unless `flush` is false, and records the result of the write.
    func write(
        _ text: String, on channel: EmbeddedChannel, into results: WriteResults = WriteResults(), flush: Bool = true,
        then next: @escaping () -> Void = {}
    ) {
        let promise = channel.eventLoop.makePromise(of: Void.self)
        promise.futureResult.assumeIsolated().whenComplete { result in
            switch result {
            case .success: results.values.append("written")
            case .failure(let error): results.values.append("\(error)")
            }
            next()
        }
        channel.write(ByteBuffer(string: text), promise: promise)
        if flush { channel.flush() }
    }

    /// Moves bytes in both directions until neither side has any to send.
    /// - Parameter step: The maximum number of bytes per read.
    func transferBytes(step: Int = .max, change: (inout ByteBuffer) -> Void = { _ in }) throws {
        var isSilent = false
        while !isSilent {
            loop.run()
            isSilent = true
            for (from, to) in [(client, server), (server, client)] {
                while var bytes = try from.readOutbound(as: ByteBuffer.self) {
                    change(&bytes)
                    while let chunk = bytes.readSlice(length: min(step, bytes.readableBytes)), chunk.readableBytes > 0 {
                        isSilent = false
                        // Skip a closed channel, which would throw. The tests check only the data it received earlier.
                        if to.isActive { to.pipeline.fireChannelRead(chunk); to.pipeline.fireChannelReadComplete() }
                    }
                }
            }
        }
        loop.run()
    }

    /// Closes what is still open, so that nothing is reported as leaked.
    func end() {
        for channel in [client, server] where channel.isActive { channel.close(promise: nil) }
        loop.advanceTime(by: .seconds(10))
        loop.run()
    }
}
