// Converts between the messages of the HTTP server and those that travel between shards.

import HTTPServer
import Operations

extension MemoryOperations {
    /// Answers a request on this node or, in a fleet, on the shard that must serve it. A larger write waits there for
    /// its turn.
    ///
    /// A write is never sent twice, even with an idempotency key: the refusal of a second attempt would hide that the
    /// first may have taken effect.
    /// - Parameter isRead: Whether running the request twice is harmless.
    public func serve(
        _ request: APIRequest, _ caller: Caller, isRead: Bool, here: (Caller) async throws -> APIResponse
    ) async throws -> APIResponse {
        // Calls between shards are reads, or the steps of a job that sends one at a time.
        let waits =
            !isRead && request.body.count >= WriteSize.waitingBytesMin && !request.path.hasPrefix(ShardCalls.pathPrefix)
        func inTurn(_ caller: Caller) async throws -> APIResponse {
            guard waits else { return try await here(caller) }
            return try await withTurn(for: .body(bytes: request.body.count), caller, here)
        }
        switch try await route(caller, isRead: isRead, request: { request.forwarded(isRead: isRead) }, here: inTurn) {
        case .here(let response): return response
        case .response(let response): return APIResponse(response, ticket: caller.ticket)
        }
    }
}

/// The header fields that describe one connection or one hop (RFC 9110, section 7.6.1).
private let hopFields: Set = [
    "connection", "content-length", "date", "expect", "host", "keep-alive", "te", "trailer", "transfer-encoding",
    "upgrade", "vary",
]
/// The envelope names the caller instead of these.
private let credentialFields: Set = ["authorization", "cookie", "proxy-authorization", "x-api-key"]

extension APIRequest {
    /// The path and the query, as they were received.
    public var target: String { rawQuery.map { "\(path)?\($0)" } ?? path }

    fileprivate func forwarded(isRead: Bool) -> ShardRequest {
        let fields = headers.fields.map { (name: $0.name.lowercased(), value: $0.value) }.filter {
            !hopFields.contains($0.name) && !credentialFields.contains($0.name)
                && ![ShardEnvelope.header, ShardEnvelope.proofHeader].contains($0.name)
        }
        return ShardRequest(
            method: method == "HEAD" ? "GET" : method, target: target, headers: fields, body: body, isRepeatable: isRead
        )
    }
}

extension APIResponse {
    fileprivate init(_ response: ShardResponse, ticket: RateLimitTicket?) {
        let fields = response.headers.filter { !hopFields.contains($0.name) }
        self.init(
            status: response.status, headers: APIHeaders(fields.map { .init(name: $0.name, value: $0.value) }),
            body: response.body)
        guard let rest = response.stream else { return }
        stream = { body in
            try await rest { bytes in
                ticket?.spend(bytes: bytes.count)
                try await body.write(bytes)
            }
        }
    }
}
