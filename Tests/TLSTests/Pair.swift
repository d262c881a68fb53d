// A client and a server without sockets: the test carries the bytes, as many at a time as it likes, and may change them.

import COpenSSL
import NIOCore
import NIOEmbedded
import TestCertificates
import Testing

@testable import TLS

/// Remembers what came up the pipeline.
final class Listener: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    var received = ByteBuffer()
    var errors: [any Error] = []
    var established: TLSEstablished?
    var inputEnded = false
    var isInactive = false
    /// What happened, in order; consecutive reads count as one.
    var story: [String] = []

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        var buffer = unwrapInboundIn(data)
        received.writeBuffer(&buffer)
        if story.last != "read" { story.append("read") }
    }
    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if let event = event as? TLSEstablished { established = event }
        if case ChannelEvent.inputClosed = event {
            inputEnded = true
            story.append("input ended")
        }
    }
    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        errors.append(error)
        story.append("\(error)")
    }
    func channelInactive(context: ChannelHandlerContext) {
        isInactive = true
        story.append("inactive")
    }
    var tlsErrors: [TLSError] { errors.compactMap { $0 as? TLSError } }
}

final class Pair {
    enum Version: CaseIterable {
        case tls12, tls13
    }

    let loop = EmbeddedEventLoop()
    let client: EmbeddedChannel
    let server: EmbeddedChannel
    let atClient = Listener()
    let atServer = Listener()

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

    /// What became of writes, in order.
    final class Fates {
        var told: [String] = []
    }

    /// Writes and flushes, and keeps what the promise says.
    func write(
        _ text: String, on channel: EmbeddedChannel, into fates: Fates = Fates(), flush: Bool = true,
        then next: @escaping () -> Void = {}
    ) {
        let promise = channel.eventLoop.makePromise(of: Void.self)
        promise.futureResult.assumeIsolated().whenComplete { result in
            switch result {
            case .success: fates.told.append("written")
            case .failure(let error): fates.told.append("\(error)")
            }
            next()
        }
        channel.write(ByteBuffer(string: text), promise: promise)
        if flush { channel.flush() }
    }

    /// Carries bytes until both sides are silent.
    /// - Parameter step: how many go at a time.
    func carry(step: Int = .max, change: (inout ByteBuffer) -> Void = { _ in }) throws {
        var isSilent = false
        while !isSilent {
            loop.run()
            isSilent = true
            for (from, to) in [(client, server), (server, client)] {
                while var bytes = try from.readOutbound(as: ByteBuffer.self) {
                    change(&bytes)
                    while let piece = bytes.readSlice(length: min(step, bytes.readableBytes)), piece.readableBytes > 0 {
                        isSilent = false
                        // A channel that has closed throws; what it heard before is what the tests look at.
                        if to.isActive { to.pipeline.fireChannelRead(piece); to.pipeline.fireChannelReadComplete() }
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
