import NIOCore
import NIOHTTP1
import NIOPosix

/// An error for a request that received no response.
public struct PeerCallError: Error, CustomStringConvertible {
    public var description: String
}

/// Sends one outgoing HTTP request over its own connection.
///
/// The request has a deadline and is never retried. Its header values are not validated.
enum PeerCall {
    /// - Parameters:
    ///   - url: a URL of the form `http://host:port/path`. Other schemes are not supported.
    ///   - timeout: the limit for the whole request, from connecting to the last byte of the response.
    static func send(
        _ method: String, _ url: String, headers: [PeerHeader] = [], body: [UInt8]? = nil, timeout: Duration
    ) async throws(PeerCallError) -> PeerReply {
        guard let (host, port, target) = parts(url) else { throw PeerCallError(description: "cannot use \(url)") }
        var head = HTTPRequestHead(version: .http1_1, method: .init(rawValue: method), uri: target)
        head.headers.add(name: "host", value: "\(host):\(port)")
        head.headers.add(name: "accept", value: "*/*")
        for header in headers { head.headers.add(name: header.name, value: header.value) }
        if let body { head.headers.add(name: "content-length", value: String(body.count)) }

        let loop = MultiThreadedEventLoopGroup.singleton.any()
        // The response, a failure, the deadline and cancellation race to complete this promise. The first one wins.
        let promise = loop.makePromise(of: PeerReply.self)
        let request = head
        let channel = ClientBootstrap(group: loop)
            .connectTimeout(min(TimeAmount(timeout), .seconds(2)))
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    // The idempotency key of a link contains a non-ASCII arrow, which outbound header validation would
                    // reject.
                    try channel.pipeline.syncOperations.addHTTPClientHandlers(enableOutboundHeaderValidation: false)
                    try channel.pipeline.syncOperations.addHandler(
                        CallHandler(head: request, body: body, promise: promise))
                }
            }
            .connect(host: host, port: port)
        channel.whenFailure { promise.fail($0) }
        let deadline = loop.scheduleTask(in: TimeAmount(timeout)) {
            promise.fail(PeerCallError(description: "no answer within \(timeout)"))
        }
        promise.futureResult.whenComplete { _ in
            deadline.cancel()
            channel.whenSuccess { $0.close(promise: nil) }
        }
        do {
            return try await withTaskCancellationHandler {
                try await promise.futureResult.get()
            } onCancel: {
                promise.fail(CancellationError())
            }
        } catch {
            throw error as? PeerCallError ?? PeerCallError(description: "\(error)")
        }
    }

    private static func parts(_ url: String) -> (host: String, port: Int, target: String)? {
        guard url.lowercased().hasPrefix("http://") else { return nil }
        let rest = url.dropFirst(7)
        let authority = rest.prefix { $0 != "/" && $0 != "?" }
        let target = rest.dropFirst(authority.count)
        guard let colon = authority.lastIndex(of: ":") else { return (String(authority), 80, String(target)) }
        guard let port = Int(authority[authority.index(after: colon)...]) else { return nil }
        return (String(authority[..<colon]), port, target.isEmpty ? "/" : String(target))
    }
}

private final class CallHandler: ChannelInboundHandler {
    typealias InboundIn = HTTPClientResponsePart
    typealias OutboundOut = HTTPClientRequestPart

    private let head: HTTPRequestHead
    private let body: [UInt8]?
    private let promise: EventLoopPromise<PeerReply>
    private var reply: PeerReply?

    init(head: HTTPRequestHead, body: [UInt8]?, promise: EventLoopPromise<PeerReply>) {
        self.head = head
        self.body = body
        self.promise = promise
    }

    func channelActive(context: ChannelHandlerContext) {
        context.write(wrapOutboundOut(.head(head)), promise: nil)
        if let body { context.write(wrapOutboundOut(.body(.byteBuffer(ByteBuffer(bytes: body)))), promise: nil) }
        context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: nil)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch unwrapInboundIn(data) {
        case .head(let head):
            reply = PeerReply(
                status: Int(head.status.code), headers: head.headers.map { PeerHeader($0.name, $0.value) }, body: [])
        case .body(let part): reply?.body += part.readableBytesView
        case .end:
            if let reply { promise.succeed(reply) }
        }
    }

    func channelInactive(context: ChannelHandlerContext) {
        promise.fail(PeerCallError(description: "the connection ended without an answer"))
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { promise.fail(error) }
}
