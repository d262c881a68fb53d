// The memory record and its tier.
//
// These are plain values that never read a clock, generate an id or access the database.

/// Lifetime class of a memory. Raw values are part of the command encoding.
public enum Tier: UInt8, Sendable, CaseIterable, Codable {
    case short = 0
    case mid = 1
    case long = 2

    public var name: String {
        switch self {
        case .short: "short"
        case .mid: "mid"
        case .long: "long"
        }
    }
    public init?(name: String) {
        switch name {
        case "short": self = .short
        case "mid": self = .mid
        case "long": self = .long
        default: return nil
        }
    }
    /// Returns the tier that results from an upsert on title and namespace. A tier is never downgraded.
    public static func merged(existing: Tier, incoming: Tier) -> Tier {
        if existing == .long || incoming == .long { return .long }
        return incoming == .mid ? .mid : existing
    }
}

/// A stored memory: the 15 fields of the API's JSON object, plus `version`. Timestamps are RFC 3339 text, stored
/// verbatim.
public struct Memory: Hashable, Sendable, Codable {
    public var id: String
    public var tier: Tier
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
    /// Canonical JSON text of an object (keys sorted bytewise, compact).
    public var metadata: String
    /// The log index of the last store, update or promotion, used for `ETag` and `If-Match`. Access tracking by recall
    /// does not change it.
    public var version: UInt64

    public init(
        id: String, tier: Tier, namespace: String, title: String, content: String, tags: [String], priority: Int,
        confidence: Double, source: String, accessCount: Int, createdAt: String, updatedAt: String,
        lastAccessedAt: String?, expiresAt: String?, metadata: String, version: UInt64
    ) {
        self.id = id
        self.tier = tier
        self.namespace = namespace
        self.title = title
        self.content = content
        self.tags = tags
        self.priority = priority
        self.confidence = confidence
        self.source = source
        self.accessCount = accessCount
        self.createdAt = createdAt
        self.updatedAt = updatedAt
        self.lastAccessedAt = lastAccessedAt
        self.expiresAt = expiresAt
        self.metadata = metadata
        self.version = version
    }
}
