import Client
import JSON
import NIOCore
import NIOPosix

/// The HTTP connection of one client process to one node.
///
/// Each request is sent exactly once: a harness that silently repeated writes would find its own bugs.
public actor NodeConnection {
    public nonisolated let endpoint: Endpoint
    private let eventLoop: any EventLoop
    private var connection: HTTPConnection?

    public init(_ endpoint: Endpoint, eventLoopGroup: any EventLoopGroup = MultiThreadedEventLoopGroup.singleton) {
        self.endpoint = endpoint
        eventLoop = eventLoopGroup.next()
    }

    deinit { connection?.close() }

    /// - Returns: any answer, whatever its status.
    public func send(_ request: ClientRequest, within limit: Duration) async throws(ExchangeError) -> HTTPResponse {
        let bytes: ByteBuffer
        do throws(ClientError) { bytes = try request.encoded(for: endpoint) } catch {
            throw .malformed("the harness made a bad request: \(error)")
        }
        let open = try await opened()
        do {
            return try await open.exchange(bytes, timeout: .milliseconds(limit.milliseconds)).get()
        } catch {
            // Its state is not known any more; the next request gets a fresh one.
            open.close()
            connection = nil
            throw error as? ExchangeError ?? .malformed("\(error)")
        }
    }

    private func opened() async throws(ExchangeError) -> HTTPConnection {
        if let connection, connection.isActive { return connection }
        let limits = HTTPConnection.Limits(connectTimeoutMilliseconds: 500)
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
    /// nil for what is not JSON: to a client that is no answer.
    init?(bytes: [UInt8]) {
        do throws(JSONError) { self = try JSONValue.parse(bytes) } catch { return nil }
    }
}
