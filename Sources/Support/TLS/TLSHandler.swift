import NIOCore

/// A channel handler that decrypts data from the socket and encrypts data written to it.
///
/// Incoming bytes are decrypted as they arrive. Flushed writes are encrypted at once, so the channel's own buffer
/// measures back-pressure. Writes made during the handshake are queued here until it completes or times out.
///
/// No plaintext may reach the socket, and none is delivered before the peer is verified. A closed socket does not count
/// as a clean TLS shutdown, because the data may have been truncated.
///
/// OpenSSL has these pitfalls, each with a test in `Tests/TLSTests`:
///
/// - All connections of a thread share one error queue. It is cleared before every call, and read right after it.
/// - Decrypted bytes stay buffered while the loop waits for the socket, so reads go on until OpenSSL needs more input.
/// - An alert is lost if the socket closes with unread bytes, so the socket stays open for up to `closingTimeout`.
/// - A closed socket can be mistaken for the end of a response. Without the peer's `close_notify` it is an error, which
///   HTTP ignores after a complete message.
/// - An IP address can be compared with names, or an empty name with nothing. `PeerName` checks addresses and names
///   separately, and rejects an invalid host.
/// - A resumed session skips client verification, so servers never resume one. Connections are kept open instead.
/// - OpenSSL prompts on the terminal for a key's passphrase, unless that is disabled.
public final class TLSHandler: ChannelDuplexHandler {
    public typealias InboundIn = ByteBuffer
    public typealias InboundOut = ByteBuffer
    public typealias OutboundIn = ByteBuffer
    public typealias OutboundOut = ByteBuffer

    public static let handshakeTimeout = TimeAmount.seconds(10)
    /// How long a peer may take to receive the closing alert and close its side.
    static let closingTimeout = TimeAmount.seconds(2)
    /// Encrypted bytes are written to the channel in chunks of about this size.
    private static let chunkBytes = 256 << 10

    private enum Phase {
        case waiting
        case handshaking
        case open
        /// The closing alert is being sent or was sent. The socket stays open until the peer closes it, because closing
        /// with unread bytes resets the connection and can discard the alert.
        case closing
        case closed
    }

    private let tls: TLSContext
    private let host: String?
    private let handshakeTimeout: TimeAmount
    private var dialsNode = false
    private var phase = Phase.waiting
    private var session: TLSSession?
    private var writes = PendingWrites()
    private var isEncrypting = false
    /// The current timer: the handshake timeout, then the next check of the peer's certificate, then the closing
    /// timeout.
    private var deadline: Scheduled<Void>?
    /// Whether the peer has finished sending, or this side has closed its input.
    private var inputEnded = false
    private var hasFiredInputClosed = false
    private var outputEnded = false
    /// Whether the closing alert was written to the channel.
    private var hasSentClosingAlert = false
    /// The promises of pending requests to close the output, such as those made during the handshake.
    private var outputClosePromises: [EventLoopPromise<Void>] = []
    private var wantsEndOfOutput = false
    private var closePromises: [EventLoopPromise<Void>] = []

    public init(server tls: TLSContext, handshakeTimeout: TimeAmount = TLSHandler.handshakeTimeout) {
        self.tls = tls
        self.handshakeTimeout = handshakeTimeout
        host = nil
    }

    /// Creates a handler for the client side of a connection.
    /// - Parameter host: The name or address, as in a URL, that the server's certificate must match.
    public init(client tls: TLSContext, host: String, handshakeTimeout: TimeAmount = TLSHandler.handshakeTimeout) {
        self.tls = tls
        self.handshakeTimeout = handshakeTimeout
        self.host = host
    }

    /// Creates a handler that dials another node. The caller must check the peer's node ID before writing.
    public convenience init(diallingNode tls: TLSContext) {
        precondition(
            tls.isBetweenNodes, "dialling a node requires a node context, because the host name is not verified")
        self.init(server: tls)
        dialsNode = true
    }

    // MARK: Handshake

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
        continueHandshake(context)
        // The handshake needs input even if the handlers above have not asked to read yet.
        if phase == .handshaking { context.read() }
    }

    private func continueHandshake(_ context: ChannelHandlerContext) {
        while phase == .handshaking, let session {
            switch session.handshake() {
            case .needsBytes: return sendOutput(of: session, context)
            case .done:
                phase = .open
                deadline?.cancel()
                if session.peerCertificate != nil { schedulePeerCheck(context) }
                encrypt(context)
                sendOutput(of: session, context)
                context.fireUserInboundEventTriggered(session.established)
                if phase == .open, wantsEndOfOutput { endOutput(context) }
            case .ended: drop(context, .closedInHandshake)
            case .failed(let error): fail(context, error)
            }
        }
    }

    /// Rechecks the peer's certificate every second. A peer that is removed from the allowlist, or whose CA is no
    /// longer trusted, must not keep access through an open connection.
    private func schedulePeerCheck(_ context: ChannelHandlerContext) {
        deadline = context.eventLoop.assumeIsolated().scheduleTask(in: .seconds(1)) {
            guard self.phase == .open, let session = self.session else { return }
            if session.isStillAccepted(by: self.tls.current) { return self.schedulePeerCheck(context) }
            self.drop(context, .withdrawn(name: session.peerCertificate?.commonName ?? "?"))
        }
    }

    // MARK: Reading

    public func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        // Discard input that will never be read, so that it does not accumulate.
        guard phase == .handshaking || (phase == .open && !inputEnded), let session else { return }
        let received = Self.unwrapInboundIn(data)
        session.feed(received)
        if phase == .handshaking { continueHandshake(context) }
        if phase == .open, !inputEnded { deliver(from: session, context, expectedBytes: received.readableBytes) }
    }

    private func deliver(from session: TLSSession, _ context: ChannelHandlerContext, expectedBytes: Int) {
        // Plaintext is shorter than ciphertext, so this is enough unless part of a record arrived earlier.
        var plain = ByteBufferAllocator().buffer(capacity: max(512, expectedBytes))
        var step = TLSSession.Step.done
        // Drain the session completely, because no event would signal the data left in OpenSSL's buffer.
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
        if phase == .handshaking || phase == .closing { context.read() }
        context.fireChannelReadComplete()
    }

    // MARK: Writing

    public func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        if phase == .closing || phase == .closed {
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

    /// Encrypts all flushed writes and passes them to the channel.
    private func encrypt(_ context: ChannelHandlerContext) {
        // A promise callback may write more while this runs. The loop below picks those writes up.
        guard writes.hasFlushed, phase == .open, !isEncrypting, let session else { return }
        isEncrypting = true
        defer { isEncrypting = false }
        var promises: [EventLoopPromise<Void>] = []
        while phase == .open, var write = writes.next() {
            var failure: TLSError?
            var isBlocked = false
            // `SSL_write` must not be called with zero bytes.
            switch write.bytes.readableBytes > 0 ? session.write(&write.bytes) : .done {
            case .done: break
            case .needsBytes: isBlocked = true
            case .ended: failure = .truncated
            case .failed(let error): failure = error
            }
            let isStuck = isBlocked || failure != nil
            if isStuck || write.bytes.readableBytes > 0 {
                writes.putBack(write)
            } else if let promise = write.promise {
                promises.append(promise)
            }
            if isStuck || !writes.hasFlushed || session.outputBytes >= Self.chunkBytes {
                let promise = promises.isEmpty ? nil : context.eventLoop.combined(exchange(&promises, with: []))
                context.writeAndFlush(Self.wrapOutboundOut(session.takeOutput() ?? ByteBuffer()), promise: promise)
            }
            if let failure { return fail(context, failure) }
            if isBlocked { return }
        }
    }

    /// Sends the records that OpenSSL generates itself, such as handshake messages and replies to key updates.
    private func sendOutput(of session: TLSSession, _ context: ChannelHandlerContext) {
        if let bytes = session.takeOutput() { context.writeAndFlush(Self.wrapOutboundOut(bytes), promise: nil) }
    }

    // MARK: Closing

    public func close(context: ChannelHandlerContext, mode: CloseMode, promise: EventLoopPromise<Void>?) {
        switch (mode, phase) {
        case (_, .closed): context.close(mode: mode, promise: promise)
        case (.output, .waiting), (.output, .handshaking):
            wantsEndOfOutput = true
            if let promise { outputClosePromises.append(promise) }
        case (.output, .open) where !outputEnded:
            if let promise { outputClosePromises.append(promise) }
            endOutput(context)
        case (.output, _): promise?.fail(ChannelError.outputClosed)
        case (.input, .open):
            inputEnded = true
            context.close(mode: .input, promise: promise)
        case (.all, .open) where !tls.isBetweenNodes:
            if let promise { closePromises.append(promise) }
            encrypt(context)
            beginClosing(context, ChannelError.ioOnClosedChannel)
        case (_, .closing): if let promise { closePromises.append(promise) }
        // A handshake cannot finish without input, so close completely. Connections between nodes also skip the TLS
        // shutdown: their frames are length-prefixed, and waiting for an unresponsive peer would delay the next dial.
        case (_, .waiting), (_, .handshaking), (.all, .open):
            phase = .closed
            failPendingWrites(ChannelError.ioOnClosedChannel)
            context.close(promise: promise)
        }
    }

    /// Sends `close_notify` and closes the output, while continuing to read.
    private func endOutput(_ context: ChannelHandlerContext) {
        encrypt(context)
        guard phase == .open, !outputEnded, let session else { return }
        let promise = context.eventLoop.combined(outputClosePromises) ?? context.eventLoop.makePromise()
        outputClosePromises = []
        if inputEnded {
            closePromises.append(promise)
            return beginClosing(context, ChannelError.outputClosed)
        }
        outputEnded = true
        for promise in writes.abandon() { promise.fail(ChannelError.outputClosed) }
        session.end()
        let bytes = session.takeOutput() ?? ByteBuffer()
        context.writeAndFlush(wrapOutboundOut(bytes)).assumeIsolated().whenComplete { result in
            switch result {
            case .failure(let error): promise.fail(error)
            case .success where self.phase == .open: context.close(mode: .output, promise: promise)
            // The whole channel was closed in the meantime.
            case .success: promise.succeed()
            }
        }
    }

    /// Handles the peer's `close_notify`. Writing can continue if the channel allows half-closure.
    private func peerHasEnded(_ context: ChannelHandlerContext) {
        inputEnded = true
        // A channel that does not support this option closes in both directions.
        let goesOn = (try? context.channel.syncOptions?.getOption(.allowRemoteHalfClosure)) ?? false
        if goesOn {
            hasFiredInputClosed = true
            context.fireUserInboundEventTriggered(ChannelEvent.inputClosed)
        }
        if phase == .open, !goesOn || outputEnded { beginClosing(context, ChannelError.ioOnClosedChannel) }
    }

    /// Sends the closing alert, either an error alert or `close_notify`, and waits for the peer to close the socket.
    /// - Parameter failure: The error to report up the pipeline. OpenSSL has already queued the alert for the peer.
    private func beginClosing(_ context: ChannelHandlerContext, _ reason: any Error, after failure: TLSError? = nil) {
        guard phase != .closing, phase != .closed else { return }
        phase = .closing
        deadline?.cancel()
        failPendingWrites(reason)
        if let failure {
            // Report the error before the socket can close, because handlers ignore errors after that.
            context.fireErrorCaught(failure)
        } else if !outputEnded {
            session?.end()
        }
        guard phase == .closing else { return }
        let bytes = session?.takeOutput() ?? ByteBuffer()
        deadline = context.eventLoop.assumeIsolated().scheduleTask(in: Self.closingTimeout) {
            self.closeSocket(context)
        }
        context.writeAndFlush(wrapOutboundOut(bytes)).assumeIsolated().whenComplete { _ in
            guard self.phase == .closing else { return }
            self.hasSentClosingAlert = true
            if self.inputEnded { return self.closeSocket(context) }
            context.close(mode: .output).assumeIsolated().whenFailure { _ in self.closeSocket(context) }
            context.read()
        }
    }

    private func closeSocket(_ context: ChannelHandlerContext) {
        guard phase == .closing else { return }
        phase = .closed
        deadline?.cancel()
        let promise = context.eventLoop.combined(closePromises)
        closePromises = []
        context.close(promise: promise)
    }

    /// Handles a fatal OpenSSL error: sends the alert to the peer and the error up the pipeline.
    private func fail(_ context: ChannelHandlerContext, _ error: TLSError) {
        beginClosing(context, error, after: error)
    }

    /// Reports the error and closes the socket without sending an alert.
    private func drop(_ context: ChannelHandlerContext, _ error: TLSError) {
        phase = .closed
        failPendingWrites(error)
        context.fireErrorCaught(error)
        context.close(promise: nil)
    }

    /// Fails the promises of all pending writes.
    private func failPendingWrites(_ reason: any Error) {
        if phase == .closed { deadline?.cancel() }
        let promises = writes.abandon() + outputClosePromises
        outputClosePromises = []
        for promise in promises { promise.fail(reason) }
    }

    // MARK: Socket closure

    public func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        guard case ChannelEvent.inputClosed = event else { return context.fireUserInboundEventTriggered(event) }
        switch phase {
        case .handshaking: drop(context, .closedInHandshake)
        case .closing:
            inputEnded = true
            return hasSentClosingAlert ? closeSocket(context) : ()
        default: break
        }
        if phase == .open, !inputEnded {
            inputEnded = true
            context.fireErrorCaught(TLSError.truncated)
        }
        if !hasFiredInputClosed { context.fireUserInboundEventTriggered(event) }
    }

    public func errorCaught(context: ChannelHandlerContext, error: any Error) {
        // While closing, the handlers above have either closed the channel or already received the original error.
        if phase != .closing { context.fireErrorCaught(error) }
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
        phase = .closed
        session = nil
        failPendingWrites(reason)
        let promises = closePromises
        closePromises = []
        for promise in promises { promise.succeed() }
    }
}
