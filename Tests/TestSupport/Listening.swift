// An HTTP listener on a free port, and a client that reads only when the test asks it to.

import NIOCore
import NIOPosix
import Synchronization
import Testing

@testable import HTTPServer

/// Runs `body` against a listening server and stops it.
func withListener(
    options: HTTPServerOptions = HTTPServerOptions(), handler: @escaping HTTPServer.Handler,
    _ body: (Int, HTTPServer) async throws -> Void
) async throws {
    let (ports, port) = AsyncStream.makeStream(of: Int.self)
    let server = HTTPServer(
        host: "127.0.0.1", port: 0, options: options, onBound: { port.yield($0) }, handler: handler)
    try await withThrowingTaskGroup(of: Void.self) { group in
        group.addTask { try await server.run() }
        for await bound in ports {
            do {
                try await body(bound, server)
            } catch {
                try await server.stop()
                throw error
            }
            break
        }
        try await server.stop()
        try await group.waitForAll()
    }
}

struct PausedClient {
    private final class Inbox: ChannelInboundHandler, Sendable {
        typealias InboundIn = ByteBuffer
        let bytes = Mutex(ByteBuffer())

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            let more = unwrapInboundIn(data)
            _ = bytes.withLock { $0.writeImmutableBuffer(more) }
        }
    }

    let channel: any Channel
    private let inbox: Inbox

    /// Connects and sends `request`, but does not start reading.
    init(port: Int, _ request: String = "GET / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n") async throws {
        let inbox = Inbox()
        self.inbox = inbox
        channel = try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .channelOption(.autoRead, value: false).channelInitializer { $0.pipeline.addHandler(inbox) }
            .connect(host: "127.0.0.1", port: port).get()
        try await channel.writeAndFlush(ByteBuffer(string: request)).get()
    }

    /// Reads until the server closes.
    func readToEnd() async throws -> String {
        // This fails only if the server has already closed the connection, and then everything has been read.
        try? await channel.setOption(.autoRead, value: true).get()
        try await waitUntil("the server closes") { !channel.isActive }
        return inbox.bytes.withLock { String(buffer: $0) }
    }

    func disconnect() { channel.close(promise: nil) }
}
