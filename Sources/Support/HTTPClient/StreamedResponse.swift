import NIOCore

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
    package init(_ requestBytes: ByteBuffer, on connection: HTTPConnection) async throws {
        let channel = connection.channel
        eventLoop = channel.eventLoop
        handler = try await channel.eventLoop.submit {
            guard channel.isActive else { throw ExchangeError.closed(afterSending: false) }
            let handler = StreamHandler()
            let pipeline = channel.pipeline.syncOperations
            try pipeline.addHandler(handler, position: .before(pipeline.handler(type: ExchangeHandler.self)))
            channel.writeAndFlush(requestBytes, promise: nil)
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
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = ByteBuffer
    typealias Piece = StreamedResponse.Piece

    private static let heldBytesMax = 1 << 20

    private var parser = ResponseParser(bodyBytesMax: .max)
    private var received = ByteBuffer()
    private var waiter: (promise: EventLoopPromise<Piece>, timer: Scheduled<Void>)?
    /// It is set while a read is held back because nobody has taken what is there.
    private var withheld: ChannelHandlerContext?
    private var hasEnded = false

    func next(within wait: TimeAmount, on loop: any EventLoop) -> EventLoopFuture<Piece> {
        let promise = loop.makePromise(of: Piece.self)
        waiter = (promise, loop.assumeIsolated().scheduleTask(in: wait) { self.deliver(evenNothing: true) })
        deliver()
        withheld.take()?.read()
        return promise.futureResult
    }

    func read(context: ChannelHandlerContext) {
        if received.readableBytes < Self.heldBytesMax { context.read() } else { withheld = context }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        received.writeImmutableBuffer(unwrapInboundIn(data))
    }

    func channelReadComplete(context: ChannelHandlerContext) { deliver() }

    func channelInactive(context: ChannelHandlerContext) {
        hasEnded = true
        withheld = nil
        deliver()
        context.fireChannelInactive()
    }

    private func deliver(evenNothing: Bool = false) {
        guard let (promise, timer) = waiter else { return }
        let result = Result<Piece, any Error> { try parse() }
        if case .success(let piece) = result, !evenNothing, !piece.isLast, piece.response?.body.readableBytes ?? 0 == 0
        {
            return
        }
        waiter = nil
        timer.cancel()
        promise.completeWith(result)
    }

    private func parse() throws(ExchangeError) -> Piece {
        defer { received.discardReadBytes() }
        if let whole = try parser.next(&received) { return Piece(response: whole, isLast: true) }
        // What came together with the end of the connection is handed out before that end is told.
        let soFar = parser.takeBodySoFar(&received)
        guard hasEnded, soFar?.body.readableBytes ?? 0 == 0 else { return Piece(response: soFar) }
        guard let whole = parser.finish(&received) else { throw .closed(afterSending: true) }
        return Piece(response: whole, isLast: true)
    }
}
