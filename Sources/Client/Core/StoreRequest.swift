import JSON

/// A memory to store. Fields that are nil stay as they are, and a new memory gets the node's defaults.
///
/// The client does not validate the fields. The node does, and its error names the field and its limit.
public struct StoreRequest: Hashable, Sendable {
    /// The title, which identifies the memory within its namespace.
    public var title: String
    public var content: String
    /// `short`, `mid` or `long`. The tier determines the default TTL. A new memory without one never expires.
    public var tier: String?
    public var namespace: String?
    public var tags: [String]?
    /// From 1 to 10.
    public var priority: Int?
    /// From 0 to 1.
    public var confidence: Double?
    public var source: String?
    /// The expiry time in RFC 3339 format.
    public var expiresAt: String?
    /// The time to live, as an alternative to `expiresAt`.
    public var ttlSeconds: Int?
    /// The visibility scope, which applies to callers that set `MemoryFilter.asAgent`.
    public var scope: String?
    public var metadata: JSONObject?
    /// The signature: the name of a registered key and the signature value, as described in `docs/operations/signatures.md`.
    public var signature: JSONValue?
    /// If this is nil, the client generates a key.
    public var idempotencyKey: String?

    public init(
        title: String, content: String, tier: String? = nil, namespace: String? = nil, tags: [String]? = nil,
        priority: Int? = nil, confidence: Double? = nil, source: String? = nil, expiresAt: String? = nil,
        ttlSeconds: Int? = nil, scope: String? = nil, metadata: JSONObject? = nil, idempotencyKey: String? = nil
    ) {
        self.title = title
        self.content = content
        self.tier = tier
        self.namespace = namespace
        self.tags = tags
        self.priority = priority
        self.confidence = confidence
        self.source = source
        self.expiresAt = expiresAt
        self.ttlSeconds = ttlSeconds
        self.scope = scope
        self.metadata = metadata
        self.idempotencyKey = idempotencyKey
    }

    var body: JSONObject {
        var object = JSONObject()
        object["title"] = .string(title)
        object["content"] = .string(content)
        object["tier"] = tier.map(JSONValue.string)
        object["namespace"] = namespace.map(JSONValue.string)
        object["tags"] = tags.map { .array($0.map(JSONValue.string)) }
        object["priority"] = priority.map { .integer(Int64($0)) }
        object["confidence"] = confidence.map(JSONValue.double)
        object["source"] = source.map(JSONValue.string)
        object["expires_at"] = expiresAt.map(JSONValue.string)
        object["ttl_secs"] = ttlSeconds.map { .integer(Int64($0)) }
        object["scope"] = scope.map(JSONValue.string)
        object["metadata"] = metadata.map(JSONValue.object)
        object["signature"] = signature
        return object
    }
}

/// The acknowledgement of a stored memory.
public struct StoreReceipt: Hashable, Sendable {
    /// The memory's id. If the request updated an existing memory, this is that memory's id.
    public var id: String
    public var tier: String
    public var namespace: String
    public var title: String
    /// The memory's author.
    public var agentID: String
    /// The ids of memories with similar titles.
    public var potentialContradictions: [String]
    /// The memory's version, if the node reported it. It can be passed to `update` as `ifMatch`.
    public var entityTag: String?
    /// The key that the write was sent with.
    public var idempotencyKey: String
    /// The node that acknowledged the write.
    public var endpoint: Endpoint
    /// Names the correction that this text has made outdated.
    public var warning: String?
}

/// A write that a namespace policy has queued for approval.
public struct QueuedAction: Hashable, Sendable {
    /// The complete JSON response.
    public var document: JSONObject
    /// The id with which the action can be approved or rejected.
    public var pendingID: String { document["pending_id"]?.stringValue ?? "" }
}

/// The outcome of `MemoryClient.store`.
public enum StoreResult: Hashable, Sendable {
    case stored(StoreReceipt)
    /// A policy requires approval, so the memory has not been stored yet.
    case queued(QueuedAction)
}

/// The outcome of `MemoryClient.delete`.
public enum DeleteResult: Hashable, Sendable {
    case deleted
    case notFound
    /// A policy requires approval, so the memory has not been deleted yet.
    case queued(QueuedAction)
}
