import Client
import JSON
import NIOCore
import NIOPosix

/// An HTTP connection from one client process to one node.
///
/// Each request is sent exactly once, because a hidden retry of a write would cause anomalies that are the harness's
/// own fault.
public actor NodeConnection {
    public nonisolated let endpoint: Endpoint
    private let key: String?
    private let eventLoop: any EventLoop
    private var connection: HTTPConnection?

    /// - Parameter key: The API key to send with every request.
    public init(
        _ endpoint: Endpoint, key: String? = nil,
        eventLoopGroup: any EventLoopGroup = MultiThreadedEventLoopGroup.singleton
    ) {
        self.endpoint = endpoint
        self.key = key
        eventLoop = eventLoopGroup.next()
    }

    deinit { connection?.close() }

    /// Sends the request, connecting first if needed, and returns the response whatever its status.
    public func send(_ request: ClientRequest, within limit: Duration) async throws(ExchangeError) -> HTTPResponse {
        var request = request
        if let key { request.headers.append(.init("X-API-Key", key)) }
        let bytes: ByteBuffer
        do throws(ClientError) { bytes = try request.encoded(for: endpoint) } catch {
            throw .malformed("the harness built an invalid request: \(error)")
        }
        let open = try await opened()
        do {
            return try await open.exchange(bytes, timeout: .milliseconds(limit.milliseconds)).get()
        } catch {
            // The connection's state is now unknown, so the next request opens a new one.
            open.close()
            connection = nil
            throw error as? ExchangeError ?? .malformed("\(error)")
        }
    }

    private func opened() async throws(ExchangeError) -> HTTPConnection {
        if let connection, connection.isActive { return connection }
        let limits = HTTPConnection.Limits(connectTimeoutMilliseconds: endpoint.isLoopback ? 500 : 3_000)
        do {
            let fresh = try await HTTPConnection.connect(to: endpoint, on: eventLoop, limits: limits).get()
            connection = fresh
            return fresh
        } catch {
            throw error as? ExchangeError ?? .connectFailed("\(error)")
        }
    }
}

extension JSONValue {
    /// Parses the bytes, or returns nil if they are not valid JSON.
    init?(bytes: [UInt8]) {
        do throws(JSONError) { self = try JSONValue.parse(bytes) } catch { return nil }
    }
}
