import NIOCore

/// A persistent connection to one server that is opened on first use and reopened when necessary.
///
/// A server may close an idle connection just as it is reused. The request is then sent once more, so use this type
/// only for requests that are safe to repeat. No other failure is retried.
public actor KeptConnection {
    private let endpoint: Endpoint
    private let security: HTTPConnection.Security?
    private let limits: HTTPConnection.Limits
    private let loop: any EventLoop
    private var open: HTTPConnection?

    /// Creates the connection without opening it. If `security` is nil, the endpoint's `trust` decides whether TLS is
    /// used.
    public init(
        to endpoint: Endpoint, security: HTTPConnection.Security?, responseBytesMax: Int, on loop: any EventLoop
    ) {
        self.endpoint = endpoint
        self.security = security
        self.loop = loop
        limits = HTTPConnection.Limits(responseBytesMax: responseBytesMax)
    }

    /// Sends a request that is already encoded.
    public func exchange(_ request: ByteBuffer, timeoutMilliseconds: Int64) async throws(ExchangeError) -> HTTPResponse
    {
        try await exchange(HTTPRequest(encoded: request), timeoutMilliseconds: timeoutMilliseconds)
    }

    /// Sends a request and waits for its response.
    /// - Parameter timeoutMilliseconds: The total time for connecting and for both attempts.
    package func exchange(
        _ request: HTTPRequest, timeoutMilliseconds: Int64
    ) async throws(ExchangeError) -> HTTPResponse {
        let deadline = NIODeadline.now() + .milliseconds(timeoutMilliseconds)
        return try await HTTPConnection.retryingIfStale(isReused: open?.isActive ?? false, isRepeatable: true) {
            _ async throws(ExchangeError) in try await attempt(request, until: deadline)
        }
    }

    /// Closes the connection. The next request opens a new one.
    public func close() {
        open?.close()
        open = nil
    }

    private func attempt(
        _ request: HTTPRequest, until deadline: NIODeadline
    ) async throws(ExchangeError) -> HTTPResponse {
        func remaining() -> TimeAmount { max(.milliseconds(1), deadline - .now()) }
        do {
            let connection = try await connection(within: remaining())
            // Close the connection on cancellation, so that the caller does not wait for a hung server.
            return try await withTaskCancellationHandler {
                try await connection.response(to: request, timeout: remaining())
            } onCancel: {
                connection.close()
            }
        } catch {
            close()
            throw error as? ExchangeError ?? .malformed("\(error)")
        }
    }

    private func connection(within time: TimeAmount) async throws -> HTTPConnection {
        if let open, open.isActive { return open }
        let limits = limits.capped(atMilliseconds: time.nanoseconds / 1_000_000)
        let connected = try await HTTPConnection.connect(to: endpoint, on: loop, limits: limits, security: security)
            .get()
        open = connected
        return connected
    }
}
