// Finds the policies that hold in a namespace: its own, and from feature level 9 on those of the subtrees around it.
//
// A subtree's policy is the standard of the name `team/**` or `**`. Finding it takes one lookup for each segment of the
// namespace, however many policies exist. From feature level 12 on, a `SubtreeRule` can hold a policy too.

/// A policy together with what defines it.
public struct BoundPolicy: Sendable {
    enum Source {
        /// The memory, assigned to a namespace or subtree, whose metadata holds the policy.
        case standard(Memory)
        case rule(author: String?)
    }

    /// The namespace or subtree for which the policy was set.
    public var name: String
    public var rules: GovernancePolicy
    var source: Source
    /// Whether the policy was found through a subtree, and not under the namespace's own name.
    var isInherited = false

    /// - Returns: nil if the standard holds no valid policy.
    package init?(name: String, standard: Memory?) {
        guard let standard, let value = standard.metadataObject[MetadataKey.governance] else { return nil }
        // A standard can have any metadata, which need not be a policy.
        do throws(GovernancePolicy.ParseError) { rules = try GovernancePolicy(value) } catch { return nil }
        self.name = name
        source = .standard(standard)
    }

    package init?(_ rule: SubtreeRule) {
        guard let policy = rule.policy else { return nil }
        name = rule.pattern
        rules = policy
        source = .rule(author: rule.author)
        isInherited = true
    }

    var standard: Memory? { if case .standard(let memory) = source { memory } else { nil } }

    /// The agent that `owner` means for a memory that does not exist yet.
    package var owner: String? {
        switch source {
        case .standard(let memory): MetadataFields(metadata: memory.metadata).agentID
        case .rule(let author): author
        }
    }
}

extension ApplyContext {
    /// If false, no namespace has a policy.
    var hasPolicies: Bool { standardsCount > 0 || subtreeRules.count > 0 }

    /// Returns the policy that was set under exactly this name.
    func policy(of name: String) throws(StoreError) -> BoundPolicy? {
        guard standardsCount > 0, let id = try standard(of: name)?.memoryID else { return nil }
        var policy = BoundPolicy(name: name, standard: try memory(id: id)?.memory)
        // Feature levels below 5 ignored this field, and their entries must replay to the same rows.
        if !meta.has(.accessKeys) { policy?.rules.requiresSignature = false }
        return policy
    }

    /// Returns the names under which a policy for the namespace can be set, beginning with its own.
    func policyNames(over namespace: String) -> [String] {
        guard meta.has(.history), mayHaveSubtreePolicies else { return [namespace] }
        return [namespace] + NamespacePath.subtrees(around: namespace)
    }

    func policies(over namespace: String) throws(StoreError) -> [BoundPolicy] {
        let ruled = subtreeRules.over(namespace).compactMap(BoundPolicy.init)
        guard standardsCount > 0 else { return ruled }
        var found: [BoundPolicy] = []
        for (position, name) in policyNames(over: namespace).enumerated() {
            guard var policy = try policy(of: name) else { continue }
            policy.isInherited = position > 0
            found.append(policy)
        }
        return found + ruled
    }
}
