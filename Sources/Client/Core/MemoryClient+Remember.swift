// The typed call that stores a bare text.

import JSON

/// The outcome of `MemoryClient.remember`.
public enum RememberResult: Hashable, Sendable {
    /// The memory with this id has the text. `isNew` is false if it already had it.
    case remembered(id: String, isNew: Bool)
    /// A policy requires approval, so the text has not been stored yet.
    case queued(QueuedAction)
}

/// What a node says about a text that was remembered or corrected.
public struct WriteNotes: Hashable, Sendable {
    /// Similar current memories. If the text replaces one, correct that with the same text.
    public var related: [MemoryRecord]
    /// Set if the text looks like a credential, or if a correction drops most of the old text.
    public var warning: String?

    /// Reads the notes from a response, such as the `fields` of a correction.
    public init(_ document: JSONObject) {
        related = document["related"]?.arrayValue?.compactMap(MemoryRecord.init) ?? []
        warning = document["warning"]?.stringValue
    }
}

extension MemoryClient {
    /// Stores a text without an expiry. It replaces no other text, and the same text again gives the same memory.
    /// - Parameter idempotencyKey: If nil, the client generates a key.
    public func remember(
        content: String, namespace: String = "global", source: String = "api", idempotencyKey: String? = nil
    ) async throws(ClientError) -> RememberResult {
        // A caller's key may have been used with an earlier request, whose body a retry must repeat.
        try await remember(
            content, in: namespace, source: source, findsRelated: idempotencyKey != nil, idempotencyKey: idempotencyKey
        ).result
    }

    /// Like `remember`, and also returns the memories that the text may replace.
    public func rememberWithNotes(
        content: String, namespace: String = "global", source: String = "api", idempotencyKey: String? = nil
    ) async throws(ClientError) -> (result: RememberResult, notes: WriteNotes) {
        try await remember(content, in: namespace, source: source, idempotencyKey: idempotencyKey)
    }

    package func remember(
        _ content: String, in namespace: String, source: String, pins: Bool = false, findsRelated: Bool = true,
        idempotencyKey: String? = nil
    ) async throws(ClientError) -> (result: RememberResult, notes: WriteNotes) {
        let body: JSONValue = ["content": .string(content), "namespace": .string(namespace), "source": .string(source)]
        let whole = body.adding("pin", pins ? true : nil).adding("related", findsRelated ? nil : false)
        let answer = try await send(
            ClientRequest(
                method: "POST", target: "/api/v2/remember", body: whole.encoded(),
                idempotencyKey: idempotencyKey ?? IdempotencyKey.random()))
        let document = try object(answer)
        if answer.response.status == 202 { return (.queued(QueuedAction(document: document)), WriteNotes(document)) }
        guard let id = document["id"]?.stringValue else { throw unexpectedResponse(answer, "the id is missing") }
        return (.remembered(id: id, isNew: document["created"] == true), WriteNotes(document))
    }
}
