import Client
import Foundation
import NIOCore
import NIOPosix

/// The fault that `StoreProxy` applies to requests from one store to another.
enum StoreRule: Hashable, Sendable {
    case open
    /// Existing connections are closed, and new ones are closed immediately.
    case reset
    /// Requests are held and delivered when the link heals, even if their sender has given up.
    case hold
    /// Requests are delivered, but their responses are dropped.
    case mute
    /// Requests and responses are delayed by this many milliseconds.
    case slow(Int)

    var name: String {
        switch self {
        case .open: "open"
        case .reset: "reset"
        case .hold: "hold"
        case .mute: "mute"
        case .slow(let milliseconds): "slow by \(milliseconds) ms"
        }
    }
}

/// A TCP proxy that injects faults into the requests between federated stores.
///
/// Each direction of each pair of stores has its own port, and therefore its own rule. The proxy runs on one event
/// loop. It does not carry client traffic and does not inspect the bytes that it forwards.
final class StoreProxy: Sendable {
    private let group: MultiThreadedEventLoopGroup
    private let core: NIOLoopBoundBox<StoreProxyCore>
    private let loop: any EventLoop

    init() {
        group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let loop = group.next()
        self.loop = loop
        core = NIOLoopBoundBox.makeBoxSendingValue(StoreProxyCore(loop: loop), eventLoop: loop)
    }

    /// Listens on the port for the requests of one link.
    func listen(_ link: Link, port: Int) async throws(HarnessError) {
        let core = core
        let channel: any Channel
        do {
            channel = try await ServerBootstrap(group: loop)
                .serverChannelOption(.backlog, value: 256)
                .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
                .childChannelInitializer { channel in
                    channel.eventLoop.makeCompletedFuture {
                        try channel.pipeline.syncOperations.addHandler(StoreConnection(core: core.value, link: link))
                    }
                }
                .bind(host: "127.0.0.1", port: port).get()
        } catch {
            throw HarnessError("the proxy between stores cannot listen on port \(port): \(error)")
        }
        await run { $0.listeners.append(channel) }
    }

    /// Sets the endpoints of a store. Connections to a cluster go to its nodes round-robin.
    func route(to storeIndex: Int, at endpoints: [Endpoint]) async {
        await run { $0.endpoints[storeIndex] = endpoints }
    }

    func set(_ links: Set<Link>, _ rule: StoreRule) async {
        await run { core in
            for link in links { core.rules[link] = rule }
            for connection in Array(core.connections.values) { connection.ruleChanged() }
        }
    }

    /// Sets a delay that applies to every link, even after it is healed.
    func setBaseDelay(milliseconds: Int) async { await run { $0.baseDelayMilliseconds = milliseconds } }

    func healAll() async { await set(await run { Set($0.rules.keys) }, .open) }

    /// Returns the number of connections and chunks of data that a fault has affected on these links.
    func disturbed(on links: Set<Link>) async -> Int {
        await run { core in links.reduce(0) { $0 + (core.disturbed[$1] ?? 0) } }
    }

    /// Returns the number of request chunks that have been forwarded to a store.
    func forwardedChunks(to storeIndex: Int) async -> Int { await run { $0.forwardedChunks[storeIndex] ?? 0 } }

    func stop() async {
        await run { $0.stop() }
        // A shutdown error does not matter, because all channels are already closed.
        try? await group.shutdownGracefully()
    }

    private func run<Result: Sendable>(_ body: @escaping @Sendable (StoreProxyCore) -> Result) async -> Result {
        let core = core
        return await withCheckedContinuation { continuation in
            loop.execute { continuation.resume(returning: body(core.value)) }
        }
    }
}

/// The state of `StoreProxy`, confined to its event loop.
private final class StoreProxyCore {
    let loop: any EventLoop
    var listeners: [any Channel] = []
    var endpoints: [Int: [Endpoint]] = [:]
    var rules: [Link: StoreRule] = [:]
    var baseDelayMilliseconds = 0
    var disturbed: [Link: Int] = [:]
    var forwardedChunks: [Int: Int] = [:]
    var connections: [ObjectIdentifier: StoreConnection] = [:]
    private var turn = 0

    init(loop: any EventLoop) { self.loop = loop }

    func endpoint(of storeIndex: Int) -> Endpoint? {
        guard let all = endpoints[storeIndex], !all.isEmpty else { return nil }
        turn += 1
        return all[turn % all.count]
    }

    func stop() {
        for listener in listeners { listener.close(promise: nil) }
        for connection in Array(connections.values) { connection.end() }
    }
}

/// A proxied connection from one store to another.
private final class StoreConnection: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let core: StoreProxyCore
    private let link: Link
    private var front: (any Channel)?
    private var back: (any Channel)?
    private var isConnecting = false
    /// Whether the sender has disconnected. Data that it already sent is still delivered.
    private var isAbandoned = false
    /// Whether a response was dropped. The connection cannot be reused, or the sender would match the next response to
    /// the wrong request.
    private var isBroken = false
    private var waiting: [ByteBuffer] = []
    /// The time at which the last delayed chunk is sent. Later chunks never overtake it, even after the delay is
    /// removed.
    private var lastDeparture = NIODeadline.now()

    init(core: StoreProxyCore, link: Link) {
        self.core = core
        self.link = link
    }

    private var rule: StoreRule { core.rules[link] ?? .open }

    func handlerAdded(context: ChannelHandlerContext) {
        front = context.channel
        core.connections[ObjectIdentifier(self)] = self
        if rule == .reset { cut() }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        waiting.append(unwrapInboundIn(data))
        if rule == .hold { core.disturbed[link, default: 0] += 1 }
        advance()
    }

    func channelInactive(context: ChannelHandlerContext) {
        isAbandoned = true
        if waiting.isEmpty { end() }
        context.fireChannelInactive()
    }
    func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }

    func ruleChanged() {
        if rule == .reset { return cut() }
        if isBroken, rule != .mute { return end() }
        advance()
    }

    private func cut() {
        core.disturbed[link, default: 0] += 1
        end()
    }

    func end() {
        core.connections[ObjectIdentifier(self)] = nil
        waiting = []
        front?.close(promise: nil)
        back?.close(promise: nil)
    }

    private func advance() {
        guard rule != .hold, !waiting.isEmpty, core.connections[ObjectIdentifier(self)] != nil else { return }
        guard let back else { return connect() }
        let chunks = waiting
        waiting = []
        core.forwardedChunks[link.to, default: 0] += chunks.count
        delayed {
            for chunk in chunks { back.write(chunk, promise: nil) }
            back.flush()
        }
    }

    private func delayed(_ action: @escaping () -> Void) {
        var departure = NIODeadline.now() + .milliseconds(Int64(core.baseDelayMilliseconds))
        if case .slow(let milliseconds) = rule {
            core.disturbed[link, default: 0] += 1
            departure = departure + .milliseconds(Int64(milliseconds))
        }
        departure = max(departure, lastDeparture)
        guard departure > .now() else { return action() }
        lastDeparture = departure
        core.loop.assumeIsolated().scheduleTask(deadline: departure, action)
    }

    private func connect() {
        guard !isConnecting else { return }
        guard let target = core.endpoint(of: link.to) else { return end() }
        isConnecting = true
        let own = NIOLoopBound(self, eventLoop: core.loop)
        ClientBootstrap(group: core.loop)
            .connectTimeout(.seconds(1))
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(StoreResponseHandler(connection: own.value))
                }
            }
            .connect(host: target.host, port: target.port)
            .whenComplete { result in
                let connection = own.value
                guard case .success(let channel) = result else { return connection.end() }
                guard connection.core.connections[ObjectIdentifier(connection)] != nil else {
                    return channel.close(promise: nil)
                }
                connection.back = channel
                connection.advance()
            }
    }

    fileprivate func forwardResponse(_ bytes: ByteBuffer) {
        // The sender has disconnected, so the response is discarded.
        if isAbandoned { return end() }
        if rule == .mute {
            core.disturbed[link, default: 0] += 1
            isBroken = true
            return
        }
        let front = front
        delayed { front?.writeAndFlush(bytes, promise: nil) }
    }
}

/// Handles the connection to the target store and relays its responses.
private final class StoreResponseHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    private let connection: StoreConnection
    init(connection: StoreConnection) { self.connection = connection }
    func channelRead(context: ChannelHandlerContext, data: NIOAny) { connection.forwardResponse(unwrapInboundIn(data)) }
    func channelInactive(context: ChannelHandlerContext) {
        connection.end()
        context.fireChannelInactive()
    }
    func errorCaught(context: ChannelHandlerContext, error: any Error) { connection.end() }
}
