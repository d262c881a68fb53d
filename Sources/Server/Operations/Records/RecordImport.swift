/// The import of exported records.
extension MemoryOperations {
    /// Warns of each place where an import may bring back erased records, or leaves those records out.
    public func reviewed(
        _ records: [StoredRecord], skipsRemoved: Bool, _ caller: Caller
    ) async throws(OperationError) -> (records: [StoredRecord], warnings: [String]) {
        let command = ImportRecordsCommand(records, rule: .skip)
        if let reason = caller.permit.flatMap(command.denialReason) { throw OperationError(.denied(by: reason)) }
        let now = now().nanoseconds
        _ = try await barrier(.linearizable, caller)
        // A key that may only write must be warned too.
        let roots = try await read("erased spaces", .fleet) { reader throws(StoreError) in
            try reader.erasedRoots(of: records, at: now)
        }.value
        let consequence =
            skipsRemoved
            ? "so the older ones that the store lacks there were left out"
            : "and older ones may be back. If so, erase them again"
        let warnings = Set(roots.compactMap(\.self)).sorted().map { root in
            "records were erased in \(root.isEmpty ? "this store" : root + " or below it"), \(consequence)"
        }
        return (skipsRemoved ? zip(records, roots).filter { $1 == nil }.map(\.0) : records, warnings)
    }

    /// Imports records in one command, which is refused if the caller may not write one of them.
    public func importRecords(
        _ records: [StoredRecord], rule: ConflictRule, _ caller: Caller
    ) async throws(OperationError) -> MergeReport {
        let command = ImportRecordsCommand(records, rule: rule)
        if let reason = caller.permit.flatMap(command.denialReason) { throw OperationError(.denied(by: reason)) }
        try await requireLevel(FeatureLevel.records, for: "importing records", caller)
        try await requireLevel(Command.importRecords(command).featureLevel, for: "importing vectors", caller)
        // The other rows of the request are a second command, which uses the idempotency key itself.
        var own = caller
        own.idempotency = caller.idempotency.map {
            Idempotency(
                key: hexadecimal(SHA256Digest.of(Array("records \($0.key)".utf8))), requestDigest: $0.requestDigest)
        }
        let committed = try await submit(.importRecords(command), own, at: synchronizedNow())
        guard case .merged(let report) = committed.outcome else { throw refusal(committed) }
        return report
    }
}
