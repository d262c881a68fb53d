// Refuses a removal whose namespace was meant as a pattern. Grants and policies take patterns, but removals take names,
// and a name may contain `*`.

extension MemoryOperations {
    /// - Parameter found: The number of matches of the namespace as a name.
    func refusePattern(_ namespace: String?, found: Int = 0) throws(OperationError) {
        guard let namespace, found == 0, namespace.utf8.contains(UInt8(ascii: "*")) else { return }
        throw .invalid(
            "namespace '\(Validation.shortened(namespace))' is not matched as a pattern here, so nothing was changed; "
                + "name each namespace by itself")
    }

    /// Refuses a space with one of these labels, unless records have been stored under that very name.
    func refusePattern(_ space: RecordSpace, labels: Set<String>, _ caller: Caller) async throws(OperationError) {
        guard !labels.isDisjoint(with: space.labels) else { return }
        try await barrier(.linearizable, caller)
        let isUsed = try await read("spaces", caller) { (reader) throws(StoreError) in try reader.hasUsed(space) }
        guard !isUsed.value else { return }
        throw .invalid(
            "space '\(Validation.shortened(space.namespace))' is not matched as a pattern, so nothing was changed; "
                + "send the labels before the wildcard as prefix")
    }
}
