/// The result of an import of records.
public struct RecordImportReport: Sendable {
    public var counts: MergeReport
    /// One message for each place where an imported record may have been erased earlier.
    public var warnings: [String]
    /// One message for each place where records were left out although they may never have been erased.
    public var errors: [String] = []

    fileprivate init(_ review: RecordReview, skipsRemoved: Bool) {
        let consequence =
            skipsRemoved
            ? "so the older ones that the store lacks there were left out"
            : "and older ones may be back. If so, erase them again"
        counts = MergeReport()
        warnings = review.erasedRoots.sorted().map { root in
            "records were erased in \(root.isEmpty ? "this store" : root + " or below it"), \(consequence)"
        }
        if skipsRemoved {
            errors = review.unverifiableNamespaces.sorted().map { "older data in \($0): \(UnverifiableRows.error)" }
        } else if !review.unverifiableNamespaces.isEmpty {
            warnings.append(UnverifiableRows.warning)
        }
    }
}

/// Divides the records of an import by what the audit log shows about their erasure.
private struct RecordReview: Sendable {
    var erasedRoots = Set<String>()
    var unverifiableNamespaces = Set<String>()
    /// The records that cannot bring back erased data.
    var others: [StoredRecord] = []

    init(of records: [StoredRecord], rule: ConflictRule, _ reader: StoreReader, at now: Int64) throws(StoreError) {
        let coverage = try AuditCoverage(reader)
        for (record, root) in zip(records, try reader.erasedRoots(of: records)) {
            guard root != nil || coverage.mayLackErasure(of: record), try reader.isNew(record, under: rule, at: now)
            else {
                others.append(record)
                continue
            }
            if let root { erasedRoots.insert(root) } else { unverifiableNamespaces.insert(record.space.namespace) }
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
        let review = try await read("erased spaces", .fleet) { reader throws(StoreError) in
            // A record that loses its conflict still enters the log, so on request any differing one is left out.
            try RecordReview(of: records, rule: skipsRemoved ? .replace : rule, reader, at: now)
        }.value
        var report = RecordImportReport(review, skipsRemoved: skipsRemoved)
        let kept = skipsRemoved ? review.others : records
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
