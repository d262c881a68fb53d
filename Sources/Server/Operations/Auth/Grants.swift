// The JSON form and the validation of grants, which keys and tokens share.

import JSON

extension Grant {
    /// Reads `{"may": ["write"], "in": "ops/**"}`.
    public init(json value: JSONValue) throws(OperationError) {
        guard value.objectValue?.count == 2, let names = value["may"]?.arrayValue,
            let pattern = value["in"]?.stringValue
        else { throw .invalid(#"a grant must have the form {"may": ["write"], "in": "ops/**"}"#) }
        self.init([], in: WrittenText.trimmed(pattern))
        for name in names {
            guard let role = Access.roles.first(where: { $0.key == name.stringValue }) else {
                let known = Access.all.names.joined(separator: ", ")
                throw .invalid("unknown role \(Validation.shortened(name.text)); valid roles: \(known)")
            }
            roles.formUnion(role.value)
        }
    }

    public var json: JSONValue { ["in": .string(pattern), "may": .array(roles.names.map(JSONValue.string))] }

    static func validate(_ grants: [Grant]) throws(OperationError) {
        guard (1...countMax).contains(grants.count) else {
            throw .invalid("a key must have 1 to \(countMax) grants (got \(grants.count))")
        }
        for grant in grants { try check(grant.problem, of: "grant in '\(Validation.shortened(grant.pattern))'") }
    }

    private var problem: String? {
        if roles.isEmpty { return "it has no role" }
        if pattern == Self.everywhere { return nil }
        if !roles.isDisjoint(with: [.sync, .monitor]) {
            return "sync and monitor apply to all namespaces and can only be granted on ** (all namespaces)"
        }
        if roles == .notify, !MessageRow.isInbox(pattern) {
            return "notify can only be granted on _messages/AGENT or _messages/**"
        }
        return Validation.namespacePattern(pattern)
    }
}

extension Validation {
    /// Checks the agent of a key or token.
    static func permanentAgentID(_ agent: String) -> String? {
        if let problem = agentID(agent) { return problem }
        guard isGenerated(agent) else { return nil }
        return "a key needs a permanent agent id, but '\(agent)' identifies a single request or process"
    }

    /// Whether a name was made up for one request or one process.
    static func isGenerated(_ agent: String) -> Bool { agent.hasPrefix("anonymous:") || agent.contains(":pid-") }
}
