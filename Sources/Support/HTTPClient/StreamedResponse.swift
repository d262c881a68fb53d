import NIOCore
import NIOHTTP1

/// A response that is too large to buffer and is consumed in chunks. The socket is read only as fast as the chunks are
/// consumed.
package struct StreamedResponse: Sendable {
    /// The part of the response that arrived since the previous call of `next`.
    package struct Chunk: Sendable {
        /// The status and headers, with the body bytes received since the last chunk. It is nil until the head arrives.
        package var response: HTTPResponse?
        package var isLast = false
    }

    private let handler: NIOLoopBound<StreamHandler>
    private let channel: any Channel
    private var eventLoop: any EventLoop { channel.eventLoop }

    /// Sends a request. The connection must be idle. Afterwards the caller must close it, or call `finish`.
    package init(_ request: HTTPRequest, on connection: HTTPConnection) async throws {
        let channel = connection.channel
        self.channel = channel
        handler = try await channel.eventLoop.submit {
            guard channel.isActive else { throw ExchangeError.closed(afterSending: false) }
            let pipeline = channel.pipeline.syncOperations
            let owner = try pipeline.handler(type: ExchangeHandler.self)
            let handler = StreamHandler(owner)
            try pipeline.addHandler(handler, position: .before(owner))
            try owner.codec.write(request, context: pipeline.context(handler: handler))
            return NIOLoopBound(handler, eventLoop: channel.eventLoop)
        }.get()
    }

    /// Returns the next chunk, which is empty if no data arrives within `wait`. Calls must not overlap.
    /// - Throws: `ExchangeError`, including when the connection closes before the response is complete.
    package func next(within wait: TimeAmount) async throws -> Chunk {
        try await eventLoop.flatSubmit { handler.value.next(within: wait, on: eventLoop) }.get()
    }

    /// Makes the connection ready for another request. Call it only after the last chunk.
    package func finish() {
        eventLoop.execute {
            handler.value.resumeReading()
            channel.pipeline.syncOperations.removeHandler(handler.value, promise: nil)
        }
    }
}

private final class StreamHandler: ChannelDuplexHandler, RemovableChannelHandler {
    typealias InboundIn = HTTPClientResponsePart
    typealias OutboundIn = HTTPClientRequestPart
    typealias Chunk = StreamedResponse.Chunk

    private static let heldBytesMax = 1 << 20

    private let owner: ExchangeHandler
    /// The data that has arrived but has not been consumed yet.
    private var held = Chunk()
    private var failure: ExchangeError?
    private var waiter: (promise: EventLoopPromise<Chunk>, timer: Scheduled<Void>)?
    /// Set while a socket read is deferred because the buffer is full.
    private var deferredRead: ChannelHandlerContext?

    init(_ owner: ExchangeHandler) { self.owner = owner }

    private var heldBytes: Int { held.response?.body.readableBytes ?? 0 }

    func next(within wait: TimeAmount, on loop: any EventLoop) -> EventLoopFuture<Chunk> {
        let promise = loop.makePromise(of: Chunk.self)
        waiter = (promise, loop.assumeIsolated().scheduleTask(in: wait) { self.deliver(evenIfEmpty: true) })
        deliver()
        resumeReading()
        return promise.futureResult
    }

    func resumeReading() { deferredRead.take()?.read() }

    func read(context: ChannelHandlerContext) {
        if heldBytes < Self.heldBytesMax { context.read() } else { deferredRead = context }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard failure == nil, !held.isLast else { return }
        switch unwrapInboundIn(data) {
        case .head(let head):
            do { try owner.codec.check(head) } catch {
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
        failure = failure ?? owner.failure ?? .closed(afterSending: true)
        deferredRead = nil
        deliver()
        context.fireChannelInactive()
    }

    /// Body bytes that arrived before a failure are delivered first.
    private func deliver(evenIfEmpty: Bool = false) {
        let hasData = held.isLast || heldBytes > 0
        guard hasData || failure != nil || evenIfEmpty, let (promise, timer) = waiter.take() else { return }
        timer.cancel()
        if let failure, !hasData { return promise.fail(failure) }
        let chunk = held
        held.response?.body = ByteBuffer()
        promise.succeed(chunk)
    }
}
