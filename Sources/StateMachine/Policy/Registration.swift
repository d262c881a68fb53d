// Whether an agent is registered, which `write: registered` and votes depend on.
//
// Registrations are memories in `_agents`, which only the root of a fleet has. Another shard refuses a command whose
// outcome depends on one, and the node proposes it again with the root's answer. No other write waits for the root.

/// What a shard other than the root knows about the agent behind the command being applied.
package struct RemoteRegistration {
    package var agent: String?
    /// Nil if the root was not asked.
    package var isRegistered: Bool?
    /// Whether a policy has needed the answer that is missing.
    package var wasMissed = false

    /// The requester of a pending action. Below feature level 13 the root is never asked, and a registration is assumed.
    static func ofRequester(_ agent: String, _ approver: Credential?) -> Self {
        Self(agent: agent, isRegistered: approver?.isRequesterRegistered ?? true)
    }
}

extension ApplyContext {
    var keepsRegistrations: Bool { fleet?.isRoot ?? true }

    /// Whether the agent is registered, compared case-sensitively. An expired registration counts until it is
    /// collected.
    func isRegistered(_ agent: String) throws(StoreError) -> Bool {
        if keepsRegistrations { return try memory(namespace: AgentRow.namespace, title: AgentRow.title(agent)) != nil }
        guard entry.auth.registration.agent.hasSameBytes(as: agent) else { return false }
        if entry.auth.registration.isRegistered == nil { entry.auth.registration.wasMissed = true }
        return entry.auth.registration.isRegistered ?? false
    }

    /// Returns the outcome of `execute`, or `registrationUnknown` if the root's answer could change it.
    func unlessRegistrationIsMissed(
        by command: Command, _ execute: () throws(StoreError) -> Outcome
    ) throws(StoreError) -> Outcome {
        guard !keepsRegistrations, entry.auth.registration.agent != nil, entry.auth.registration.isRegistered == nil
        else {
            return try execute()
        }
        if let requester = try requesterWhoNeedsRegistration(command) {
            return .refused(.registrationUnknown, detail: requester)
        }
        let unknown = Outcome.refused(.registrationUnknown, detail: "")
        if try writesSomeRowsThatNeedRegistration(command) { return unknown }
        let outcome = try execute()
        switch outcome {
        case .denied, .refused(.voterUnknown, _): return entry.auth.registration.wasMissed ? unknown : outcome
        default: return outcome
        }
    }

    /// A policy may have come to require a registration while the request waited.
    private func requesterWhoNeedsRegistration(_ command: Command) throws(StoreError) -> String? {
        guard meta.has(.historyFixes), case .decide(let decision) = command, decision.isApproval else { return nil }
        let sql = "SELECT \(PendingRow.columns) FROM pending WHERE id = ?1 AND status = '\(PendingRow.pending)'"
        let found = try row(sql, [.text(decision.pendingID)]) { row throws(StoreError) in try PendingRow(row) }
        guard let found else { return nil }
        let request = try found.request().command
        var namespaces = [found.namespace] + request.action.footprint.namespaces
        if let id = found.memoryID, let target = try memory(id: id) { namespaces.append(target.memory.namespace) }
        return try requiresRegistration(in: namespaces) ? request.caller : nil
    }

    private func requiresRegistration(in namespaces: [String]) throws(StoreError) -> Bool {
        for namespace in namespaces {
            let levels = try policies(over: storedSpelling(namespace)).flatMap {
                ActionKind.allCases.map($0.rules.level)
            }
            if levels.contains(.registered) { return true }
        }
        return false
    }

    /// Other commands are denied as a whole. These would write the other rows, and so could not be proposed again.
    private func writesSomeRowsThatNeedRegistration(_ command: Command) throws(StoreError) -> Bool {
        switch command {
        case .storeBatch, .mergeRows, .fullImport, .signedImport:
            guard hasPolicies else { return false }
            return try requiresRegistration(in: command.footprint.namespaces)
        default: return false
        }
    }
}
