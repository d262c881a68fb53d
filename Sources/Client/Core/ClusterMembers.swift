import JSON

/// One node in the cluster's membership.
public struct ClusterMember: Hashable, Sendable {
    public var id: UInt64
    /// The `host:port` of the member's Raft listener.
    public var address: String
    /// `voter`, `learner`, `joining` or `outgoing`.
    public var role: String
    /// The member's priority for becoming the leader. Higher values are preferred.
    public var priority: UInt64
    /// The identifier of the member's data directory, in hexadecimal. It is nil until a leader has heard from the
    /// member.
    public var incarnation: String?
    /// The id of the voter that is removed when this member becomes a voter.
    public var replaces: UInt64?
    /// The last log index known to be replicated on the member. Only the leader reports it.
    public var matchIndex: UInt64?
    /// The number of log entries by which the member lags. Only the leader reports it.
    public var lagEntries: UInt64?
    /// The time since the leader last heard from the member. Only the leader reports it.
    public var lastContactMilliseconds: UInt64?

    init(_ value: JSONValue) {
        id = FieldReader.number(value["id"]) ?? 0
        address = value["address"]?.stringValue ?? ""
        role = value["role"]?.stringValue ?? ""
        priority = FieldReader.number(value["priority"]) ?? 0
        incarnation = value["incarnation"]?.stringValue
        replaces = FieldReader.number(value["replaces"])
        matchIndex = FieldReader.number(value["match_index"])
        lagEntries = FieldReader.number(value["lag_entries"])
        lastContactMilliseconds = FieldReader.number(value["last_contact_ms"])
    }
}

/// The cluster's membership, as seen by one node.
public struct ClusterMembers: Hashable, Sendable {
    /// The cluster's name.
    public var clusterID: String
    /// The id of the node that responded.
    public var nodeID: UInt64
    /// That node's current Raft term.
    public var term: UInt64
    /// The leader's id, or nil if the node knows no leader.
    public var leaderID: UInt64?
    /// Whether the cluster is in joint consensus, the intermediate step of a change of voters.
    public var isJoint: Bool
    /// The members, in ascending order of id.
    public var members: [ClusterMember]
    /// The complete JSON response.
    public var document: JSONValue

    /// A hexadecimal value that distinguishes this cluster from others with the same name, or nil if it has none yet.
    public var identity: String? { document["cluster_identity"]?.stringValue }

    /// Returns the member with this id, or nil if there is none.
    public func member(_ id: UInt64) -> ClusterMember? { members.first { $0.id == id } }

    /// Decodes a response. On failure it returns nil and the name of the missing or mistyped field.
    static func read(_ value: JSONValue) -> (members: ClusterMembers?, badField: String) {
        var reader = FieldReader(value: value)
        guard let rows = value["members"]?.arrayValue else { return (nil, "members") }
        let found = ClusterMembers(
            clusterID: reader.text("cluster_id"), nodeID: reader.number("node_id"), term: reader.number("term"),
            leaderID: FieldReader.number(value["leader_id"]), isJoint: value["joint"]?.boolValue ?? false,
            members: rows.map(ClusterMember.init), document: value)
        if let badField = reader.badField { return (nil, badField) }
        return (found, "")
    }
}

/// The result of a membership change.
public struct MembershipAnswer: Hashable, Sendable {
    /// Whether the change is complete. If false, it has been committed and the cluster completes it on its own.
    public var isFinished: Bool
    /// A description of the remaining steps of an unfinished change.
    public var pending: String
    /// The ids of the added members, in the order of the request.
    public var ids: [UInt64]
    /// The membership at the time of the response.
    public var cluster: ClusterMembers
    /// The complete JSON response.
    public var document: JSONValue
}

/// The result of a leadership transfer.
public struct TransferAnswer: Hashable, Sendable {
    /// The id of the leader after the transfer.
    public var leaderID: UInt64
    /// The Raft term of that leader.
    public var term: UInt64
    /// How long the transfer took.
    public var milliseconds: UInt64
    /// The complete JSON response.
    public var document: JSONValue
}

/// A member to be added.
public struct NewMember: Hashable, Sendable {
    /// The new member's id, or nil for the next free one.
    public var id: UInt64?
    /// The `host:port` of the member's Raft listener.
    public var address: String
    /// The member's priority for becoming the leader, or nil for the default.
    public var priority: UInt8?
    /// Whether the member stays a learner until it is promoted explicitly.
    public var isLearner: Bool
    /// The id of a voter to remove when this member becomes a voter.
    public var replaces: UInt64?
    /// The member's region, which a cluster needs to know if it stores a subtree that is bound to regions.
    public var region: String?
    public init(
        id: UInt64? = nil, address: String, priority: UInt8? = nil, isLearner: Bool = false, replaces: UInt64? = nil
    ) {
        self.id = id
        self.address = address
        self.priority = priority
        self.isLearner = isLearner
        self.replaces = replaces
    }

    /// Returns the member with this region.
    package func located(in region: String?) -> NewMember {
        var member = self
        member.region = region
        return member
    }

    var body: JSONObject {
        var object = JSONObject()
        object["address"] = .string(address)
        object["id"] = id.map { .unsigned($0).canonical }
        object["learner"] = .bool(isLearner)
        object["priority"] = priority.map { .integer(Int64($0)) }
        object["region"] = region.map(JSONValue.string)
        object["replaces"] = replaces.map { .unsigned($0).canonical }
        return object
    }
}

extension JSONValue {
    /// The value with an `.unsigned` number that fits `Int64` converted to `.integer`, as the parser would return it.
    fileprivate var canonical: JSONValue {
        guard case .unsigned(let number) = self, let small = Int64(exactly: number) else { return self }
        return .integer(small)
    }
    static func id(_ number: UInt64) -> JSONValue { JSONValue.unsigned(number).canonical }
}
