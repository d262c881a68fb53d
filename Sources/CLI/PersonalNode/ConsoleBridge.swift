import Client
import HTTPServer
import JSON
import NIOPosix
import WebConsole

/// Shows a browser a node that listens on a Unix socket only: it serves the console on loopback and passes its calls on.
///
/// The socket is its owner's alone, while every user of the machine can reach loopback. So the bridge draws a secret, which
/// stands in the address that it prints, and passes nothing on without it.
public struct ConsoleBridge: Sendable {
    private static let host = "127.0.0.1"
    private static let answerBytesMax = 64 << 20
    private static let timeoutMilliseconds: Int64 = 30_000
    private static let requestFields = ["idempotency-key", "if-match", "x-agent-id", "x-consistency"]
    private static let answerFields = ["content-type", "etag", "retry-after"]

    let secret = IdempotencyKey.random()
    private let apiKey: String?
    private let reach: @Sendable () async throws -> Endpoint

    /// - Parameters:
    ///   - apiKey: what the node is shown in place of the bridge's secret; nil for an open node.
    ///   - reach: says where the node is. It is called for each request, and may start a node that has ended.
    public init(apiKey: String?, reach: @escaping @Sendable () async throws -> Endpoint) {
        self.apiKey = apiKey
        self.reach = reach
    }

    /// Listens until the task is cancelled.
    /// - Parameters:
    ///   - port: 0 takes a free one.
    ///   - ready: is told the address to open. The secret is in its fragment, which a browser sends to nobody.
    /// - Throws: `HTTPServerError.cannotBind`.
    public func run(port: Int, ready: @escaping @Sendable (String) -> Void) async throws {
        try await HTTPServer(
            host: Self.host, port: port,
            onBound: { ready("http://\(Self.host):\($0)\(ConsolePage.path)#key=\(secret)") },
            handler: { await respond(to: $0) }
        ).run()
    }

    func respond(to request: APIRequest) async -> APIResponse {
        if let refusal = BrowserRule().refusal(of: request) { return Self.failure(403, refusal) }
        if let page = ConsolePage.respond(to: request) { return page }
        guard isSecret(request.headers["x-api-key"] ?? "") else {
            return Self.failure(401, "open the whole address that 'mneme console' has printed")
        }
        guard !request.bodyExceedsLimit else {
            return Self.failure(413, "the body exceeds \(APIRequest.bodyBytesMax) bytes")
        }
        do { return try await passOn(request) } catch {
            return Self.failure(502, "your node does not answer: \(error)")
        }
    }

    private func passOn(_ request: APIRequest) async throws -> APIResponse {
        var headers = Self.requestFields.compactMap { name in
            request.headers[name].map { ClientRequest.Header(name, $0) }
        }
        if let apiKey { headers.append(ClientRequest.Header("x-api-key", apiKey)) }
        let target = request.path + (request.rawQuery.map { "?" + $0 } ?? "")
        let endpoint = try await reach()
        let bytes = try ClientRequest(
            method: request.method, target: target, headers: headers, body: request.body.isEmpty ? nil : request.body
        ).prepared(for: endpoint)
        let connection = KeptConnection(
            to: endpoint, security: nil, responseBytesMax: Self.answerBytesMax,
            on: MultiThreadedEventLoopGroup.singleton.next())
        let answer = try await connection.exchange(bytes, timeoutMilliseconds: Self.timeoutMilliseconds)
        await connection.close()
        let fields = Self.answerFields.compactMap { name in answer.header(name).map { (name, $0) } }
        return APIResponse(status: answer.status, headers: APIHeaders(fields), body: answer.bodyBytes)
    }

    /// Looks at every byte, so that the time does not tell how many were right.
    private func isSecret(_ text: String) -> Bool {
        text.utf8.count == secret.utf8.count && zip(text.utf8, secret.utf8).reduce(0) { $0 | ($1.0 ^ $1.1) } == 0
    }

    private static func failure(_ status: Int, _ text: String) -> APIResponse {
        let body: JSONValue = ["error": .string(text)]
        return .json(status, body.encoded())
    }
}
