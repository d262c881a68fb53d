/// Authorizes changes of `supersedes` links, from feature level 13 on. Such a link displaces its target in recall, so
/// adding or removing one needs what a correction of the target needs.
///
/// A link between two namespaces has no effect until a move joins its ends. The target's mover did not create the
/// link, so it is evaluated beforehand, as if the target were in the namespace of the source.
extension ApplyContext {
    func evaluate(superseding memory: Memory) throws(StoreError) -> PolicyDecision {
        try evaluate(.store, in: memory.namespace, caller: callerName, target: nil)
            .and(evaluate(editing: memory, by: callerName))
    }

    /// Authorizes adding, ending or removing a link between two live memories.
    func refusal(ofChanging key: LinkKey, isAdding: Bool = false) throws(StoreError) -> Outcome? {
        guard isGoverned(key), let source = try memory(id: key.sourceID)?.memory,
            var target = try memory(id: key.targetID)?.memory
        else { return nil }
        guard isAdding || source.namespace.hasSameBytes(as: target.namespace) else { return nil }
        target.namespace = source.namespace
        if !isAdding, try validity(of: key) == nil { return nil }
        let decision = try evaluate(superseding: target)
        guard decision.needsApproval else { return decision.refusal }
        return .denied(
            reason: "governance: changing what supersedes memory \(target.id) needs approval, which a link cannot wait "
                + "for; correct the current memory instead")
    }

    /// Evaluates the links that a memory brings into a namespace.
    func evaluate(linksOf id: String, arrivingIn namespace: String) throws(StoreError) -> PolicyDecision {
        guard meta.has(.historyFixes), hasPolicies else { return .allow }
        var all = PolicyDecision.allow
        var keys = try (links(of: id, in: .links) + links(of: id, in: .archivedLinks)).map(\.key)
        if isReverting { keys += try links(deletedWith: id) }
        for key in keys where isGoverned(key) && key.sourceID.hasSameBytes(as: id) {
            guard let target = try liveOrArchived(key.targetID) else { continue }
            let decision = try evaluateWithOwnerOverride(superseding: target, in: namespace)
            // The reason may name the target's author.
            if case .deny = decision, try !canSee(target) {
                return .deny("governance: the memory supersedes another, which the caller may not do in '\(namespace)'")
            }
            all = all.and(decision)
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
            case let source = try liveOrArchived(key.sourceID) ?? target,
            try canSee(source) || source.namespace.hasSameBytes(as: target.namespace),
            let reason = try evaluateWithOwnerOverride(superseding: target, in: source.namespace).denialReason
        else { return true }
        report.errors.add("link \(key.sourceID) -> \(key.targetID): \(reason)")
        return false
    }

    /// Imports and moves carry existing links along, so a policy does not bind its owners in them.
    private func evaluateWithOwnerOverride(
        superseding memory: Memory, in namespace: String
    ) throws(StoreError) -> PolicyDecision {
        var target = memory
        target.namespace = namespace
        let owning = try evaluateWithOwnerOverride(.store, in: target.namespace, target: nil)
            .and(evaluateWithOwnerOverride(.delete, in: target.namespace, target: target))
            .and(evaluate(changingPoliciesIn: target, by: callerName))
        return owning == .allow ? .allow : try evaluate(superseding: target)
    }

    private func isGoverned(_ key: LinkKey) -> Bool {
        meta.has(.historyFixes) && key.relation.hasSameBytes(as: SuccessorChains.relation)
    }

    func liveOrArchived(_ id: String) throws(StoreError) -> Memory? {
        if let live = try memory(id: id) { return live.memory }
        return try archivedRow(id)?.memory
    }
}
