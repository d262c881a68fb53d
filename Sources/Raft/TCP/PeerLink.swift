import Logging
import MnemeHTTPClient
import NIOCore
import NIOPosix
import Raft
import TLS
import TextFormats

/// The outbound connection to one peer. It dials, performs the handshake, sends messages and redials with backoff.
///
/// It is confined to the transport's event loop. It drops messages while the peer is not connected, and queues at most
/// `writeBufferBytesMax` bytes besides the write in progress.
final class PeerLink {
    private enum Phase {
        case idle
        case waiting(Scheduled<Void>)
        case dialling
        case greeting(any Channel, timeout: Scheduled<Void>)
        case ready(any Channel)
        case stopped
    }
    /// The size at which a write takes no further frame, and the most unsent bytes that the kernel should hold.
    private static let writeBytes = 128 << 10

    let peer: NodeID
    var statistics: PeerStatistics
    var liveness = LinkLiveness()
    private let core: TransportCore
    private var addresses: DialAddresses
    private var phase = Phase.idle
    /// Increases with every dial and close, so that callbacks for an earlier connection are ignored.
    private var generation: UInt64 = 0
    private var tls = DialledTLS.unused
    private var failuresInARow = 0
    /// The peer's refusal of the latest dial, if any.
    private var refusal: HandshakeRefusal?
    private var loggedRefusal: HandshakeRefusal?
    /// The reason why this node rejected the peer in the latest dial, if it did.
    private var rejection: HandshakeRefusal.Reason?
    private var readySince: NIODeadline?
    private var problem: String?
    /// Whether the current dial failed because nothing responded at the address.
    private var isUnanswered = false
    private var queue = SendQueue()
    private var buffer = ByteBuffer()
    /// Bytes passed to the channel but not yet written to the kernel.
    private var writingBytes = 0

    init(peer: NodeID, addresses: DialAddresses, core: TransportCore) {
        self.peer = peer
        self.core = core
        self.addresses = addresses
        statistics = PeerStatistics(node: peer, address: addresses.first)
    }

    var currentStatistics: PeerStatistics {
        var result = statistics
        result.bytesQueued = queue.bytes + writingBytes
        result.isPlain = (result.isConnected && tls == .unused) || core.inbound[peer]?.isEncrypted == false
        return result
    }

    // MARK: Sending

    /// Queues the message, or drops it if the link is down or the queue is full.
    ///
    /// - Returns: true if the link now needs a `flush` and did not before.
    func enqueue(_ message: Message) -> Bool {
        guard case .ready = phase else {
            statistics.messagesDropped += 1
            return false
        }
        let wasEmpty = queue.count == 0
        do throws(WireError) {
            statistics.messagesDropped += UInt64(try queue.add(message))
        } catch {
            statistics.messagesDropped += 1
            core.logger.error("cannot send a message", metadata: ["peer": "\(peer)", "reason": "\(error)"])
        }
        if queue.hasBacklog { flush() }
        return wasEmpty && queue.count > 0
    }

    /// Starts the next write, unless one is in progress. The rest stays in the queue, where it can be overtaken.
    func flush() {
        guard case .ready(let channel) = phase, writingBytes == 0, queue.count > 0 else { return }
        // If the kernel accepted the whole previous write, the buffer is uniquely referenced again and is reused.
        if buffer.capacity > 4 * PeerLink.writeBytes { buffer = ByteBuffer() } else { buffer.clear() }
        while buffer.readableBytes < PeerLink.writeBytes, let frame = queue.next() {
            buffer.writeWithUnsafeMutableBytes(minimumWritableBytes: frame.frameBytes) { memory in
                frame.encode(into: UnsafeMutableRawBufferPointer(rebasing: memory[..<frame.frameBytes]))
                return frame.frameBytes
            }
            if frame.endsMessage { statistics.messagesSent += 1 }
        }
        let mine = generation
        writingBytes = buffer.readableBytes
        statistics.bytesSent += UInt64(writingBytes)
        channel.writeAndFlush(buffer).assumeIsolated().whenComplete { _ in
            guard self.generation == mine else { return }
            self.writingBytes = 0
            // A separate task lets the core's timers run between the writes of a large message.
            if self.queue.count > 0 { self.core.eventLoop.assumeIsolated().execute { self.flush() } }
        }
    }

    /// Sends a ping, unless a write is in progress, which serves as well.
    func ping() {
        guard case .ready(let channel) = phase, writingBytes == 0 else { return }
        channel.writeAndFlush(ControlFrame.ping.frame(allocator: channel.allocator), promise: nil)
    }

    // MARK: Connecting

    func dial(offersTLS: Bool = true) {
        tls = offersTLS && core.security != nil ? .offered : .unused
        generation += 1
        let mine = generation
        phase = .dialling
        isUnanswered = false
        problem = nil
        refusal = nil
        rejection = nil
        let address = core.options.addressOverrides[statistics.address] ?? statistics.address
        // A slower lookup is reported, and the other addresses get their turn. A later dial takes its result.
        let lookupTimeout = TimeAmount.milliseconds(Int64(core.options.connectTimeoutMilliseconds))
        let dialled = NameResolver.shared.connect(
            host: address.host, port: address.port, on: core.eventLoop, lookupTimeout: lookupTimeout
        ) { [loop = core.eventLoop, options = core.options] in
            SocketOptions.dialling(ClientBootstrap(group: loop), options: options)
        }
        dialled.assumeIsolated().whenComplete { result in
            guard self.generation == mine, case .dialling = self.phase else {
                if case .success(let channel) = result { channel.close(promise: nil) }
                return
            }
            switch result {
            case .success(let channel): self.greet(channel)
            case .failure(let error):
                self.problem = ConnectFailure.text(for: error)
                self.isUnanswered = true
                self.closed(generation: mine)
            }
        }
    }

    /// Takes the peer's current addresses. Returns false if it has moved, so that the link must be replaced.
    func adopt(_ new: DialAddresses) -> Bool {
        let usesFirst = new.first == statistics.address && statistics.isConnected
        guard new.first == addresses.first || usesFirst else { return false }
        // Leave an established connection alone. If its machine is gone, it times out within seconds.
        if case .waiting = phase, new.advertised != addresses.advertised {
            statistics.address = new.advertised ?? new.first
        }
        addresses = new
        return true
    }

    /// Dials immediately instead of waiting for the backoff, because the peer has just connected to this node.
    func peerIsUp() {
        guard case .waiting(let pause) = phase, refusal == nil, rejection == nil else { return }
        pause.cancel()
        dial()
    }

    /// Closes a plaintext link if the peer's inbound connection uses TLS. That happens when the peer restarts with
    /// certificates between the TLS attempt and the plaintext fallback.
    func closeIfPeerUsesTLS() {
        guard case .ready(let channel) = phase, tls == .unused, core.inbound[peer]?.isEncrypted == true else { return }
        problem = "the peer now uses TLS"
        channel.close(promise: nil)
    }

    /// Stops the link and returns its channel, if any, for the caller to close.
    func stop() -> (any Channel)? {
        let channel: (any Channel)?
        switch phase {
        case .idle, .dialling, .stopped: channel = nil
        case .waiting(let pause):
            pause.cancel()
            channel = nil
        case .greeting(let greeted, let timeout):
            timeout.cancel()
            channel = greeted
        case .ready(let ready): channel = ready
        }
        phase = .stopped
        generation += 1
        dropUnwritten()
        return channel
    }

    private func greet(_ channel: any Channel) {
        let mine = generation
        let limit = TimeAmount.milliseconds(Int64(core.options.handshakeTimeoutMilliseconds))
        let timeout = core.eventLoop.assumeIsolated().scheduleTask(in: limit) {
            guard self.generation == mine, case .greeting = self.phase else { return }
            self.problem = "no response to the handshake within \(self.core.options.handshakeTimeoutMilliseconds) ms"
            self.isUnanswered = true
            channel.close(promise: nil)
        }
        phase = .greeting(channel, timeout: timeout)
        channel.closeFuture.assumeIsolated().whenComplete { _ in self.closed(generation: mine) }
        if core.options.requiresOwnPeers, !channel.reachesOwnUser {
            problem = TransportCore.otherUserProblem
            return channel.close(promise: nil)
        }
        do {
            try channel.pipeline.syncOperations.addHandler(OutboundConnection(link: self, generation: mine))
            if tls == .offered, let context = core.security?.context {
                return try channel.pipeline.syncOperations.addHandler(
                    TLSHandler(diallingNode: context), position: .first)
            }
        } catch {
            problem = "\(error)"
            channel.close(promise: nil)
            return
        }
        sendHello(channel)
    }

    /// Verifies the peer's certificate and then sends the hello. The hello identifies the cluster, so only the intended
    /// node may receive it.
    func secured(_ established: TLSEstablished, generation securing: UInt64) {
        guard securing == generation, case .greeting(let channel, _) = phase else { return }
        tls = .answered
        problem = core.security?.refusal(of: established, as: peer)
        if problem == nil { sendHello(channel) } else { channel.close(promise: nil) }
    }

    private func sendHello(_ channel: any Channel) {
        let hello = ControlFrame.hello(core.hello(to: peer))
        channel.writeAndFlush(hello.frame(allocator: channel.allocator), promise: nil)
    }

    /// Handles the peer's response to the hello.
    ///
    /// - Throws: if the frame is not a valid handshake response.
    func handleResponse(_ control: ControlFrame, generation responseGeneration: UInt64) throws(WireError) {
        guard responseGeneration == generation, case .greeting(let channel, let timeout) = phase else {
            throw .notAHandshake
        }
        switch control {
        case .hello, .present, .ping:
            throw .notAHandshake
        case .refusal(let refusal, let proof):
            refused(refusal, proof: proof)
            channel.close(promise: nil)
        case .welcome(let welcome):
            guard welcome.from == peer else {
                throw .invalidValue(field: "welcome.from", value: welcome.from.rawValue)
            }
            guard welcome.protocolVersion == Hello.protocolVersion else {
                throw .invalidValue(field: "welcome.protocolVersion", value: UInt64(welcome.protocolVersion))
            }
            statistics.incarnation = welcome.incarnation
            if let reason = core.admission.refusal(of: welcome) {
                reject(reason, channel)
                return
            }
            guard core.isCurrent(welcome.knownRuns, reportedBy: peer) else {
                problem = "this node's data directory was replaced by an older copy"
                channel.close(promise: nil)
                return
            }
            timeout.cancel()
            queue = SendQueue(messageBytesMax: core.options.frameBytesMax, bytesMax: core.options.writeBufferBytesMax)
            SocketOptions.limitUnsentBytes(of: channel, to: PeerLink.writeBytes)
            let present = ControlFrame.present(core.runs?.peerMarks.items ?? [])
            channel.writeAndFlush(present.frame(allocator: channel.allocator), promise: nil)
            phase = .ready(channel)
            readySince = .now()
            if statistics.wasConnected { statistics.reconnects += 1 }
            statistics.wasConnected = true
            statistics.isConnected = true
            statistics.dialProblem = nil
            core.logger.info("connected to peer", metadata: metadata)
            if let named = addresses.named, named != statistics.address {
                core.logger.warning("connected to peer, but not at its --peer address \(named)", metadata: metadata)
            }
            core.firstDialFinished(peer)
            core.report(.connected(peer))
            closeIfPeerUsesTLS()
        }
    }

    private func refused(_ refusal: HandshakeRefusal, proof: RefusalProof?) {
        self.refusal = refusal
        problem = "refused: \(refusal)"
        if refusal.reason == .otherMembers { problem = "refused: \(core.admission.disagreement(with: refusal))" }
        if core.admission.isDismissed(by: refusal, proof: proof) {
            core.report(.dismissed(refusal))
        } else if refusal.reason.isFinal {
            problem = "refused (\(refusal.reason.text)) by a node that did not prove that it belongs to this cluster"
        } else if let proof, refusal.from == peer, proof.claim.identity == 0,
            core.admission.refusal(of: peer, incarnation: proof.incarnation) == .otherDirectory
        {
            statistics.incarnation = proof.incarnation
            rejection = .otherDirectory
            problem =
                "the node at this address has a different data directory: it was wiped, or belongs to another cluster"
        }
    }

    private func reject(_ reason: HandshakeRefusal.Reason, _ channel: any Channel) {
        rejection = reason
        problem = "this node rejected the peer: \(reason.text)"
        channel.close(promise: nil)
    }

    /// Closes the connection if the newly committed configuration records a different data directory for the peer.
    func recheckAdmission() {
        guard case .ready(let channel) = phase, let incarnation = statistics.incarnation,
            let reason = core.admission.refusal(of: peer, incarnation: incarnation), reason == .otherDirectory
        else { return }
        reject(reason, channel)
    }

    /// Records the error that is about to close the channel.
    func failed(_ error: any Error, generation failing: UInt64) {
        guard failing == generation, problem == nil else { return }
        tls.failed(error)
        problem =
            tls == .declined
            ? "the peer closed the connection during the TLS handshake; was it started with --certs?" : "\(error)"
    }

    private func closed(generation closing: UInt64) {
        guard closing == generation else { return }
        // Ignore later completions of writes on the closed channel.
        generation += 1
        switch phase {
        case .idle, .waiting, .stopped: return
        case .dialling: connectionFailed()
        case .greeting(_, let timeout):
            timeout.cancel()
            if tls == .declined, core.security?.allowsPlain == true { return dial(offersTLS: false) }
            connectionFailed()
        case .ready:
            statistics.isConnected = false
            dropUnwritten()
            core.logger.warning("lost the connection to peer", metadata: metadata)
            // Reset the backoff only if the connection lasted. Otherwise two nodes with the same id would displace each
            // other in a tight loop.
            let lasting = TimeAmount.milliseconds(Int64(core.options.backoffMilliseconds.upperBound))
            if let readySince, NIODeadline.now() - readySince >= lasting { failuresInARow = 0 }
            waitAndDial()
            core.report(.disconnected(peer))
            if let rejection { core.report(.rejected(peer, rejection)) }
        }
    }

    private func connectionFailed() {
        statistics.failedDials += 1
        statistics.dialProblem = problem
        statistics.failedAddress = statistics.address
        statistics.isUnreachable = isUnanswered
        // Warn only about the first of consecutive failures and about each new refusal.
        let isNewRefusal = refusal != nil && refusal != loggedRefusal
        loggedRefusal = refusal
        let level: Logger.Level = failuresInARow == 0 || isNewRefusal ? .warning : .debug
        core.logger.log(level: level, "cannot connect to peer; trying again", metadata: metadata)
        statistics.address = addresses.address(after: statistics.address)
        waitAndDial()
        core.firstDialFinished(peer)
        if let refusal { core.report(.refused(peer, refusal)) }
        if let rejection { core.report(.rejected(peer, rejection)) }
    }

    private func waitAndDial() {
        let range = core.options.backoffMilliseconds
        var pause = range.upperBound
        // A refusal is unlikely to be temporary, so it gets the maximum backoff.
        if refusal == nil, rejection == nil, failuresInARow < 32, range.lowerBound <= range.upperBound >> failuresInARow
        {
            pause = range.lowerBound << failuresInARow
        }
        failuresInARow += 1
        let milliseconds = Int64(Int.random(in: max(1, pause / 2)...pause))
        let scheduled = core.eventLoop.assumeIsolated().scheduleTask(in: .milliseconds(milliseconds)) { self.dial() }
        phase = .waiting(scheduled)
    }

    private func dropUnwritten() {
        statistics.messagesDropped += UInt64(queue.count)
        statistics.isConnected = false
        queue = SendQueue()
        buffer = ByteBuffer()
        writingBytes = 0
    }

    private var metadata: Logger.Metadata {
        var result: Logger.Metadata = ["peer": "\(peer)", "address": "\(statistics.address)"]
        if let problem { result["reason"] = "\(problem)" }
        return result
    }
}
