import MnemeTLSInterface
import NIOCore
import NIOHTTP1

/// The client side of one HTTP/1.1 connection. One request is in flight at a time, and the others wait in order.
///
/// Every request completes with a response or an error: when the connection closes, all remaining requests fail. The
/// handler may only be used on its event loop.
final class ExchangeHandler: ChannelInboundHandler {
    typealias InboundIn = HTTPClientResponsePart
    typealias Completion = (Result<HTTPResponse, ExchangeError>) -> Void

    private struct Exchange {
        var request: HTTPRequest
        var completion: Completion
        var timeout: Scheduled<Void>?
    }

    let codec: ClientCodec
    private let limits: HTTPConnection.Limits
    /// The response that is being received.
    private var incoming: (response: HTTPResponse, keepsAlive: Bool)?
    private var current: Exchange?
    private var waiting = CircularBuffer<Exchange>()
    private var context: ChannelHandlerContext?
    private(set) var failure: ExchangeError?
    private var isEncrypted = false

    init(limits: HTTPConnection.Limits, forwarding: (proxy: HTTPProxy, server: Endpoint)? = nil) {
        self.limits = limits
        codec = ClientCodec(limits: limits, forwarding: forwarding)
    }

    func handlerAdded(context: ChannelHandlerContext) { self.context = context }
    func handlerRemoved(context: ChannelHandlerContext) {
        failAll(.closed(afterSending: true))
        self.context = nil
    }

    /// Sends the request now, or after the earlier requests have completed. Must be called on the event loop.
    func exchange(_ request: HTTPRequest, timeout: TimeAmount?, completion: @escaping Completion) {
        guard let context, context.channel.isActive, failure == nil else {
            // The TLS handshake may have failed before the first request was made.
            if let failure, case .tlsFailed = failure { return completion(.failure(failure)) }
            if let failure, case .tlsRefused = failure { return completion(.failure(failure)) }
            return completion(.failure(.closed(afterSending: false)))
        }
        guard waiting.count < limits.queuedRequestsMax else {
            completion(.failure(.queueFull(requestsMax: limits.queuedRequestsMax)))
            return
        }
        var exchange = Exchange(request: request, completion: completion, timeout: nil)
        if let timeout {
            exchange.timeout = context.eventLoop.assumeIsolated().scheduleTask(in: timeout) { [weak self] in
                // The response may still arrive, so the connection cannot be reused.
                self?.failAndClose(.timedOut(afterMilliseconds: timeout.nanoseconds / 1_000_000))
            }
        }
        if current == nil {
            send(exchange, context: context)
        } else {
            waiting.append(exchange)
        }
    }

    private func send(_ exchange: Exchange, context: ChannelHandlerContext) {
        current = exchange
        do { try codec.write(exchange.request, context: context) } catch { failAndClose(error) }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        do throws(ExchangeError) {
            switch unwrapInboundIn(data) {
            case .head(let head): try receive(head, context: context)
            case .body(let chunk): try receive(chunk)
            case .end:
                guard let (response, keepsAlive) = incoming.take() else { return }
                complete(with: response, keepsAlive: keepsAlive, context: context)
            }
        } catch {
            failAndClose(error)
        }
    }

    private func receive(_ head: HTTPResponseHead, context: ChannelHandlerContext) throws(ExchangeError) {
        guard limits.readsBody else { return complete(with: HTTPResponse(head), keepsAlive: false, context: context) }
        try codec.check(head)
        let response = HTTPResponse(head)
        let hasBody = current?.request.head?.method != .HEAD && head.status.mayHaveResponseBody
        if hasBody, response.header("content-length").flatMap({ Int($0) }) ?? 0 > limits.responseBytesMax {
            throw .bodyTooLarge(bytesMax: limits.responseBytesMax)
        }
        incoming = (response, head.isKeepAlive && head.status != .switchingProtocols)
    }

    private func receive(_ chunk: ByteBuffer) throws(ExchangeError) {
        // Taken out of the property, so that appending does not copy the body.
        guard var partial = incoming.take() else { return }
        let receivedBytes = partial.response.body.readableBytes
        guard receivedBytes + chunk.readableBytes <= limits.responseBytesMax else {
            throw .bodyTooLarge(bytesMax: limits.responseBytesMax)
        }
        if receivedBytes == 0 {
            partial.response.body = chunk
        } else {
            partial.response.body.writeImmutableBuffer(chunk)
        }
        incoming = partial
    }

    private func complete(with response: HTTPResponse, keepsAlive: Bool, context: ChannelHandlerContext) {
        guard let exchange = current.take() else { return }
        exchange.timeout?.cancel()
        if !keepsAlive {
            failAndClose(.closed(afterSending: false))
        } else if let next = waiting.popFirst() {
            // Send the next request before the caller processes this response.
            send(next, context: context)
        }
        exchange.completion(.success(response))
    }

    func channelInactive(context: ChannelHandlerContext) {
        failAll(.closed(afterSending: true))
        context.fireChannelInactive()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        if let failure = ClientCodec.failure(for: error) { return failAndClose(failure) }
        // Many servers close without a TLS close_notify alert. Treat that as an ordinary closed connection.
        guard let error = error as? any SecurityFailure, !error.isTruncation else {
            return failAndClose(.closed(afterSending: true))
        }
        failAndClose(!isEncrypted || error.refusesCertificate ? .tlsRefused("\(error)") : .tlsFailed("\(error)"))
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if event is any SecuredEvent { isEncrypted = true }
        context.fireUserInboundEventTriggered(event)
    }

    /// Fails all requests and closes the connection.
    private func failAndClose(_ error: ExchangeError) {
        failAll(error)
        context?.close(promise: nil)
    }

    private func failAll(_ error: ExchangeError) {
        if failure == nil { failure = error }
        incoming = nil
        if let exchange = current {
            current = nil
            exchange.timeout?.cancel()
            exchange.completion(.failure(error))
        }
        while let exchange = waiting.popFirst() {
            exchange.timeout?.cancel()
            // Queued requests were never sent, whatever happened to the request in flight.
            exchange.completion(.failure(.closed(afterSending: false)))
        }
    }
}
