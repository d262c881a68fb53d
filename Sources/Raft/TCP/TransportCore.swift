import Logging
import NIOCore
import NIOPosix
import Raft
import SocketOwner
import TLS
import TextFormats

/// The state of `TCPTransport`: the listening socket and the outbound and inbound connections.
///
/// It is confined to one event loop and is not Sendable. A connection never delivers messages before its handshake is
/// complete.
final class TransportCore {
    private enum Phase {
        case idle, running, stopped
    }
    /// The minimum interval between warnings about bad inbound connections.
    private static let warningIntervalSeconds: Int64 = 1

    /// An inbound connection that has completed the handshake.
    struct Inbound {
        var channel: any Channel
        var incarnation: UInt64
        var run: RunMark
        var isEncrypted: Bool
    }

    let eventLoop: any EventLoop
    let options: TCPOptions
    let security: PeerSecurity?
    let logger: Logger
    private var advertised: PeerAddress?
    private var phase = Phase.idle
    var admission: PeerAdmission
    var addressBook: AddressBook
    /// Disconnect timers for nodes that are no longer peers.
    var leaving: [NodeID: Scheduled<Void>] = [:]
    var links: [NodeID: PeerLink] = [:]
    /// The next check of the links, which is scheduled while there are any.
    var linkCheck: Scheduled<Void>?
    private var server: (any Channel)?
    /// The newest inbound connection of each peer that has completed the handshake.
    var inbound: [NodeID: Inbound] = [:]
    /// Inbound connections that have not completed the handshake.
    private var unidentified: [ObjectIdentifier: any Channel] = [:]
    private var receive: ([Message]) -> Void = { _ in }
    private var observe: (ConnectionEvent) -> Void = { _ in }
    /// Links with unwritten messages.
    private var unflushed: [PeerLink] = []
    private var lastWarning: NIODeadline?
    /// The histories of process starts that detect older copies of data directories, or nil to disable that check.
    var runs: PeerRuns?
    var participation: Participation

    init(
        admission: PeerAdmission, advertised: PeerAddress?, addressBook: AddressBook, runs: PeerRuns?,
        security: PeerSecurity?, eventLoop: any EventLoop, options: TCPOptions, logger: Logger
    ) {
        self.runs = runs
        self.security = security
        participation = Participation(phase: runs == nil ? .open : .checking)
        self.admission = admission
        self.advertised = advertised
        self.addressBook = addressBook
        self.eventLoop = eventLoop
        self.options = options
        self.logger = logger
    }

    var nodeID: NodeID { admission.nodeID }
    var incarnation: UInt64 { admission.incarnation }
    var isListening: Bool { phase == .running && server != nil }

    func hello(to peer: NodeID) -> Hello {
        var hello = Hello(
            clusterID: admission.clusterID, from: nodeID, to: peer, incarnation: incarnation,
            address: advertised.map { "\($0)" } ?? "", run: runs?.own.current ?? .none,
            claim: admission.claim(to: peer))
        hello.initialMembers = admission.bootstrapMembers
        return hello
    }

    // MARK: Start and stop

    func start(
        listen address: PeerAddress, observe: @escaping (ConnectionEvent) -> Void,
        receive: @escaping ([Message]) -> Void
    ) -> EventLoopFuture<Int> {
        if let problem = startProblem() { return eventLoop.makeFailedFuture(problem) }
        phase = .running
        self.receive = receive
        self.observe = observe
        let bound = NIOLoopBound(self, eventLoop: eventLoop)
        let binding = SocketOptions.listening(ServerBootstrap(group: eventLoop), options: options)
            .childChannelInitializer { channel in bound.value.accept(channel) }
            .bind(host: address.host, port: address.port)
        return binding.flatMapErrorThrowing { error in
            if bound.value.phase == .running { bound.value.phase = .idle }
            throw TransportError(listening: address, failure: error)
        }.flatMap { channel in
            let core = bound.value
            guard core.phase == .running else {
                return channel.close().flatMapThrowing { throw TransportError.stopped }
            }
            core.server = channel
            if let port = channel.localAddress?.port, core.advertised?.port == 0 { core.advertised?.port = port }
            channel.closeFuture.assumeIsolated().whenComplete { _ in core.listeningEnded() }
            core.reconcileLinks()
            core.beginStartupCheck()
            return channel.eventLoop.makeSucceededFuture(channel.localAddress?.port ?? address.port)
        }
    }

    private func listeningEnded() {
        server = nil
        guard phase == .running else { return }
        logger.critical("the listening socket for peers has closed; peers can no longer connect to this node")
    }

    private func startProblem() -> TransportError? {
        switch phase {
        case .running: return .alreadyStarted
        case .stopped: return .stopped
        case .idle: break
        }
        let bytes = admission.clusterID.count
        if bytes != Hello.clusterIDBytes { return .clusterIDLength(bytes: bytes) }
        return options.problem.map(TransportError.invalidOption)
    }

    /// Succeeds when every channel is closed.
    func stop() -> EventLoopFuture<Void> {
        phase = .stopped
        var channels: [any Channel] = inbound.values.map(\.channel) + Array(unidentified.values)
        for end in leaving.values { end.cancel() }
        leaving = [:]
        linkCheck?.cancel()
        if let server { channels.append(server) }
        for link in links.values {
            if let channel = link.stop() { channels.append(channel) }
        }
        links = [:]
        unflushed = []
        let closed = channels.map(\.closeFuture)
        for channel in channels { channel.close(promise: nil) }
        return EventLoopFuture.andAllComplete(closed, on: eventLoop)
    }

    // MARK: Peers

    func statistics() -> [PeerStatistics] {
        links.values.map(\.currentStatistics).sorted { $0.node < $1.node }
    }

    func report(_ event: ConnectionEvent) { observe(event) }

    // MARK: Sending

    func send(_ message: Message) {
        // Dropping is safe, because Raft retries with newer content.
        guard participation.phase == .open else { return }
        guard let link = links[message.to] else {
            // A missing link is expected after `stop`. Before that, the message is for a node that is no longer a peer.
            if phase == .running {
                logger.debug("dropped a message to a node that is not a peer", metadata: ["to": "\(message.to)"])
            }
            return
        }
        guard link.enqueue(message) else { return }
        if unflushed.isEmpty {
            // This runs after all work already queued in this turn of the loop, so that one write carries all its
            // messages.
            eventLoop.assumeIsolated().execute { self.flush() }
        }
        unflushed.append(link)
    }

    func countDropped(_ count: UInt64, to node: NodeID) { links[node]?.statistics.messagesDropped += count }

    func flush() {
        guard !unflushed.isEmpty else { return }
        let ready = unflushed
        unflushed.removeAll(keepingCapacity: true)
        for link in ready { link.flush() }
    }

    // MARK: Accepting

    static let otherUserProblem =
        "it is not a process of this user or root on this machine; start the nodes with --certs or --allow-plain nodes"

    private func accept(_ channel: any Channel) -> EventLoopFuture<Void> {
        guard phase == .running, unidentified.count < options.unidentifiedConnectionsMax else {
            logConnectionProblem(
                "too many connections without a handshake; closing the newest", of: channel, reason: nil)
            return channel.close()
        }
        if options.requiresOwnPeers, SocketOwner(ofClient: channel)?.isOwnUserOrRoot != true {
            logConnectionProblem("closed a connection", of: channel, reason: Self.otherUserProblem)
            return channel.close()
        }
        let identifier = ObjectIdentifier(channel)
        unidentified[identifier] = channel
        channel.closeFuture.assumeIsolated().whenComplete { _ in self.unidentified[identifier] = nil }
        do {
            if let security {
                let tls = security.context
                let first: any ChannelHandler =
                    security.allowsPlain ? OptionalTLS(server: tls) : TLSHandler(server: tls)
                try channel.pipeline.syncOperations.addHandler(first)
            }
            try channel.pipeline.syncOperations.addHandler(InboundConnection(core: self))
        } catch {
            return channel.eventLoop.makeFailedFuture(error)
        }
        return channel.eventLoop.makeSucceededVoidFuture()
    }

    /// Checks a hello and registers the connection. Returns the reason for rejecting it, or nil if it is accepted.
    func admit(_ hello: Hello, on channel: any Channel, isEncrypted: Bool) -> HandshakeRefusal.Reason? {
        let node = hello.from
        if let reason = admission.refusal(of: hello) {
            report(.rejected(node, reason))
            return reason
        }
        unidentified[ObjectIdentifier(channel)] = nil
        let older = inbound.updateValue(
            Inbound(channel: channel, incarnation: hello.incarnation, run: hello.run, isEncrypted: isEncrypted),
            forKey: node)
        channel.closeFuture.assumeIsolated().whenComplete { _ in self.inboundClosed(channel, from: node) }
        // A peer uses only its newest connection.
        older?.channel.close(promise: nil)
        learn(hello)
        links[node]?.statistics.isInboundConnected = true
        links[node]?.liveness.recordReceipt()
        logger.info("peer connected", metadata: ["peer": "\(node)", "from": "\(describe(channel))"])
        report(.inboundConnected(node))
        links[node]?.closeIfPeerUsesTLS()
        links[node]?.peerIsUp()
        return nil
    }

    private func inboundClosed(_ channel: any Channel, from node: NodeID) {
        guard let current = inbound[node], current.channel === channel else { return }
        inbound[node] = nil
        links[node]?.statistics.isInboundConnected = false
        report(.inboundDisconnected(node))
        if phase == .running { reconcileLinks() }
    }

    func deliver(_ messages: [Message], from node: NodeID, bytes: Int) {
        guard phase == .running else { return }
        if let link = links[node] {
            link.statistics.messagesReceived += UInt64(messages.count)
            link.statistics.bytesReceived += UInt64(bytes)
            link.liveness.recordReceipt()
        }
        if !messages.isEmpty, participation.phase == .open { receive(messages) }
    }

    /// Logs a problem with an inbound connection. Warnings are rate limited, and the excess is logged at debug level.
    func logConnectionProblem(_ text: Logger.Message, of channel: any Channel, reason: String?) {
        let now = NIODeadline.now()
        let interval = TimeAmount.seconds(TransportCore.warningIntervalSeconds)
        let isRecent = lastWarning.map { now - $0 < interval } ?? false
        if !isRecent { lastWarning = now }
        var metadata: Logger.Metadata = ["from": "\(describe(channel))"]
        if let reason { metadata["reason"] = "\(reason)" }
        logger.log(level: isRecent ? .debug : .warning, text, metadata: metadata)
    }

    private func describe(_ channel: any Channel) -> String {
        channel.remoteAddress.map { "\($0)" } ?? "unknown address"
    }
}
