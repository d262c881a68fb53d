/// Authorizes changes of `supersedes` links, from feature level 13 on. Such a link displaces its target in recall, so
/// adding or removing one needs what a correction of the target needs.
extension ApplyContext {
    func evaluate(superseding memory: Memory) throws(StoreError) -> PolicyDecision {
        try evaluate(.store, in: memory.namespace, caller: callerName, target: nil)
            .and(evaluate(editing: memory, by: callerName))
    }

    /// Authorizes adding, ending or removing a link between two live memories.
    func refusal(ofChanging key: LinkKey, isAdding: Bool = false) throws(StoreError) -> Outcome? {
        guard isGoverned(key), let source = try memory(id: key.sourceID)?.memory,
            let target = try memory(id: key.targetID)?.memory, source.namespace.hasSameBytes(as: target.namespace)
        else { return nil }
        if !isAdding, try validity(of: key) == nil { return nil }
        let decision = try evaluate(superseding: target)
        guard decision.needsApproval else { return decision.refusal }
        return .denied(
            reason: "governance: changing what supersedes memory \(target.id) needs approval, which a link cannot wait "
                + "for; correct the current memory instead")
    }

    /// Evaluates the links that take effect when a memory arrives in a namespace. A link between two namespaces has no
    /// effect, so it was not evaluated when it was made.
    func evaluate(linksOf id: String, arrivingIn namespace: String) throws(StoreError) -> PolicyDecision {
        guard meta.has(.historyFixes), hasPolicies else { return .allow }
        var all = PolicyDecision.allow
        var keys = try (links(of: id, in: .links) + links(of: id, in: .archivedLinks)).map(\.key)
        if isReverting { keys += try links(deletedWith: id) }
        for key in keys where isGoverned(key) && key.sourceID.hasSameBytes(as: id) {
            guard let target = try liveOrArchived(key.targetID), target.namespace.hasSameBytes(as: namespace) else {
                continue
            }
            all = try all.and(evaluateWithOwnerOverride(superseding: target))
        }
        return all
    }

    /// Checks an imported link that the table lacks, and reports it if it is denied. Its source may not have arrived
    /// yet, and then counts as being in the target's namespace.
    func allows(imported sent: LinkKey, into table: Table, _ report: inout ImportReport) throws(StoreError) -> Bool {
        let key = LinkKey(
            sourceID: report.resolvedID(sent.sourceID), targetID: report.resolvedID(sent.targetID),
            relation: sent.relation)
        guard isGoverned(key), hasPolicies, try !has(table, key: key.values),
            let target = try liveOrArchived(key.targetID), try canSee(target),
            try liveOrArchived(key.sourceID)?.namespace.hasSameBytes(as: target.namespace) != false,
            let reason = try evaluateWithOwnerOverride(superseding: target).denialReason
        else { return true }
        report.errors.add("link \(key.sourceID) -> \(key.targetID): \(reason)")
        return false
    }

    /// Imports and moves carry existing links along, so a policy does not bind its owners in them.
    private func evaluateWithOwnerOverride(superseding target: Memory) throws(StoreError) -> PolicyDecision {
        let owning = try evaluateWithOwnerOverride(.store, in: target.namespace, target: nil)
            .and(evaluateWithOwnerOverride(.delete, in: target.namespace, target: target))
            .and(evaluate(changingPoliciesIn: target, by: callerName))
        return owning == .allow ? .allow : try evaluate(superseding: target)
    }

    private func isGoverned(_ key: LinkKey) -> Bool {
        meta.has(.historyFixes) && key.relation.hasSameBytes(as: SuccessorChains.relation)
    }

    private func liveOrArchived(_ id: String) throws(StoreError) -> Memory? {
        if let live = try memory(id: id) { return live.memory }
        return try archivedRow(id)?.memory
    }
}
