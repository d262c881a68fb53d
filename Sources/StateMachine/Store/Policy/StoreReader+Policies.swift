// Reads policies, subtree rules and the registrations of agents.

extension StoreReader {
    /// Returns the policies of the subtrees around a namespace, innermost first: those of standards, then those of
    /// rules. A key that may read the namespace sees them all, because they apply to its work.
    public func subtreePolicies(over namespace: String) throws(StoreError) -> [BoundPolicy] {
        guard canRead(namespace) else { return [] }
        var found: [BoundPolicy] = []
        for name in NamespacePath.subtrees(around: storedSpelling(namespace)) {
            // A standard binds only the namespaces of its own shard.
            guard fleet?.map.owner(of: name) == fleet?.map.owner(of: namespace),
                let policy = BoundPolicy(name: name, standard: try binding(of: name)?.memory)
            else { continue }
            found.append(policy)
        }
        for prefix in SubtreeRule.prefixes(around: namespace) {
            let body = try database.row("SELECT body FROM subtree_rules WHERE prefix = ?1", [.text(prefix)]) {
                $0.blob(0)
            }
            if let body, let policy = BoundPolicy(try SubtreeRule(stored: body)) { found.append(policy) }
        }
        return found
    }

    public func subtreeRules() throws(StoreError) -> SubtreeRules { try SubtreeRules(database) }

    /// Whether apply would find the agent registered in this state.
    public func isRegistered(_ agent: String) throws(StoreError) -> Bool {
        try database.row(
            "SELECT 1 FROM memories WHERE namespace = ?1 AND title = ?2",
            [.text(AgentRow.namespace), .text(AgentRow.title(agent))]
        ) { _ in true } ?? false
    }
}
