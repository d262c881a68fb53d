/// Policy evaluation. A request is evaluated by its effect on a memory, regardless of the API route that it used.
extension Verdict {
    /// Returns the stricter of two decisions.
    func and(_ other: Verdict) -> Verdict {
        if case .deny = self { return self }
        return other == .allow ? self : other
    }

    /// The denial reason for a request that cannot be queued for approval, or nil if it is allowed.
    var objection: String? {
        switch self {
        case .allow: nil
        case .deny(let reason): reason
        case .queue: "governance: this needs approval, and only a single store, delete or promote can wait for it"
        }
    }

    var refusal: Outcome? { objection.map { .denied(reason: $0) } }
}

extension ApplyContext {
    /// Whether any standard, viewing namespace or key could restrict the command. If not, authorization costs no query.
    var isGuarded: Bool { meta.hasRules && (standardsCount > 0 || terms.position != nil || admission.permit != nil) }
    var asker: String { caller ?? "" }

    func verdict(
        onStoring title: String, in namespace: String, by agent: String, at: String
    ) throws(StoreError) -> Verdict {
        let writing = try verdict(.store, in: namespace, caller: agent, target: nil)
        guard isGuarded, standardsCount > 0 || terms.position != nil, !MessageRow.isInbox(namespace),
            let held = try holder(namespace, title, at: at)
        else {
            return writing
        }
        return try writing.and(verdict(onReaching: held, by: agent)).and(verdict(onOverwriting: held, by: agent))
    }

    /// Evaluates a store. Storing over an existing title can make that memory permanent or shorten its TTL, so it is
    /// also checked as a promotion or deletion.
    func verdict(on store: StoreCommand, in namespace: String, by agent: String) throws(StoreError) -> Verdict {
        var all = try verdict(onStoring: store.title, in: namespace, by: agent, at: store.at)
        guard isGuarded, store.tier == .long || terms.setsLife(of: store.id), !MessageRow.isInbox(namespace),
            let held = try holder(namespace, store.title, at: store.at)
        else { return all }
        if store.tier == .long, held.tier != .long {
            all = try all.and(verdict(onEffect: .promote, on: held, by: agent))
        }
        if let expiry = try end(after: store, of: held), held.outlasts(expiry) {
            all = try all.and(verdict(onEffect: .delete, on: held, by: agent))
        }
        return all
    }

    /// Evaluates a request that has the effect of `action`, but that v0.6.3 did not check against the policy.
    ///
    /// To keep v0.6.3 clients working, the `owner` level is relaxed: a later run of the author's client counts as the
    /// author, and a memory without an author is open to anonymous callers and to the policy's owners.
    func verdict(onEffect action: ActionKind, on memory: Memory, by agent: String) throws(StoreError) -> Verdict {
        let decision = try verdict(action, in: memory.namespace, caller: agent, target: memory)
        // Ownership does not substitute for a permission that the key lacks.
        guard case .deny(let reason) = decision, objection(toWritingIn: memory.namespace) == nil else {
            return decision
        }
        if try policy(of: memory.namespace)?.policy.level(action) == .owner {
            let ownersOfPolicy = try keepers(of: memory.namespace)
            let owners = memory.author.map { [$0] } ?? ownersOfPolicy
            if owners.contains(where: { Authorship.isSame($0, agent) }) { return .allow }
            if memory.author == nil, !Authorship.isName(agent) { return .allow }
        }
        return .deny("\(reason), for memory \(memory.id) in '\(memory.namespace)'")
    }

    /// Evaluates the removal of a memory by a forget, archive or consolidate.
    func verdict(onSweeping memory: Memory, by agent: String) throws(StoreError) -> Verdict {
        try verdict(onEffect: .delete, on: memory, by: agent).and(verdict(onPoliciesIn: memory, by: agent))
    }

    /// Denies access by title to a memory that the caller cannot see and did not write, just as access by id is denied.
    func verdict(onReaching memory: Memory?, by agent: String) throws(StoreError) -> Verdict {
        guard let memory, try !sees(memory), !Authorship.isSame(memory.author, agent) else { return .allow }
        return .deny("the title belongs to a memory that is not visible from as_agent")
    }

    /// Evaluates an overwrite. Overwriting another agent's memory counts as deleting it.
    func verdict(onOverwriting memory: Memory, by agent: String) throws(StoreError) -> Verdict {
        guard let author = memory.author, !Authorship.isSame(author, agent) else {
            return try verdict(onPoliciesIn: memory, by: agent)
        }
        return try verdict(onRemoving: memory, by: agent)
    }

    func verdict(onRemoving memory: Memory, by agent: String) throws(StoreError) -> Verdict {
        try verdict(.delete, in: memory.namespace, caller: agent, target: memory)
            .and(verdict(onPoliciesIn: memory, by: agent))
    }

    /// Evaluates a promotion. A clone counts as a promotion in the source namespace and as a store in the target
    /// namespace.
    /// - Returns: the decision, and the namespace whose approver decides if the action is queued.
    func verdict(
        on promotion: PromoteCommand, of memory: Memory, by agent: String
    ) throws(StoreError) -> (Verdict, namespace: String) {
        let own = try verdict(.promote, in: memory.namespace, caller: agent, target: memory)
        guard meta.hasRules, let target = promotion.toNamespace,
            NamespacePath.ancestors(memory.namespace).dropFirst().contains(where: { $0.hasSameBytes(as: target) })
        else { return (own, memory.namespace) }
        let there = try verdict(onStoring: memory.title, in: target, by: agent, at: promotion.at)
        if own == .queue, there == .queue,
            try policy(of: target)?.policy.approver != policy(of: memory.namespace)?.policy.approver
        {
            return (.deny("governance: the two namespaces have different approvers; store the copy by itself"), target)
        }
        return (own.and(there), there == .queue ? target : memory.namespace)
    }

    /// - Parameter existing: the memory that the imported row would replace.
    func objection(toImporting memory: Memory, over existing: Memory?) throws(StoreError) -> String? {
        guard isGuarded else { return nil }
        if let reason = try objection(toUnsigned: memory, over: existing) { return reason }
        var all = try keepersVerdict(.store, in: memory.namespace, target: nil)
        guard let existing else { return all.objection }
        all = try all.and(verdict(onReaching: existing, by: asker)).and(verdict(onPoliciesIn: existing, by: asker))
        let isOthers = existing.author.map { !Authorship.isSame($0, asker) } ?? false
        if isOthers || !existing.namespace.hasSameBytes(as: memory.namespace) {
            all = try all.and(keepersVerdict(.delete, in: existing.namespace, target: existing))
        }
        return all.objection
    }

    // MARK: Who may change a policy

    /// Evaluates an action that cannot be queued for approval: a restore, purge, import or move to another namespace.
    /// Some policies would make these impossible, so the policy's owners, who could lift it anyway, may always perform
    /// them.
    func keepersVerdict(_ action: ActionKind, in namespace: String, target: Memory?) throws(StoreError) -> Verdict {
        let decision = try verdict(action, in: namespace, caller: asker, target: target)
        guard decision != .allow, objection(toWritingIn: namespace) == nil else { return decision }
        if let target, try verdict(onEffect: action, on: target, by: asker) == .allow { return .allow }
        return try keepers(of: namespace).contains { Authorship.isSame($0, asker) } ? .allow : decision
    }

    /// Returns the owners of a policy: the agent that set it, the author of the memory that holds it, and the approver
    /// that it names.
    private func keepers(of namespace: String) throws(StoreError) -> [String] {
        guard let (policy, standard) = try policy(of: namespace) else { return [] }
        var names = [try steward(of: namespace), standard.author].compactMap { $0 }
        if case .agent(let approver) = policy.approver, !approver.isEmpty { names.append(approver) }
        return names.reduce(into: []) { all, name in
            if !all.contains(where: { $0.hasSameBytes(as: name) }) { all.append(name) }
        }
    }

    func steward(of namespace: String) throws(StoreError) -> String? {
        try row("SELECT agent_id FROM stewards WHERE namespace = ?1", [.text(namespace)]) { $0.text(0) }
    }

    private func isUnkept(_ namespace: String, _ standard: Memory) throws(StoreError) -> Bool {
        try steward(of: namespace) == nil && standard.author?.hasSameBytes(as: StandardRow.owner) ?? true
    }

    /// Whether the command only repeats an existing policy that has no owner. The setter of a policy from before
    /// feature level 4 is unknown, and their setup script must be able to run again.
    func repeatsUnkeptPolicy(_ command: StandardCommand) throws(StoreError) -> Bool {
        let namespace = try spelled(command.namespace)
        guard let (policy, memory) = try policy(of: namespace), try isUnkept(namespace, memory),
            command.policy.hasSameBytes(as: policy.json.text), memory.id.hasSameBytes(as: command.memoryID ?? memory.id)
        else { return false }
        guard let parent = command.parent else { return true }
        return try standard(of: namespace)?.parent.hasSameBytes(as: parent) ?? false
    }

    /// Evaluates a change to a namespace's policy. It is allowed for the policy's owners, and for any agent that the
    /// policy allows every action.
    func verdict(onPolicyOf namespace: String, by agent: String) throws(StoreError) -> Verdict {
        guard let (_, standard) = try policy(of: namespace) else { return .allow }
        let owners = try keepers(of: namespace)
        if owners.contains(where: { Authorship.isSame($0, agent) }) { return .allow }
        // Clients of v0.6.3 set policies anonymously, and must be able to change them again.
        let isUnowned = try isUnkept(namespace, standard)
        if isUnowned, !Authorship.isName(agent) { return .allow }
        for action in ActionKind.allCases where try verdict(action, in: namespace, caller: agent, target: nil) != .allow
        {
            let hint =
                isUnowned
                ? "it has no keeper: clear it without a name, then set it with yours"
                : "its keepers: \(owners.joined(separator: ", "))"
            return .deny("governance: caller '\(agent)' may not change the standard of '\(namespace)' (\(hint))")
        }
        return .allow
    }

    /// Evaluates changing or removing a memory as a policy change in every namespace that uses it as its standard.
    func verdict(onPoliciesIn memory: Memory, by agent: String) throws(StoreError) -> Verdict {
        guard meta.hasRules, standardsCount > 0 else { return .allow }
        let namespaces = try rows(
            "SELECT namespace FROM standards WHERE standard_id = ?1 ORDER BY namespace", [.text(memory.id)]
        ) { $0.text(0) }
        var all = Verdict.allow
        if let permit = admission.permit, !namespaces.allSatisfy({ permit.may(.admin, in: $0) }) {
            return .deny(Permit.objectionPrefix + "it has no right 'admin' where this memory is the standard")
        }
        for namespace in namespaces { all = try all.and(verdict(onPolicyOf: namespace, by: agent)) }
        return all
    }
}
