import Client
import HistoryCheckers
import NIOCore
import NIOHTTP1
import NIOPosix

/// An HTTP proxy between the clients and the nodes that breaks one promise, to test that the checkers notice.
final class LyingProxy: Sendable {
    /// The access through the proxy, which has one port for each node.
    let access: ClientAccess
    private let lie: Lie
    private let liar: Liar
    private let listeners: [any Channel]

    init(_ lie: Lie, before nodes: ClientAccess) async throws(HarnessError) {
        let liar = Liar(lie, nodes)
        var listeners: [any Channel] = []
        for nodeIndex in nodes.endpoints.indices {
            let bootstrap = ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
                .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
                .childChannelInitializer { channel in
                    channel.eventLoop.makeCompletedFuture {
                        let pipeline = channel.pipeline.syncOperations
                        try pipeline.configureHTTPServerPipeline()
                        try pipeline.addHandler(NIOHTTPServerRequestAggregator(maxContentLength: 1 << 26))
                        try pipeline.addHandler(RelayHandler(liar, node: nodes.connection(to: nodeIndex)))
                    }
                }
            do { listeners.append(try await bootstrap.bind(host: "127.0.0.1", port: 0).get()) } catch {
                throw HarnessError("cannot bind a port for the lying proxy: \(error)")
            }
        }
        var access = nodes
        access.endpoints = listeners.map { Endpoint(host: "127.0.0.1", port: $0.localAddress?.port ?? 0) }
        self.access = access
        self.lie = lie
        self.liar = liar
        self.listeners = listeners
    }

    deinit {
        for listener in listeners { listener.close(promise: nil) }
    }

    /// Starts the task that loses or revives an object, late enough for the clients to have moved on from it.
    func start(seconds: Int) -> Task<Void, Never> {
        Task { if await pause(.seconds(seconds) * 2 / 3) { await liar.affectOneObject() } }
    }

    /// Reports the run as inconclusive if the proxy had no chance to lie.
    func check() async -> CheckResult {
        var result = CheckResult("lie", subject: .harness)
        let count = await liar.toldCount
        result.addStatistic(lie.name, count)
        result.requireAny(count, "change that the lie affected")
        return result
    }
}

/// Passes each request of one connection to the liar, and its response back.
private final class RelayHandler: ChannelInboundHandler {
    typealias InboundIn = NIOHTTPServerRequestFull

    private let liar: Liar
    private let node: NodeConnection

    init(_ liar: Liar, node: NodeConnection) {
        self.liar = liar
        self.node = node
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let received = unwrapInboundIn(data)
        let head = received.head
        let request = ClientRequest(
            method: head.method.rawValue, target: head.uri,
            headers: ["X-Agent-Id", "If-Match"].flatMap { name in head.headers[name].map { .init(name, $0) } },
            body: received.body.map { Array($0.readableBytesView) },
            idempotencyKey: head.headers.first(name: "Idempotency-Key"))
        Task { [liar, node, channel = context.channel] in
            guard let response = await liar.respond(to: request, through: node) else {
                return channel.close(promise: nil)
            }
            var headers = HTTPHeaders([("Content-Length", "\(response.body.readableBytes)")])
            for name in ["ETag", "X-Mneme-Applied-Index"] {
                if let value = response.header(name) { headers.add(name: name, value: value) }
            }
            let head = HTTPResponseHead(version: .http1_1, status: .init(statusCode: response.status), headers: headers)
            let body = response.body
            channel.eventLoop.execute {
                let pipeline = channel.pipeline.syncOperations
                pipeline.write(NIOAny(HTTPServerResponsePart.head(head)), promise: nil)
                pipeline.write(NIOAny(HTTPServerResponsePart.body(.byteBuffer(body))), promise: nil)
                pipeline.writeAndFlush(NIOAny(HTTPServerResponsePart.end(nil)), promise: nil)
            }
        }
    }
}
