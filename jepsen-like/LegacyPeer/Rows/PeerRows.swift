// Links, pending actions, decisions and namespace standards as v0.6.3 stores and sends them.

import JSON

/// A directed link between two memories.
public struct PeerLink: Hashable, Sendable {
    public var sourceID: String
    public var targetID: String
    public var relation: String
    public var createdAt: String

    public var json: JSONValue {
        [
            "source_id": .string(sourceID), "target_id": .string(targetID), "relation": .string(relation),
            "created_at": .string(createdAt),
        ]
    }

    static func read(_ value: JSONValue, _ path: String) throws(ShapeError) -> PeerLink {
        let fields = try Fields(value, at: path)
        return PeerLink(
            sourceID: try fields.required("source_id", Read.string),
            targetID: try fields.required("target_id", Read.string),
            relation: try fields.required("relation", Read.string),
            createdAt: try fields.required("created_at", Read.string))
    }
}

/// A governed action that requires approval. The row remains after the decision.
public struct PeerPending: Hashable, Sendable {
    /// One agent's vote for a pending action.
    public struct Approval: Hashable, Sendable {
        public var agentID: String
        public var approvedAt: String

        static func read(_ value: JSONValue, _ path: String) throws(ShapeError) -> Approval {
            let fields = try Fields(value, at: path)
            return Approval(
                agentID: try fields.required("agent_id", Read.string),
                approvedAt: try fields.required("approved_at", Read.string))
        }
    }

    public var id: String
    /// `store`, `delete` or `promote`.
    public var actionType: String
    public var memoryID: String?
    public var namespace: String
    public var payload: JSONValue
    public var requestedBy: String
    public var requestedAt: String
    /// `pending`, `approved` or `rejected`.
    public var status = "pending"
    public var decidedBy: String?
    public var decidedAt: String?
    public var approvals: [Approval] = []

    public init(
        id: String, actionType: String, memoryID: String? = nil, namespace: String, payload: JSONValue,
        requestedBy: String, requestedAt: String
    ) {
        self.id = id
        self.actionType = actionType
        self.memoryID = memoryID
        self.namespace = namespace
        self.payload = payload
        self.requestedBy = requestedBy
        self.requestedAt = requestedAt
    }

    public var json: JSONValue {
        let votes = approvals.map { approval -> JSONValue in
            ["agent_id": .string(approval.agentID), "approved_at": .string(approval.approvedAt)]
        }
        var object = JSONObject([
            ("id", .string(id)), ("action_type", .string(actionType)),
            ("memory_id", memoryID.map { .string($0) } ?? .null), ("namespace", .string(namespace)),
            ("payload", payload), ("requested_by", .string(requestedBy)), ("requested_at", .string(requestedAt)),
            ("status", .string(status)), ("approvals", .array(votes)),
        ])
        if let decidedBy { object["decided_by"] = .string(decidedBy) }
        if let decidedAt { object["decided_at"] = .string(decidedAt) }
        return .object(object)
    }

    static func read(_ value: JSONValue, _ path: String) throws(ShapeError) -> PeerPending {
        let fields = try Fields(value, at: path)
        var row = PeerPending(
            id: try fields.required("id", Read.string),
            actionType: try fields.required("action_type", Read.string),
            memoryID: try fields.optional("memory_id", Read.string),
            namespace: try fields.required("namespace", Read.string),
            payload: try fields.required("payload", Read.any),
            requestedBy: try fields.required("requested_by", Read.string),
            requestedAt: try fields.required("requested_at", Read.string))
        row.status = try fields.required("status", Read.string)
        row.decidedBy = try fields.optional("decided_by", Read.string)
        row.decidedAt = try fields.optional("decided_at", Read.string)
        row.approvals = try fields.defaulted("approvals", [], Read.list(Approval.read))
        return row
    }
}

struct PeerDecision: Hashable, Sendable {
    var id: String
    var approved: Bool
    var decider: String

    var json: JSONValue { ["id": .string(id), "approved": .bool(approved), "decider": .string(decider)] }

    static func read(_ value: JSONValue, _ path: String) throws(ShapeError) -> PeerDecision {
        let fields = try Fields(value, at: path)
        return PeerDecision(
            id: try fields.required("id", Read.string), approved: try fields.required("approved", Read.bool),
            decider: try fields.required("decider", Read.string))
    }
}

/// The assignment of a standard to a namespace: the memory that holds its rules.
public struct PeerStandard: Hashable, Sendable {
    public var namespace: String
    public var standardID: String
    public var parentNamespace: String?
    public var updatedAt: String

    public var json: JSONValue {
        var object = JSONObject([
            ("namespace", .string(namespace)), ("standard_id", .string(standardID)), ("updated_at", .string(updatedAt)),
        ])
        if let parentNamespace { object["parent_namespace"] = .string(parentNamespace) }
        return .object(object)
    }

    static func read(_ value: JSONValue, _ path: String) throws(ShapeError) -> PeerStandard {
        let fields = try Fields(value, at: path)
        return PeerStandard(
            namespace: try fields.required("namespace", Read.string),
            standardID: try fields.required("standard_id", Read.string),
            parentNamespace: try fields.optional("parent_namespace", Read.string),
            updatedAt: try fields.optional("updated_at", Read.string) ?? "")
    }
}

/// The latest timestamp that one agent has seen from one peer: a row of the table that v0.6.3 calls a vector clock.
public struct PeerClockRow: Hashable, Sendable {
    public var agentID: String
    public var peerID: String
    public var lastSeenAt: String
}
