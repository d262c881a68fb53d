// Finds the policies that hold in a namespace: its own, and from feature level 9 on those of the subtrees around it.
//
// A subtree's policy is the standard of the name `team/**` or `**`. Finding it takes one lookup for each segment of the
// namespace, however many policies exist.

/// A policy together with its standard: the memory, assigned to a namespace or subtree, whose metadata defines it.
public struct BoundPolicy: Sendable {
    /// The namespace or subtree for which the policy was set.
    public var name: String
    public var rules: GovernancePolicy
    var standard: Memory
    /// Whether the policy was found through a subtree, and not under the namespace's own name.
    var isInherited = false

    /// - Returns: nil if the standard holds no valid policy.
    init?(name: String, standard: Memory?) {
        guard let standard, let value = standard.metadataObject["governance"] else { return nil }
        do throws(GovernancePolicy.ParseError) { rules = try GovernancePolicy(value) } catch { return nil }
        self.name = name
        self.standard = standard
    }
}

extension ApplyContext {
    /// Returns the policy that was set under exactly this name.
    func policy(of name: String) throws(StoreError) -> BoundPolicy? {
        guard standardsCount > 0, let id = try standard(of: name)?.memoryID else { return nil }
        var policy = BoundPolicy(name: name, standard: try memory(id: id)?.memory)
        // Feature levels below 5 ignored this field, and their entries must replay to the same rows.
        if !meta.hasKeys { policy?.rules.requiresSignature = false }
        return policy
    }

    /// Returns the names under which a policy for the namespace can be set, beginning with its own.
    func policyNames(over namespace: String) -> [String] {
        guard meta.hasLevel9Rules, mayHaveSubtreePolicies else { return [namespace] }
        return [namespace] + NamespacePath.subtrees(around: namespace)
    }

    func policies(over namespace: String) throws(StoreError) -> [BoundPolicy] {
        guard standardsCount > 0 else { return [] }
        var found: [BoundPolicy] = []
        for (position, name) in policyNames(over: namespace).enumerated() {
            guard var policy = try policy(of: name) else { continue }
            policy.isInherited = position > 0
            found.append(policy)
        }
        return found
    }
}

extension StoreReader {
    /// Returns the policies of the subtrees around a namespace, innermost first. A key that may read the namespace sees
    /// them all, because they apply to its work.
    public func subtreePolicies(over namespace: String) throws(StoreError) -> [BoundPolicy] {
        guard database.hasLevel9Tables, canRead(namespace) else { return [] }
        var found: [BoundPolicy] = []
        for name in NamespacePath.subtrees(around: storedSpelling(namespace)) {
            guard let id = try standardRow(name)?.memoryID,
                let policy = BoundPolicy(name: name, standard: try memory(id: id))
            else { continue }
            found.append(policy)
        }
        return found
    }
}
