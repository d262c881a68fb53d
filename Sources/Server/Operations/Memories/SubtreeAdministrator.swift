/// The checks of a caller that has `admin` only in some namespaces. It may erase there, and learns nothing of others.
struct SubtreeAdministrator {
    private let caller: Caller
    private let operations: MemoryOperations

    /// Returns nil for any other caller.
    init?(_ caller: Caller, on operations: MemoryOperations) {
        guard caller.administersOnlySubtrees else { return nil }
        self.caller = caller.detached
        self.operations = operations
    }

    /// Apply checks this too, but an erasure removes the memory's copies first.
    func authorize(erasing id: String) async throws(OperationError) {
        let found = try await operations.read("erasable", caller) { reader throws(StoreError) in
            try reader.namespace(ofErasable: id)
        }
        guard let namespace = found.value else { throw .notFound(at: found.stamp) }
        try caller.authorize(.admin, in: namespace)
    }

    /// An erasure of records names no place, so anybody may follow it.
    func authorize(following index: UInt64) async throws(OperationError) {
        let isVisible = try await operations.read("erasure", caller) { reader throws(StoreError) in
            guard let erasure = try reader.erasures(through: index, limit: 1).first else { return false }
            guard Erasure.namesOneRow(erasure.id) else { return true }
            return try reader.namespace(ofErasable: erasure.id) != nil
        }
        guard isVisible.value else { throw .noErasure(index, at: isVisible.stamp) }
    }
}

extension Caller {
    public var administersOnlySubtrees: Bool { permit?.administersOnlySubtrees == true }

    /// The permission for an erasure's commands. That of a subtree's administrator is also checked by namespace.
    var erasureAccess: Access { administersOnlySubtrees ? .write : .admin }

    /// Throws unless the caller has `admin` in all of a selection.
    func authorizeErasure(in selection: RecordSelection) throws(OperationError) {
        guard let permit, permit.administersOnlySubtrees else { return try authorize(.admin) }
        if let reason = permit.denialReason(for: .admin, inAllOf: selection) {
            throw OperationError(.denied(by: reason))
        }
    }
}

extension OperationError {
    static func noErasure(_ index: UInt64, at stamp: StateStamp?) -> OperationError {
        OperationError(.notFound("there is no erasure \(index); `mneme erase --status` lists them"), at: stamp)
    }
}
