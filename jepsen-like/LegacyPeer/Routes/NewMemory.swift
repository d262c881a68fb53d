import JSON

/// The body of a client's request to create a memory.
///
/// This type applies defaults and validation. The caller's identity and permissions are handled elsewhere.
struct NewMemory {
    var title: String
    var content: String
    var tier: PeerTier
    var namespace: String
    var tags: [String]
    var priority: Int
    var confidence: Double
    var source: String
    var expiresAt: String?
    var secondsToLive: Int?
    var metadata: JSONValue
    var agentID: String?
    var scope: String?

    static func read(_ value: JSONValue, _ path: String) throws(ShapeError) -> NewMemory {
        let fields = try Fields(value, at: path)
        return NewMemory(
            title: try fields.required("title", Read.string),
            content: try fields.required("content", Read.string),
            tier: try fields.defaulted("tier", .mid, Read.tier),
            namespace: try fields.defaulted("namespace", "global", Read.string),
            tags: try fields.defaulted("tags", [], Read.strings),
            priority: try fields.defaulted("priority", 5, Read.smallInteger),
            confidence: try fields.defaulted("confidence", 1, Read.number),
            source: try fields.defaulted("source", "api", Read.string),
            expiresAt: try fields.optional("expires_at", Read.string),
            secondsToLive: try fields.optional("ttl_secs", Read.integer),
            metadata: try fields.defaulted("metadata", [:], Read.any),
            agentID: try fields.optional("agent_id", Read.string),
            scope: try fields.optional("scope", Read.string))
    }

    func check(nanoseconds now: Int64) throws(RuleError) {
        try Rules.title(title)
        try Rules.content(content)
        try Rules.namespace(namespace)
        try Rules.source(source)
        try Rules.tags(tags)
        try Rules.priority(priority)
        try Rules.confidence(confidence)
        if let expiresAt {
            guard let seconds = TimeText.seconds(expiresAt) else { throw RuleError("expires_at is not valid RFC3339") }
            guard seconds >= now / 1_000_000_000 else { throw RuleError("expires_at is in the past") }
        }
        if let secondsToLive {
            guard secondsToLive > 0 else { throw RuleError("ttl_secs must be positive") }
            guard secondsToLive <= 31_536_000 else { throw RuleError("ttl_secs exceeds maximum of 1 year") }
        }
        try Rules.metadata(metadata)
    }

    /// Builds the row to store, with a new id.
    func memory(nanoseconds now: Int64) -> PeerMemory {
        var memory = PeerMemory(
            id: Identifier.random(), title: title, content: content, at: TimeText.text(nanoseconds: now),
            namespace: namespace, tier: tier)
        memory.tags = tags
        memory.priority = priority
        memory.confidence = confidence
        memory.source = source
        memory.metadata = metadata
        memory.expiresAt = expiresAt ?? NewMemory.expiry(tier, secondsToLive, nanoseconds: now)
        return memory
    }

    /// Returns the expiry time. Without a TTL from the client, short memories get six hours and mid memories one week.
    static func expiry(_ tier: PeerTier, _ secondsToLive: Int?, nanoseconds now: Int64) -> String? {
        let seconds: Int?
        switch tier {
        case .short: seconds = secondsToLive ?? 21_600
        case .mid: seconds = secondsToLive ?? 604_800
        case .long: seconds = secondsToLive
        }
        return seconds.map { TimeText.text(nanoseconds: now + Int64($0) * 1_000_000_000) }
    }
}
