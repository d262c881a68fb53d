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
    /// The size and time limits of one connection.
    public struct Limits: Hashable, Sendable {
        /// The maximum size of a response body.
        public var responseBytesMax: Int
        /// The maximum number of requests that may wait behind the one in flight.
        public var queuedRequestsMax: Int
        /// The timeout for the TCP handshake. It begins after the lookup of the host's name.
        public var connectTimeoutMilliseconds: Int64
        /// The timeout for that lookup. The system's resolver waits 5 s for each name server that is down.
        package var lookupTimeoutMilliseconds: Int64 = 20_000
        /// If false, a response is complete as soon as its head arrives, and the connection is then closed.
        public var readsBody = true
        public init(
            responseBytesMax: Int = 64 * 1024 * 1024, queuedRequestsMax: Int = 1024,
            connectTimeoutMilliseconds: Int64 = 2000
        ) {
            self.responseBytesMax = responseBytesMax
            self.queuedRequestsMax = queuedRequestsMax
            self.connectTimeoutMilliseconds = connectTimeoutMilliseconds
        }

        /// Returns these limits for a caller that has only so much time left.
        package func capped(atMilliseconds milliseconds: Int64) -> Limits {
            var limits = self
            limits.connectTimeoutMilliseconds = min(connectTimeoutMilliseconds, milliseconds)
            limits.lookupTimeoutMilliseconds = min(lookupTimeoutMilliseconds, milliseconds)
            return limits
        }
    }

    /// The TLS configuration, and the host name or address that the server's certificate must match.
    public typealias Security = (tls: any ClientSecurity, host: String)

    /// The endpoint that this connection is connected to.
    public let endpoint: Endpoint
    /// The event loop on which the connection's callbacks run.
    public let eventLoop: any EventLoop
    let channel: any Channel
    private let handler: NIOLoopBound<ExchangeHandler>

    private init(endpoint: Endpoint, channel: any Channel, handler: ExchangeHandler) {
        self.endpoint = endpoint
        self.channel = channel
        eventLoop = channel.eventLoop
        self.handler = NIOLoopBound(handler, eventLoop: channel.eventLoop)
    }

    /// Opens a connection whose callbacks run on `eventLoop`. It obeys `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY`.
    /// - Parameter security: The TLS settings. If nil, the endpoint's `trust` decides whether TLS is used.
    /// - Returns: A future that fails with `ExchangeError.connectFailed` if the connection cannot be opened.
    public static func connect(
        to endpoint: Endpoint, on eventLoop: any EventLoop, limits: Limits = Limits(),
        security: Security? = nil
    ) -> EventLoopFuture<HTTPConnection> {
        do {
            let proxy = try ProxySettings.ofProcess.proxy(
                for: endpoint, isTLS: security != nil || endpoint.trust != nil)
            return connect(to: endpoint, via: proxy, on: eventLoop, limits: limits, security: security)
        } catch {
            return eventLoop.makeFailedFuture(error)
        }
    }

    /// Opens a connection through `proxy`, or directly if that is nil.
    package static func connect(
        to endpoint: Endpoint, via proxy: HTTPProxy?, on eventLoop: any EventLoop, limits: Limits = Limits(),
        security given: Security? = nil
    ) -> EventLoopFuture<HTTPConnection> {
        let security: Security?
        let proxySecurity: Security?
        do {
            security = try given ?? ownSecurity(of: endpoint)
            proxySecurity = try proxy.flatMap { try ownSecurity(of: $0.endpoint) }
        } catch {
            return eventLoop.makeFailedFuture(error)
        }
        let timeout = TimeAmount.milliseconds(limits.connectTimeoutMilliseconds)
        let tunnel = security == nil ? nil : proxy
        @Sendable func addHandlers(to channel: any Channel) throws {
            try encrypt(channel, with: security)
            let handler = ExchangeHandler(
                limits: limits, forwarding: tunnel == nil ? proxy.map { ($0, endpoint) } : nil)
            try handler.codec.install(in: channel.pipeline.syncOperations)
            try channel.pipeline.syncOperations.addHandler(handler)
        }
        let dialled = dial(proxy?.endpoint ?? endpoint, on: eventLoop, limits: limits) {
            ClientBootstrap(group: eventLoop).connectTimeout(timeout).channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try encrypt(channel, with: proxySecurity)
                    if tunnel == nil { try addHandlers(to: channel) }
                }
            }
        }
        return dialled.hop(to: eventLoop).flatMap { channel in
            let ready =
                tunnel?.openTunnel(to: endpoint, on: channel, within: timeout).flatMapThrowing {
                    try addHandlers(to: channel)
                } ?? eventLoop.makeSucceededVoidFuture()
            ready.whenFailure { _ in channel.close(promise: nil) }
            return ready.flatMapThrowing {
                let handler = try channel.pipeline.syncOperations.handler(type: ExchangeHandler.self)
                return HTTPConnection(endpoint: endpoint, channel: channel, handler: handler)
            }
        }.flatMapErrorThrowing { (error) throws -> HTTPConnection in
            let reason = ConnectFailure.text(for: error)
            throw error as? ExchangeError
                ?? .connectFailed(
                    proxy.map { "\($0): \(reason); list the host in NO_PROXY to connect directly" } ?? reason)
        }
    }

    private static func ownSecurity(of endpoint: Endpoint) throws -> Security? {
        try endpoint.trust.map { (try $0.security(), endpoint.host) }
    }

    private static func encrypt(_ channel: any Channel, with security: Security?) throws {
        guard let (tls, host) = security else { return }
        try channel.pipeline.syncOperations.addHandler(tls.clientHandler(host: host))
    }

    /// Connects the socket. NIO sets `TCP_NODELAY` automatically, except on a Unix socket.
    private static func dial(
        _ endpoint: Endpoint, on loop: any EventLoop, limits: Limits,
        bootstrap: @escaping @Sendable () -> ClientBootstrap
    ) -> EventLoopFuture<any Channel> {
        if let path = endpoint.socketPath {
            guard path.utf8.count > 107, let slash = path.lastIndex(of: "/") else {
                return bootstrap().connect(unixDomainSocketPath: path)
            }
            // A socket address holds at most 107 bytes, so refer to the directory through a file descriptor.
            let directory = open(String(path[..<slash]), O_RDONLY | O_DIRECTORY | O_CLOEXEC)
            return bootstrap().connect(unixDomainSocketPath: "/proc/self/fd/\(directory)\(path[slash...])")
                .always { _ in release(directory) }
        }
        return NameResolver.shared.connect(
            host: endpoint.host, port: endpoint.port, on: loop,
            lookupTimeout: .milliseconds(limits.lookupTimeoutMilliseconds), bootstrap: bootstrap)
    }

    /// Whether the connection is still open.
    public var isActive: Bool { channel.isActive }

    /// Sends an already encoded request with minimal overhead. `completion` runs on `eventLoop`.
    /// - Precondition: The caller is running on `eventLoop`.
    /// - Parameters:
    ///   - requestBytes: The head and body of one request.
    ///   - timeout: If no response has arrived by then, the connection is closed. If nil, no timer is scheduled.
    public func exchange(
        _ requestBytes: ByteBuffer, timeout: TimeAmount? = nil,
        completion: @escaping (Result<HTTPResponse, ExchangeError>) -> Void
    ) {
        handler.value.exchange(HTTPRequest(encoded: requestBytes), timeout: timeout, completion: completion)
    }

    /// Sends an already encoded request from any thread. The future fails with `ExchangeError`.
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

    /// Sends a request and waits for its response.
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

    /// Closes the connection. Pending requests fail with `ExchangeError.closed`.
    public func close() {
        channel.close(promise: nil)
    }
}

private func release(_ descriptor: CInt) { if descriptor >= 0 { close(descriptor) } }

/// Converts connection errors to readable messages.
package enum ConnectFailure {
    package static func text(for error: any Error) -> String {
        if let first = (error as? NIOConnectionError)?.connectionErrors.first { return text(for: first.error) }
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
