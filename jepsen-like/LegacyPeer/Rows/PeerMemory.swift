import JSON

/// The retention tier of a memory, ordered from shortest to longest.
public enum PeerTier: String, Hashable, Sendable, Comparable {
    case short
    case mid
    case long

    private var rank: Int {
        switch self {
        case .short: 0
        case .mid: 1
        case .long: 2
        }
    }
    public static func < (left: PeerTier, right: PeerTier) -> Bool { left.rank < right.rank }
}

/// A memory row of a v0.6.3 node.
///
/// None of its fifteen fields is normalized: timestamps, titles and namespaces keep the exact text that was received.
public struct PeerMemory: Hashable, Sendable {
    public var id: String
    public var tier: PeerTier
    public var namespace: String
    public var title: String
    public var content: String
    public var tags: [String]
    public var priority: Int
    public var confidence: Double
    public var source: String
    public var accessCount: Int
    public var createdAt: String
    public var updatedAt: String
    public var lastAccessedAt: String?
    public var expiresAt: String?
    /// Always an object once stored, but a peer may send any JSON value.
    public var metadata: JSONValue

    /// Creates a memory with the defaults of `POST /memories`, but without an expiry.
    public init(
        id: String, title: String, content: String, at time: String, namespace: String = "global",
        tier: PeerTier = .mid
    ) {
        self.id = id
        self.tier = tier
        self.namespace = namespace
        self.title = title
        self.content = content
        tags = []
        priority = 5
        confidence = 1
        source = "api"
        accessCount = 0
        createdAt = time
        updatedAt = time
        metadata = [:]
    }

    /// The author named in the metadata. It is not verified.
    public var author: String? { metadata["agent_id"]?.stringValue }

    /// The wire format, which omits unset timestamps.
    public var json: JSONValue {
        var object = JSONObject([
            ("id", .string(id)), ("tier", .string(tier.rawValue)), ("namespace", .string(namespace)),
            ("title", .string(title)), ("content", .string(content)), ("tags", .array(tags.map { .string($0) })),
            ("priority", .integer(Int64(priority))), ("confidence", .double(confidence)), ("source", .string(source)),
            ("access_count", .integer(Int64(accessCount))), ("created_at", .string(createdAt)),
            ("updated_at", .string(updatedAt)), ("metadata", metadata),
        ])
        if let lastAccessedAt { object["last_accessed_at"] = .string(lastAccessedAt) }
        if let expiresAt { object["expires_at"] = .string(expiresAt) }
        return .object(object)
    }

    init(_ value: JSONValue, _ path: String) throws(ShapeError) {
        let fields = try Fields(value, at: path)
        id = try fields.required("id", Read.string)
        tier = try fields.required("tier", Read.tier)
        namespace = try fields.required("namespace", Read.string)
        title = try fields.required("title", Read.string)
        content = try fields.required("content", Read.string)
        tags = try fields.required("tags", Read.strings)
        priority = try fields.required("priority", Read.smallInteger)
        confidence = try fields.required("confidence", Read.number)
        source = try fields.required("source", Read.string)
        accessCount = try fields.required("access_count", Read.integer)
        createdAt = try fields.required("created_at", Read.string)
        updatedAt = try fields.required("updated_at", Read.string)
        lastAccessedAt = try fields.optional("last_accessed_at", Read.string)
        expiresAt = try fields.optional("expires_at", Read.string)
        metadata = try fields.defaulted("metadata", [:], Read.any)
    }

    static func read(_ value: JSONValue, _ path: String) throws(ShapeError) -> PeerMemory {
        try PeerMemory(value, path)
    }
}

/// An archived memory, with the time and reason of its archival.
public struct PeerArchived: Hashable, Sendable {
    public var memory: PeerMemory
    public var archivedAt: String
    public var reason: String

    /// The wire format. Unlike for a live memory, tags are JSON inside a string and unset timestamps are null.
    public var json: JSONValue {
        guard var object = memory.json.objectValue else { return .null }
        object["tags"] = .string(JSONValue.array(memory.tags.map { .string($0) }).text)
        object["last_accessed_at"] = memory.lastAccessedAt.map { .string($0) } ?? .null
        object["expires_at"] = memory.expiresAt.map { .string($0) } ?? .null
        object["archived_at"] = .string(archivedAt)
        object["archive_reason"] = .string(reason)
        return .object(object)
    }
}
