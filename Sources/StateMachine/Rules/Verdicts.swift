/// The one rule of policy: a request is judged by what it does to a memory, whichever route it came by.

extension Verdict {
    /// The stricter of two.
    func and(_ other: Verdict) -> Verdict {
        if case .deny = self { return self }
        return other == .allow ? self : other
    }

    /// Why a request that cannot wait for approval is denied.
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
    /// Without any standard, position or key there is nothing to ask, and a write pays no query for the rules.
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

    /// A title leads to a memory as an id does.
    func verdict(onReaching memory: Memory?, by agent: String) throws(StoreError) -> Verdict {
        guard let memory, try !sees(memory), !memory.author.hasSameBytes(as: agent) else { return .allow }
        return .deny("the title belongs to a memory that is not visible from as_agent")
    }

    /// Whoever replaces what somebody else wrote deletes it.
    func verdict(onOverwriting memory: Memory, by agent: String) throws(StoreError) -> Verdict {
        guard let author = memory.author, !author.hasSameBytes(as: agent) else {
            return try verdict(onPoliciesIn: memory, by: agent)
        }
        return try verdict(onRemoving: memory, by: agent)
    }

    func verdict(onRemoving memory: Memory, by agent: String) throws(StoreError) -> Verdict {
        try verdict(.delete, in: memory.namespace, caller: agent, target: memory)
            .and(verdict(onPoliciesIn: memory, by: agent))
    }

    /// A copy is a promotion where the memory is, and a store where it goes.
    /// - Returns: also the namespace whose approver decides.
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

    /// - Parameter standing: what the row would replace.
    func objection(toImporting memory: Memory, over standing: Memory?) throws(StoreError) -> String? {
        guard isGuarded else { return nil }
        if let objection = try objection(toUnsigned: memory, over: standing) { return objection }
        var all = try keepersVerdict(.store, in: memory.namespace, target: nil)
        guard let standing else { return all.objection }
        all = try all.and(verdict(onReaching: standing, by: asker)).and(verdict(onPoliciesIn: standing, by: asker))
        let isOthers = standing.author.map { !$0.hasSameBytes(as: asker) } ?? false
        if isOthers || !standing.namespace.hasSameBytes(as: memory.namespace) {
            all = try all.and(keepersVerdict(.delete, in: standing.namespace, target: standing))
        }
        return all.objection
    }

    // MARK: Who may change a policy

    /// Restoring, purging, importing and moving out have no form that waits for approval. They would be impossible under
    /// some policies, so those who could lift the policy anyway may do them.
    func keepersVerdict(_ action: ActionKind, in namespace: String, target: Memory?) throws(StoreError) -> Verdict {
        let usual = try verdict(action, in: namespace, caller: asker, target: target)
        guard usual != .allow, objection(toWritingIn: namespace) == nil else { return usual }
        return try keepers(of: namespace).contains { $0.hasSameBytes(as: asker) } ? .allow : usual
    }

    /// Who set the policy, who wrote the memory that holds it, and the approver that it names.
    private func keepers(of namespace: String) throws(StoreError) -> [String] {
        guard let (policy, standard) = try policy(of: namespace) else { return [] }
        var names = [try steward(of: namespace), standard.author].compactMap { $0 }
        if case .agent(let approver) = policy.approver, !approver.isEmpty { names.append(approver) }
        return names
    }

    func steward(of namespace: String) throws(StoreError) -> String? {
        try row("SELECT agent_id FROM stewards WHERE namespace = ?1", [.text(namespace)]) { $0.text(0) }
    }

    /// A policy is changed by its keepers, or by somebody whom it refuses nothing.
    func verdict(onPolicyOf namespace: String, by agent: String) throws(StoreError) -> Verdict {
        guard let (_, standard) = try policy(of: namespace) else { return .allow }
        let keepers = try keepers(of: namespace)
        if keepers.contains(where: { $0.hasSameBytes(as: agent) }) { return .allow }
        // Clients of v0.6.3 set policies without a name, and have to be able to change what they set.
        if !Authorship.isName(agent), try steward(of: namespace) == nil,
            standard.author?.hasSameBytes(as: StandardRow.owner) ?? true
        {
            return .allow
        }
        for action in ActionKind.allCases where try verdict(action, in: namespace, caller: agent, target: nil) != .allow
        {
            let names = keepers.isEmpty ? "" : " (its keepers: \(keepers.joined(separator: ", ")))"
            return .deny("governance: caller '\(agent)' may not change the standard of '\(namespace)'\(names)")
        }
        return .allow
    }

    /// Changing or removing the memory of a standard changes every namespace that stands under it.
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
