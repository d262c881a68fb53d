// The approval check before a governed write, and the routes under `/pending`.
//
// Votes cast on other nodes are not counted, because v0.6.3 does not replicate them.

import JSON

/// A write that a namespace's governance policy may restrict.
enum GovernedAction {
    case store(PeerMemory)
    case delete(PeerMemory)
    case promote(PeerMemory)

    var name: String {
        switch self {
        case .store: "store"
        case .delete: "delete"
        case .promote: "promote"
        }
    }
    var memory: PeerMemory {
        switch self {
        case .store(let memory), .delete(let memory), .promote(let memory): memory
        }
    }
    var payload: JSONValue {
        switch self {
        case .store(let memory): memory.json
        case .delete(let memory): ["id": .string(memory.id), "title": .string(memory.title)]
        case .promote(let memory): ["id": .string(memory.id)]
        }
    }
    /// The id of the existing memory that the action targets; nil for a store.
    var memoryID: String? {
        if case .store = self { return nil }
        return memory.id
    }
}

extension LegacyNode {
    /// Enforces the namespace's governance policy, and throws if it denies the action.
    /// - Returns: nil if the action may proceed, or the response for an action that was queued for approval.
    func enforcePolicy(_ action: GovernedAction, by caller: String) async throws(Refusal) -> PeerReply? {
        let pending = try store { (store) throws(Refusal) -> PeerPending? in
            guard let (policy, standard) = store.policy(of: action.memory.namespace) else { return nil }
            let level: GovernancePolicy.Level
            let owner: String?
            switch action {
            case .store: (level, owner) = (policy.write, standard.author)
            case .delete(let memory): (level, owner) = (policy.delete, memory.author)
            case .promote(let memory): (level, owner) = (policy.promote, memory.author)
            }
            switch level {
            case .any: return nil
            case .registered:
                if store.isRegistered(caller) { return nil }
                throw LegacyNode.denied(action, "caller '\(caller)' is not a registered agent")
            case .owner:
                guard let owner else { throw LegacyNode.denied(action, "owner-level action has no resolvable owner") }
                if owner == caller { return nil }
                throw LegacyNode.denied(action, "caller '\(caller)' is not the owner ('\(owner)')")
            case .approve:
                let pending = PeerPending(
                    id: Identifier.random(), actionType: action.name, memoryID: action.memoryID,
                    namespace: action.memory.namespace, payload: action.payload, requestedBy: caller,
                    requestedAt: store.now)
                store.pendings[RowKey(pending.id)] = pending
                return pending
            }
        }
        guard let pending else { return nil }
        try await replicate(.pending(pending))
        var body = JSONObject([
            ("status", "pending"), ("pending_id", .string(pending.id)), ("reason", "governance requires approval"),
            ("action", .string(action.name)),
        ])
        if let id = action.memoryID {
            body["memory_id"] = .string(id)
        } else {
            body["namespace"] = .string(pending.namespace)
        }
        return .json(202, .object(body))
    }

    private static func denied(_ action: GovernedAction, _ reason: String) -> Refusal {
        .error(403, "\(action.name) denied by governance: governance: \(reason)")
    }

    // MARK: decisions

    func pending(_ request: PeerRequest, _ id: String?, _ verb: String?) async throws(Refusal) -> PeerReply {
        switch (request.method, id, verb) {
        case ("GET", nil, nil):
            let query = try request.query("status", "limit")
            let limit = min(try PeerRequest.unsigned(query["limit"], "limit") ?? 100, 1000)
            let page = pendings.filter { (query["status"] ?? $0.status) == $0.status }
                .sorted { $0.requestedAt.isBytewise(greaterThan: $1.requestedAt) }.prefix(limit)
            return .json(200, ["count": .integer(Int64(page.count)), "pending": .array(page.map(\.json))])
        case ("POST", let id?, "approve"?): return try await approve(request, id)
        case ("POST", let id?, "reject"?): return try await reject(request, id)
        default: return LegacyNode.unknownRoute(request)
        }
    }

    private func approve(_ request: PeerRequest, _ id: String) async throws(Refusal) -> PeerReply {
        try Refusal.unlessValid { () throws(RuleError) in try Rules.id(id) }
        let decider = try caller(request)
        let (reply, memory) = try store { (store) throws(Refusal) -> (PeerReply, PeerMemory?) in
            if let reply = try LegacyNode.vote(id, by: decider, in: &store) { return (reply, nil) }
            guard let pending = store.decide(id, approved: true, by: decider) else {
                throw .error(403, "approve rejected: already decided")
            }
            let memoryID: String?
            do throws(StoreError) {
                memoryID = try store.execute(pending)
            } catch {
                throw .error(500, "approved but execution failed")
            }
            let body: JSONValue = [
                "approved": true, "decided_by": .string(decider), "executed": true, "id": .string(id),
                "memory_id": memoryID.map { .string($0) } ?? .null,
            ]
            return (.json(200, body), memoryID.flatMap { store.memory($0) })
        }
        guard reply.status == 200 else { return reply }
        // Each peer executes the decision itself and assigns its own id. It then also receives this node's row.
        try await replicate(.decision(PeerDecision(id: id, approved: true, decider: decider)))
        if let memory { try await replicate(.store(memory)) }
        return reply
    }

    /// - Returns: nil if the action is now approved, or the response saying that more votes are needed.
    private static func vote(_ id: String, by caller: String, in store: inout PeerStore) throws(Refusal) -> PeerReply? {
        guard var pending = store.pendings[RowKey(id)] else {
            throw .error(403, "approve rejected: pending action not found: \(id)")
        }
        guard pending.status == "pending" else {
            throw .error(403, "approve rejected: already decided: status=\(pending.status)")
        }
        switch store.policy(of: pending.namespace)?.policy.approver ?? .human {
        case .human: return nil
        case .agent(let designated):
            if caller == designated { return nil }
            throw .error(403, "approve rejected: designated approver is '\(designated)', not '\(caller)'")
        case .consensus(let needed):
            guard store.isRegistered(caller) else {
                throw .error(403, "approve rejected: voter '\(caller)' is not registered")
            }
            let voter = caller.lowercased()
            if !pending.approvals.contains(where: { $0.agentID == voter }) {
                pending.approvals.append(PeerPending.Approval(agentID: voter, approvedAt: store.now))
                store.pendings[RowKey(id)] = pending
            }
            let votes = pending.approvals.count
            if votes >= needed { return nil }
            return .json(
                202,
                [
                    "approved": false, "id": .string(id), "quorum": .integer(Int64(needed)),
                    "reason": "consensus threshold not yet reached", "status": "pending",
                    "votes": .integer(Int64(votes)),
                ])
        }
    }

    private func reject(_ request: PeerRequest, _ id: String) async throws(Refusal) -> PeerReply {
        try Refusal.unlessValid { () throws(RuleError) in try Rules.id(id) }
        let decider = try caller(request)
        guard store({ $0.decide(id, approved: false, by: decider) }) != nil else {
            throw .error(404, "pending action not found or already decided")
        }
        try await replicate(.decision(PeerDecision(id: id, approved: false, decider: decider)))
        return .json(200, ["decided_by": .string(decider), "id": .string(id), "rejected": true])
    }
}
