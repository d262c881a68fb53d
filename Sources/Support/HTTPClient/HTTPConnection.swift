import MnemeTLSInterface
import NIOCore
import NIOPosix

// `open` and `strerror` come from the C library.
#if canImport(Glibc)
import Glibc
#elseif canImport(Darwin)
import Darwin
#endif

/// One keep-alive HTTP/1.1 connection to one node.
///
/// Retrying and choosing endpoints are left to `MemoryClient`.
public final class HTTPConnection: Sendable {
    public struct Limits: Hashable, Sendable {
        /// Body bytes of one response.
        public var responseBytesMax: Int
        /// Requests that may wait behind the one on the wire.
        public var queuedRequestsMax: Int
        /// Milliseconds for the TCP handshake.
        public var connectTimeoutMilliseconds: Int64
        /// With false the head of an answer is all of it, and the connection ends there.
        public var readsBody = true
        public init(
            responseBytesMax: Int = 64 * 1024 * 1024, queuedRequestsMax: Int = 1024,
            connectTimeoutMilliseconds: Int64 = 2000
        ) {
            self.responseBytesMax = responseBytesMax
            self.queuedRequestsMax = queuedRequestsMax
            self.connectTimeoutMilliseconds = connectTimeoutMilliseconds
        }
    }

    /// Whom the client trusts, and the name or address for which the server has to show a certificate.
    public typealias Security = (tls: any ClientSecurity, host: String)

    public let endpoint: Endpoint
    public let eventLoop: any EventLoop
    let channel: any Channel
    private let handler: NIOLoopBound<ExchangeHandler>

    private init(endpoint: Endpoint, channel: any Channel, handler: ExchangeHandler) {
        self.endpoint = endpoint
        self.channel = channel
        eventLoop = channel.eventLoop
        self.handler = NIOLoopBound(handler, eventLoop: channel.eventLoop)
    }

    /// Opens a connection whose callbacks run on `eventLoop`.
    /// - Parameter security: nil leaves it to the endpoint.
    /// - Returns: fails with `ExchangeError.connectFailed`.
    public static func connect(
        to endpoint: Endpoint, on eventLoop: any EventLoop, limits: Limits = Limits(),
        security: Security? = nil
    ) -> EventLoopFuture<HTTPConnection> {
        if security == nil, let trust = endpoint.trust {
            do throws(ExchangeError) {
                let security: Security = (try trust.security(), endpoint.host)
                return connect(to: endpoint, on: eventLoop, limits: limits, security: security)
            } catch {
                return eventLoop.makeFailedFuture(error)
            }
        }
        let bootstrap = ClientBootstrap(group: eventLoop)
            .connectTimeout(.milliseconds(limits.connectTimeoutMilliseconds))
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    if let (tls, host) = security {
                        try channel.pipeline.syncOperations.addHandler(tls.clientHandler(host: host))
                    }
                    let handler = ExchangeHandler(limits: limits)
                    try handler.codec.install(in: channel.pipeline.syncOperations)
                    try channel.pipeline.syncOperations.addHandler(handler)
                }
            }
        return dial(endpoint, with: bootstrap).hop(to: eventLoop).flatMapThrowing { channel in
            let handler = try channel.pipeline.syncOperations.handler(type: ExchangeHandler.self)
            return HTTPConnection(endpoint: endpoint, channel: channel, handler: handler)
        }.flatMapErrorThrowing { error in
            throw ExchangeError.connectFailed(ConnectFailure.text(for: error))
        }
    }

    /// NIO sets `TCP_NODELAY` by itself, and leaves it out for a Unix socket.
    private static func dial(_ endpoint: Endpoint, with bootstrap: ClientBootstrap) -> EventLoopFuture<any Channel> {
        if let path = endpoint.socketPath {
            guard path.utf8.count > 107, let slash = path.lastIndex(of: "/") else {
                return bootstrap.connect(unixDomainSocketPath: path)
            }
            // The address of a socket has room for no more, so its directory is named by a descriptor.
            let directory = open(String(path[..<slash]), O_RDONLY | O_DIRECTORY | O_CLOEXEC)
            return bootstrap.connect(unixDomainSocketPath: "/proc/self/fd/\(directory)\(path[slash...])")
                .always { _ in release(directory) }
        }
        do {
            return bootstrap.connect(to: try SocketAddress(ipAddress: endpoint.host, port: endpoint.port))
        } catch {
            // Not a numeric address, so a name: only then is the resolver needed.
            return bootstrap.connect(host: endpoint.host, port: endpoint.port)
        }
    }

    public var isActive: Bool { channel.isActive }

    /// The raw fast path: sends bytes that are already a whole request; `completion` runs on `eventLoop`.
    /// - Precondition: called on `eventLoop`.
    /// - Parameters:
    ///   - requestBytes: head and body of one request.
    ///   - timeout: the connection is closed when the answer is not there by then; nil costs no timer.
    public func exchange(
        _ requestBytes: ByteBuffer, timeout: TimeAmount? = nil,
        completion: @escaping (Result<HTTPResponse, ExchangeError>) -> Void
    ) {
        handler.value.exchange(HTTPRequest(encoded: requestBytes), timeout: timeout, completion: completion)
    }

    /// The same from anywhere, as a future; fails with `ExchangeError`.
    public func exchange(_ requestBytes: ByteBuffer, timeout: TimeAmount?) -> EventLoopFuture<HTTPResponse> {
        exchange(HTTPRequest(encoded: requestBytes), timeout: timeout)
    }

    /// Sends a request from any thread. The future fails with `ExchangeError`.
    package func exchange(_ request: HTTPRequest, timeout: TimeAmount?) -> EventLoopFuture<HTTPResponse> {
        let promise = eventLoop.makePromise(of: HTTPResponse.self)
        let start: @Sendable () -> Void = {
            self.handler.value.exchange(request, timeout: timeout) { result in
                promise.completeWith(result.mapError { $0 as any Error })
            }
        }
        if eventLoop.inEventLoop { start() } else { eventLoop.execute(start) }
        return promise.futureResult
    }

    package func response(to request: HTTPRequest, timeout: TimeAmount) async throws(ExchangeError) -> HTTPResponse {
        do { return try await exchange(request, timeout: timeout).get() } catch {
            throw error as? ExchangeError ?? .malformed("\(error)")
        }
    }

    /// Runs `attempt`, and runs it again if a reused connection turns out to be closed. A server may close an idle
    /// connection just as it is used, which says nothing about the server's health.
    /// - Parameters:
    ///   - isReused: whether the first attempt uses a connection that was already open.
    ///   - isRepeatable: whether the server may receive the request twice.
    package static func retryingIfStale(
        isReused: Bool, isRepeatable: Bool, isolation: isolated (any Actor)? = #isolation,
        _ attempt: (_ isRetry: Bool) async throws(ExchangeError) -> HTTPResponse
    ) async throws(ExchangeError) -> HTTPResponse {
        do { return try await attempt(false) } catch let first {
            guard isReused, !Task.isCancelled, case .closed(let afterSending) = first, isRepeatable || !afterSending
            else { throw first }
            do { return try await attempt(true) } catch {
                // A failure to reconnect does not undo what the first attempt may have done.
                throw first.mayHaveTakenEffect && !error.mayHaveTakenEffect ? first : error
            }
        }
    }

    /// Closes; requests that wait fail with `ExchangeError.closed`.
    public func close() {
        channel.close(promise: nil)
    }
}

private func release(_ descriptor: CInt) { if descriptor >= 0 { close(descriptor) } }

/// Connect errors as people read them.
enum ConnectFailure {
    static func text(for error: any Error) -> String {
        if let error = error as? NIOConnectionError {
            if let first = error.connectionErrors.first { return text(for: first.error) }
            if let dns = error.dnsAError ?? error.dnsAAAAError {
                return "the name '\(error.host)' does not resolve (\(dns))"
            }
        }
        if let error = error as? IOError {
            return text(forErrno: error.errnoCode) ?? "\(error)"
        }
        if let error = error as? ChannelError, case .connectTimeout(let amount) = error {
            return "no connection within \(amount.nanoseconds / 1_000_000) ms"
        }
        return "\(error)"
    }

    private static func text(forErrno code: CInt) -> String? {
        guard let message = strerror(code) else { return nil }
        return String(cString: message).lowercased()
    }
}
