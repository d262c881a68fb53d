import Client
import HTTPServer
import JSON
import NIOPosix
import WebConsole

/// Gives a browser access to a node that listens only on a Unix socket or needs saved credentials. It serves the
/// console on loopback and forwards the console's API calls.
///
/// Only its owner can use the socket, but every user of the machine can reach loopback. The bridge therefore generates
/// a secret, includes it in the URL that it prints, and forwards no request without it.
public struct ConsoleBridge: Sendable {
    private static let host = "127.0.0.1"
    private static let timeoutMilliseconds: Int64 = 30_000
    private static let requestFields = ["idempotency-key", "if-match", "x-agent-id", "x-consistency"]
    private static let responseFields = ["content-type", "etag", "retry-after"]

    let secret = IdempotencyKey.random()
    private let options: ClientOptions
    private let resolveEndpoint: @Sendable () async throws -> Endpoint

    /// - Parameters:
    ///   - options: Their key is sent to the node in place of the bridge's secret.
    ///   - resolveEndpoint: Returns the node's endpoint. It is called for each request and may restart a node that has
    ///     exited.
    public init(options: ClientOptions, resolveEndpoint: @escaping @Sendable () async throws -> Endpoint) {
        self.options = options
        self.resolveEndpoint = resolveEndpoint
    }

    /// Listens until the task is cancelled.
    /// - Parameters:
    ///   - port: The port to listen on, or 0 for any free port.
    ///   - ready: Called with the URL to open. The secret is in the URL's fragment, which browsers never send to a
    ///     server.
    /// - Throws: `HTTPServerError.cannotBind`.
    public func run(port: Int, ready: @escaping @Sendable (String) -> Void) async throws {
        try await HTTPServer(
            host: Self.host, port: port,
            onBound: { ready("http://\(Self.host):\($0)\(ConsolePage.path)#key=\(secret)") },
            handler: { await respond(to: $0) }
        ).run()
    }

    func respond(to request: APIRequest) async -> APIResponse {
        if let refusal = BrowserPolicy().refusal(of: request) { return Self.failure(403, refusal) }
        if let page = ConsolePage.respond(to: request) { return page }
        guard isSecret(request.headers["x-api-key"] ?? "") else {
            return Self.failure(401, "open the complete URL that 'mneme console' printed, including its key")
        }
        guard !request.bodyExceedsLimit else {
            return Self.failure(413, "the body exceeds \(APIRequest.bodyBytesMax) bytes")
        }
        do { return try await forward(request) } catch {
            return Self.failure(502, "your node is not responding: \(error)")
        }
    }

    private func forward(_ request: APIRequest) async throws -> APIResponse {
        var headers = Self.requestFields.compactMap { name in
            request.headers[name].map { ClientRequest.Header(name, $0) }
        }
        if let apiKey = try options.currentKey() { headers.append(ClientRequest.Header("x-api-key", apiKey)) }
        let target = request.path + (request.rawQuery.map { "?" + $0 } ?? "")
        let endpoint = try await resolveEndpoint()
        let bytes = try ClientRequest(
            method: request.method, target: target, headers: headers, body: request.body.isEmpty ? nil : request.body
        ).prepared(for: endpoint)
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let connection = try await HTTPConnection.connect(to: endpoint, on: loop).get()
        let upstream = Upstream(connection)
        defer { withExtendedLifetime(upstream) {} }
        let chunks = try await StreamedResponse(bytes, on: connection)
        let first = try await chunks.next(within: .milliseconds(Self.timeoutMilliseconds))
        guard let head = first.response else {
            throw ExchangeError.timedOut(afterMilliseconds: Self.timeoutMilliseconds)
        }
        let fields = Self.responseFields.compactMap { name in head.header(name).map { (name, $0) } }
        var response = APIResponse(status: head.status, headers: APIHeaders(fields), body: head.bodyBytes)
        if first.isLast { return response }
        // The rest is passed on as it arrives, because the response to a watch never ends.
        response.stream = { body in
            defer { upstream.connection.close() }
            var chunk = first
            while !chunk.isLast, !Task.isCancelled {
                chunk = try await chunks.next(within: .milliseconds(250))
                try await body.write(chunk.response?.bodyBytes ?? [])
            }
        }
        return response
    }

    /// Closes a connection to the node with its last reference, because a response may be dropped without being sent.
    private final class Upstream: Sendable {
        let connection: HTTPConnection
        init(_ connection: HTTPConnection) { self.connection = connection }
        deinit { connection.close() }
    }

    /// Compares in constant time, so that timing does not reveal how many bytes matched.
    private func isSecret(_ text: String) -> Bool {
        text.utf8.count == secret.utf8.count && zip(text.utf8, secret.utf8).reduce(0) { $0 | ($1.0 ^ $1.1) } == 0
    }

    private static func failure(_ status: Int, _ text: String) -> APIResponse {
        let body: JSONValue = ["error": .string(text)]
        return .json(status, body.encoded())
    }
}
