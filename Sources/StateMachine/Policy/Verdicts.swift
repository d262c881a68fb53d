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

    /// Storing a title again can make its memory permanent or end it sooner, as an update can.
    func verdict(on store: StoreCommand, in namespace: String, by agent: String) throws(StoreError) -> Verdict {
        var all = try verdict(onStoring: store.title, in: namespace, by: agent, at: store.at)
        guard isGuarded, store.tier == .long || terms.setsLife(of: store.id), !MessageRow.isInbox(namespace),
            let held = try holder(namespace, store.title, at: store.at)
        else { return all }
        if store.tier == .long, held.tier != .long {
            all = try all.and(verdict(onEffect: .promote, on: held, by: agent))
        }
        if let end = try end(after: store, of: held), held.outlasts(end) {
            all = try all.and(verdict(onEffect: .delete, on: held, by: agent))
        }
        return all
    }

    /// Judges a request that has the effect of an action, and for which v0.6.3 asked no policy. Its clients go on under
    /// `owner`: the next run of the author counts as the author, and what nobody owns is for the nameless and for keepers.
    func verdict(onEffect action: ActionKind, on memory: Memory, by agent: String) throws(StoreError) -> Verdict {
        let usual = try verdict(action, in: memory.namespace, caller: agent, target: memory)
        // Being the owner makes up for no right that the key lacks.
        guard case .deny(let reason) = usual, objection(toWritingIn: memory.namespace) == nil else { return usual }
        if try policy(of: memory.namespace)?.policy.level(action) == .owner {
            let keepers = try keepers(of: memory.namespace)
            let owners = memory.author.map { [$0] } ?? keepers
            if owners.contains(where: { Authorship.isSame($0, agent) }) { return .allow }
            if memory.author == nil, !Authorship.isName(agent) { return .allow }
        }
        return .deny("\(reason), for memory \(memory.id) in '\(memory.namespace)'")
    }

    /// For forget, archive and consolidate.
    func verdict(onSweeping memory: Memory, by agent: String) throws(StoreError) -> Verdict {
        try verdict(onEffect: .delete, on: memory, by: agent).and(verdict(onPoliciesIn: memory, by: agent))
    }

    /// A title leads to a memory as an id does.
    func verdict(onReaching memory: Memory?, by agent: String) throws(StoreError) -> Verdict {
        guard let memory, try !sees(memory), !Authorship.isSame(memory.author, agent) else { return .allow }
        return .deny("the title belongs to a memory that is not visible from as_agent")
    }

    /// Whoever replaces what somebody else wrote deletes it.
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
        let isOthers = standing.author.map { !Authorship.isSame($0, asker) } ?? false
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
        if let target, try verdict(onEffect: action, on: target, by: asker) == .allow { return .allow }
        return try keepers(of: namespace).contains { Authorship.isSame($0, asker) } ? .allow : usual
    }

    /// Who set the policy, who wrote the memory that holds it, and the approver that it names.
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

    /// Nobody knows who set a policy before level 4, and their script has to be able to run again.
    func repeatsUnkeptPolicy(_ command: StandardCommand) throws(StoreError) -> Bool {
        let namespace = try spelled(command.namespace)
        guard let (policy, memory) = try policy(of: namespace), try isUnkept(namespace, memory),
            command.policy.hasSameBytes(as: policy.json.text), memory.id.hasSameBytes(as: command.memoryID ?? memory.id)
        else { return false }
        guard let parent = command.parent else { return true }
        return try standard(of: namespace)?.parent.hasSameBytes(as: parent) ?? false
    }

    /// A policy is changed by its keepers, or by somebody whom it refuses nothing.
    func verdict(onPolicyOf namespace: String, by agent: String) throws(StoreError) -> Verdict {
        guard let (_, standard) = try policy(of: namespace) else { return .allow }
        let keepers = try keepers(of: namespace)
        if keepers.contains(where: { Authorship.isSame($0, agent) }) { return .allow }
        // Clients of v0.6.3 set policies without a name, and have to be able to change what they set.
        let isUnkept = try isUnkept(namespace, standard)
        if isUnkept, !Authorship.isName(agent) { return .allow }
        for action in ActionKind.allCases where try verdict(action, in: namespace, caller: agent, target: nil) != .allow
        {
            let hint =
                isUnkept
                ? "it has no keeper: clear it without a name, then set it with yours"
                : "its keepers: \(keepers.joined(separator: ", "))"
            return .deny("governance: caller '\(agent)' may not change the standard of '\(namespace)' (\(hint))")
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
