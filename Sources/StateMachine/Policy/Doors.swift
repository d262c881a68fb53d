/// Authorizes commands: checks key permissions, visibility and namespace policy before a command is applied.
///
/// The switch has no default case, so a new command cannot be added without deciding how it is authorized. Key checks
/// are in `Auth/KeyAuthorization.swift`, and policy rules in `PolicyEvaluation.swift`.
extension ApplyContext {
    /// - Returns: the outcome with which the command is refused, or nil if it is authorized.
    func refusal(atDoorOf command: Command) throws(StoreError) -> Outcome? {
        guard isGuarded else { return nil }
        if let permit = admission.permit, let reason = try objection(of: permit, to: command) {
            return .denied(reason: reason)
        }
        switch command {
        case .update(let update):
            guard let memory = try visibleMemory(id: update.id)?.memory else { return .notFound }
            return try verdict(on: update, of: memory).refusal
        case .delete(let delete):
            guard let memory = try visibleMemory(id: delete.id)?.memory else { return .notFound }
            return try verdict(onRemoving: memory, by: asker).refusal
        case .archive(let archive): return try verdict(onRemoving: archive.ids, by: asker).refusal
        case .restore(let restore):
            guard let memory = try archivedRow(restore.id)?.memory, try sees(memory) else { return .notFound }
            if let refusal = try keepersVerdict(.store, in: memory.namespace, target: nil).refusal { return refusal }
            guard memory.attestedBy == nil else { return nil }
            return try objection(toUnsigned: memory, over: nil).map { .denied(reason: $0) }
        case .consolidate(let merge):
            if let missing = try refusal(ofMissing: merge.ids) { return missing }
            let storing = try verdict(.store, in: spelled(merge.namespace), caller: merge.agentID, target: nil)
            return try storing.and(verdict(onRemoving: merge.ids, by: merge.agentID)).refusal
        case .link(let link): return try refusal(ofMissing: [link.key.sourceID, link.key.targetID])
        case .signedLink(let signed): return try refusal(atDoorOf: .link(signed.link))
        case .unlink(let link): return try refusal(ofMissing: [link.sourceID, link.targetID]).map { _ in .counted(0) }
        case .invalidate(let invalidation):
            return try refusal(ofMissing: [invalidation.key.sourceID, invalidation.key.targetID]).map { _ in .notFound }
        case .registerEntity(let entity):
            let namespace = try spelled(entity.namespace)
            let held = try holder(namespace, entity.name, at: entity.at)
            return try verdict(onReaching: held, by: asker)
                .and(verdict(.store, in: namespace, caller: asker, target: nil)).refusal
        case .setStandard(let standard): return try refusal(of: standard)
        case .clearStandard(let clear): return try verdict(onPolicyOf: spelled(clear.namespace), by: asker).refusal
        case .decide(let decision): return try refusal(of: decision)
        // These commands evaluate the same policies themselves, because they work row by row or can be queued.
        case .store, .storeBatch, .governed, .forget, .purge, .mergeRows, .moveIn, .moveSigned: return nil
        // A peer has already authorized the items that it pushes, and `importRows` is no longer proposed at this level.
        case .push, .importRows: return nil
        // These commands do not access a memory that the caller chooses.
        case .touch, .collect, .setRegister, .registerAgent, .subscribe, .unsubscribe, .settle, .setVectors, .notePeers,
            .askTime, .tellTime, .migrateRows, .key, .signer, .setPassages, .useModel, .modelStep:
            return nil
        }
    }

    private func refusal(ofMissing ids: [String]) throws(StoreError) -> Outcome? {
        for id in ids where try visibleMemory(id: id) == nil { return .refused(.memoryMissing, detail: id) }
        return nil
    }

    private func verdict(onRemoving ids: [String], by agent: String) throws(StoreError) -> Verdict {
        var all = Verdict.allow
        for id in ids {
            guard let memory = try visibleMemory(id: id)?.memory else { continue }
            all = try all.and(verdict(onSweeping: memory, by: agent))
        }
        return all
    }

    /// Evaluates an update as every action whose effect it has: a store, and possibly a promotion, a deletion or a
    /// move.
    private func verdict(on update: UpdateCommand, of memory: Memory) throws(StoreError) -> Verdict {
        var all = try verdict(onChanging: memory)
        let clearsExpiry = update.expiresAt?.isEmpty == true && memory.expiresAt != nil
        if clearsExpiry || (update.tier == .long && memory.tier != .long) {
            all = try all.and(verdict(onEffect: .promote, on: memory, by: asker))
        }
        if let expiry = update.expiresAt, !expiry.isEmpty, memory.outlasts(expiry) {
            all = try all.and(verdict(onEffect: .delete, on: memory, by: asker))
        }
        let target = try spelled(update.namespace ?? memory.namespace)
        guard !target.hasSameBytes(as: memory.namespace) else { return all }
        all = try all.and(keepersVerdict(.delete, in: memory.namespace, target: memory))
        return try all.and(verdict(.store, in: target, caller: asker, target: nil))
    }

    /// Evaluates a change to an existing memory. Under an owner-only write policy, the memory's own author may still
    /// change it.
    private func verdict(onChanging memory: Memory) throws(StoreError) -> Verdict {
        let writing =
            try Authorship.isSame(memory.author, asker)
            ? verdict(onEffect: .store, on: memory, by: asker)
            : verdict(.store, in: memory.namespace, caller: asker, target: nil)
        return try writing.and(verdict(onOverwriting: memory, by: asker))
    }

    private func refusal(of command: StandardCommand) throws(StoreError) -> Outcome? {
        if try repeatsUnkeptPolicy(command) { return nil }
        let namespace = try spelled(command.namespace)
        if let refusal = try verdict(onPolicyOf: namespace, by: asker).refusal { return refusal }
        if let id = command.memoryID, let missing = try refusal(ofMissing: [id]) { return missing }
        return nil
    }

    /// Authorizes making a memory a standard. This makes it permanent and may change its policy, which other namespaces
    /// may also use.
    func refusal(ofMaking memory: Memory, standardBy command: StandardCommand) throws(StoreError) -> Outcome? {
        guard isGuarded, command.policy != nil || memory.tier != .long || memory.expiresAt != nil else { return nil }
        if try repeatsUnkeptPolicy(command) { return nil }
        let isBound = try standard(of: command.namespace)?.memoryID.hasSameBytes(as: memory.id) ?? false
        guard isBound || memory.namespace.hasSameBytes(as: command.namespace) else {
            return try verdict(onChanging: memory).refusal
        }
        return try verdict(onPoliciesIn: memory, by: asker).refusal
    }

    private func refusal(of decision: DecideCommand) throws(StoreError) -> Outcome? {
        var scope = Sight(namespaces: admission.namespaces)
        if let position = terms.position { scope.position = try spelled(position) }
        guard scope.isNarrow else { return nil }
        var parts = QueryParts()
        parts.require("pending.id = ?", .text(decision.pendingID))
        parts.requireVisible(from: scope, in: .pending)
        let statement = try database.statement("SELECT 1 FROM pending \(parts.whereClause)")
        defer { statement.reset() }
        try statement.bind(parts.arguments)
        return try statement.step() ? nil : .refused(.pendingMissing, detail: decision.pendingID)
    }
}
