import JSON

/// The governance policy of a namespace: who may write, promote and delete, and who approves queued actions.
///
/// The JSON keys, defaults and error messages are those of the ai-memory v0.6.3 API. `Policy/PolicyEvaluation.swift`
/// enforces the policy.
public struct GovernancePolicy: Hashable, Sendable {
    /// The requirement that a caller must meet to perform an action.
    public enum Level: String, Sendable, CaseIterable {
        case any, registered, owner, approve
    }
    /// The party that approves queued actions.
    public enum Approver: Hashable, Sendable {
        case human
        case agent(String)
        /// Approval needs the votes of this many registered agents.
        case consensus(Int)
    }
    public var write: Level
    public var promote: Level
    public var delete: Level
    public var approver: Approver
    /// Whether the namespace accepts only signed memories. The JSON key is `attested`.
    public var requiresSignature = false

    /// The policy that the API displays for a namespace that has none. It is not enforced.
    public static let displayDefault = GovernancePolicy(write: .any, promote: .any, delete: .owner, approver: .human)

    public init(write: Level, promote: Level, delete: Level, approver: Approver) {
        self.write = write
        self.promote = promote
        self.delete = delete
        self.approver = approver
    }

    /// The reason why a JSON value is not a valid policy.
    public struct ParseError: Error, Hashable, Sendable {
        public var reason: String
    }

    /// The reason why this policy may not be set through the API, or nil if it may. Such a policy is still enforced if
    /// it was written directly into a memory's metadata.
    public var validationError: String? {
        approver == .consensus(0) ? "consensus quorum must be >= 1" : nil
    }

    /// Parses a policy and checks only its structure (see `validationError`). Unknown keys are ignored.
    public init(_ value: JSONValue) throws(ParseError) {
        guard let object = value.objectValue else { throw ParseError(reason: "must be an object") }
        guard let write = object["write"] else { throw ParseError(reason: "write is required") }
        self.write = try GovernancePolicy.level(write, "write")
        requiresSignature = object["attested"]?.boolValue ?? false
        promote =
            try object["promote"].map { value throws(ParseError) in
                try GovernancePolicy.level(value, "promote")
            } ?? .any
        delete =
            try object["delete"].map { value throws(ParseError) in
                try GovernancePolicy.level(value, "delete")
            } ?? .owner
        approver =
            try object["approver"].map { value throws(ParseError) in
                try GovernancePolicy.approver(value)
            } ?? .human
    }

    private static func level(_ value: JSONValue, _ key: String) throws(ParseError) -> Level {
        guard let text = value.stringValue, let level = Level(rawValue: text) else {
            let known = Level.allCases.map(\.rawValue).joined(separator: ", ")
            throw ParseError(reason: "\(key) must be one of \(known)")
        }
        return level
    }

    private static func approver(_ value: JSONValue) throws(ParseError) -> Approver {
        if value.stringValue == "human" { return .human }
        if let object = value.objectValue, object.count == 1 {
            if let agent = object["agent"]?.stringValue { return .agent(agent) }
            if let count = object["consensus"]?.integerValue {
                guard count >= 0 else { throw ParseError(reason: "consensus quorum must be >= 1") }
                guard count <= Int(UInt32.max) else { throw ParseError(reason: "consensus quorum is too large") }
                return .consensus(count)
            }
        }
        throw ParseError(reason: "approver must be \"human\", {\"agent\": id} or {\"consensus\": n}")
    }

    public var json: JSONValue {
        let approver: JSONValue =
            switch self.approver {
            case .human: "human"
            case .agent(let id): ["agent": .string(id)]
            case .consensus(let count): ["consensus": .integer(Int64(count))]
            }
        var object = JSONObject()
        object["approver"] = approver
        object["attested"] = requiresSignature ? .bool(true) : nil
        object["delete"] = .string(delete.rawValue)
        object["promote"] = .string(promote.rawValue)
        object["write"] = .string(write.rawValue)
        return .object(object)
    }

    /// Returns the requirement that this policy sets for an action.
    public func level(_ action: ActionKind) -> Level {
        switch action {
        case .store, .update: write
        case .delete: delete
        case .promote: promote
        }
    }
}
