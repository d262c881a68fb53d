import NIOCore
import NIOHTTP1
import NIOPosix
import Synchronization

/// How the server responds to a request.
enum PeerResponse: Sendable {
    case reply(PeerReply)
    /// The connection stays open and no response is ever sent.
    case silence
    /// The connection is closed without a response.
    case hangUp
}

/// The node's HTTP server. It buffers each request completely and sends at most one response.
final class PeerServer: Sendable {
    typealias Handler = @Sendable (PeerRequest) async -> PeerResponse

    let port: Int
    private let listener: any Channel
    private let connections: Connections

    init(host: String, port: Int, tasks: TaskTracker, handler: @escaping Handler) async throws {
        let connections = Connections()
        listener = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .serverChannelOption(.backlog, value: 1024)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .childChannelInitializer { channel in
                connections.add(channel)
                return channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.configureHTTPServerPipeline()
                    try channel.pipeline.syncOperations.addHandler(RequestHandler(tasks: tasks, handler: handler))
                }
            }
            .bind(host: host, port: port).get()
        self.connections = connections
        self.port = listener.localAddress?.port ?? port
    }

    /// Waits until the listener is closed.
    func waitUntilClosed() async {
        // The close future never fails, so there is no error to handle.
        try? await listener.closeFuture.get()
    }

    /// Closes the listener and all connections as a process crash would, so that waiting clients see a disconnect.
    func stop() async {
        // Closing fails only if the listener is already closed.
        try? await listener.close()
        for channel in connections.all {
            // Closing fails only if the connection is already closed.
            try? await channel.close()
        }
    }
}

private final class Connections: Sendable {
    private let channels = Mutex<[ObjectIdentifier: any Channel]>([:])
    var all: [any Channel] { channels.withLock { Array($0.values) } }

    func add(_ channel: any Channel) {
        let id = ObjectIdentifier(channel)
        channels.withLock { $0[id] = channel }
        channel.closeFuture.whenComplete { _ in self.channels.withLock { $0[id] = nil } }
    }
}

private final class RequestHandler: ChannelInboundHandler {
    typealias InboundIn = HTTPServerRequestPart
    typealias OutboundOut = HTTPServerResponsePart

    private let tasks: TaskTracker
    private let handler: PeerServer.Handler
    private var head: HTTPRequestHead?
    private var body: [UInt8] = []
    private var isTooLarge = false

    init(tasks: TaskTracker, handler: @escaping PeerServer.Handler) {
        self.tasks = tasks
        self.handler = handler
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch unwrapInboundIn(data) {
        case .head(let head):
            self.head = head
            body = []
            isTooLarge = false
        case .body(let part):
            if isTooLarge || body.count + part.readableBytes > PeerRequest.bodyBytesMax {
                isTooLarge = true
                body = []
            } else {
                body += part.readableBytesView
            }
        case .end: finish(context.channel)
        }
    }

    private func finish(_ channel: any Channel) {
        guard let head else { return }
        let request = PeerRequest(
            method: head.method.rawValue, target: head.uri,
            headers: head.headers.map { PeerHeader($0.name, $0.value) }, body: body, isTooLarge: isTooLarge)
        let staysOpen = head.isKeepAlive
        let answer = handler
        tasks.start {
            switch await answer(request) {
            case .silence: break
            case .hangUp: channel.close(promise: nil)
            case .reply(let reply):
                RequestHandler.write(reply, to: channel)
                if !staysOpen { channel.close(promise: nil) }
            }
        }
    }

    private static func write(_ reply: PeerReply, to channel: any Channel) {
        var headers = HTTPHeaders(reply.headers.map { ($0.name, $0.value) })
        headers.replaceOrAdd(name: "content-length", value: String(reply.body.count))
        headers.add(name: "vary", value: "origin, access-control-request-method, access-control-request-headers")
        let head = HTTPResponseHead(version: .http1_1, status: .init(statusCode: reply.status), headers: headers)
        channel.write(HTTPServerResponsePart.head(head), promise: nil)
        channel.write(HTTPServerResponsePart.body(.byteBuffer(ByteBuffer(bytes: reply.body))), promise: nil)
        channel.writeAndFlush(HTTPServerResponsePart.end(nil), promise: nil)
    }
}
