import NIOCore
import Raft
import TLS

/// Handles an accepted connection: first the handshake, then messages from that peer only.
///
/// It buffers at most one small frame from an unidentified client, and delivers messages in one batch per read. Any
/// undecodable data closes the connection: TCP preserves order, so the sender must be faulty or an impostor.
final class InboundConnection: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private enum Phase {
        case expectingHello
        case open(NodeID)
        case closing
    }

    private let core: TransportCore
    private var phase = Phase.expectingHello
    private var decoder = FrameDecoder(bodyBytesMax: Frame.smallestUsefulBodyBytesMax)
    private var assembler: MessageAssembler
    private var hello: Result<Hello, WireError>?
    private var tls: TLSEstablished?
    private var batch: [Message] = []
    private var batchBytes = 0
    private var handshakeTimeout: Scheduled<Void>?
    /// The peer's hello, and its earlier runs (process starts) that this node knows of. Cleared once the peer has
    /// confirmed that they are in its history, which shows that it was not restored from an older copy.
    private var greeting: (hello: Hello, known: [RunMark])?

    init(core: TransportCore) {
        self.core = core
        assembler = MessageAssembler(messageBytesMax: core.options.frameBytesMax)
    }

    func handlerAdded(context: ChannelHandlerContext) {
        let limit = TimeAmount.milliseconds(Int64(core.options.handshakeTimeoutMilliseconds))
        handshakeTimeout = context.eventLoop.assumeIsolated().scheduleTask(in: limit) {
            self.close(context, because: "no handshake within \(limit.nanoseconds / 1_000_000) ms")
        }
    }

    func handlerRemoved(context: ChannelHandlerContext) { handshakeTimeout?.cancel() }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let buffer = unwrapInboundIn(data)
        do {
            switch phase {
            case .expectingHello: try readHello(buffer, context: context)
            case .open(let peer): try readMessages(buffer, from: peer)
            case .closing: break
            }
        } catch {
            deliver()
            close(context, because: "\(error)")
        }
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        deliver()
        context.fireChannelReadComplete()
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if let event = event as? TLSEstablished { tls = event }
        context.fireUserInboundEventTriggered(event)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        if let error = error as? TLSError, error != .truncated, error != .closedInHandshake {
            handshakeTimeout?.cancel()
            let hint = error == .notTLS ? "; start it with --certs, or this node with --allow-plain nodes" : ""
            return close(context, because: "\(error)\(hint)")
        }
        core.logger.debug("a connection from a peer failed", metadata: ["reason": "\(error)"])
        phase = .closing
        context.close(promise: nil)
    }

    private func readMessages(_ buffer: ByteBuffer, from peer: NodeID) throws {
        batchBytes += buffer.readableBytes
        let node = core.nodeID
        try buffer.withUnsafeReadableBytes { bytes in
            try decoder.feed(bytes) { body throws(WireError) in
                if body.first == ControlFrame.presentType {
                    guard case .present(let runs) = try ControlFrame.decode(body) else { throw .notAHandshake }
                    // The traffic statistics count only Raft messages, not control frames.
                    batchBytes -= Frame.headerBytes + body.count
                    confirmKnownRuns()
                    core.mergeKnownRuns(runs)
                    return
                }
                if body.first == ControlFrame.pingType {
                    _ = try ControlFrame.decode(body)
                    batchBytes -= Frame.headerBytes + body.count
                    core.links[peer]?.liveness.recordReceipt()
                    return
                }
                guard let message = try assembler.message(endingWith: body) else { return }
                guard message.from == peer else {
                    throw .invalidValue(field: "from", value: message.from.rawValue)
                }
                guard message.to == node else { throw .invalidValue(field: "to", value: message.to.rawValue) }
                batch.append(message)
            }
        }
    }

    private func deliver() {
        guard case .open(let peer) = phase, batchBytes > 0 else { return }
        let messages = batch
        let bytes = batchBytes
        batch = []
        batchBytes = 0
        if !messages.isEmpty { confirmKnownRuns() }
        core.deliver(messages, from: peer, bytes: bytes)
    }

    /// Records that the peer has confirmed that its history contains the runs known to this node.
    private func confirmKnownRuns() {
        guard let (hello, known) = greeting else { return }
        greeting = nil
        core.recordRun(hello, finding: known)
    }

    private func readHello(_ buffer: ByteBuffer, context: ChannelHandlerContext) throws {
        if decoder.unfinishedBytes == 0, buffer.readableBytesView.starts(with: [0x16, 0x03]) {
            return close(context, because: "the peer is using TLS, but this node was started without --certs")
        }
        try buffer.withUnsafeReadableBytes { bytes in
            try decoder.feed(bytes) { body throws(WireError) in
                // The dialer must wait for the welcome, so nothing may follow its hello.
                guard hello == nil else { throw .notAHandshake }
                do throws(WireError) {
                    guard case .hello(let value) = try ControlFrame.decode(body) else { throw .notAHandshake }
                    hello = .success(value)
                } catch { hello = .failure(error) }
            }
        }
        guard let hello else { return }
        guard decoder.unfinishedBytes == 0 else { throw WireError.notAHandshake }
        handshakeTimeout?.cancel()
        switch hello {
        case .success(let hello):
            respond(hello, context: context)
        case .failure(.protocolVersion(let theirs, _)):
            refuse(version: theirs, context: context)
        case .failure(let error):
            throw error
        }
    }

    private func respond(_ hello: Hello, context: ChannelHandlerContext) {
        // Check the certificate first, because even a refusal reveals information about the cluster.
        if let tls, let reason = core.security?.refusal(of: tls, as: hello.from) {
            return close(context, because: reason)
        }
        guard hello.versions.contains(Hello.protocolVersion) else {
            return refuse(version: hello.versions.upperBound, context: context)
        }
        if let reason = core.admit(hello, on: context.channel, isEncrypted: tls != nil) {
            var detail = "\(hello.from) tried to connect to \(hello.to): \(reason.text)"
            if reason == .otherMembers {
                let own = HandshakeRefusal.text(core.admission.initialMembers)
                detail += ": \(HandshakeRefusal.text(hello.initialMembers)) there, and \(own) here"
            }
            refuse(reason, proof: core.admission.proof(to: hello.from), context: context, because: detail)
            return
        }
        phase = .open(hello.from)
        decoder = FrameDecoder(bodyBytesMax: core.options.frameBytesMax)
        let known = core.knownRuns(of: hello)
        greeting = (hello, known)
        let welcome = Welcome(
            from: core.nodeID, incarnation: core.incarnation, knownRuns: known,
            claim: core.admission.claim(to: hello.from))
        write(.welcome(welcome), context: context, promise: nil)
    }

    /// Sends the refusal without a proof, which is the form that every version can read.
    private func refuse(version: UInt16, context: ChannelHandlerContext) {
        let problem = WireError.protocolVersion(theirs: version, ours: Hello.protocolVersion)
        refuse(.otherVersion, proof: nil, context: context, because: "\(problem)")
    }

    private func refuse(
        _ reason: HandshakeRefusal.Reason, proof: RefusalProof?, context: ChannelHandlerContext,
        because detail: String
    ) {
        phase = .closing
        core.logConnectionProblem("refused a connection", of: context.channel, reason: detail)
        var refusal = HandshakeRefusal(reason: reason, from: core.nodeID)
        refusal.initialMembers = core.admission.initialMembers
        let promise = context.eventLoop.makePromise(of: Void.self)
        promise.futureResult.assumeIsolated().whenComplete { _ in context.close(promise: nil) }
        write(.refusal(refusal, proof: proof), context: context, promise: promise)
    }

    private func write(_ control: ControlFrame, context: ChannelHandlerContext, promise: EventLoopPromise<Void>?) {
        context.writeAndFlush(wrapOutboundOut(control.frame(allocator: context.channel.allocator)), promise: promise)
    }

    private func close(_ context: ChannelHandlerContext, because reason: String) {
        phase = .closing
        core.logConnectionProblem("closed a connection", of: context.channel, reason: reason)
        context.close(promise: nil)
    }
}

extension ControlFrame {
    /// Encodes the complete frame. Control frames are always far smaller than the frame size limits.
    func frame(allocator: ByteBufferAllocator) -> ByteBuffer {
        let body = encode()
        let size = Frame.headerBytes + body.count
        var buffer = allocator.buffer(capacity: size)
        buffer.writeWithUnsafeMutableBytes(minimumWritableBytes: size) { memory in
            let frame = UnsafeMutableRawBufferPointer(rebasing: memory[..<size])
            frame[Frame.headerBytes...].copyBytes(from: body)
            Frame.seal(frame)
            return size
        }
        return buffer
    }
}
