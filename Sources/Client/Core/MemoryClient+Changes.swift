// Typed calls that change a memory which exists, or link it to another.

import JSON

/// A field that is nil stays as it is.
public struct UpdateRequest: Hashable, Sendable {
    public var title: String?
    public var content: String?
    public var tier: String?
    public var namespace: String?
    public var tags: [String]?
    public var priority: Int?
    public var confidence: Double?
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

public enum UpdateResult: Hashable, Sendable {
    case updated(MemoryRecord, entityTag: String?)
    /// Somebody else has changed it since, and nothing was written. This is what it holds now.
    case conflict(current: MemoryRecord, entityTag: String?)
    case notFound
}

extension MemoryClient {
    /// - Parameters:
    ///   - entityTag: the version that was read. If it is given, another version is not overwritten.
    ///   - idempotencyKey: nil makes one.
    public func update(
        id: String, _ request: UpdateRequest, ifMatch entityTag: String? = nil, idempotencyKey: String? = nil
    ) async throws(ClientError) -> UpdateResult {
        let answer = try await send(
            ClientRequest(
                method: "PUT", target: "/api/v1/memories/" + QueryString.percentEncoded(id),
                headers: entityTag.map { [ClientRequest.Header("If-Match", $0)] } ?? [],
                body: JSONValue.object(request.body).encoded(),
                idempotencyKey: idempotencyKey ?? IdempotencyKey.random()))
        let response = answer.response
        if response.status == 404 { return .notFound }
        // Any other 409, such as that of a title which is taken, is thrown with its words below.
        if response.status == 409, let current = (try? JSONValue.parse(response.bodyBytes))?["current"],
            let memory = MemoryRecord(current)
        {
            return .conflict(current: memory, entityTag: response.header("ETag"))
        }
        guard let memory = MemoryRecord(.object(try object(answer))) else { throw outOfContract(answer, "no memory") }
        return .updated(memory, entityTag: response.header("ETag"))
    }

    /// - Parameters:
    ///   - relation: `related_to`, `supersedes`, `contradicts` or `derived_from`.
    ///   - idempotencyKey: nil makes one.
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
