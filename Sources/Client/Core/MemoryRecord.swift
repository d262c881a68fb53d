import JSON

/// A memory as returned by a node.
///
/// Unknown fields are preserved, so that `--json` output can include them.
public struct MemoryRecord: Hashable, Sendable {
    /// All fields of the memory, including those that have no property here.
    public var fields: JSONObject

    /// Wraps a JSON value, or returns nil unless it is an object with `id`, `title` and `content`.
    public init?(_ value: JSONValue) {
        guard let fields = value.objectValue, fields["id"]?.stringValue != nil, fields["title"]?.stringValue != nil,
            fields["content"]?.stringValue != nil
        else { return nil }
        self.fields = fields
    }

    public var id: String { text("id") }
    /// `short`, `mid` or `long`.
    public var tier: String { text("tier") }
    public var namespace: String { text("namespace") }
    public var title: String { text("title") }
    public var content: String { text("content") }
    /// The time of the last change, in RFC 3339 format.
    public var updatedAt: String { text("updated_at") }
    /// The creation time, in RFC 3339 format.
    public var createdAt: String { text("created_at") }
    public var priority: Int { fields["priority"]?.integerValue ?? 0 }
    public var confidence: Double { fields["confidence"]?.doubleValue ?? 0 }
    public var accessCount: Int { fields["access_count"]?.integerValue ?? 0 }
    /// The relevance score. Only recall results have one.
    public var score: Double? { fields["score"]?.doubleValue }
    /// How closely the memory is related to the query, from 0 to 1. Only results of a recall with
    /// `RecallManner.minScore` have one.
    public var relevance: Double? { fields["relevance"]?.doubleValue }
    /// The best-matching passage. Only results of a recall with `RecallManner.quotes` have one.
    public var snippet: String? { fields["snippet"]?.stringValue }
    /// The id of the current memory. Only recall results that are superseded have one.
    public var supersededBy: String? { fields["superseded_by"]?.stringValue }
    /// The id of a later fact that may have replaced this one. See `RecallManner.addsLaterFacts`.
    public var followedBy: String? { fields["followed_by"]?.stringValue }

    private func text(_ key: String) -> String { fields[key]?.stringValue ?? "" }
}

/// A directed relation between two memories.
public struct LinkRecord: Hashable, Sendable {
    /// All fields of the link, including those that have no property here.
    public var fields: JSONObject
    /// Wraps a JSON value, or returns nil unless it is an object.
    public init?(_ value: JSONValue) {
        guard let fields = value.objectValue else { return nil }
        self.fields = fields
    }
    public var sourceID: String { fields["source_id"]?.stringValue ?? "" }
    public var targetID: String { fields["target_id"]?.stringValue ?? "" }
    public var relation: String { fields["relation"]?.stringValue ?? "" }
}
