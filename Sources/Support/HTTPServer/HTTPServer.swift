import Foundation
import Logging
import NIOCore
import NIOHTTP1
import NIOPosix
import TLS

/// An HTTP/1.1 server that reads each request, passes it to a handler closure and writes the response.
///
/// NIOHTTP1 does the parsing. This module adds limits, timeouts, pipelining and graceful shutdown. The listener and all
/// its connections run on one event loop, so they share state without locks. It knows nothing about routes, JSON or
/// memories.
public final class HTTPServer: Sendable {
    /// Produces the response to one request.
    public typealias Handler = @Sendable (APIRequest) async -> APIResponse

    private let host: String
    private let port: Int
    private let options: HTTPServerOptions
    private let tls: TLSContext?
    private let loop: any EventLoop
    private let logger: Logger
    private let onBound: @Sendable (Int) -> Void
    private let connections: NIOLoopBoundBox<ConnectionSet>

    /// Creates a server, which starts listening when `run` is called.
    /// - Parameters:
    ///   - port: The port to listen on. Zero picks a free one, which is passed to `onBound`.
    ///   - tls: The TLS context, or nil for plain HTTP.
    ///   - onBound: Called once with the port, when the server starts accepting connections.
    ///   - handler: Produces the response to a request. It runs on the event loop, so it must not block.
    public init(
        host: String, port: Int, options: HTTPServerOptions = HTTPServerOptions(), tls: TLSContext? = nil,
        eventLoopGroup: any EventLoopGroup = MultiThreadedEventLoopGroup.singleton,
        logger: Logger = Logger(label: "mneme.http"), onBound: @escaping @Sendable (Int) -> Void = { _ in },
        handler: @escaping Handler
    ) {
        self.host = host
        self.port = port
        self.options = options
        self.tls = tls
        self.logger = logger
        self.onBound = onBound
        loop = eventLoopGroup.next()
        connections = .makeBoxSendingValue(
            ConnectionSet(options: options, loop: loop, logger: logger, handler: handler), eventLoop: loop)
    }

    /// Maps `localhost` to 127.0.0.1. A host name is bound only at its first address, which for `localhost` is often
    /// `::1`. Clients that dial 127.0.0.1 could not connect there, whereas clients that dial `localhost` try both.
    static func bindHost(_ host: String) -> String { host.lowercased() == "localhost" ? "127.0.0.1" : host }

    /// Listens until `stop` has ended all connections. Cancelling the task closes them at once.
    /// - Throws: `HTTPServerError.cannotBind`, with the address, if the socket cannot be bound.
    public func run() async throws {
        let listener = try await bind()
        onBound(listener.localAddress?.port ?? port)
        try await untilEnded { _ in }
    }

    /// Accepts no more connections, lets running requests finish, and returns when all connections are closed.
    /// Cancelling the task closes them at once.
    public func stop() async throws { try await untilEnded { $0.stop(isGraceful: true) } }

    /// Returns the number of open connections, and the bytes of large request and response bodies that they hold.
    public func load() async throws -> (connections: Int, heldBytes: Int) {
        try await loop.submit { (self.connections.value.count, self.connections.value.heldBytes) }.get()
    }

    private func untilEnded(_ first: @escaping @Sendable (ConnectionSet) -> Void) async throws {
        try await withTaskCancellationHandler {
            try await loop.flatSubmit {
                first(self.connections.value)
                return self.connections.value.ended()
            }.get()
        } onCancel: {
            loop.execute { self.connections.value.stop(isGraceful: false) }
        }
    }

    private func bind() async throws -> any Channel {
        let bootstrap = ServerBootstrap(group: loop)
            .serverChannelOption(.backlog, value: Int32(clamping: options.backlog))
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .serverChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    // Without accept backoff, a process that is out of file descriptors would busy-loop on its
                    // listener.
                    try channel.pipeline.syncOperations.addHandlers(
                        AcceptBackoffHandler(shouldForwardIOErrorCaught: false), self.connections.value)
                }
            }
            .childChannelOption(.allowRemoteHalfClosure, value: true)
            .childChannelOption(.maxMessagesPerRead, value: 1)
            .childChannelInitializer { channel in channel.eventLoop.makeCompletedFuture { try self.prepare(channel) } }
        do {
            if let path = options.socketPath {
                return try await bootstrap.bind(unixDomainSocketPath: path).flatMapThrowing { channel in
                    guard chmod(path, 0o600) == 0 else { throw IOError(errnoCode: errno, reason: "chmod") }
                    return channel
                }.get()
            }
            return try await bootstrap.childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
                .bind(host: Self.bindHost(host), port: port).get()
        } catch let error as IOError {
            throw HTTPServerError.cannotBind(host: host, port: port, reason: String(cString: strerror(error.errnoCode)))
        } catch {
            throw HTTPServerError.cannotBind(host: host, port: port, reason: "\(error)")
        }
    }

    private func prepare(_ channel: any Channel) throws {
        let pipeline = channel.pipeline.syncOperations
        if let tls {
            let first: any ChannelHandler = options.allowsPlain ? OptionalTLS(server: tls) : TLSHandler(server: tls)
            try pipeline.addHandlers(first, TLSFailureLogger(client: channel.remoteAddress, logger: logger))
        }
        // The defaults of these limits have changed between versions of NIO.
        var limits = NIOHTTPDecoderLimitConfiguration()
        limits.maxHeaderFieldSize = options.headerBytesMax
        limits.maxHeaderListSize = options.headerBytesMax
        limits.maxHeaderFieldCount = options.headerFieldsMax
        // Without a buffer limit, the decoder would buffer everything that follows a protocol upgrade request.
        let decoder = ByteToMessageHandler(
            HTTPRequestDecoder(limitConfiguration: limits), maximumBufferSize: 4 * options.headerBytesMax)
        try pipeline.addHandlers(decoder, ServerConnection(connections.value))
    }
}
