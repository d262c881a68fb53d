/// The import of exported records.
extension MemoryOperations {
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
