/// Authorizes commands: checks key permissions, visibility and namespace policy before a command is applied.
///
/// The switch has no default case, so a new command cannot be added without deciding how it is authorized. Key checks
/// are in `Auth/KeyAuthorization.swift`, and policy rules in `PolicyEvaluation.swift`.
extension ApplyContext {
    /// - Returns: the outcome with which the command is refused, or nil if it is authorized.
    func authorize(_ command: Command) throws(StoreError) -> Outcome? {
        guard needsAuthorization else { return nil }
        if let permit = entry.auth.permit, let reason = try denialReason(of: permit, for: command) {
            return .denied(reason: reason)
        }
        switch command {
        case .update(let update):
            guard let memory = try visibleMemory(id: update.id)?.memory else { return .notFound }
            return try evaluate(update, of: memory).decision.refusal
        case .delete(let delete):
            guard let memory = try visibleMemory(id: delete.id)?.memory else { return .notFound }
            return try evaluate(removing: memory, by: callerName).refusal
        case .archive(let archive): return try evaluate(removing: archive.ids, by: callerName).refusal
        case .restore(let restore):
            guard let memory = try archivedRow(restore.id)?.memory, try canSee(memory) else { return .notFound }
            return try refusal(ofRestoring: memory, asPermanent: true)
        case .consolidate(let merge):
            if let missing = try refusal(ofMissing: merge.ids) { return missing }
            let storing = try evaluate(.store, in: storedSpelling(merge.namespace), caller: merge.agentID, target: nil)
            return try storing.and(evaluate(removing: merge.ids, by: merge.agentID, into: merge.namespace)).refusal
        case .link(let link): return try refusal(of: link)
        case .signedLink(let signed): return try authorize(.link(signed.link))
        case .unlink(let link): return try refusal(of: link)
        case .invalidate(let invalidation): return try refusal(of: invalidation)
        case .registerEntity(let entity):
            let namespace = try storedSpelling(entity.namespace)
            let held = try titleHolder(namespace, entity.name, at: entity.at)
            return try evaluate(accessing: held, by: callerName)
                .and(evaluate(.store, in: namespace, caller: callerName, target: nil)).refusal
        case .setStandard(let standard): return try refusal(of: standard)
        case .clearStandard(let clear):
            let namespace = try storedSpelling(clear.namespace)
            return try evaluate(changingPolicyOf: namespace, by: callerName)
                .and(evaluate(replacingStandardOf: namespace)).refusal
        case .decide(let decision): return try refusal(ofHiddenRequest: decision.pendingID)
        case .removeRequest(let removal): return try refusal(ofHiddenRequest: removal.pendingID)
        // These commands evaluate the same policies themselves, because they work row by row or can be queued.
        case .store, .storeBatch, .governed, .revert, .forget, .purge, .mergeRows, .fullImport, .signedImport:
            return nil
        case .correct, .remember: return nil
        // A federation peer has already authorized the items that it pushes. `importRows` is only proposed at feature
        // levels that have no authorization.
        case .push, .importRows: return nil
        // An administrator's erasure overrides policies and visibility.
        case .erase, .eraseRecords, .reportScrub: return nil
        // Namespace policies govern memories, so only the key restricts the use of leases and records.
        case .lease, .ageLeases, .endLeases, .writeRecords, .importRecords, .renewRecords, .collectRecords,
            .setRecordPassages:
            return nil
        // These commands do not access a memory that the caller chooses.
        case .touch, .collect, .setRegister, .registerAgent, .subscribe, .unsubscribe, .settleDeliveries, .setVectors,
            .recordProgress,
            .requestTime, .reportTime, .migrateRows, .key, .signer, .setPassages, .model,
            .retention, .capacity, .trimHistory, .fleet:
            return nil
        }
    }

    private func refusal(of link: LinkCommand) throws(StoreError) -> Outcome? {
        if let missing = try refusal(ofMissing: [link.key.sourceID, link.key.targetID]) { return missing }
        return try refusal(ofChanging: link.key, isAdding: true)
    }

    private func refusal(of link: UnlinkCommand) throws(StoreError) -> Outcome? {
        if try refusal(ofMissing: [link.sourceID, link.targetID]) != nil { return .counted(0) }
        let relation = entry.options.relation ?? SuccessorChains.relation
        return try refusal(ofChanging: LinkKey(sourceID: link.sourceID, targetID: link.targetID, relation: relation))
    }

    private func refusal(of invalidation: InvalidateCommand) throws(StoreError) -> Outcome? {
        let key = invalidation.key
        return try refusal(ofMissing: [key.sourceID, key.targetID]) == nil ? refusal(ofChanging: key) : .notFound
    }

    private func refusal(ofMissing ids: [String]) throws(StoreError) -> Outcome? {
        for id in ids where try visibleMemory(id: id) == nil { return .refused(.memoryMissing, detail: id) }
        return nil
    }

    /// - Parameter namespace: That of a summary, which keeps the texts outdated that its sources have replaced there.
    private func evaluate(
        removing ids: [String], by agent: String, into namespace: String? = nil
    ) throws(StoreError) -> PolicyDecision {
        var all = PolicyDecision.allow
        for id in ids {
            guard let memory = try visibleMemory(id: id)?.memory else { continue }
            let stays = namespace.hasSameBytes(as: memory.namespace)
            all = try all.and(
                stays ? evaluate(bulkRemoving: memory, by: agent) : evaluate(forgetting: memory, by: agent))
        }
        return all
    }

    /// Evaluates an update as every action whose effect it has: a store, and possibly a promotion, a deletion or a
    /// move.
    /// - Returns: the decision, and the namespace in which the update waits if it is queued.
    func evaluate(
        _ update: UpdateCommand, of memory: Memory
    ) throws(StoreError) -> (decision: PolicyDecision, namespace: String) {
        var all = try evaluate(changing: memory).and(evaluate(successionBy: update, of: memory))
        let clearsExpiry = update.expiresAt?.isEmpty == true && memory.expiresAt != nil
        if clearsExpiry || promotes(update, memory) {
            all = try all.and(evaluate(effect: .promote, on: memory, by: callerName))
        }
        if let expiry = update.expiresAt, !expiry.isEmpty, memory.expiresAfter(expiry) {
            all = try all.and(evaluate(effect: .delete, on: memory, by: callerName))
        }
        let target = try storedSpelling(update.namespace ?? memory.namespace)
        guard !target.hasSameBytes(as: memory.namespace) else { return (all, memory.namespace) }
        all = try all.and(evaluateWithOwnerOverride(.delete, in: memory.namespace, target: memory))
        let there = try evaluate(.store, in: target, caller: callerName, target: nil)
            .and(evaluate(linksOf: memory.id, arrivingIn: target))
        return (all.and(there), there.needsApproval ? target : memory.namespace)
    }

    /// Evaluates a change to an existing memory. Under an owner-only write policy, the memory's own author may still
    /// change it.
    private func evaluate(changing memory: Memory) throws(StoreError) -> PolicyDecision {
        let writing =
            try Authorship.isSameAgent(memory.author, callerName)
            ? evaluate(effect: .store, on: memory, by: callerName)
            : evaluate(.store, in: memory.namespace, caller: callerName, target: nil)
        return try writing.and(evaluate(editing: memory, by: callerName))
    }

    private func refusal(of command: StandardCommand) throws(StoreError) -> Outcome? {
        if try repeatsUnownedPolicy(command) { return nil }
        let namespace = try storedSpelling(command.namespace)
        if let refusal = try evaluate(changingPolicyOf: namespace, by: callerName).refusal { return refusal }
        if let id = command.memoryID, let missing = try refusal(ofMissing: [id]) { return missing }
        let existing = try standard(of: namespace)
        let keepsMemory = command.memoryID.map { existing?.memoryID.hasSameBytes(as: $0) == true } ?? true
        let keepsParent = command.parent.map { existing?.parent.hasSameBytes(as: $0) == true } ?? true
        return keepsMemory && keepsParent ? nil : try evaluate(replacingStandardOf: namespace).refusal
    }

    /// Evaluates a change of the memories that a namespace's agents get as their instructions. For the subtrees around
    /// the namespace that is a write, even if those memories are stored elsewhere.
    func evaluate(replacingStandardOf namespace: String) throws(StoreError) -> PolicyDecision {
        for policy in try policies(over: namespace) where policy.isInherited {
            if try evaluateWithOwnerOverride(.store, under: policy, target: nil) == .allow { continue }
            return .deny(
                "governance: caller '\(callerName)' may not write freely under the policy of '\(policy.name)', and so "
                    + "may not choose or clear the standard of '\(namespace)'; ask an owner of that policy")
        }
        return .allow
    }

    /// Authorizes making a memory a namespace's standard (its instructions and policy). This makes the memory permanent
    /// and may change its policy, which other namespaces may also use.
    func refusal(ofMaking memory: Memory, standardBy command: StandardCommand) throws(StoreError) -> Outcome? {
        guard needsAuthorization, command.policy != nil || memory.tier != .long || memory.expiresAt != nil else {
            return nil
        }
        if try repeatsUnownedPolicy(command) { return nil }
        let isBound = try standard(of: command.namespace)?.memoryID.hasSameBytes(as: memory.id) ?? false
        guard isBound || memory.namespace.hasSameBytes(as: command.namespace) else {
            var all = try evaluate(changing: memory)
            for policy in try policies(over: memory.namespace) where meta.has(.historyFixes) && memory.expiresAt != nil
            {
                all = try all.and(evaluateWithOwnerOverride(.promote, under: policy, target: memory))
            }
            return all.refusal
        }
        var all = try evaluate(changingPoliciesIn: memory, by: callerName)
        // Setting a namespace's standard must not bypass a subtree's rule for promotions.
        for policy in try policies(over: memory.namespace) where policy.isInherited && memory.expiresAt != nil {
            all = try all.and(evaluateWithOwnerOverride(.promote, under: policy, target: memory))
        }
        return all.refusal
    }

    private func refusal(ofHiddenRequest id: String) throws(StoreError) -> Outcome? {
        var scope = VisibilityScope(namespaces: entry.auth.namespaces)
        if let position = entry.options.viewingNamespace { scope.viewingNamespace = try storedSpelling(position) }
        guard scope.isRestricted else { return nil }
        var parts = QueryParts()
        parts.require("pending.id = ?", .text(id))
        parts.requireVisible(from: scope, in: .pending)
        let statement = try database.statement("SELECT 1 FROM pending \(parts.whereClause)")
        defer { statement.reset() }
        try statement.bind(parts.arguments)
        return try statement.step() ? nil : .refused(.pendingMissing, detail: id)
    }
}
