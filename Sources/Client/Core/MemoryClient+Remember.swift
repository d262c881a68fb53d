// The typed call that stores a bare text.

import JSON

/// The outcome of `MemoryClient.remember`.
public enum RememberResult: Hashable, Sendable {
    /// The memory with this id has the text. `isNew` is false if it already had it.
    case remembered(id: String, isNew: Bool)
    /// A policy requires approval, so the text has not been stored yet.
    case queued(QueuedAction)
}

extension MemoryClient {
    /// Stores a text without an expiry. It replaces no other text, and the same text again gives the same memory.
    /// - Parameter idempotencyKey: If nil, the client generates a key.
    public func remember(
        content: String, namespace: String = "global", source: String = "api", idempotencyKey: String? = nil
    ) async throws(ClientError) -> RememberResult {
        let body: JSONValue = ["content": .string(content), "namespace": .string(namespace), "source": .string(source)]
        let answer = try await send(
            ClientRequest(
                method: "POST", target: "/api/v2/remember", body: body.encoded(),
                idempotencyKey: idempotencyKey ?? IdempotencyKey.random()))
        let document = try object(answer)
        if answer.response.status == 202 { return .queued(QueuedAction(document: document)) }
        guard let id = document["id"]?.stringValue else { throw unexpectedResponse(answer, "the id is missing") }
        return .remembered(id: id, isNew: document["created"] == true)
    }
}
