import JSON

/// Pending actions, their execution, and namespace standards.
///
/// A node that receives a decision does not verify who made it.
extension PeerStore {
    /// Approves or rejects an action that is still pending.
    /// - Returns: the decided row, or nil if nothing changed.
    mutating func decide(_ id: String, approved: Bool, by decider: String) -> PeerPending? {
        guard var pending = pendings[RowKey(id)], pending.status == "pending" else { return nil }
        pending.status = approved ? "approved" : "rejected"
        pending.decidedBy = decider
        pending.decidedAt = now
        pendings[RowKey(id)] = pending
        return pending
    }

    /// Executes an approved action. Every node that receives the approval does this itself, so an approved store gets a
    /// different id on each node.
    /// - Returns: the id of the affected memory.
    mutating func execute(_ pending: PeerPending) throws(StoreError) -> String? {
        switch pending.actionType {
        case "store":
            var memory: PeerMemory
            do throws(ShapeError) {
                memory = try PeerMemory(pending.payload, "payload")
            } catch {
                throw StoreError("\(error)")
            }
            memory.id = Identifier.random()
            memory.createdAt = now
            memory.updatedAt = memory.createdAt
            memory.accessCount = 0
            memory.lastAccessedAt = nil
            return try store(memory).id
        case "delete":
            guard let id = pending.memoryID else { throw StoreError("a deletion without memory_id") }
            remove(id)
            return id
        case "promote":
            guard let id = pending.memoryID else { throw StoreError("a promotion without memory_id") }
            guard let namespace = pending.payload["to_namespace"]?.stringValue else { return try promote(id).id }
            return try clone(id, into: namespace)
        default: throw StoreError("unknown action \(pending.actionType)")
        }
    }

    mutating func promote(_ id: String) throws(StoreError) -> PeerMemory {
        guard var memory = memory(id) else { throw StoreError("memory not found: \(id)") }
        memory.tier = .long
        memory.expiresAt = nil
        memory.updatedAt = now
        put(memory)
        return memory
    }

    private mutating func clone(_ id: String, into namespace: String) throws(StoreError) -> String {
        guard var copy = memory(id) else { throw StoreError("memory not found: \(id)") }
        guard copy.namespace.hasPrefix(namespace + "/") else { throw StoreError("\(namespace) is no ancestor") }
        copy.id = Identifier.random()
        copy.namespace = namespace
        copy.createdAt = now
        copy.updatedAt = copy.createdAt
        copy.accessCount = 0
        copy.lastAccessedAt = nil
        let stored = try store(copy)
        _ = try link(stored.id, id, "derived_from")
        return stored.id
    }

    // MARK: standards

    /// Sets a namespace's standard. The last one to arrive wins; timestamps are not compared.
    mutating func setStandard(
        namespace: String, memoryID: String, parent: String?
    ) throws(StoreError) -> PeerStandard {
        guard memory(memoryID) != nil else { throw StoreError("memory not found: \(memoryID)") }
        guard parent != namespace else { throw StoreError("namespace cannot be its own parent") }
        let standard = PeerStandard(
            namespace: namespace, standardID: memoryID, parentNamespace: parent ?? guessedParent(of: namespace),
            updatedAt: now)
        standards[RowKey(namespace)] = standard
        return standard
    }

    /// Infers a parent: for `a-b-c`, the first of `a-b` and `a` that has a standard.
    private func guessedParent(of namespace: String) -> String? {
        var name = Substring(namespace)
        while let dash = name.lastIndex(of: "-") {
            name = name[..<dash]
            if standards[RowKey(String(name))] != nil { return String(name) }
        }
        return nil
    }

    mutating func clearStandard(namespace: String) -> Bool {
        guard standards[RowKey(namespace)] != nil else { return false }
        standards[RowKey(namespace)] = nil
        return true
    }
}
