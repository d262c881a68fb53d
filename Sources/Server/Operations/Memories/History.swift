/// Operations on the earlier versions of memories: reading them, going back to one, and limiting how long they are kept.
extension MemoryOperations {
    private static let versionsDefault = 100
    private static let versionsMax = 1_000

    /// Returns a page of the versions of a live, archived or deleted memory.
    /// - Parameters:
    ///   - id: An id or a unique prefix.
    ///   - before: Only versions below this one.
    public func history(
        id: String, before: UInt64?, limit: Int?, _ caller: Caller
    ) async throws(OperationError) -> Stamped<MemoryHistory> {
        try check(Validation.id(id))
        let limit = limit ?? Self.versionsDefault
        guard (1...Self.versionsMax).contains(limit) else { throw .invalid("limit must be 1 to \(Self.versionsMax)") }
        try await requireHolder(of: .anyVersion(id), caller)
        let found = try await query("history", caller) { (reader, _) throws(StoreError) -> ([String], MemoryHistory?) in
            let ids = try reader.knownIDs(withPrefix: id)
            return (ids, ids.count == 1 ? try reader.history(of: ids[0], before: before, limit: limit) : nil)
        }
        let (ids, history) = found.value
        try caller.checkPrefix(id, matching: ids)
        guard ids.count <= 1 else { throw Self.ambiguous(id, ids, at: found.stamp) }
        guard let history else {
            let text = "no version of memory \(id) is kept: it does not exist, or its history has ended or was erased"
            throw OperationError(.notFound(text), cause: .memoryNotFound, at: found.stamp)
        }
        return found.with(history)
    }

    /// Gives a memory the state of an earlier version, or queues that if a policy requires approval. A deleted or
    /// archived memory comes back under its id.
    /// - Parameters:
    ///   - expectedVersion: The required version of the memory or of its removal. Nil skips the check.
    ///   - isAlone: Whether the other texts that were forgotten with it stay in the archive.
    /// - Returns: The result, and a warning that names the links which do not come back.
    public func revert(
        id: String, to version: UInt64, expectedVersion: UInt64?, isAlone: Bool = false, _ caller: Caller
    ) async throws(OperationError) -> Stamped<(result: Governed<Memory>, warning: String?)> {
        let target = try await target(id, in: .anyVersion, caller)
        var fullID = target.id
        // The history may be gone or unreadable after the commit, so the warning is read before it too.
        let fleet = service.fleet()
        if fleet != nil { try await barrier(caller.consistency, caller) }
        let forecast = await loss(ofReverting: fullID, to: version, as: nil, caller)
        let now = try await synchronizedNow()
        let command = RevertCommand(
            id: target.id, version: version, expectedVersion: expectedVersion,
            caller: try agentID(of: caller), pendingID: freshID(), at: now.text)
        var commandOptions = CommandOptions()
        if isAlone { commandOptions.intent = WriteIntent(.restoresAlone) }
        let committed = try await submit(.revert(command), caller, at: now, commandOptions: commandOptions)
        let result: Governed<Memory>
        var written: UInt64?
        switch committed.outcome {
        case .updated(let memory):
            result = .done(memory)
            written = memory.version
            fullID = memory.id
        case .versionConflict(let current):
            throw OperationError(
                .versionConflict(current: current, expected: expectedVersion ?? 0), at: committed.stamp)
        default: result = try pendingResult(committed, .update).value
        }
        let hidden = await warning(ifSuperseded: result, caller)
        let actual = await loss(ofReverting: fullID, to: version, as: written, caller)
        var lost = (actual ?? forecast)?.warning
        if actual == nil, lost == nil, let fleet,
            forecast == nil || fleet.hidesRows || fleet.epoch != service.fleet()?.epoch
        {
            lost = "links to other shards and a namespace there are not restored, and it is unknown if there were any"
        }
        let warnings = [lost, hidden].compactMap(\.self)
        return committed.with((result, warnings.isEmpty ? nil : warnings.joined(separator: "; ")))
    }

    private func loss(
        ofReverting id: String, to version: UInt64, as written: UInt64?, _ caller: Caller
    ) async -> RevertLoss? {
        await readIfPossible("lost links", caller) { (reader) throws(StoreError) in
            try reader.loss(ofReverting: id, to: version, as: written)
        } ?? nil
    }

    private func warning(ifSuperseded result: Governed<Memory>, _ caller: Caller) async -> String? {
        guard case .done(let memory) = result else { return nil }
        let successors = await readIfPossible("successor", caller) { [now = now().text] (reader) throws(StoreError) in
            try reader.successors(of: memory, now: now)
        }
        return successors?.last.map { "memory \($0) supersedes this text, so agents get that one" }
    }

    /// Returns a page of the writes with which the caller would undo an agent's changes. Nothing is changed.
    public func undoPlan(_ request: UndoQuery, _ caller: Caller) async throws(OperationError) -> Stamped<UndoPlan> {
        try check(Validation.agentID(request.agentID), of: "agent_id")
        try fleetView.requireOnlyShard(within: .subtree(pattern: request.namespace), caller)
        let agent = try agentID(of: caller)
        func makePlan(isRegistered: Bool?) async throws(OperationError) -> Stamped<UndoPlan> {
            try await query("undo plan", caller) { (reader, now) throws(StoreError) in
                try reader.undoPlan(
                    request,
                    for: .init(agentID: agent, permit: caller.permit, now: now.text, isRegistered: isRegistered))
            }
        }
        var plan = try await makePlan(isRegistered: nil)
        if plan.value.needsRegistration { plan = try await makePlan(isRegistered: askRoot(about: agent)) }
        if let name = request.namespace, name != Grant.everywhere, request.afterID.isEmpty, plan.value.next == nil {
            try refusePattern(Grant(.read, in: name).root, found: plan.value.steps.count)
        }
        return plan
    }

    /// Returns the cluster's limits on history, outcomes and the change stream.
    public func retention(_ caller: Caller) async throws(OperationError) -> Stamped<(Retention, Capacity)> {
        try await query("retention", caller) { (reader, _) throws(StoreError) in
            (try reader.retention(), try reader.capacity())
        }
    }

    /// Changes some of these limits, drops the history that exceeds them, and returns all limits.
    public func setRetention(
        _ change: CapacityCommand, _ caller: Caller
    ) async throws(OperationError) -> Stamped<(Retention, Capacity)> {
        try check(change.validationError)
        let command: Command = change.changesOnlyRetention ? .retention(change.retention) : .capacity(change)
        var count = try await submitCounting(command, caller, needs: .admin, at: now()).value
        var step = 0
        while count >= Retention.trimmedRowsMax {
            step += 1
            count = try await submitCounting(
                .retention(RetentionCommand()), caller.forStep(step), needs: .admin, at: now()
            ).value
        }
        return try await read("retention", caller) { (reader) throws(StoreError) in
            (try reader.retention(), try reader.capacity())
        }
    }

    /// Removes an approval request that has been decided.
    public func removeRequest(id: String, _ caller: Caller) async throws(OperationError) -> Stamped<Int> {
        try check(Validation.id(id))
        try await requireHolder(of: IDSearch(.pending, [id]), caller)
        return try await submitCounting(
            .removeRequest(RemoveRequestCommand(pendingID: id)), caller, needs: .approve, at: now())
    }
}
