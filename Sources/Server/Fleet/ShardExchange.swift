import MnemeHTTPClient
import NIOCore
import Operations
import Synchronization

/// One request and its response on one connection. It closes the connection unless the response was read to its end.
final class ShardExchange: Sendable {
    /// How often a wait checks whether the client is still there. Long polls are many and mostly idle, so they check less.
    private static let promptInterval = Duration.milliseconds(100)
    private static let idleInterval = Duration.seconds(1)
    /// Streams of events report progress at least every 15 s, so a longer silence means that their node has stopped.
    private static let silenceMax = Duration.seconds(45)
    /// The limit on the reply of a call. A longer response to a client is passed on while it arrives.
    private static let bufferedBytesMax = 64 << 20

    private let connection: HTTPConnection
    private let client: (any WaitingClient)?
    private let keep: @Sendable (HTTPConnection) -> Void
    private let isKept = Atomic(false)

    /// - Parameter keep: Receives the connection if it can carry another request.
    init(_ connection: HTTPConnection, client: (any WaitingClient)?, keep: @escaping @Sendable (HTTPConnection) -> Void)
    {
        self.connection = connection
        self.client = client
        self.keep = keep
    }

    deinit { if !isKept.load(ordering: .relaxed) { connection.close() } }

    /// Sends the request. A response without a length is returned as soon as it has begun, with a stream of the rest.
    /// - Parameter keepsWaiting: Called at intervals until the response begins. If it returns false, the request times out.
    func response(
        to request: ShardRequest, until deadline: ContinuousClock.Instant, keepsWaiting: () -> Bool
    ) async throws -> ShardResponse {
        let endpoint = connection.endpoint
        let message = HTTPRequest(
            method: request.method, target: endpoint.pathPrefix + request.target, host: endpoint.hostHeader,
            headers: request.headers.map { ($0.name, $0.value) }, body: request.body.isEmpty ? nil : request.body)
        let start = ContinuousClock.now
        let chunks = try await StreamedResponse(message, on: connection)
        var body: [UInt8] = []
        let interval = request.isPrompt ? Self.promptInterval : Self.idleInterval
        while true {
            let chunk = try await next(of: chunks, within: min(interval, max(.milliseconds(1), deadline - .now)))
            body += chunk.response?.bodyBytes ?? []
            if let head = chunk.response, chunk.isLast || Self.streams(head, after: body.count, for: request) {
                let fields = head.fields.map { (name: $0.name.lowercased(), value: $0.value) }
                var response = ShardResponse(status: head.status, headers: fields, body: body)
                if chunk.isLast {
                    finish(chunks, head)
                } else {
                    response.stream = { try await self.pass(chunks, of: head, to: $0) }
                }
                return response
            }
            guard body.count <= Self.bufferedBytesMax else {
                throw ExchangeError.bodyTooLarge(bytesMax: Self.bufferedBytesMax)
            }
            guard ContinuousClock.now < deadline, client?.hasLeft != true, chunk.response != nil || keepsWaiting()
            else {
                throw ExchangeError.timedOut(afterMilliseconds: Int64((.now - start) / .milliseconds(1)))
            }
        }
    }

    /// The reply of a call is always read whole, although a proxy may have removed its length.
    private static func streams(_ head: HTTPResponse, after bytes: Int, for request: ShardRequest) -> Bool {
        guard !request.target.hasPrefix(ShardCalls.pathPrefix), head.status != ShardResponse.misdirected else {
            return false
        }
        return head.header("content-length") == nil || bytes > bufferedBytesMax
    }

    private func next(of chunks: StreamedResponse, within wait: Duration) async throws -> StreamedResponse.Chunk {
        try await withTaskCancellationHandler {
            try await chunks.next(within: TimeAmount(wait))
        } onCancel: {
            connection.close()
        }
    }

    private func pass(_ chunks: StreamedResponse, of head: HTTPResponse, to sink: ShardResponse.Sink) async throws {
        let isEndless = head.header("content-type") == "text/event-stream"
        var lastHeard = ContinuousClock.now
        while !(isEndless && client?.isEnding == true) {
            let chunk = try await next(of: chunks, within: Self.idleInterval)
            if let bytes = chunk.response?.bodyBytes, !bytes.isEmpty {
                try await sink(bytes)
                lastHeard = .now
            }
            if chunk.isLast { return finish(chunks, head) }
            guard .now - lastHeard < Self.silenceMax else {
                throw ExchangeError.timedOut(afterMilliseconds: Int64(Self.silenceMax / .milliseconds(1)))
            }
        }
    }

    private func finish(_ chunks: StreamedResponse, _ head: HTTPResponse) {
        guard head.header("connection")?.lowercased() != "close" else { return }
        chunks.finish()
        isKept.store(true, ordering: .relaxed)
        keep(connection)
    }
}
