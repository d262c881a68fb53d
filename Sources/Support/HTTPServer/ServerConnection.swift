import NIOCore
import NIOHTTP1
import SocketOwner
import TLS

/// One client connection. Each request is read, handled and responded to before the next one is processed.
///
/// Input and output have separate states, because an oversized body is rejected while the rest of it is still arriving.
/// All code here runs on the listener's event loop.
final class ServerConnection: ChannelDuplexHandler {
    typealias InboundIn = HTTPServerRequestPart
    typealias OutboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    /// Bodies up to this size are handled in one step on the event loop, and do not count against the memory budget.
    static let smallBytesMax = 64 << 10
    /// How long the client gets to close first. Closing a socket with unread bytes resets it, which can discard the
    /// response.
    private static let lingerTime = TimeAmount.seconds(2)
    private static let consecutiveResponsesMax = 8

    private enum Input {
        case head
        case body
        /// The request is handled without its body. The rest of the body is skipped, not parsed as the next request.
        case discardedBody
        /// The request is complete. Further input waits in `queued`.
        case complete
        case ignored
    }
    private enum Output {
        case none
        /// The handler, or the stream that it returned, is running.
        case working
        /// Waiting for the client to read the bytes that were written.
        case sending
        case sent
    }
    private enum Arrival {
        case part(HTTPServerRequestPart)
        case garbage
        case end
    }

    private let set: ConnectionSet
    let presence = ClientPresence()
    private var context: ChannelHandlerContext?
    private var source = RequestSource()
    private var input = Input.head
    private var output = Output.none
    private var queued = CircularBuffer<Arrival>(initialCapacity: 2)
    private var consecutiveResponses = 0
    private var isReadWithheld = false
    private var hasInputEnded = false
    private var request = APIRequest(method: "", path: "")
    private var framing = ResponseFraming()
    private var stream: Task<Void, Never>?
    private var inputDeadline = NIODeadline.distantFuture
    /// When the client last sent part of a request, or was last sent part of a response.
    private(set) var lastProgress = NIODeadline.now()

    init(_ set: ConnectionSet) { self.set = set }

    var isIdle: Bool { input == .head }
    var waitsForClient: Bool { input == .body || output == .sending }

    /// When the connection times out. Time that the server spends on a response never counts against the client.
    var deadline: NIODeadline {
        switch output {
        case .working: .distantFuture
        case .sending: lastProgress + .seconds(set.options.sendTimeoutSeconds)
        case .none, .sent: min(inputDeadline, lastProgress + .seconds(set.options.idleTimeoutSeconds))
        }
    }

    func close() {
        let context = context
        abandon()
        context?.close(promise: nil)
    }

    private func abandon() {
        context = nil
        input = .ignored
        request.body = []
        presence.leave()
        stream?.cancel()
        set.hold(0, for: self)
    }

    // MARK: Channel events

    func channelActive(context: ChannelHandlerContext) {
        self.context = context
        // A reset socket may have no address. It must not get nil, which stands for a Unix socket.
        if set.options.socketPath == nil {
            source = RequestSource(address: context.remoteAddress?.ipAddress ?? "unknown")
            source.isOwnUser = SocketOwner(ofClient: context.channel)?.isOwnUserOrRoot == true
        }
        inputDeadline = .now() + .seconds(set.options.headTimeoutSeconds)
        set.add(self)
        if set.isStopping { close() }
    }

    func channelInactive(context: ChannelHandlerContext) {
        abandon()
        set.remove(self)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) { arrived(.part(unwrapInboundIn(data))) }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        if error is HTTPParserError || error is ByteToMessageDecoderError { arrived(.garbage) } else { close() }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if let tls = event as? TLSEstablished {
            source.isEncrypted = true
            source.certificate = tls.clientFingerprint.map {
                .init(fingerprint: $0, subject: tls.verifiedCertificate?.commonName, isListed: tls.isListed)
            }
        }
        guard case ChannelEvent.inputClosed = event else { return }
        hasInputEnded = true
        arrived(.end)
        probeClient()
    }

    /// Keeps reading during a response, to detect a disconnect, but stops once another request is queued.
    func read(context: ChannelHandlerContext) {
        isReadWithheld = !queued.isEmpty
        if !isReadWithheld { context.read() }
    }

    /// Distinguishes a disconnected client from one that only closed its output, which requires sending something.
    /// Every response starts with the same bytes, so those are sent early. A disconnected client resets the connection,
    /// which cancels its reads of the store.
    private func probeClient() {
        guard hasInputEnded, output == .working, let context, let bytes = framing.takeStatusLinePrefix() else { return }
        context.writeAndFlush(wrapOutboundOut(bytes), promise: nil)
    }

    // MARK: Reading a request

    private func arrived(_ arrival: Arrival) {
        switch (input, arrival) {
        case (.complete, _): queued.append(arrival)
        case (.ignored, .end), (.head, .end), (.body, .end): close()
        case (.ignored, _): break
        case (.discardedBody, .garbage), (.discardedBody, .end):
            framing.closes = true
            completeInput()
        case (_, .garbage): refuse(.malformed)
        case (_, .part(.head(let head))): begin(head)
        case (.body, .part(.body(let bytes))): collect(bytes)
        case (_, .part(.body)): lastProgress = .now()
        case (.body, .part(.end)):
            input = .complete
            dispatch()
        case (_, .part(.end)): completeInput()
        }
    }

    private func begin(_ head: HTTPRequestHead) {
        let parsed = RequestHead(head, client: presence)
        request = parsed.request
        framing = parsed.framing
        input = .body
        lastProgress = .now()
        request.source = source
        request.bodyBytesMax = set.options.bodyBytesMax
        inputDeadline = lastProgress + .seconds(set.options.bodyTimeoutSeconds)
        guard parsed.hasOneHost else {
            return refuse(.text(400, "an HTTP/1.1 request must have exactly one Host header"))
        }
        if exceedsLimit(bodyBytes: parsed.declaredBytes) {
            // A client that expects 100 Continue may or may not send the body now, so the connection cannot be reused.
            if parsed.expectsContinue { framing.closes = true }
            input = parsed.expectsContinue ? .complete : .discardedBody
            request.bodyExceedsLimit = true
            dispatch()
        } else if parsed.expectsContinue {
            context?.writeAndFlush(wrapOutboundOut(ResponseFraming.continueResponse), promise: nil)
        }
    }

    /// Checks a body's size, and first raises the request's limit if that is needed and allowed.
    private func exceedsLimit(bodyBytes: Int) -> Bool {
        if bodyBytes > request.bodyBytesMax, set.options.allowsLargeBody(request) {
            request.bodyBytesMax = APIRequest.largeBodyBytesMax
        }
        return bodyBytes > request.bodyBytesMax
    }

    private func collect(_ bytes: ByteBuffer) {
        lastProgress = .now()
        let count = request.body.count + bytes.readableBytes
        if exceedsLimit(bodyBytes: count) {
            input = .discardedBody
            request.body = []
            request.bodyExceedsLimit = true
            dispatch()
        } else if set.hold(count, for: self) {
            bytes.withUnsafeReadableBytes { request.body.append(contentsOf: $0) }
        } else {
            input = .discardedBody
            request.body = []
            send(.overMemoryBudget)
        }
    }

    private func completeInput() {
        input = .complete
        if output == .sent { finish() }
    }

    private func refuse(_ response: APIResponse) {
        input = .complete
        framing.closes = true
        send(response)
    }

    // MARK: Responding

    private func dispatch() {
        guard let loop = context?.eventLoop else { return }
        output = .working
        let request = request
        let handler = set.handler
        let connection = NIOLoopBound(self, eventLoop: loop)
        self.request.body = []
        // Parsing a large body takes milliseconds, so it runs off the event loop to avoid delaying other connections.
        let executor = request.body.count > Self.smallBytesMax ? nil : set.executor
        // The task is never cancelled, so a multi-step write completes even if its client disconnects.
        Task.detached(executorPreference: executor) {
            let response = await handler(request)
            if loop.inEventLoop {
                connection.value.send(response)
            } else {
                loop.execute { connection.value.send(response) }
            }
        }
    }

    private func send(_ response: APIResponse) {
        guard let context else { return }
        // Only a GET may be refused at this point. A write has already happened, so its client must get the response.
        guard set.hold(response.body.count, for: self) || request.method != "GET" else {
            return send(.overMemoryBudget)
        }
        if set.isStopping { framing.closes = true }
        let isWhole = response.stream == nil && response.body.count <= Self.smallBytesMax
        let bytes = framing.head(of: response, date: set.dates.line(), includesBody: isWhole)
        guard !isWhole, framing.hasBody else { return sendLast(bytes) }
        context.writeAndFlush(wrapOutboundOut(bytes), promise: nil)
        Self.limitUnsentBytes(of: context.channel)
        let loop = context.eventLoop
        let logger = set.logger
        let path = request.path
        let connection = NIOLoopBound(self, eventLoop: loop)
        let writer = BodyWriter { chunk in
            try await loop.flatSubmit { connection.value.sendChunk(chunk, of: response.body.count, on: loop) }.get()
        }
        stream = Task.detached(executorPreference: set.executor) {
            do {
                try await writer.write(response.body)
                try await response.stream?(writer)
                loop.execute { connection.value.sendLast(connection.value.framing.end) }
            } catch {
                // Close without the final chunk, so that the client cannot mistake a partial response for a complete
                // one.
                logger.log(level: Task.isCancelled ? .debug : .notice, "the response to \(path) was aborted: \(error)")
                loop.execute { connection.value.close() }
            }
        }
    }

    /// Sets `TCP_NOTSENT_LOWAT`. Linux buffers megabytes per socket and reports it writable only when a third has
    /// drained, so a slow client would appear stalled. The option makes these steps small without limiting the data in
    /// flight.
    private static func limitUnsentBytes(of channel: any Channel) {
        _ = channel.setOption(.tcpOption(.init(rawValue: 25)), value: 128 << 10)
    }

    private func sendChunk(
        _ chunk: ArraySlice<UInt8>, of wholeBytes: Int, on loop: any EventLoop
    ) -> EventLoopFuture<Void> {
        guard let context else { return loop.makeFailedFuture(ChannelError.ioOnClosedChannel) }
        output = .sending
        lastProgress = .now()
        // Count the body that the chunk was cut from, plus the stream's and the channel's copies of the chunk.
        set.hold(wholeBytes + 3 * chunk.count, for: self)
        let written = context.writeAndFlush(wrapOutboundOut(framing.framed(chunk)))
        written.assumeIsolated().whenSuccess { self.output = .working }
        return written
    }

    private func sendLast(_ bytes: ByteBuffer) {
        guard let context else { return }
        output = .sending
        lastProgress = .now()
        stream = nil
        context.writeAndFlush(wrapOutboundOut(bytes)).assumeIsolated().whenComplete { result in
            guard case .success = result else { return self.close() }
            self.output = .sent
            self.set.hold(0, for: self)
            if self.input == .complete { self.finish() }
        }
    }

    /// Ends the current request once it has been fully read and its response has been sent.
    private func finish() {
        guard let context else { return }
        consecutiveResponses = queued.isEmpty ? 0 : consecutiveResponses + 1
        guard consecutiveResponses <= Self.consecutiveResponsesMax else {
            // The event loop polls no sockets while tasks keep arriving, so a pipelining client must pause now and
            // then.
            output = .working
            consecutiveResponses = 0
            context.eventLoop.assumeIsolated().scheduleTask(in: .microseconds(500)) { self.finish() }
            return
        }
        output = .none
        lastProgress = .now()
        if framing.closes || set.isStopping {
            if hasInputEnded { return close() }
            input = .ignored
            inputDeadline = lastProgress + Self.lingerTime
            queued.removeAll()
            context.close(mode: .output, promise: nil)
        } else {
            input = .head
            framing = ResponseFraming()
            inputDeadline = lastProgress + .seconds(set.options.headTimeoutSeconds)
            while input != .complete, let next = queued.popFirst() { arrived(next) }
        }
        if isReadWithheld, let context = self.context { read(context: context) }
    }
}

/// Responses that are sent before a request reaches the API. Released clients recognize them by the beginning of the
/// body, so that text must not change.
extension APIResponse {
    static let malformed = text(
        400,
        """
        the request is not valid HTTP/1.1, or its headers are too large; in a URL, spaces and non-ASCII characters \
        must be percent-encoded
        """
    )

    static var overMemoryBudget: APIResponse {
        var response = json(503, Array(#"{"error":"too many large requests and answers are in progress"}"#.utf8))
        response.headers["retry-after"] = "1"
        return response
    }
}
