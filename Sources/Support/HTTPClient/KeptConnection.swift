import NIOCore

/// Requests to one server over a connection that is opened when it is needed and then kept.
///
/// A server may close an idle connection just when it is used again, which says nothing about the server. Then the request
/// goes out once more, so only requests that may be heard twice belong here. No other failure is tried again.
public actor KeptConnection {
    private let endpoint: Endpoint
    private let security: HTTPConnection.Security?
    private let limits: HTTPConnection.Limits
    private let loop: any EventLoop
    private var open: HTTPConnection?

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

    /// - Parameter timeoutMilliseconds: covers connecting and both tries.
    package func exchange(
        _ request: HTTPRequest, timeoutMilliseconds: Int64
    ) async throws(ExchangeError) -> HTTPResponse {
        let deadline = NIODeadline.now() + .milliseconds(timeoutMilliseconds)
        return try await HTTPConnection.retryingIfStale(isReused: open?.isActive ?? false, isRepeatable: true) {
            _ async throws(ExchangeError) in try await attempt(request, until: deadline)
        }
    }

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
            // Whoever stops asking does not wait for a server that hangs.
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
        var limits = limits
        limits.connectTimeoutMilliseconds = min(limits.connectTimeoutMilliseconds, time.nanoseconds / 1_000_000)
        let connected = try await HTTPConnection.connect(to: endpoint, on: loop, limits: limits, security: security)
            .get()
        open = connected
        return connected
    }
}
