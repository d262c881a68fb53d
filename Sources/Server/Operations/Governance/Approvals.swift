// Agent registration and the approval of pending actions, which are writes that a namespace policy has queued. The
// state machine decides who may approve, so that the check cannot race with other writes.

/// The result of approving a pending action.
public enum Approval: Sendable {
    case executed(memoryID: String?, decidedBy: String)
    /// The vote was counted, but the quorum has not been reached yet.
    case voted(votes: Int, quorum: Int)
}

extension MemoryOperations {
    private static let pendingDefault = 100

    /// Registers an agent and returns the id of its row.
    public func registerAgent(
        id: String, type: String, capabilities: [String], _ caller: Caller
    ) async throws(OperationError) -> Stamped<String> {
        try check(Validation.agentID(id) ?? Validation.agentType(type) ?? Validation.tags(capabilities))
        // Tag validation ignores surrounding whitespace, but capabilities are stored untrimmed, so check their total
        // size.
        if capabilities.reduce(0, { $0 + $1.utf8.count }) > Validation.metadataBytesMax / 2 {
            throw .invalid("capabilities exceed max size of \(Validation.metadataBytesMax / 2) bytes together")
        }
        try fleetView.requireRoot(caller)
        let now = now()
        let command = AgentCommand(
            agentID: id, agentType: type, capabilities: capabilities, id: freshID(), at: now.text)
        let committed = try await submit(.registerAgent(command), caller, at: now)
        guard case .stored(let id, _, _) = committed.outcome else { throw refusal(committed) }
        return committed.with(id)
    }

    /// Returns one page of the registered agents that are visible to the caller, and the number on all pages.
    /// - Parameter agentID: If set, only this agent.
    public func agents(
        id agentID: String? = nil, limit: Int? = nil, offset: Int = 0, _ caller: Caller
    ) async throws(OperationError) -> Stamped<(agents: [AgentRegistration], total: Int)> {
        try fleetView.requireRoot(caller)
        let own = caller.permit.flatMap { $0.may(.read, in: "_agents") ? nil : $0.key.agentID }
        return try await query("agents", caller) { (reader, now) throws(StoreError) in
            if let agentID, !caller.canSee(agent: agentID) { return (agents: [], total: 0) }
            return try reader.restricted(to: nil)
                .agents(agentID ?? own, limit: limit ?? StoreReader.limitMax, offset: offset, now: now.text)
        }
    }

    /// Returns one page of actions that are or were queued for approval.
    /// - Parameter before: Return only actions requested before the action with this number.
    /// - Parameter after: The cursor of a fleet, in place of `before`.
    public func pending(
        status: String?, limit: Int?, before: Int64?, after: TimePosition? = nil, _ caller: Caller
    ) async throws(OperationError) -> Stamped<Page<PendingAction>> {
        let limit = min(limit ?? Self.pendingDefault, PageLimits.rowsMax)
        return try await read(within: .subtree(nil), caller) { (caller) throws(OperationError) in
            try await pagedQuery("pending", caller) { (reader, now) throws(StoreError) in
                let rows = try reader.selectPending(
                    status: status, limit: limit, before: before, after: after, now: now.text)
                return try reader.page(rows, limit: limit)
            }
        } acrossShards: { () throws(OperationError) in
            try await gatherPending(status: status, limit: limit, after: after, caller)
        }
    }

    /// Approves a pending action, which is executed once it has enough approvals.
    public func approve(id: String, _ caller: Caller) async throws(OperationError) -> Stamped<Approval> {
        let committed = try await decide(id: id, isApproval: true, caller)
        switch committed.outcome {
        case .decided(let memoryID, let decider):
            return committed.with(.executed(memoryID: memoryID, decidedBy: decider))
        case .voted(let votes, let quorum): return committed.with(.voted(votes: votes, quorum: quorum))
        case .titleTaken(_, let namespace, _) where caller.readableNamespaces?.contains(namespace) == false:
            throw OperationError(.conflict("the title already exists in namespace '\(namespace)'"), at: committed.stamp)
        case .refused(let refusal, let detail):
            throw OperationError(
                Self.approvalRefused(refusal, detail), cause: .refused(refusal, detail: detail), at: committed.stamp)
        default: throw refusal(committed)
        }
    }

    /// Rejects a pending action and returns the id of the deciding agent.
    public func reject(id: String, _ caller: Caller) async throws(OperationError) -> Stamped<String> {
        let committed = try await decide(id: id, isApproval: false, caller)
        switch committed.outcome {
        case .decided(_, let decider): return committed.with(decider)
        case .refused:
            throw OperationError(
                .notFound("pending action not found or already decided"), cause: .refused(.pendingMissing, detail: id),
                at: committed.stamp)
        default: throw refusal(committed)
        }
    }

    private func decide(id: String, isApproval: Bool, _ caller: Caller) async throws(OperationError) -> Committed {
        try check(Validation.id(id))
        try await requireHolder(of: IDSearch(.pending, [id]), caller)
        let now = try await synchronizedNow()
        // The TTL of an approved memory is counted from the command's time.
        let command = DecideCommand(
            pendingID: id, isApproval: isApproval, caller: try agentID(of: caller), freshID: freshID(),
            at: Timestamp.text(nanoseconds: now.ttlStartNanoseconds))
        return try await submit(.decide(command), caller, needs: .approve, at: now)
    }

    /// Maps a refusal to an error. Like v0.6.3, it reports most refusals as "approve rejected", even an unknown id.
    private static func approvalRefused(_ refusal: Refusal, _ detail: String) -> OperationError.Reason {
        switch refusal {
        case .pendingMissing: .denied("approve rejected: pending action not found: \(Validation.shortened(detail))")
        case .alreadyDecided: .denied("approve rejected: already decided: status=\(detail)")
        case .notExecuted:
            .failed("approved but execution failed: \(detail); nothing changed and the action is still pending")
        case .memoryMissing:
            .notFound(
                "memory not found: \(detail); nothing was executed, and the action is pending until it is rejected")
        default: reason(refusal, detail: detail)
        }
    }
}
