import NIOCore
import NIOHTTP1

/// One answer that is too large to hold, taken piece by piece. The socket is read only as fast as the pieces are taken.
package struct StreamedResponse: Sendable {
    package struct Piece: Sendable {
        /// Status and head, with the bytes of the body that came since the last piece; nil before the head has come.
        package var response: HTTPResponse?
        package var isLast = false
    }

    private let handler: NIOLoopBound<StreamHandler>
    private let eventLoop: any EventLoop

    /// Sends a request. The connection must be idle, and serves nothing else afterwards: close it in the end.
    package init(_ request: HTTPRequest, on connection: HTTPConnection) async throws {
        let channel = connection.channel
        eventLoop = channel.eventLoop
        handler = try await channel.eventLoop.submit {
            guard channel.isActive else { throw ExchangeError.closed(afterSending: false) }
            let handler = StreamHandler()
            let pipeline = channel.pipeline.syncOperations
            let owner = try pipeline.handler(type: ExchangeHandler.self)
            try pipeline.addHandler(handler, position: .before(owner))
            try owner.codec.write(request, context: pipeline.context(handler: handler))
            return NIOLoopBound(handler, eventLoop: channel.eventLoop)
        }.get()
    }

    /// Returns what has come, which is nothing if nothing comes within `wait`. Calls must not overlap.
    /// - Throws: `ExchangeError`, also when the connection ends before the answer does.
    package func next(within wait: TimeAmount) async throws -> Piece {
        try await eventLoop.flatSubmit { handler.value.next(within: wait, on: eventLoop) }.get()
    }
}

private final class StreamHandler: ChannelDuplexHandler {
    typealias InboundIn = HTTPClientResponsePart
    typealias OutboundIn = HTTPClientRequestPart
    typealias Piece = StreamedResponse.Piece

    private static let heldBytesMax = 1 << 20

    /// What has arrived and was not taken yet.
    private var held = Piece()
    private var failure: ExchangeError?
    private var waiter: (promise: EventLoopPromise<Piece>, timer: Scheduled<Void>)?
    /// It is set while a read is held back because nobody has taken what is there.
    private var withheld: ChannelHandlerContext?

    private var heldBytes: Int { held.response?.body.readableBytes ?? 0 }

    func next(within wait: TimeAmount, on loop: any EventLoop) -> EventLoopFuture<Piece> {
        let promise = loop.makePromise(of: Piece.self)
        waiter = (promise, loop.assumeIsolated().scheduleTask(in: wait) { self.deliver(evenNothing: true) })
        deliver()
        withheld.take()?.read()
        return promise.futureResult
    }

    func read(context: ChannelHandlerContext) {
        if heldBytes < Self.heldBytesMax { context.read() } else { withheld = context }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard failure == nil, !held.isLast else { return }
        switch unwrapInboundIn(data) {
        case .head(let head):
            do { try ClientCodec.checkTransferEncoding(of: head) } catch {
                failure = error
                return
            }
            held.response = HTTPResponse(head)
        case .body(let chunk): held.response?.body.writeImmutableBuffer(chunk)
        case .end: held.isLast = true
        }
    }

    func channelReadComplete(context: ChannelHandlerContext) { deliver() }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        failure = failure ?? ClientCodec.failure(for: error)
        context.fireErrorCaught(error)
    }

    func channelInactive(context: ChannelHandlerContext) {
        failure = failure ?? .closed(afterSending: true)
        withheld = nil
        deliver()
        context.fireChannelInactive()
    }

    /// Body bytes that arrived before a failure are delivered first.
    private func deliver(evenNothing: Bool = false) {
        let hasNews = held.isLast || heldBytes > 0
        guard hasNews || failure != nil || evenNothing, let (promise, timer) = waiter.take() else { return }
        timer.cancel()
        if let failure, !hasNews { return promise.fail(failure) }
        let piece = held
        held.response?.body = ByteBuffer()
        promise.succeed(piece)
    }
}
