import Client
import NIOCore
import NIOPosix

/// One proxied connection from a sending node to its target.
///
/// When one side closes, the proxy closes the other, unless a rule makes the connection half-open.
final class ProxyConnection: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private let core: ProxyCore
    private let target: Endpoint
    private let to: Int
    /// The sending node, if the port identifies it.
    private let sender: Int?
    /// The placeholder node index for a connection whose sender is not known.
    private static let unknownSender = -1
    private var link: Link?
    /// The first bytes of a connection with an unknown sender, kept because the member id in them may be recognized
    /// later.
    private var opening: ByteBuffer?
    private var front: (any Channel)?
    private var back: (any Channel)?
    private var received = ByteBuffer()
    private var isConnecting = false
    private var isReading = true
    /// Whether the connection is open on the sender's side only.
    private var isHalfOpen = false
    /// A message that is held back until the next one has passed, to reorder the two.
    private var overtaken: ByteBuffer?
    /// The time at which the last delayed message is sent. Later messages must not overtake it.
    private var lastDeparture = NIODeadline.now()
    private var terms = WireMonitor.Connection()

    init(core: ProxyCore, from sender: Int?, to nodeIndex: Int, target: Endpoint) {
        self.sender = sender
        self.core = core
        self.target = target
        to = nodeIndex
    }

    func handlerAdded(context: ChannelHandlerContext) {
        front = context.channel
        core.connections[ObjectIdentifier(self)] = self
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        var bytes = unwrapInboundIn(data)
        received.writeBuffer(&bytes)
        advance()
    }

    func channelInactive(context: ChannelHandlerContext) {
        end()
        context.fireChannelInactive()
    }
    func errorCaught(context: ChannelHandlerContext, error: any Error) { end() }

    func end() {
        core.connections[ObjectIdentifier(self)] = nil
        front?.close(promise: nil)
        back?.close(promise: nil)
        received = ByteBuffer()
        overtaken = nil
    }

    // MARK: Rules

    func ruleChanged() {
        if let bytes = opening, case .from(let from) = core.dialect.identity(bytes) {
            link = Link(from, to)
            opening = nil
        }
        guard let link else { return }
        let rule = core.rule(link)
        if rule.cut == .reset {
            core.counters[link, default: LinkCounters()].resets += 1
            return end()
        }
        // A half-open connection cannot resume, because the target has already lost its side.
        if isHalfOpen, rule.cut != .halfOpen { return end() }
        advance()
    }

    private func halfOpen(_ link: Link) {
        guard !isHalfOpen else { return }
        isHalfOpen = true
        core.counters[link, default: LinkCounters()].halfOpened += 1
        back?.close(promise: nil)
        back = nil
    }

    /// Called when the connection to the target closes or cannot be opened.
    fileprivate func targetEnded() {
        if !isHalfOpen { end() }
    }

    /// The limit of held data. Beyond it the proxy stops reading, so that the sender sees backpressure.
    private static let heldBytesMax = 4 << 20

    private func read(_ wanted: Bool) {
        guard wanted != isReading else { return }
        isReading = wanted
        // Setting an option fails only if the channel is closing.
        front?.setOption(.autoRead, value: wanted).whenComplete { _ in }
        if wanted { front?.read() }
    }

    // MARK: Messages

    private func advance() {
        if link == nil {
            switch sender.map(PeerDialect.Identity.from) ?? core.dialect.identity(received) {
            case .unknownYet: return
            case .foreign:
                // Other databases also open connections without a sender, such as version queries. Those are never cut.
                guard !core.dialect.hasMessages else { return end() }
                link = Link(Self.unknownSender, to)
                opening = received
            case .from(let from): link = Link(from, to)
            }
            ruleChanged()
        }
        guard let link, core.connections[ObjectIdentifier(self)] != nil else { return }
        let rule = core.rule(link)
        if rule.cut == .hold {
            if received.readableBytes > 0 { core.counters[link, default: LinkCounters()].held += 1 }
            return read(received.readableBytes < Self.heldBytesMax)
        }
        if rule.cut == .halfOpen { halfOpen(link) }
        read(true)
        guard back != nil || isHalfOpen else { return connect() }
        while let count = core.dialect.messageBytes(received), let message = received.readSlice(length: count) {
            pass(message, link, rule)
        }
        if received.readableBytes == 0 { received = ByteBuffer() }
        back?.flush()
    }

    private func connect() {
        guard !isConnecting else { return }
        isConnecting = true
        let bound = NIOLoopBound(self, eventLoop: core.loop)
        ClientBootstrap(group: core.loop)
            .channelOption(.tcpOption(.tcp_nodelay), value: 1)
            .connectTimeout(.seconds(1))
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(ProxyResponseHandler(connection: bound.value))
                }
            }
            .connect(host: target.host, port: target.port)
            .whenComplete { result in
                let connection = bound.value
                switch result {
                case .failure: connection.targetEnded()
                case .success(let channel):
                    guard connection.front?.isActive == true, !connection.isHalfOpen else {
                        return channel.close(promise: nil)
                    }
                    connection.back = channel
                    connection.advance()
                }
            }
    }

    private func pass(_ message: ByteBuffer, _ link: Link, _ rule: LinkRule) {
        if core.dialect.isReadable {
            core.wires[to / core.clusterSize, default: WireMonitor()].observe(message, on: &terms)
        }
        var counters = core.counters[link] ?? LinkCounters()
        defer { core.counters[link] = counters }
        // The hello message identifies the sender. It is exempt from random faults, or no connection would be left to
        // disrupt.
        let isHello = core.dialect.isReadable && message.getInteger(at: message.readerIndex + 8, as: UInt8.self) == 0xF0
        if rule.cut == .drop || isHalfOpen
            || !isHello && core.rng.chance(rule.lossPerMille, of: core.dialect.rateDenominator)
        {
            counters.dropped += 1
            return
        }
        var message = message
        if core.dialect.hasMessages, !isHello {
            if core.rng.chance(rule.corruptedPerMille, of: 1_000) {
                counters.corrupted += 1
                let offset = min(message.readerIndex + 8, message.writerIndex - 1)
                message.setInteger((message.getInteger(at: offset, as: UInt8.self) ?? 0) ^ 0x10, at: offset)
            }
            if overtaken == nil, core.rng.chance(rule.reorderedPerMille, of: core.dialect.rateDenominator) {
                counters.reordered += 1
                overtaken = message
                return
            }
            if core.rng.chance(rule.duplicatesPerMille, of: core.dialect.rateDenominator) {
                counters.duplicated += 1
                send(message, rule, &counters)
            }
        }
        send(message, rule, &counters)
        if let late = overtaken {
            overtaken = nil
            send(late, rule, &counters)
        }
        counters.forwarded += 1
        counters.forwardedBytes += message.readableBytes
    }

    private func send(_ message: ByteBuffer, _ rule: LinkRule, _ counters: inout LinkCounters) {
        let isDelayed = rule.delayMilliseconds.upperBound > 0 || rule.bytesPerSecond != nil
        guard isDelayed || lastDeparture > .now() else {
            back?.write(message, promise: nil)
            return
        }
        if isDelayed { counters.delayed += 1 }
        let delay = Int.random(in: rule.delayMilliseconds, using: &core.rng)
        lastDeparture = max(lastDeparture, .now() + .milliseconds(Int64(delay)))
        if let rate = rule.bytesPerSecond {
            lastDeparture = lastDeparture + .microseconds(Int64(message.readableBytes * 1_000_000 / rate))
        }
        core.loop.assumeIsolated().scheduleTask(deadline: lastDeparture) {
            self.back?.writeAndFlush(message, promise: nil)
        }
    }

    /// Forwards the target's response to the sender unchanged.
    fileprivate func forwardResponse(_ bytes: ByteBuffer) { front?.writeAndFlush(bytes, promise: nil) }
}

/// Handles the connection to the target node and relays its responses.
private final class ProxyResponseHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    private let connection: ProxyConnection
    init(connection: ProxyConnection) { self.connection = connection }
    func channelRead(context: ChannelHandlerContext, data: NIOAny) { connection.forwardResponse(unwrapInboundIn(data)) }
    func channelInactive(context: ChannelHandlerContext) {
        connection.targetEnded()
        context.fireChannelInactive()
    }
    func errorCaught(context: ChannelHandlerContext, error: any Error) { connection.targetEnded() }
}
