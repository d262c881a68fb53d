import JSON

/// Applies the items of a push independently of each other.
///
/// A push never fails as a whole: the status is 200 even if items were skipped.
struct PushReceiver {
    /// The result of applying a valid item.
    private enum Outcome {
        case done
        case nothingToDo
    }

    private let push: PushRequest
    private(set) var counters = PushCounters()

    init(_ push: PushRequest) { self.push = push }

    /// - Parameter receiverID: the id under which the sender's progress is recorded. It is a new anonymous id for
    ///   almost every push.
    mutating func apply(to store: inout PeerStore, receiverID: String) {
        var latest: String?
        for memory in push.memories {
            let counted = applyItem(\.applied, &store, { () throws(RuleError) in try Rules.memory(memory) }) {
                (store) throws(StoreError) in
                // A row that loses the merge also counts as applied.
                try store.merge(memory)
                return .done
            }
            if counted && memory.updatedAt.isBytewise(greaterThan: latest ?? "") { latest = memory.updatedAt }
        }
        applyIDs(push.deletions, \.deleted, &store) { (store, id) in store.remove(id) != nil }
        applyIDs(push.archives, \.archived, &store) { (store, id) in store.archive(id, reason: "sync_push") }
        applyIDs(push.restores, \.restored, &store) { (store, id) throws(StoreError) in try store.restore(id) }
        for link in push.links {
            let check = { () throws(RuleError) in
                try Rules.link(source: link.sourceID, target: link.targetID, relation: link.relation)
            }
            applyItem(\.linksApplied, &store, check) { (store) throws(StoreError) in
                _ = try store.link(link.sourceID, link.targetID, link.relation)
                return .done
            }
        }
        applyPendings(to: &store)
        applyStandards(to: &store)
        if let latest, !push.isDryRun {
            store.observe(agent: receiverID, peer: push.senderID, latest)
            store.commit()
        }
    }

    private mutating func applyPendings(to store: inout PeerStore) {
        for pending in push.pendings {
            applyItem(\.pendingsApplied, &store, { () throws(RuleError) in try Rules.id(pending.id) }) { store in
                // This overwrites every column, so a stale copy makes a decided action pending again.
                store.pendings[RowKey(pending.id)] = pending
                return .done
            }
        }
        for decision in push.decisions {
            let check = { () throws(RuleError) in try Rules.id(decision.id) }
            applyItem(\.decisionsApplied, &store, check) { store in
                guard let pending = store.decide(decision.id, approved: decision.approved, by: decision.decider) else {
                    return .nothingToDo
                }
                if decision.approved {
                    // The decision is kept and counted even if the approved action fails.
                    _ = try? store.execute(pending)
                }
                return .done
            }
        }
    }

    private mutating func applyStandards(to store: inout PeerStore) {
        for standard in push.standards {
            let check = { () throws(RuleError) in
                try Rules.namespace(standard.namespace)
                try Rules.id(standard.standardID)
            }
            applyItem(\.standardsApplied, &store, check) { (store) throws(StoreError) in
                _ = try store.setStandard(
                    namespace: standard.namespace, memoryID: standard.standardID, parent: standard.parentNamespace)
                return .done
            }
        }
        for namespace in push.clears {
            applyItem(\.standardsCleared, &store, { () throws(RuleError) in try Rules.namespace(namespace) }) { store in
                store.clearStandard(namespace: namespace) ? .done : .nothingToDo
            }
        }
    }

    // MARK: counting

    private mutating func applyIDs(
        _ ids: [String], _ counter: WritableKeyPath<PushCounters, Int>, _ store: inout PeerStore,
        _ work: (inout PeerStore, String) throws(StoreError) -> Bool
    ) {
        for id in ids {
            applyItem(counter, &store, { () throws(RuleError) in try Rules.id(id) }) { (store) throws(StoreError) in
                try work(&store, id) ? .done : .nothingToDo
            }
        }
    }

    /// Validates, applies and counts one item in its own transaction.
    /// - Returns: whether the item was valid.
    @discardableResult
    private mutating func applyItem(
        _ counter: WritableKeyPath<PushCounters, Int>, _ store: inout PeerStore, _ check: () throws(RuleError) -> Void,
        _ work: (inout PeerStore) throws(StoreError) -> Outcome
    ) -> Bool {
        do throws(RuleError) {
            try check()
        } catch {
            counters.skipped += 1
            return false
        }
        guard !push.isDryRun else {
            counters.noop += 1
            return true
        }
        do throws(StoreError) {
            switch try work(&store) {
            case .done: counters[keyPath: counter] += 1
            case .nothingToDo: counters.noop += 1
            }
        } catch {
            counters.skipped += 1
        }
        store.commit()
        return true
    }
}
