import Logging
import NIOCore
import NIOPosix
import Raft
import TLS

/// This node's connection to one peer: dialled, greeted, used for sending, and dialled again when it breaks.
///
/// This code owns its channel, the unwritten messages and the pauses between dials. It lives on the transport's event
/// loop. It must never keep messages for a peer that is not connected, or hold more than `writeBufferBytesMax` bytes.
final class PeerLink {
    private enum Phase {
        case idle
        case waiting(Scheduled<Void>)
        case dialling
        case greeting(any Channel, timeout: Scheduled<Void>)
        case ready(any Channel)
        case stopped
    }
    /// Unwritten messages leave before the end of the turn when they are this many bytes.
    private static let writeBytes = 256 << 10

    let peer: NodeID
    var statistics: PeerStatistics
    /// What this connection's messages are written in; agreed on in the handshake.
    private var layout = MessageCodec.version
    private let core: TransportCore
    /// Where the cluster knows the peer.
    private var known: PeerAddress
    /// Where the peer says that it is, if that is another place. While it does not answer, both are tried in turn: the
    /// peer may have moved, or tell a name that only its own machine can resolve.
    private var told: PeerAddress?
    private var phase = Phase.idle
    /// Grows with every dial and every end, so that news of an older connection is recognised and ignored.
    private var generation: UInt64 = 0
    private var tls = DialledTLS.unused
    private var failuresInARow = 0
    private var wasConnected = false
    /// The answer to the latest dial, when it was a refusal.
    private var refusal: HandshakeRefusal?
    private var loggedRefusal: HandshakeRefusal?
    /// Why this node turned the peer away at the latest dial.
    private var rejection: HandshakeRefusal.Reason?
    private var readySince: NIODeadline?
    private var problem: String?
    private var unwritten = ByteBuffer()
    private var unwrittenMessages: UInt64 = 0
    /// Given to the channel, not yet taken by the kernel.
    private var writingBytes = 0

    init(peer: NodeID, address: PeerAddress, core: TransportCore) {
        self.peer = peer
        self.core = core
        known = address
        statistics = PeerStatistics(node: peer, address: address)
    }

    var currentStatistics: PeerStatistics {
        var result = statistics
        result.bytesQueued = queuedBytes
        result.isPlain = (result.isConnected && tls == .unused) || core.inbound[peer]?.isEncrypted == false
        return result
    }

    private var queuedBytes: Int { unwritten.readableBytes + writingBytes }

    // MARK: Sending

    /// Encodes the message behind those already waiting.
    ///
    /// - Returns: whether the link has become one that needs `flush`.
    func enqueue(_ message: Message) -> Bool {
        guard case .ready = phase else {
            statistics.messagesDropped += 1
            return false
        }
        let frameBytes: Int
        do throws(WireError) {
            frameBytes = try MessageCodec.frameBytes(
                message, layout: layout, bodyBytesMax: core.options.frameBytesMax)
        } catch {
            statistics.messagesDropped += 1
            core.logger.error("cannot send a message", metadata: ["peer": "\(peer)", "reason": "\(error)"])
            return false
        }
        // An empty queue takes any message, so that a bound below the frame limit delays but never stops a large one.
        guard queuedBytes == 0 || queuedBytes + frameBytes <= core.options.writeBufferBytesMax else {
            statistics.messagesDropped += 1
            return false
        }
        let wasEmpty = unwrittenMessages == 0
        unwritten.writeWithUnsafeMutableBytes(minimumWritableBytes: frameBytes) { memory in
            MessageCodec.encodeFrame(
                message, layout: layout, into: UnsafeMutableRawBufferPointer(rebasing: memory[..<frameBytes]))
            return frameBytes
        }
        unwrittenMessages += 1
        if unwritten.readableBytes >= PeerLink.writeBytes { flush() }
        return wasEmpty && unwrittenMessages > 0
    }

    func flush() {
        guard case .ready(let channel) = phase, unwrittenMessages > 0 else { return }
        let bytes = unwritten.readableBytes
        let mine = generation
        writingBytes += bytes
        statistics.messagesSent += unwrittenMessages
        statistics.bytesSent += UInt64(bytes)
        unwrittenMessages = 0
        channel.writeAndFlush(unwritten).assumeIsolated().whenComplete { _ in
            if self.generation == mine { self.writingBytes -= bytes }
        }
        // When the kernel took everything at once nobody else holds the memory any more and it is used again.
        if unwritten.capacity > 2 * PeerLink.writeBytes {
            unwritten = channel.allocator.buffer(capacity: PeerLink.writeBytes)
        } else {
            unwritten.clear()
        }
    }

    // MARK: Connecting

    func dial(offersTLS: Bool = true) {
        tls = offersTLS && core.security != nil ? .offered : .unused
        generation += 1
        let mine = generation
        phase = .dialling
        problem = nil
        refusal = nil
        rejection = nil
        let address = core.options.detours[statistics.address] ?? statistics.address
        SocketOptions.dialling(ClientBootstrap(group: core.eventLoop), options: core.options)
            .connect(host: address.host, port: address.port).assumeIsolated().whenComplete { result in
                switch result {
                case .success(let channel):
                    guard self.generation == mine, case .dialling = self.phase else {
                        channel.close(promise: nil)
                        return
                    }
                    self.greet(channel)
                case .failure(let error):
                    guard self.generation == mine, case .dialling = self.phase else { return }
                    self.problem = "\(error)"
                    self.closed(generation: mine)
                }
            }
    }

    /// The peer has connected to this node and said where it is; nil: where the cluster knows it.
    func heard(of address: PeerAddress?) {
        guard address != told else { return }
        told = address
        // A connection that works is left alone. If the machine is gone, it ends by itself within seconds.
        if case .waiting = phase { statistics.address = address ?? known }
    }

    /// Whether the link stays when the cluster knows the peer at `address`.
    func goes(to address: PeerAddress) -> Bool {
        guard address == known || (address == statistics.address && statistics.isConnected) else { return false }
        known = address
        if told == address { told = nil }
        return true
    }

    /// The peer has just connected to this node, so it is worth dialling it now rather than after the pause.
    func peerIsUp() {
        guard case .waiting(let pause) = phase, refusal == nil, rejection == nil else { return }
        pause.cancel()
        dial()
    }

    /// A peer that was restarted with certificates between the offer of TLS and the plain dial takes that dial. Its own
    /// connection then shows that it can do better.
    func leavePlain() {
        guard case .ready(let channel) = phase, tls == .unused, core.inbound[peer]?.isEncrypted == true else { return }
        problem = "it speaks TLS now"
        channel.close(promise: nil)
    }

    /// - Returns: the channel that is left to be closed.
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
            self.problem = "no answer to the handshake within \(self.core.options.handshakeTimeoutMilliseconds) ms"
            channel.close(promise: nil)
        }
        phase = .greeting(channel, timeout: timeout)
        channel.closeFuture.assumeIsolated().whenComplete { _ in self.closed(generation: mine) }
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

    /// The hello names the cluster, so it goes only to the node that was meant.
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

    /// The peer's answer to the handshake.
    ///
    /// - Throws: when the answer is none.
    func answered(_ control: ControlFrame, generation answering: UInt64) throws(WireError) {
        guard answering == generation, case .greeting(let channel, let timeout) = phase else {
            throw .notAHandshake
        }
        switch control {
        case .hello, .present:
            throw .notAHandshake
        case .refusal(let refusal, let proof):
            refused(refusal, proof: proof)
            channel.close(promise: nil)
        case .welcome(let welcome):
            guard welcome.from == peer else {
                throw .invalidValue(field: "welcome.from", value: welcome.from.rawValue)
            }
            guard core.options.protocolVersions.contains(welcome.protocolVersion) else {
                throw .invalidValue(field: "welcome.protocolVersion", value: UInt64(welcome.protocolVersion))
            }
            statistics.incarnation = welcome.incarnation
            if let reason = core.admission.refusal(of: welcome) {
                reject(reason, channel)
                return
            }
            guard core.isCurrent(welcome.knownRuns, toldBy: peer) else {
                problem = "this node's data directory is an older copy of itself"
                channel.close(promise: nil)
                return
            }
            timeout.cancel()
            statistics.protocolVersion = welcome.protocolVersion
            layout = MessageCodec.layout(protocolVersion: welcome.protocolVersion)
            if welcome.protocolVersion >= Hello.runsVersion {
                let present = ControlFrame.present(core.runs?.met.items ?? [])
                channel.writeAndFlush(present.frame(allocator: channel.allocator), promise: nil)
            }
            phase = .ready(channel)
            readySince = .now()
            if wasConnected { statistics.reconnects += 1 }
            wasConnected = true
            statistics.isConnected = true
            statistics.dialProblem = nil
            core.logger.info("connected to peer", metadata: metadata)
            core.asked(peer)
            core.report(.connected(peer))
            leavePlain()
        }
    }

    private func refused(_ refusal: HandshakeRefusal, proof: RefusalProof?) {
        self.refusal = refusal
        problem = "refused: \(refusal)"
        if core.admission.isDismissed(by: refusal, proof: proof) {
            core.report(.dismissed(refusal))
        } else if refusal.reason.isFinal {
            problem = "refused (\(refusal.reason)) by a node that does not prove to be of this cluster"
        } else if let proof, refusal.from == peer, proof.claim.identity == 0,
            core.admission.refusal(of: peer, incarnation: proof.incarnation) == .otherDirectory
        {
            statistics.incarnation = proof.incarnation
            rejection = .otherDirectory
            problem = "the node there has another data directory: it was wiped, or is of another cluster"
        }
    }

    private func reject(_ reason: HandshakeRefusal.Reason, _ channel: any Channel) {
        rejection = reason
        problem = "this node turns it away: \(reason)"
        channel.close(promise: nil)
    }

    /// The committed configuration changed: ends the connection to a directory that it does not name.
    func reconsider() {
        guard case .ready(let channel) = phase, let incarnation = statistics.incarnation,
            let reason = core.admission.refusal(of: peer, incarnation: incarnation), reason == .otherDirectory
        else { return }
        reject(reason, channel)
    }

    /// What went wrong on the wire; the channel is about to close.
    func failed(_ error: any Error, generation failing: UInt64) {
        guard failing == generation, problem == nil else { return }
        tls.failed(error)
        problem = tls == .declined ? "it hung up on TLS; was it started with --certs?" : "\(error)"
    }

    private func closed(generation closing: UInt64) {
        guard closing == generation else { return }
        // Writes of the closed channel that fail from now on are old news.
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
            // A connection that did not last is no reason to hurry: two nodes with one id would fight at full speed.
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
        // The first failure of a row is news, and so is the first refusal; the others are not.
        let isNewRefusal = refusal != nil && refusal != loggedRefusal
        loggedRefusal = refusal
        let level: Logger.Level = failuresInARow == 0 || isNewRefusal ? .warning : .debug
        core.logger.log(level: level, "cannot connect to peer; trying again", metadata: metadata)
        if let told, statistics.address != told { statistics.address = told } else { statistics.address = known }
        waitAndDial()
        core.asked(peer)
        if let refusal { core.report(.refused(peer, refusal)) }
        if let rejection { core.report(.rejected(peer, rejection)) }
    }

    private func waitAndDial() {
        let range = core.options.backoffMilliseconds
        var pause = range.upperBound
        // A refusal does not go away by itself, so it waits the longest.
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
        statistics.messagesDropped += unwrittenMessages
        statistics.isConnected = false
        unwrittenMessages = 0
        unwritten = ByteBuffer()
        writingBytes = 0
    }

    private var metadata: Logger.Metadata {
        var result: Logger.Metadata = ["peer": "\(peer)", "address": "\(statistics.address)"]
        if let problem { result["reason"] = "\(problem)" }
        return result
    }
}
