import NIOCore
import NIOHTTP1
import TLS

/// One client's connection: a request is read, answered and written out before the next one is looked at.
///
/// Reading and answering each have a state of their own, because a body that is too large is refused while the rest of
/// it still arrives. Everything here runs on the listener's event loop.
final class ServerConnection: ChannelDuplexHandler {
    typealias InboundIn = HTTPServerRequestPart
    typealias OutboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    /// Bodies and answers up to this size are handled in one step on the event loop, and are not counted as held.
    static let smallBytesMax = 64 << 10
    /// A socket that is closed with bytes unread takes back what it sent last, so the client gets time to close first.
    private static let lingerTime = TimeAmount.seconds(2)
    private static let answersInARowMax = 8

    private enum Input {
        case head
        case body
        /// The request is being answered without its body, whose rest must not be taken for the next request.
        case discardedBody
        /// The request is whole; what arrives now waits in `queued`.
        case complete
        case ignored
    }
    private enum Output {
        case none
        /// The handler, or the stream that it returned, is at work.
        case working
        /// The client has to take bytes before anything goes on.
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
    private var answersInARow = 0
    private var isReadWithheld = false
    private var hasInputEnded = false
    private var request = APIRequest(method: "", path: "")
    private var framing = ResponseFraming()
    private var stream: Task<Void, Never>?
    private var inputDeadline = NIODeadline.distantFuture
    /// When the client last sent a part of a request, or was given something to take.
    private(set) var lastProgress = NIODeadline.now()

    init(_ set: ConnectionSet) { self.set = set }

    var isIdle: Bool { input == .head }
    var waitsForClient: Bool { input == .body || output == .sending }

    /// The time in which the server works on an answer never counts against the client.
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

    // MARK: Events of the channel

    func channelActive(context: ChannelHandlerContext) {
        self.context = context
        // A socket that was reset may have no address any more, and must not pass for a Unix socket.
        if set.options.socketPath == nil {
            source = RequestSource(address: context.remoteAddress?.ipAddress ?? "unknown")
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
                .init(fingerprint: $0, subject: tls.vouched?.commonName, isListed: tls.isListed)
            }
        }
        guard case ChannelEvent.inputClosed = event else { return }
        hasInputEnded = true
        arrived(.end)
        probeClient()
    }

    /// Reading goes on during an answer, to notice a client that leaves, but only until a further request waits.
    func read(context: ChannelHandlerContext) {
        isReadWithheld = !queued.isEmpty
        if !isReadWithheld { context.read() }
    }

    /// A client that has left and one that only stopped sending look alike until something is sent to them. Every answer
    /// begins with the same bytes, so those go ahead: a client that is gone resets the connection, which ends its reads.
    private func probeClient() {
        guard hasInputEnded, output == .working, let context, let bytes = framing.takeBeginning() else { return }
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
        let facts = RequestHead(head, client: presence)
        (request, framing, input, lastProgress) = (facts.request, facts.framing, .body, .now())
        request.source = source
        inputDeadline = lastProgress + .seconds(set.options.bodyTimeoutSeconds)
        guard facts.hasOneHost else { return refuse(.text(400, "a request of HTTP/1.1 has exactly one Host header")) }
        if facts.declaredBytes > set.options.bodyBytesMax {
            // A client that waits for permission may or may not send the body now, so nothing can follow it.
            if facts.expectsContinue { framing.closes = true }
            input = facts.expectsContinue ? .complete : .discardedBody
            request.bodyExceedsLimit = true
            dispatch()
        } else if facts.expectsContinue {
            context?.writeAndFlush(wrapOutboundOut(ResponseFraming.permission), promise: nil)
        }
    }

    private func collect(_ bytes: ByteBuffer) {
        lastProgress = .now()
        let count = request.body.count + bytes.readableBytes
        if count > set.options.bodyBytesMax {
            input = .discardedBody
            request.body = []
            request.bodyExceedsLimit = true
            dispatch()
        } else if set.hold(count, for: self) {
            bytes.withUnsafeReadableBytes { request.body.append(contentsOf: $0) }
        } else {
            input = .discardedBody
            request.body = []
            send(.outOfRoom)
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

    // MARK: Answering

    private func dispatch() {
        guard let loop = context?.eventLoop else { return }
        output = .working
        let (request, handler, connection) = (request, set.handler, NIOLoopBound(self, eventLoop: loop))
        self.request.body = []
        // Parsing a large body takes milliseconds, for which the other connections must not wait.
        let executor = request.body.count > Self.smallBytesMax ? nil : set.executor
        // The task is never cancelled: a write of several steps is finished although its client has left.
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
        // Only a read may be refused after the fact: a write has happened, and its client has to hear of it.
        guard set.hold(response.body.count, for: self) || request.method != "GET" else { return send(.outOfRoom) }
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
        let writer = BodyWriter { piece in
            try await loop.flatSubmit { connection.value.sendPiece(piece, of: response.body.count, on: loop) }.get()
        }
        stream = Task.detached(executorPreference: set.executor) {
            do {
                try await writer.write(response.body)
                try await response.stream?(writer)
                loop.execute { connection.value.sendLast(connection.value.framing.end) }
            } catch {
                // Without its last chunk, no client takes half an answer for a whole one.
                logger.log(level: Task.isCancelled ? .debug : .notice, "the answer to \(path) was broken off: \(error)")
                loop.execute { connection.value.close() }
            }
        }
    }

    /// Linux takes megabytes for a socket, and asks for more only when a third of them is gone, so a client that reads
    /// slowly would seem not to read at all. `TCP_NOTSENT_LOWAT` makes the steps small, and leaves alone what is in flight.
    private static func limitUnsentBytes(of channel: any Channel) {
        _ = channel.setOption(.tcpOption(.init(rawValue: 25)), value: 128 << 10)
    }

    private func sendPiece(
        _ piece: ArraySlice<UInt8>, of wholeBytes: Int, on loop: any EventLoop
    ) -> EventLoopFuture<Void> {
        guard let context else { return loop.makeFailedFuture(ChannelError.ioOnClosedChannel) }
        (output, lastProgress) = (.sending, .now())
        // A stream holds what it cut the piece from, and the channel a copy of the piece.
        set.hold(wholeBytes + 3 * piece.count, for: self)
        let written = context.writeAndFlush(wrapOutboundOut(framing.framed(piece)))
        written.assumeIsolated().whenSuccess { self.output = .working }
        return written
    }

    private func sendLast(_ bytes: ByteBuffer) {
        guard let context else { return }
        (output, lastProgress, stream) = (.sending, .now(), nil)
        context.writeAndFlush(wrapOutboundOut(bytes)).assumeIsolated().whenComplete { result in
            guard case .success = result else { return self.close() }
            self.output = .sent
            self.set.hold(0, for: self)
            if self.input == .complete { self.finish() }
        }
    }

    /// The request was read to its end and its answer is out.
    private func finish() {
        guard let context else { return }
        answersInARow = queued.isEmpty ? 0 : answersInARow + 1
        guard answersInARow <= Self.answersInARowMax else {
            // The event loop looks at no socket while tasks follow each other, so a pipeline has to pause.
            output = .working
            answersInARow = 0
            context.eventLoop.assumeIsolated().scheduleTask(in: .microseconds(500)) { self.finish() }
            return
        }
        (output, lastProgress) = (.none, .now())
        if framing.closes || set.isStopping {
            if hasInputEnded { return close() }
            (input, inputDeadline) = (.ignored, lastProgress + Self.lingerTime)
            queued.removeAll()
            context.close(mode: .output, promise: nil)
        } else {
            (input, framing) = (.head, ResponseFraming())
            inputDeadline = lastProgress + .seconds(set.options.headTimeoutSeconds)
            while input != .complete, let next = queued.popFirst() { arrived(next) }
        }
        if isReadWithheld, let context = self.context { read(context: context) }
    }
}

extension APIResponse {
    fileprivate static let malformed = text(
        400,
        "the request is not valid HTTP/1.1, or its head is too large; "
            + "in a URL, blanks and letters beyond ASCII must be percent-encoded")

    fileprivate static var outOfRoom: APIResponse {
        var response = json(503, Array(#"{"error":"too many large requests and answers are under way"}"#.utf8))
        response.headers["retry-after"] = "1"
        return response
    }
}
