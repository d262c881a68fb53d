// The query and result types of the store's reads.
//
// These are plain values. Each API applies its own defaults and limits.

/// The result of looking up a memory by id or id prefix.
public enum MemoryLookup: Hashable, Sendable {
    case found(Memory)
    case notFound
    /// Several ids have the prefix, ignoring ASCII case. It lists at most `StoreReader.ambiguousIDsMax` of them,
    /// sorted.
    case ambiguous([String])
}

/// A row's position in the list order, used as a pagination cursor.
public struct ListPosition: Hashable, Sendable, Codable {
    public var priority: Int
    public var updatedAt: String
    public var id: String
    public init(priority: Int, updatedAt: String, id: String) {
        self.priority = priority
        self.updatedAt = updatedAt
        self.id = id
    }
}

/// The filters and page of a request to list memories.
public struct ListQuery: Hashable, Sendable, Codable {
    public var namespace: String?
    /// Whether `namespace` also matches its descendants.
    public var reachesSubtree = false
    public var tier: Tier?
    public var limit: Int
    public var offset: Int
    public var minPriority: Int?
    /// Inclusive bounds on `created_at`, compared as text.
    public var since: String?
    public var until: String?
    /// A tag that the memory must have, compared exactly.
    public var tag: String?
    /// Filters by author (`metadata.agent_id`).
    public var agentID: String?
    /// A condition on `metadata`.
    public var filter: ValueFilter?
    /// Returns only rows after this cursor, so that pages neither skip nor repeat rows.
    public var after: ListPosition?
    public var order = ListOrder.priority
    /// The cursor of the orders by time, in place of `after`.
    public var afterTime: TimePosition?
    /// Like `agentID`, but a name without a `:pid-` suffix also selects every process of that name.
    public var author: String?
    /// Matches the title or `metadata.topic`.
    public var topic: String?
    /// Returns only memories that have never been recalled.
    public var isUnreadOnly = false
    /// If set, messages between agents, which are stored as memories, are excluded unless they are in this namespace.
    public var onlyInbox: String?
    public init(
        namespace: String? = nil, tier: Tier? = nil, limit: Int = 20, offset: Int = 0, minPriority: Int? = nil,
        since: String? = nil, until: String? = nil, tag: String? = nil, agentID: String? = nil,
        after: ListPosition? = nil
    ) {
        self.after = after
        self.namespace = namespace
        self.tier = tier
        self.limit = limit
        self.offset = offset
        self.minPriority = minPriority
        self.since = since
        self.until = until
        self.tag = tag
        self.agentID = agentID
    }
}

/// The filters and page of a request to list archived memories.
public struct ArchiveQuery: Hashable, Sendable, Codable {
    public var namespace: String?
    /// Whether `namespace` also matches its descendants.
    public var reachesSubtree = false
    /// Texts that must each occur in the title, content or tags, in any case and also as part of a word.
    public var words: [String] = []
    public var limit: Int
    public var offset: Int
    /// Returns only rows after this cursor.
    public var after: TimePosition?
    public init(namespace: String?, limit: Int, offset: Int, after: TimePosition? = nil) {
        self.namespace = namespace
        self.limit = limit
        self.offset = offset
        self.after = after
    }
}

/// The text and filters of a full-text search.
public struct SearchQuery: Hashable, Sendable, Codable {
    /// Free text; all words must occur.
    public var text: String
    public var namespace: String?
    /// Whether `namespace` also matches its descendants.
    public var reachesSubtree = false
    public var tier: Tier?
    public var limit: Int
    public var minPriority: Int?
    public var since: String?
    public var until: String?
    public var tag: String?
    public var agentID: String?
    /// A condition on `metadata`.
    public var filter: ValueFilter?
    /// The namespace from which the caller views the store. Memories whose scope hides them from it are excluded.
    public var asAgent: String?
    public init(
        text: String, namespace: String? = nil, tier: Tier? = nil, limit: Int = 20, minPriority: Int? = nil,
        since: String? = nil, until: String? = nil, tag: String? = nil, agentID: String? = nil, asAgent: String? = nil
    ) {
        self.text = text
        self.namespace = namespace
        self.tier = tier
        self.limit = limit
        self.minPriority = minPriority
        self.since = since
        self.until = until
        self.tag = tag
        self.agentID = agentID
        self.asAgent = asAgent
    }
}

/// Store statistics. The counts include expired rows that have not been garbage-collected yet.
public struct StoreStats: Hashable, Sendable, Codable {
    /// The number of memories in one namespace.
    public struct NamespaceCount: Hashable, Sendable, Codable {
        public var namespace: String
        public var count: Int
        public init(namespace: String, count: Int) {
            self.namespace = namespace
            self.count = count
        }
    }
    /// The number of memories in one tier.
    public struct TierCount: Hashable, Sendable, Codable {
        public var tier: Tier
        public var count: Int
        public init(tier: Tier, count: Int) {
            self.tier = tier
            self.count = count
        }
    }
    /// Sorted by descending count, then by name.
    public var byNamespace: [NamespaceCount]
    /// Sorted by descending count, then by name. Empty tiers are omitted.
    public var byTier: [TierCount]
    /// The size of the main database file, excluding data that is still only in the WAL.
    public var databaseSizeBytes: UInt64
    /// Live rows that expire within an hour.
    public var expiringSoon: Int
    public var linksCount: Int
    public var total: Int
    public init(
        byNamespace: [NamespaceCount], byTier: [TierCount], databaseSizeBytes: UInt64, expiringSoon: Int,
        linksCount: Int, total: Int
    ) {
        self.byNamespace = byNamespace
        self.byTier = byTier
        self.databaseSizeBytes = databaseSizeBytes
        self.expiringSoon = expiringSoon
        self.linksCount = linksCount
        self.total = total
    }
}
