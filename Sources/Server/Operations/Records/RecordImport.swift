/// The result of an import of records.
public struct RecordImportReport: Sendable {
    public var counts: MergeReport
    /// One message for each place where an imported record may have been erased earlier.
    public var warnings: [String]

    fileprivate init(erasedRoots: Set<String>, skipsRemoved: Bool) {
        let consequence =
            skipsRemoved
            ? "so the older ones that the store lacks there were left out"
            : "and older ones may be back. If so, erase them again"
        counts = MergeReport()
        warnings = erasedRoots.sorted().map { root in
            "records were erased in \(root.isEmpty ? "this store" : root + " or below it"), \(consequence)"
        }
    }
}

/// The import of exported records.
extension MemoryOperations {
    /// Imports records in one command, which is refused if the caller may not write one of them. With `skipsRemoved`, it
    /// leaves out those that may have been erased.
    public func importRecords(
        _ records: [StoredRecord], rule: ConflictRule, skipsRemoved: Bool, _ caller: Caller
    ) async throws(OperationError) -> RecordImportReport {
        let whole = ImportRecordsCommand(records, rule: rule)
        if let reason = caller.permit.flatMap(whole.denialReason) { throw OperationError(.denied(by: reason)) }
        let now = now().nanoseconds
        _ = try await barrier(.linearizable, caller)
        // A key that may only write must be warned too.
        let roots = try await read("erased spaces", .fleet) { reader throws(StoreError) in
            try reader.erasedRoots(of: records, at: now)
        }.value
        var report = RecordImportReport(erasedRoots: Set(roots.compactMap(\.self)), skipsRemoved: skipsRemoved)
        let kept = skipsRemoved ? zip(records, roots).filter { $1 == nil }.map(\.0) : records
        if kept.isEmpty {
            report.counts.skipped = records.count
            return report
        }
        let command = ImportRecordsCommand(kept, rule: rule)
        try await requireLevel(FeatureLevel.records, for: "importing records", caller)
        try await requireLevel(Command.importRecords(command).featureLevel, for: "importing vectors", caller)
        // The other rows of the request are a second command, which uses the idempotency key itself.
        var own = caller
        own.idempotency = caller.idempotency.map {
            Idempotency(
                key: hexadecimal(SHA256Digest.of(Array("records \($0.key)".utf8))), requestDigest: $0.requestDigest)
        }
        let committed = try await submit(.importRecords(command), own, at: synchronizedNow())
        guard case .merged(let counts) = committed.outcome else { throw refusal(committed) }
        report.counts = counts
        report.counts.skipped += records.count - kept.count
        return report
    }
}
