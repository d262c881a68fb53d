import NIOCore

/// TLS on a channel: what comes from the socket is decrypted, what goes to it is encrypted.
///
/// Incoming bytes are decrypted as they arrive. Flushed writes are encrypted at once, so the channel's own buffer
/// measures back-pressure. Writes made during the handshake wait here, at most until its deadline.
///
/// No plaintext may reach the socket, and none is delivered before the peer is verified. A closed socket is not taken
/// for a clean end of TLS, because the data may have been truncated.
public final class TLSHandler: ChannelDuplexHandler {
    public typealias InboundIn = ByteBuffer
    public typealias InboundOut = ByteBuffer
    public typealias OutboundIn = ByteBuffer
    public typealias OutboundOut = ByteBuffer

    public static let handshakeTimeout = TimeAmount.seconds(10)
    /// How long a peer may take to hear the last word, and to hang up after it.
    static let closingTimeout = TimeAmount.seconds(2)
    /// Encrypted bytes are passed on in portions of about this size.
    private static let portionBytes = 256 << 10

    private enum Phase {
        case waiting
        case handshaking
        case open
        /// The last word is on its way or was heard, and the socket stays until the peer hangs up: closed earlier, with
        /// bytes unread, it would take the last word back.
        case leaving
        case over
    }

    private let tls: TLSContext
    private let host: String?
    private let handshakeTimeout: TimeAmount
    private var dialsNode = false
    private var phase = Phase.waiting
    private var session: TLSSession?
    private var writes = WaitingWrites()
    private var isEncrypting = false
    /// The deadline of the handshake, then of the next look at the peer, at last of leaving.
    private var deadline: Scheduled<Void>?
    /// The peer said that it was done, or nobody wants to hear it any more.
    private var inputEnded = false
    private var inputEndWasTold = false
    private var outputEnded = false
    /// The channel took the last word.
    private var lastWordIsOut = false
    /// Who asked to end the output before there was one.
    private var endOfOutput: [EventLoopPromise<Void>] = []
    private var wantsEndOfOutput = false
    private var closing: [EventLoopPromise<Void>] = []

    public init(server tls: TLSContext, handshakeTimeout: TimeAmount = TLSHandler.handshakeTimeout) {
        self.tls = tls
        self.handshakeTimeout = handshakeTimeout
        host = nil
    }

    /// - Parameter host: the name or address for which the server has to show a certificate, as in a URL.
    public init(client tls: TLSContext, host: String, handshakeTimeout: TimeAmount = TLSHandler.handshakeTimeout) {
        self.tls = tls
        self.handshakeTimeout = handshakeTimeout
        self.host = host
    }

    /// Dials another node. Which node has answered is for the caller to check, before it writes.
    public convenience init(diallingNode tls: TLSContext) {
        precondition(tls.isBetweenNodes, "any other context would accept a certificate for any name")
        self.init(server: tls)
        dialsNode = true
    }

    // MARK: Beginning

    public func handlerAdded(context: ChannelHandlerContext) {
        if context.channel.isActive { begin(context) }
    }

    public func channelActive(context: ChannelHandlerContext) {
        context.fireChannelActive()
        begin(context)
    }

    private func begin(_ context: ChannelHandlerContext) {
        guard phase == .waiting else { return }
        phase = .handshaking
        do throws(TLSError) { session = try TLSSession(tls.current, host: host, dialsNode: dialsNode) } catch {
            return drop(context, error)
        }
        let limit = handshakeTimeout
        deadline = context.eventLoop.assumeIsolated().scheduleTask(in: limit) {
            guard self.phase == .handshaking else { return }
            self.drop(context, .handshakeTimeout(milliseconds: limit.nanoseconds / 1_000_000))
        }
        shakeHands(context)
        // Whoever reads above may want nothing yet; the handshake does.
        if phase == .handshaking { context.read() }
    }

    private func shakeHands(_ context: ChannelHandlerContext) {
        while phase == .handshaking, let session {
            switch session.handshake() {
            case .needsBytes: return sendOutput(of: session, context)
            case .done:
                phase = .open
                deadline?.cancel()
                if session.shown != nil { watchPeer(context) }
                encrypt(context)
                sendOutput(of: session, context)
                context.fireUserInboundEventTriggered(session.established)
                if phase == .open, wantsEndOfOutput { endOutput(context) }
            case .ended: drop(context, .closedInHandshake)
            case .failed(let error): fail(context, error)
            }
        }
    }

    /// Whoever is taken off the allowlist, or whose authority is dropped, must not stay in by keeping a connection.
    private func watchPeer(_ context: ChannelHandlerContext) {
        deadline = context.eventLoop.assumeIsolated().scheduleTask(in: .seconds(1)) {
            guard self.phase == .open, let session = self.session else { return }
            if session.isStillAdmitted(by: self.tls.current) { return self.watchPeer(context) }
            self.drop(context, .withdrawn(name: session.shown?.commonName ?? "?"))
        }
    }

    // MARK: Reading

    public func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        // What nobody is going to read must not pile up.
        guard phase == .handshaking || (phase == .open && !inputEnded), let session else { return }
        let received = Self.unwrapInboundIn(data)
        session.feed(received)
        if phase == .handshaking { shakeHands(context) }
        if phase == .open, !inputEnded { deliver(from: session, context, expectedBytes: received.readableBytes) }
    }

    private func deliver(from session: TLSSession, _ context: ChannelHandlerContext, expectedBytes: Int) {
        // Decrypted bytes are fewer than encrypted ones, but some may have come earlier.
        var plain = ByteBufferAllocator().buffer(capacity: max(512, expectedBytes))
        var step = TLSSession.Step.done
        // Until nothing is left inside: no event would tell of that.
        while case .done = step, session.hasInput { step = session.read(into: &plain) }
        if plain.readableBytes > 0 { context.fireChannelRead(Self.wrapInboundOut(plain)) }
        guard phase == .open else { return }
        switch step {
        case .failed(let error): return fail(context, error)
        case .ended: peerHasEnded(context)
        case .done, .needsBytes:
            encrypt(context)
            sendOutput(of: session, context)
        }
    }

    public func channelReadComplete(context: ChannelHandlerContext) {
        if phase == .handshaking || phase == .leaving { context.read() }
        context.fireChannelReadComplete()
    }

    // MARK: Writing

    public func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        if phase == .leaving || phase == .over {
            promise?.fail(ChannelError.ioOnClosedChannel)
        } else if outputEnded || wantsEndOfOutput {
            promise?.fail(ChannelError.outputClosed)
        } else {
            writes.append(.init(bytes: Self.unwrapOutboundIn(data), promise: promise))
        }
    }

    public func flush(context: ChannelHandlerContext) {
        writes.flush()
        encrypt(context)
    }

    /// Passes on all that was flushed.
    private func encrypt(_ context: ChannelHandlerContext) {
        // Whoever hears that something was written may write more before this is done: the loop below finds it.
        guard writes.hasFlushed, phase == .open, !isEncrypting, let session else { return }
        isEncrypting = true
        defer { isEncrypting = false }
        var promises: [EventLoopPromise<Void>] = []
        while phase == .open, var write = writes.next() {
            var failure: TLSError?
            var isBlocked = false
            // OpenSSL must not be asked to encrypt nothing.
            switch write.bytes.readableBytes > 0 ? session.write(&write.bytes) : .done {
            case .done: break
            case .needsBytes: isBlocked = true
            case .ended: failure = .truncated
            case .failed(let error): failure = error
            }
            let isStuck = isBlocked || failure != nil
            if isStuck || write.bytes.readableBytes > 0 {
                writes.bringBack(write)
            } else if let promise = write.promise {
                promises.append(promise)
            }
            if isStuck || !writes.hasFlushed || session.outputBytes >= Self.portionBytes {
                let promise = promises.isEmpty ? nil : context.eventLoop.combined(exchange(&promises, with: []))
                context.writeAndFlush(Self.wrapOutboundOut(session.takeOutput() ?? ByteBuffer()), promise: promise)
            }
            if let failure { return fail(context, failure) }
            if isBlocked { return }
        }
    }

    /// What OpenSSL has to say by itself: the handshake, answers to new keys.
    private func sendOutput(of session: TLSSession, _ context: ChannelHandlerContext) {
        if let bytes = session.takeOutput() { context.writeAndFlush(Self.wrapOutboundOut(bytes), promise: nil) }
    }

    // MARK: Ending

    public func close(context: ChannelHandlerContext, mode: CloseMode, promise: EventLoopPromise<Void>?) {
        switch (mode, phase) {
        case (_, .over): context.close(mode: mode, promise: promise)
        case (.output, .waiting), (.output, .handshaking):
            wantsEndOfOutput = true
            if let promise { endOfOutput.append(promise) }
        case (.output, .open) where !outputEnded:
            if let promise { endOfOutput.append(promise) }
            endOutput(context)
        case (.output, _): promise?.fail(ChannelError.outputClosed)
        case (.input, .open):
            inputEnded = true
            context.close(mode: .input, promise: promise)
        case (.all, .open) where !tls.isBetweenNodes:
            if let promise { closing.append(promise) }
            encrypt(context)
            leave(context, ChannelError.ioOnClosedChannel)
        case (_, .leaving): if let promise { closing.append(promise) }
        // Without input there is no handshake, so this is the end of all. Between nodes every frame has its length,
        // and waiting for a silent peer to hear the last word would delay the next dial.
        case (_, .waiting), (_, .handshaking), (.all, .open):
            phase = .over
            abandon(ChannelError.ioOnClosedChannel)
            context.close(promise: promise)
        }
    }

    /// Says that nothing more comes, and goes on to listen.
    private func endOutput(_ context: ChannelHandlerContext) {
        encrypt(context)
        guard phase == .open, !outputEnded, let session else { return }
        let promise = context.eventLoop.combined(endOfOutput) ?? context.eventLoop.makePromise()
        endOfOutput = []
        if inputEnded {
            closing.append(promise)
            return leave(context, ChannelError.outputClosed)
        }
        outputEnded = true
        for promise in writes.abandon() { promise.fail(ChannelError.outputClosed) }
        session.end()
        let bytes = session.takeOutput() ?? ByteBuffer()
        context.writeAndFlush(wrapOutboundOut(bytes)).assumeIsolated().whenComplete { result in
            switch result {
            case .failure(let error): promise.fail(error)
            case .success where self.phase == .open: context.close(mode: .output, promise: promise)
            // Somebody closed everything meanwhile.
            case .success: promise.succeed()
            }
        }
    }

    /// The peer said that it was done. It may still listen, if whoever made this channel knows of half an end.
    private func peerHasEnded(_ context: ChannelHandlerContext) {
        inputEnded = true
        // A channel without this option closes as a whole.
        let goesOn = (try? context.channel.syncOptions?.getOption(.allowRemoteHalfClosure)) ?? false
        if goesOn {
            inputEndWasTold = true
            context.fireUserInboundEventTriggered(ChannelEvent.inputClosed)
        }
        if phase == .open, !goesOn || outputEnded { leave(context, ChannelError.ioOnClosedChannel) }
    }

    /// Sends the last word, be it an alert or the regular end, and waits for the peer to hang up.
    /// - Parameter failure: what whoever is above has to know; the alert for the peer is made already.
    private func leave(_ context: ChannelHandlerContext, _ reason: any Error, after failure: TLSError? = nil) {
        guard phase != .leaving, phase != .over else { return }
        phase = .leaving
        deadline?.cancel()
        abandon(reason)
        if let failure {
            // Before the socket can end: nobody listens to reasons after that.
            context.fireErrorCaught(failure)
        } else if !outputEnded {
            session?.end()
        }
        guard phase == .leaving else { return }
        let bytes = session?.takeOutput() ?? ByteBuffer()
        deadline = context.eventLoop.assumeIsolated().scheduleTask(in: Self.closingTimeout) { self.hangUp(context) }
        context.writeAndFlush(wrapOutboundOut(bytes)).assumeIsolated().whenComplete { _ in
            guard self.phase == .leaving else { return }
            self.lastWordIsOut = true
            if self.inputEnded { return self.hangUp(context) }
            context.close(mode: .output).assumeIsolated().whenFailure { _ in self.hangUp(context) }
            context.read()
        }
    }

    private func hangUp(_ context: ChannelHandlerContext) {
        guard phase == .leaving else { return }
        phase = .over
        deadline?.cancel()
        let promise = context.eventLoop.combined(closing)
        closing = []
        context.close(promise: promise)
    }

    /// OpenSSL gave up: the peer gets the alert, and whoever is above the reason.
    private func fail(_ context: ChannelHandlerContext, _ error: TLSError) {
        leave(context, error, after: error)
    }

    /// There is nobody to tell a last word.
    private func drop(_ context: ChannelHandlerContext, _ error: TLSError) {
        phase = .over
        abandon(error)
        context.fireErrorCaught(error)
        context.close(promise: nil)
    }

    /// Tells all who wait for a write that it will not be.
    private func abandon(_ reason: any Error) {
        if phase == .over { deadline?.cancel() }
        let promises = writes.abandon() + endOfOutput
        endOfOutput = []
        for promise in promises { promise.fail(reason) }
    }

    // MARK: The end of the socket

    public func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        guard case ChannelEvent.inputClosed = event else { return context.fireUserInboundEventTriggered(event) }
        switch phase {
        case .handshaking: drop(context, .closedInHandshake)
        case .leaving:
            inputEnded = true
            return lastWordIsOut ? hangUp(context) : ()
        default: break
        }
        if phase == .open, !inputEnded {
            inputEnded = true
            context.fireErrorCaught(TLSError.truncated)
        }
        if !inputEndWasTold { context.fireUserInboundEventTriggered(event) }
    }

    public func errorCaught(context: ChannelHandlerContext, error: any Error) {
        // Whoever is above has left, or knows the first reason.
        if phase != .leaving { context.fireErrorCaught(error) }
    }

    public func channelInactive(context: ChannelHandlerContext) {
        let last = phase
        finish(last == .open ? ChannelError.ioOnClosedChannel : TLSError.closedInHandshake)
        if last == .handshaking { context.fireErrorCaught(TLSError.closedInHandshake) }
        if last == .open, !inputEnded { context.fireErrorCaught(TLSError.truncated) }
        context.fireChannelInactive()
    }

    public func handlerRemoved(context: ChannelHandlerContext) { finish(ChannelError.ioOnClosedChannel) }

    private func finish(_ reason: any Error) {
        phase = .over
        session = nil
        abandon(reason)
        let promises = closing
        closing = []
        for promise in promises { promise.succeed() }
    }
}
