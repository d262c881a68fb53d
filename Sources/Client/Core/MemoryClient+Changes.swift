// The calls that update an existing memory or link it to another.

import JSON

/// The fields to change in an existing memory. A field that is nil keeps its value.
public struct UpdateRequest: Hashable, Sendable {
    public var title: String?
    public var content: String?
    /// `short`, `mid` or `long`.
    public var tier: String?
    public var namespace: String?
    public var tags: [String]?
    /// From 1 to 10.
    public var priority: Int?
    /// From 0 to 1.
    public var confidence: Double?
    /// The expiry time in RFC 3339 format.
    public var expiresAt: String?
    public var metadata: JSONObject?

    public init(
        title: String? = nil, content: String? = nil, tier: String? = nil, namespace: String? = nil,
        tags: [String]? = nil, priority: Int? = nil, confidence: Double? = nil, expiresAt: String? = nil,
        metadata: JSONObject? = nil
    ) {
        self.title = title
        self.content = content
        self.tier = tier
        self.namespace = namespace
        self.tags = tags
        self.priority = priority
        self.confidence = confidence
        self.expiresAt = expiresAt
        self.metadata = metadata
    }

    fileprivate var body: JSONObject {
        var object = StoreRequest(
            title: "", content: "", tier: tier, namespace: namespace, tags: tags, priority: priority,
            confidence: confidence, expiresAt: expiresAt, metadata: metadata
        ).body
        object["title"] = title.map(JSONValue.string)
        object["content"] = content.map(JSONValue.string)
        return object
    }
}

/// The outcome of `MemoryClient.update`.
public enum UpdateResult: Hashable, Sendable {
    /// The memory was updated. `entityTag` identifies its new version.
    case updated(MemoryRecord, entityTag: String?)
    /// The memory no longer has the version given in `ifMatch`, so nothing was written. `current` is its present state.
    case conflict(current: MemoryRecord, entityTag: String?)
    /// No memory has this id.
    case notFound
}

/// The outcome of `MemoryClient.requestUpdate`.
public enum UpdateRequestResult: Hashable, Sendable {
    case finished(UpdateResult)
    /// A policy requires approval, so the memory has not been changed yet.
    case queued(QueuedAction)
}

extension MemoryClient {
    /// Updates the given fields of a memory.
    /// - Parameters:
    ///   - entityTag: The version that was read. If given, the update succeeds only if the memory still has this
    ///     version.
    ///   - idempotencyKey: If nil, the client generates a key.
    /// - Throws: `ClientError.refused` with status 202 if the update waits for approval. `requestUpdate` returns that
    ///   as a result instead.
    public func update(
        id: String, _ request: UpdateRequest, ifMatch entityTag: String? = nil, idempotencyKey: String? = nil
    ) async throws(ClientError) -> UpdateResult {
        let answer = try await sendUpdate(id: id, request, ifMatch: entityTag, idempotencyKey: idempotencyKey)
        guard answer.response.status == 202 else { return try updateResult(answer) }
        let action = QueuedAction(document: try object(answer))
        throw .refused(
            endpoint: answer.endpoint, status: 202,
            message: "the update waits for approval as request \(action.pendingID); the memory is unchanged until then")
    }

    /// Like `update`, for a namespace whose policy may require approval.
    public func requestUpdate(
        id: String, _ request: UpdateRequest, ifMatch entityTag: String? = nil, idempotencyKey: String? = nil
    ) async throws(ClientError) -> UpdateRequestResult {
        let answer = try await sendUpdate(id: id, request, ifMatch: entityTag, idempotencyKey: idempotencyKey)
        guard answer.response.status == 202 else { return .finished(try updateResult(answer)) }
        return .queued(QueuedAction(document: try object(answer)))
    }

    private func sendUpdate(
        id: String, _ request: UpdateRequest, ifMatch entityTag: String?, idempotencyKey: String?
    ) async throws(ClientError) -> Answer {
        try await send(
            ClientRequest(
                method: "PUT", target: "/api/v1/memories/" + QueryString.percentEncoded(id),
                headers: [.v2Rules] + (entityTag.map { [ClientRequest.Header("If-Match", $0)] } ?? []),
                body: JSONValue.object(request.body).encoded(),
                idempotencyKey: idempotencyKey ?? IdempotencyKey.random()))
    }

    private func updateResult(_ result: Answer) throws(ClientError) -> UpdateResult {
        let response = result.response
        if response.status == 404 { return .notFound }
        // Any other 409, such as a title conflict, is thrown below with the server's message.
        if response.status == 409, let current = (try? JSONValue.parse(response.bodyBytes))?["current"],
            let memory = MemoryRecord(current)
        {
            return .conflict(current: memory, entityTag: response.header("ETag"))
        }
        guard let memory = MemoryRecord(.object(try object(result))) else {
            throw unexpectedResponse(result, "the memory is missing")
        }
        return .updated(memory, entityTag: response.header("ETag"))
    }

    /// Creates a directed link between two memories.
    /// - Parameters:
    ///   - relation: `related_to`, `supersedes`, `contradicts` or `derived_from`.
    ///   - idempotencyKey: If nil, the client generates a key.
    public func link(
        from sourceID: String, to targetID: String, relation: String = "related_to", idempotencyKey: String? = nil
    ) async throws(ClientError) {
        let body: JSONValue = [
            "relation": .string(relation), "source_id": .string(sourceID), "target_id": .string(targetID),
        ]
        let request = ClientRequest(
            method: "POST", target: "/api/v1/links", body: body.encoded(),
            idempotencyKey: idempotencyKey ?? IdempotencyKey.random())
        _ = try object(try await send(request))
    }
}
