// What keeps a subtree from moving: standards that it would divide, and ids that the target has already.
//
// Each problem is a sentence for the operator, with its remedy.

extension Database {
    /// A standard such as that of `team/**` binds only the namespaces of its own shard.
    package func problems(ofSubtreeStandardsOver move: LocalMove, under map: FleetMap) throws(StoreError) -> [String] {
        try rows("SELECT namespace FROM standards WHERE instr(namespace, '**') ORDER BY 1", []) { $0.text(0) }
            .filter { move.divides($0, under: map) }
            .map { "the standard of '\($0)' would cover two shards; replace it by a policy of `mneme subtrees set`" }
    }

    /// Names the subscriptions that will hear of only a part of their namespaces.
    package func warnings(of move: LocalMove, under map: FleetMap) throws(StoreError) -> [String] {
        try rows("SELECT id, namespace_filter FROM subscriptions ORDER BY number", []) {
            (id: $0.text(0), filter: $0.optionalText(1) ?? Grant.everywhere)
        }
        .filter { move.divides($0.filter, under: map) }
        .map { "subscription \($0.id) covers '\($0.filter)', but hears of one shard only; subscribe on the other too" }
    }
}

extension LocalMove {
    /// Whether a pattern such as `team/**` covers some of the moving namespaces, and others that the target does not get.
    func divides(_ pattern: String, under map: FleetMap) -> Bool {
        if pattern == Grant.everywhere { return true }
        guard pattern.hasSuffix("/**") else { return false }
        let outer = Subtree(prefix: ComposedText.of(String(pattern.dropLast(3))), buckets: nil)
        let overlaps = outer.contains(subtree.prefix) || subtree.contains(outer.prefix)
        return overlaps && map.owners(within: outer.prefix).count > 1
    }
}

extension ApplyContext {
    /// Returns why this shard cannot take an item beside its own rows, or nil if it can.
    func problem(ofTaking item: MovedItem) throws(StoreError) -> String? {
        let key = item.key
        func exists(_ sql: String) throws(StoreError) -> Bool { try row(sql, [.text(key.id)]) { _ in true } ?? false }
        func taken(_ noun: String, if sql: String) throws(StoreError) -> String? {
            let kinds = key.kind.isOfMemory ? "<= \(ItemKind.deleted.rawValue)" : "= \(key.kind.rawValue)"
            guard try exists(sql), try !exists("SELECT 1 FROM staged_items WHERE id = ?1 AND +kind \(kinds)") else {
                return nil
            }
            return "both shards have \(noun) \(key.id); erase or remove it on one of them"
        }
        switch key.kind {
        case .live, .archived, .deleted:
            return try taken(
                "a memory or history with the id",
                if: """
                    SELECT 1 FROM memories WHERE \(ApplyStatements.exactID) UNION ALL SELECT 1 FROM archive WHERE id = ?1
                    UNION ALL SELECT 1 FROM changes WHERE id = ?1 AND \(Change.isHistorySQL) AND length(before) > 0
                    """)
        case .request: return try taken("the request", if: "SELECT 1 FROM pending WHERE id = ?1")
        case .subscription:
            // This shard would end a subscription whose key it does not know.
            let tie = item.rows.first { $0.tableNumber == Table.keySubscriptions.number }
            if let tie, keys.permits[KeyID(number: tie.values[1].asInteger)] == nil {
                return "the target has not received the key of subscription \(key.id) from the root yet; try again"
            }
            if subscriptionsCount >= subscriptionsMax {
                return "the target has no room for more subscriptions; remove some"
            }
            return try taken("the subscription", if: "SELECT 1 FROM subscriptions WHERE id = ?1")
        case .lease:
            let isFull = try database.integer("SELECT count(*) FROM leases") >= LeaseClaim.limit.capacity
            return isFull ? "the target has no room for more leases; release some" : nil
        case .standard, .leaseRequests, .record, .recordByName, .outcome, .trace: return nil
        case .removedID, .unplacedRemovedID: return nil
        }
    }
}
