import JSON

/// The status that a node reports about itself at `GET /cluster/v1/status`.
public struct NodeReport: Hashable, Sendable {
    /// A cluster member, as seen by the reporting node.
    public struct Peer: Hashable, Sendable {
        public var id: UInt64
        /// The `host:port` of the member's Raft listener.
        public var address: String
        /// `voter`, `learner`, `joining` or `outgoing`. It is empty if the node does not report it.
        public var role: String
        /// The last log index known to be replicated on the member. Only the leader reports it.
        public var matchIndex: UInt64?
        /// The number of log entries by which the member lags. Only the leader reports it.
        public var lagEntries: UInt64?
        /// The time since the leader last heard from the member. Only the leader reports it.
        public var lastContactMilliseconds: UInt64?
    }
    public var nodeID: UInt64
    /// The cluster's name.
    public var clusterID: String
    /// The node's Raft role, such as `leader` or `follower`.
    public var role: String
    public var term: UInt64
    /// The leader's id, or nil if the node knows no leader.
    public var leaderID: UInt64?
    /// The last log index that the node knows to be committed.
    public var commitIndex: UInt64
    /// The last log index that the node has applied to its store.
    public var appliedIndex: UInt64
    /// The index of the last entry in the node's log.
    public var lastIndex: UInt64
    /// The index of the first entry that the node's log still holds.
    public var firstIndex: UInt64
    /// The rolling state digest in hexadecimal. Nodes with the same `appliedIndex` have the same digest.
    public var digest: String
    public var logBytes: UInt64
    public var uptimeMilliseconds: UInt64
    /// The node's membership: a member role, `removed` or `unknown`. It is empty if the node does not report it.
    public var membership: String
    public var peers: [Peer]
    /// The complete JSON response.
    public var document: JSONValue

    /// Decodes a response. On failure it returns nil and the name of the missing or mistyped field.
    static func read(_ value: JSONValue) -> (report: NodeReport?, badField: String) {
        var reader = FieldReader(value: value)
        let report = NodeReport(
            nodeID: reader.number("node_id"), clusterID: reader.text("cluster_id"), role: reader.text("role"),
            term: reader.number("term"), leaderID: FieldReader.number(value["leader_id"]),
            commitIndex: reader.number("commit_index"), appliedIndex: reader.number("applied_index"),
            lastIndex: reader.number("last_index"), firstIndex: reader.number("first_index"),
            digest: reader.text("digest"), logBytes: reader.number("log_bytes"),
            uptimeMilliseconds: reader.number("uptime_ms"), membership: value["membership"]?.stringValue ?? "",
            peers: (value["peers"]?.arrayValue ?? []).map(Peer.init),
            document: value)
        if let badField = reader.badField { return (nil, badField) }
        return (report, "")
    }
}

extension NodeReport.Peer {
    init(_ value: JSONValue) {
        id = FieldReader.number(value["id"]) ?? 0
        address = value["address"]?.stringValue ?? ""
        role = value["role"]?.stringValue ?? ""
        matchIndex = FieldReader.number(value["match_index"])
        lagEntries = FieldReader.number(value["lag_entries"])
        lastContactMilliseconds = FieldReader.number(value["last_contact_ms"])
    }
}

/// Reads required JSON fields, and records the first one that is missing or mistyped.
struct FieldReader {
    let value: JSONValue
    var badField: String?

    mutating func number(_ key: String) -> UInt64 {
        if let number = FieldReader.number(value[key]) { return number }
        badField = badField ?? key
        return 0
    }
    mutating func text(_ key: String) -> String {
        if let text = value[key]?.stringValue { return text }
        badField = badField ?? key
        return ""
    }
    static func number(_ value: JSONValue?) -> UInt64? {
        switch value {
        case .integer(let number): UInt64(exactly: number)
        case .unsigned(let number): number
        case nil, .null, .bool, .double, .string, .array, .object: nil
        }
    }
}
