/// Requests to one node of v0.6.3 over a connection that is kept.
///
/// A peer may close an idle connection just as it is reused. Only in that case is a request sent again, which is
/// harmless because these requests are idempotent.
import Client
import NIOCore
import NIOPosix
import Operations
import TLS

actor PeerLine {
    /// This is the timeout that v0.6.3 uses.
    private static let timeoutMilliseconds: Int64 = 30_000
    private static let answerBytesMax = 1 << 30

    private let peer: PeerAddress
    private let tls: TLSContext
    private let agentID: String
    private let apiKey: String?
    private let loop: any EventLoop
    private let trouble = TLSTrouble()
    private var open: HTTPConnection?

    init(_ peer: PeerAddress, tls: TLSContext, agentID: String, apiKey: String?) {
        self.peer = peer
        self.tls = tls
        self.agentID = agentID
        self.apiKey = apiKey
        loop = MultiThreadedEventLoopGroup.singleton.next()
    }

    func send(_ method: String, _ target: String, body: [UInt8]? = nil) async throws(OperationsError) -> HTTPResponse {
        var headers = [APIRequest.Header("X-Agent-Id", agentID), APIRequest.Header("X-Peer-Id", agentID)]
        if let apiKey { headers.append(APIRequest.Header("X-API-Key", apiKey)) }
        let request = APIRequest(method: method, target: peer.path + target, headers: headers, body: body)
        let bytes: ByteBuffer
        do throws(ClientError) { bytes = try request.encoded(for: peer.endpoint) } catch {
            throw OperationsError("\(error)")
        }
        let wasOpen = open?.isActive ?? false
        do throws(ExchangeError) { return try await exchange(bytes) } catch {
            guard wasOpen, !Task.isCancelled, case .closed = error else { throw failure(error) }
        }
        do throws(ExchangeError) { return try await exchange(bytes) } catch { throw failure(error) }
    }

    private func failure(_ error: ExchangeError) -> OperationsError {
        OperationsError(trouble.take().map { "\($0)" } ?? "\(error)")
    }

    private func exchange(_ bytes: ByteBuffer) async throws(ExchangeError) -> HTTPResponse {
        let connection = try await connection()
        do {
            return try await connection.exchange(bytes, timeout: .milliseconds(Self.timeoutMilliseconds)).get()
        } catch {
            close()
            throw error as? ExchangeError ?? .malformed("\(error)")
        }
    }

    func close() {
        open?.close()
        open = nil
    }

    private func connection() async throws(ExchangeError) -> HTTPConnection {
        if let open, open.isActive { return open }
        let (tls, peer, trouble) = (tls, peer, trouble)
        let limits = HTTPConnection.Limits(responseBytesMax: Self.answerBytesMax)
        do {
            let connected = try await HTTPConnection.connect(to: peer.endpoint, on: loop, limits: limits) { channel in
                guard peer.isTLS else { return }
                try channel.pipeline.syncOperations.addHandler(TLSHandler(client: tls, host: peer.endpoint.host))
                try channel.pipeline.syncOperations.addHandler(trouble.handler())
            }.get()
            open = connected
            return connected
        } catch {
            throw error as? ExchangeError ?? .connectFailed("\(error)")
        }
    }
}
