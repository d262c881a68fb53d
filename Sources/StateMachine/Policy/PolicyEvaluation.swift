// Policy evaluation. A request is evaluated by its effect on a memory, regardless of the API route that it used.
//
// A policy is stored in the metadata of a "standard", a memory that is bound to a namespace or subtree. Each policy over
// a namespace is evaluated by itself, and the strictest decision wins.

/// The result of evaluating policies: allow, deny with a reason, or queue until all the approvers have agreed.
package enum PolicyDecision: Hashable {
    case allow
    case deny(String)
    case queue([GovernancePolicy.Approver])

    /// Returns the stricter of two decisions.
    func and(_ other: PolicyDecision) -> PolicyDecision {
        switch (self, other) {
        case (.queue(let first), .queue(let second)): .queue(first + second)
        case (.deny, _), (_, .allow): self
        default: other
        }
    }

    package var needsApproval: Bool { if case .queue = self { true } else { false } }

    /// The denial reason for a request that cannot be queued for approval, or nil if it is allowed.
    var denialReason: String? {
        switch self {
        case .allow: nil
        case .deny(let reason): reason
        case .queue: "governance: this needs approval, and only a single store, delete or promote can wait for it"
        }
    }

    var refusal: Outcome? { denialReason.map { .denied(reason: $0) } }
}

extension ApplyContext {
    /// Whether any standard, viewing namespace or key could restrict the command. If not, authorization costs no query.
    var needsAuthorization: Bool {
        meta.has(.policyEnforcement)
            && (hasPolicies || entry.options.viewingNamespace != nil || entry.auth.permit != nil)
    }
    var callerName: String { entry.caller ?? "" }

    /// Checks the key's write permission, and combines the decisions of all policies over the namespace. Without a
    /// valid policy, everything is allowed.
    private func strictest(
        in namespace: String, _ decide: (BoundPolicy) throws(StoreError) -> PolicyDecision
    ) throws(StoreError) -> PolicyDecision {
        if let reason = denialReason(forWritingIn: namespace) { return .deny(reason) }
        var all = PolicyDecision.allow
        var ruled = PolicyDecision.allow
        for policy in try policies(over: namespace) {
            let decision = try decide(policy)
            if entry.auth.isUndoing, try mayUndo(despite: decision, of: policy) { continue }
            if case .rule = policy.source { ruled = ruled.and(decision) } else { all = all.and(decision) }
        }
        // A subtree rule's approver decides in place of those of standards, unless the rule lets anyone approve.
        if all.needsApproval, case .queue(let approvers) = ruled, approvers.contains(where: { $0 != .human }) {
            return withoutCaller(ruled)
        }
        return withoutCaller(all.and(ruled))
    }

    /// Nobody can approve her own request, so a write of a named approver waits only for the others.
    private func withoutCaller(_ decision: PolicyDecision) -> PolicyDecision {
        guard intends(.followsV2), case .queue(let approvers) = decision else { return decision }
        let others = approvers.filter { approver in
            if case .agent(let name) = approver { name.isEmpty || !name.hasSameBytes(as: callerName) } else { true }
        }
        return others.isEmpty ? .allow : .queue(others)
    }

    func evaluate(
        _ action: ActionKind, in namespace: String, caller: String, target: Memory?
    ) throws(StoreError) -> PolicyDecision {
        try strictest(in: namespace) { (policy) throws(StoreError) in
            try evaluate(action, under: policy, caller: caller, target: target)
        }
    }

    private func evaluate(
        _ action: ActionKind, under policy: BoundPolicy, caller: String, target: Memory?
    ) throws(StoreError) -> PolicyDecision {
        func denial(_ reason: String) -> PolicyDecision {
            .deny("governance: " + reason + (policy.isInherited ? ", under the policy of '\(policy.name)'" : ""))
        }
        switch policy.rules.level(action) {
        case .any:
            return .allow
        case .registered:
            return try isRegistered(caller) ? .allow : denial("caller '\(caller)' is not a registered agent")
        case .owner:
            guard let owner = target.map({ MetadataFields(metadata: $0.metadata).agentID }) ?? policy.owner else {
                return denial("owner-level action has no resolvable owner")
            }
            return owner.hasSameBytes(as: caller) ? .allow : denial("caller '\(caller)' is not the owner ('\(owner)')")
        case .approve:
            return .queue([policy.rules.approver])
        }
    }

    func evaluate(
        storing title: String, in namespace: String, by agent: String, at: String
    ) throws(StoreError) -> PolicyDecision {
        let writing = try evaluate(.store, in: namespace, caller: agent, target: nil)
        guard needsAuthorization, hasPolicies || entry.options.viewingNamespace != nil, !MessageRow.isInbox(namespace),
            let held = try titleHolder(namespace, title, at: at)
        else {
            return writing
        }
        let replacing =
            try intends(.setsFields) ? evaluate(editing: held, by: agent) : evaluate(overwriting: held, by: agent)
        return try writing.and(evaluate(accessing: held, by: agent)).and(replacing)
    }

    /// Evaluates a store. Storing over an existing title can make that memory permanent or shorten its TTL, so it is
    /// also checked as a promotion or deletion.
    func evaluate(_ store: StoreCommand, in namespace: String, by agent: String) throws(StoreError) -> PolicyDecision {
        var all = try evaluate(storing: store.title, in: namespace, by: agent, at: store.at)
        if hasPolicies, let held = try titleHolder(namespace, store.title, at: store.at),
            let replaced = try replaced(byRewriting: held, at: store.at)
        {
            all = try all.and(evaluate(editing: replaced.memory, by: agent))
        }
        guard needsAuthorization,
            store.tier == .long || entry.options.hasExplicitExpiry(of: store.id) || intends(.setsFields),
            !MessageRow.isInbox(namespace),
            let held = try titleHolder(namespace, store.title, at: store.at)
        else { return all }
        if promotes(store, held) {
            all = try all.and(evaluate(effect: .promote, on: held, by: agent))
        }
        if let expiry = try expiryAfterStore(store, over: held), held.expiresAfter(expiry) {
            all = try all.and(evaluate(effect: .delete, on: held, by: agent))
        }
        return all
    }

    /// Evaluates a request that has the effect of `action`, but that ai-memory v0.6.3 did not check against the policy.
    ///
    /// To keep v0.6.3 clients working, the `owner` level is relaxed: another process of the author's client counts as
    /// the author, and a memory without an author is open to anonymous callers and to the policy's owners.
    func evaluate(effect action: ActionKind, on memory: Memory, by agent: String) throws(StoreError) -> PolicyDecision {
        try strictest(in: memory.namespace) { (policy) throws(StoreError) in
            try evaluate(effect: action, on: memory, by: agent, under: policy)
        }
    }

    private func evaluate(
        effect action: ActionKind, on memory: Memory, by agent: String, under policy: BoundPolicy
    ) throws(StoreError) -> PolicyDecision {
        let decision = try evaluate(action, under: policy, caller: agent, target: memory)
        guard case .deny(let reason) = decision else { return decision }
        if policy.rules.level(action) == .owner {
            let ownersOfPolicy = try owners(of: policy)
            let owners = memory.author.map { [$0] } ?? ownersOfPolicy
            if owners.contains(where: { Authorship.isSameAgent($0, agent) }) { return .allow }
            if memory.author == nil, !Authorship.isNamed(agent) { return .allow }
        }
        return .deny("\(reason), for memory \(memory.id) in '\(memory.namespace)'")
    }

    /// Evaluates the removal of a memory by a forget, archive or consolidate.
    func evaluate(bulkRemoving memory: Memory, by agent: String) throws(StoreError) -> PolicyDecision {
        try evaluate(effect: .delete, on: memory, by: agent).and(evaluate(changingPoliciesIn: memory, by: agent))
    }

    /// Denies access by title to a memory that the caller cannot see and did not write, just as access by id is denied.
    func evaluate(accessing memory: Memory?, by agent: String) throws(StoreError) -> PolicyDecision {
        guard let memory, try !canSee(memory), !Authorship.isSameAgent(memory.author, agent) else { return .allow }
        return .deny("the title belongs to a memory that is not visible from as_agent")
    }

    /// Evaluates an overwrite. Overwriting another agent's memory counts as deleting it.
    func evaluate(overwriting memory: Memory, by agent: String) throws(StoreError) -> PolicyDecision {
        guard let author = memory.author, !Authorship.isSameAgent(author, agent) else {
            return try evaluate(changingPoliciesIn: memory, by: agent)
        }
        return try evaluate(removing: memory, by: agent)
    }

    /// Like `evaluate(overwriting:by:)`, for an update. A policy that has every write approved also lets its approver
    /// decide on an edit of another agent's memory, although only the owner may delete it.
    func evaluate(editing memory: Memory, by agent: String) throws(StoreError) -> PolicyDecision {
        guard meta.has(.history), memory.author != nil, !Authorship.isSameAgent(memory.author, agent) else {
            return try evaluate(overwriting: memory, by: agent)
        }
        return try strictest(in: memory.namespace) { (policy) throws(StoreError) in
            let isReviewed = policy.rules.write == .approve && policy.rules.delete == .owner
            return try evaluate(isReviewed ? .store : .delete, under: policy, caller: agent, target: memory)
        }.and(evaluate(changingPoliciesIn: memory, by: agent))
    }

    func evaluate(removing memory: Memory, by agent: String) throws(StoreError) -> PolicyDecision {
        try evaluate(.delete, in: memory.namespace, caller: agent, target: memory)
            .and(evaluate(changingPoliciesIn: memory, by: agent))
    }

    /// Evaluates a promotion. A clone counts as a promotion in the source namespace and as a store in the target
    /// namespace.
    /// - Returns: the decision, and the namespace in which the action waits if it is queued.
    func evaluate(
        _ promotion: PromoteCommand, of memory: Memory, by agent: String
    ) throws(StoreError) -> (PolicyDecision, namespace: String) {
        var own = try evaluate(.promote, in: memory.namespace, caller: agent, target: memory)
        if meta.has(.promotingExpiredIsWrite), promotion.toNamespace == nil, try isExpired(memory, at: promotion.at) {
            own = try own.and(evaluate(.store, in: memory.namespace, caller: agent, target: memory))
        }
        guard meta.has(.policyEnforcement), let target = promotion.toNamespace,
            NamespacePath.ancestors(memory.namespace).dropFirst().contains(where: { $0.hasSameBytes(as: target) })
        else { return (own, memory.namespace) }
        let there = try evaluate(storing: memory.title, in: target, by: agent, at: promotion.at)
        if !meta.has(.history), own.needsApproval, there.needsApproval,
            try policy(of: target)?.rules.approver != policy(of: memory.namespace)?.rules.approver
        {
            return (.deny("governance: the two namespaces have different approvers; store the copy by itself"), target)
        }
        return (own.and(there), there.needsApproval ? target : memory.namespace)
    }

    /// - Parameter existing: the memory that the imported row would replace.
    func denialReason(forImporting memory: Memory, over existing: Memory?) throws(StoreError) -> String? {
        guard needsAuthorization else { return nil }
        if let reason = try denialReason(forUnsigned: memory, over: existing) { return reason }
        var all = try evaluateWithOwnerOverride(.store, in: memory.namespace, target: nil)
        if existing?.namespace.hasSameBytes(as: memory.namespace) != true {
            all = try all.and(evaluate(linksOf: memory.id, arrivingIn: memory.namespace))
        }
        guard let existing else { return all.denialReason }
        if meta.has(.historyFixes), let expiry = memory.expiresAt, existing.expiresAfter(expiry) {
            all = try all.and(evaluateWithOwnerOverride(.delete, in: existing.namespace, target: existing))
        }
        let promotes =
            (memory.tier == .long && existing.tier != .long) || (memory.expiresAt == nil && existing.expiresAt != nil)
        if meta.has(.historyFixes), promotes {
            all = try all.and(evaluateWithOwnerOverride(.promote, in: existing.namespace, target: existing))
        }
        all = try all.and(evaluate(accessing: existing, by: callerName)).and(
            evaluate(changingPoliciesIn: existing, by: callerName))
        let isOthers = existing.author.map { !Authorship.isSameAgent($0, callerName) } ?? false
        if isOthers || !existing.namespace.hasSameBytes(as: memory.namespace) {
            all = try all.and(evaluateWithOwnerOverride(.delete, in: existing.namespace, target: existing))
        }
        return all.denialReason
    }

    /// Evaluates the import of an archived memory or an alias. A restore or a lookup would present it as approved.
    func denialReason(forImportingInto namespace: String) throws(StoreError) -> String? {
        guard meta.has(.historyFixes), hasPolicies else { return nil }
        return try evaluateWithOwnerOverride(.store, in: storedSpelling(namespace), target: nil).denialReason
    }

    // MARK: Who may change a policy

    /// Evaluates a restore, purge, import or move to another namespace. Some policies would make these impossible, so
    /// a policy does not bind its own owners, who could lift it anyway.
    func evaluateWithOwnerOverride(
        _ action: ActionKind, in namespace: String, target: Memory?
    ) throws(StoreError) -> PolicyDecision {
        try strictest(in: namespace) { (policy) throws(StoreError) in
            try evaluateWithOwnerOverride(action, under: policy, target: target)
        }
    }

    func evaluateWithOwnerOverride(
        _ action: ActionKind, under policy: BoundPolicy, target: Memory?
    ) throws(StoreError) -> PolicyDecision {
        let decision = try evaluate(action, under: policy, caller: callerName, target: target)
        guard decision != .allow else { return decision }
        if let target, try evaluate(effect: action, on: target, by: callerName, under: policy) == .allow {
            return .allow
        }
        return try owners(of: policy).contains { Authorship.isSameAgent($0, callerName) } ? .allow : decision
    }

    /// A policy does not deny an undo to its owners. They still wait for approval, unless the caller is the named
    /// approver, who cannot approve their own request.
    private func mayUndo(despite decision: PolicyDecision, of policy: BoundPolicy) throws(StoreError) -> Bool {
        switch decision {
        case .allow: true
        case .deny: try owners(of: policy).contains { Authorship.isSameAgent($0, callerName) }
        case .queue:
            if case .agent(let name) = policy.rules.approver { name.hasSameBytes(as: callerName) } else { false }
        }
    }

    /// Returns the owners of a policy: the agent that set it, the author of the memory that holds it, and the approver
    /// that it names.
    private func owners(of policy: BoundPolicy) throws(StoreError) -> [String] {
        var names: [String]
        switch policy.source {
        case .standard(let memory): names = [try policySetter(of: policy.name), memory.author].compactMap { $0 }
        case .rule(let author): names = author.map { [$0] } ?? []
        }
        if case .agent(let approver) = policy.rules.approver, !approver.isEmpty { names.append(approver) }
        return names.reduce(into: []) { all, name in
            if !all.contains(where: { $0.hasSameBytes(as: name) }) { all.append(name) }
        }
    }

    package func policySetter(of namespace: String) throws(StoreError) -> String? {
        try row("SELECT agent_id FROM stewards WHERE namespace = ?1", [.text(namespace)]) { $0.text(0) }
    }

    private func isUnowned(_ policy: BoundPolicy) throws(StoreError) -> Bool {
        try policySetter(of: policy.name) == nil && policy.standard?.author?.hasSameBytes(as: StandardRow.owner) ?? true
    }

    /// Whether the command only repeats an existing policy that has no owner. Who set a policy before feature level 4
    /// is unknown, and the script that set it must be able to run again.
    func repeatsUnownedPolicy(_ command: StandardCommand) throws(StoreError) -> Bool {
        let namespace = try storedSpelling(command.namespace)
        guard let policy = try policy(of: namespace), try isUnowned(policy),
            command.policy.hasSameBytes(as: policy.rules.json.text),
            let id = policy.standard?.id, id.hasSameBytes(as: command.memoryID ?? id)
        else { return false }
        guard let parent = command.parent else { return true }
        return try standard(of: namespace)?.parent.hasSameBytes(as: parent) ?? false
    }

    /// Evaluates a change to a namespace's policy. It is allowed for the policy's owners, and for any agent that the
    /// policy allows every action.
    func evaluate(changingPolicyOf namespace: String, by agent: String) throws(StoreError) -> PolicyDecision {
        guard let policy = try policy(of: namespace) else { return .allow }
        let owners = try owners(of: policy)
        if owners.contains(where: { Authorship.isSameAgent($0, agent) }) { return .allow }
        // Clients of v0.6.3 set policies anonymously, and must be able to change them again.
        let isUnowned = try isUnowned(policy)
        if isUnowned, !Authorship.isNamed(agent) { return .allow }
        let mayWrite = denialReason(forWritingIn: namespace) == nil
        for action in ActionKind.allCases {
            if mayWrite, try evaluate(action, under: policy, caller: agent, target: nil) == .allow { continue }
            let hint =
                isUnowned
                ? "it has no keeper: clear it without a name, then set it with yours"
                : "its keepers: \(owners.joined(separator: ", "))"
            return .deny("governance: caller '\(agent)' may not change the standard of '\(namespace)' (\(hint))")
        }
        return .allow
    }

    /// Evaluates changing or removing a memory as a policy change in every namespace that uses it as its standard.
    func evaluate(changingPoliciesIn memory: Memory, by agent: String) throws(StoreError) -> PolicyDecision {
        guard meta.has(.policyEnforcement), standardsCount > 0 else { return .allow }
        let namespaces = try rows(
            "SELECT namespace FROM standards WHERE standard_id = ?1 ORDER BY namespace", [.text(memory.id)]
        ) { $0.text(0) }
        var all = PolicyDecision.allow
        if let permit = entry.auth.permit, !namespaces.allSatisfy({ permit.may(.admin, in: $0) }) {
            return .deny(Permit.denialPrefix + "it has no right 'admin' where this memory is the standard")
        }
        for namespace in namespaces { all = try all.and(evaluate(changingPolicyOf: namespace, by: agent)) }
        return all
    }
}
