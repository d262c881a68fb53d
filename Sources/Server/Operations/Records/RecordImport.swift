/// The record with which the command line gives each project of one name its namespace. Its space is that name.
private enum ProjectRecord {
    static let key = "mneme.project"
}

/// The result of an import of records.
public struct RecordImportReport: Sendable {
    private static let namedRecordsMax = 100

    public var counts = MergeReport()
    /// One message for each place where records were left out, because they may have been erased.
    public var warnings: [String] = []
    /// One message for each place where records were left out, because the audit log no longer tells.
    public var errors: [String] = []

    fileprivate init() {}

    fileprivate init(leavingOut review: RecordReview) {
        let remedy = "To store them anyway, import with --all-records"
        warnings = review.erasedRoots.sorted().map { root in
            "records were erased in \(root.isEmpty ? "this store" : root + " or below it"), so the older ones that the "
                + "store lacks there were left out. \(remedy)"
        }
        errors = review.unverifiableNamespaces.sorted().map {
            "older records in \($0) were left out, because they may have been erased before the audit log here begins. "
                + remedy
        }
        counts.notes = review.doubtful.prefix(Self.namedRecordsMax).map {
            "skipped the record '\(Validation.shortened($0.key))' in \($0.space.namespace): it may have been erased"
        }
    }
}

/// Divides the records of an import by what the audit log shows about their erasure.
private struct RecordReview: Sendable {
    var erasedRoots = Set<String>()
    var unverifiableNamespaces = Set<String>()
    /// The projects whose namespace already has memories of other authors than a member who imports their record.
    var occupiedProjects = Set<RecordSpace>()
    /// The records that cannot bring back erased data.
    var others: [StoredRecord] = []
    var doubtful: [StoredRecord] = []

    /// - Parameter mayLackErasures: False if no shard has ever erased a record, so that no move has hidden an erasure.
    init(
        of records: [StoredRecord], by permit: Permit?, mayLackErasures: Bool, _ reader: StoreReader, at now: Int64
    ) throws(StoreError) {
        for space in records.filter({ $0.key.hasSameBytes(as: ProjectRecord.key) }).map(\.space) {
            guard let permit, !permit.may(.admin, in: space.namespace) else { continue }
            let time = Timestamp.text(nanoseconds: now)
            var query = ListQuery(namespace: space.namespace, limit: 1, agentID: permit.key.agentID)
            let ownCount = try reader.count(query, now: time, limit: .max)
            query.agentID = nil
            if try reader.count(query, now: time, limit: ownCount + 1) > ownCount { occupiedProjects.insert(space) }
        }
        let coverage = try AuditCoverage(reader)
        for (record, root) in zip(records, try reader.erasedRoots(of: records)) {
            // A record that loses its conflict still enters the log, so any differing one counts.
            guard root != nil || (mayLackErasures && coverage.mayLackErasure(of: record)),
                try reader.lacks(record, at: now)
            else {
                others.append(record)
                continue
            }
            doubtful.append(record)
            if let root { erasedRoots.insert(root) } else { unverifiableNamespaces.insert(record.space.namespace) }
        }
    }
}

/// Returns whether a shard may have erased any record.
struct RecordErasuresCall: ShardCall {
    static let name = "record-erasures"

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> Bool {
        try await operations.query("record erasures", caller) { (reader, _) throws(StoreError) in
            try reader.mayHaveErasedRecords()
        }.value
    }
}

/// The import of exported records.
extension MemoryOperations {
    /// Imports records, or none if the caller may not write one of them. Without `takesAll`, it leaves out those that
    /// may have been erased. A project's record is only ever added, since the store's agents get their namespace from it.
    public func importRecords(
        _ records: [StoredRecord], rule: ConflictRule, takesAll: Bool, _ caller: Caller
    ) async throws(OperationError) -> RecordImportReport {
        let whole = ImportRecordsCommand(records, rule: rule)
        if let reason = caller.permit.flatMap(whole.denialReason) { throw OperationError(.denied(by: reason)) }
        let now = now().nanoseconds
        _ = try await barrier(.linearizable, caller)
        // A key that may only write must be warned too.
        func makeReview(mayLackErasures: Bool) async throws(OperationError) -> RecordReview {
            try await read("erased spaces", .fleet) { reader throws(StoreError) in
                try RecordReview(of: records, by: caller.permit, mayLackErasures: mayLackErasures, reader, at: now)
            }.value
        }
        var review = try await makeReview(mayLackErasures: true)
        if !takesAll, !review.unverifiableNamespaces.isEmpty, fleetView.isInFleet,
            try await !gather(RecordErasuresCall(), within: .subtree(nil), .fleet).contains(where: \.reply)
        {
            review = try await makeReview(mayLackErasures: false)
        }
        var report = takesAll ? RecordImportReport() : RecordImportReport(leavingOut: review)
        let kept = (takesAll ? records : review.others).filter {
            !$0.key.hasSameBytes(as: ProjectRecord.key) || !review.occupiedProjects.contains($0.space)
        }
        report.counts.skipped = records.count - kept.count
        let commands =
            [
                "records": ImportRecordsCommand(
                    kept.filter { !$0.key.hasSameBytes(as: ProjectRecord.key) }, rule: rule),
                "projects": ImportRecordsCommand(
                    kept.filter { $0.key.hasSameBytes(as: ProjectRecord.key) }, rule: .skip),
            ] as KeyValuePairs
        for (name, command) in commands where !command.records.isEmpty {
            let counts = try await command.submit(named: name, on: self, as: caller)
            for count in [\MergeReport.created, \.replaced, \.unchanged, \.skipped] {
                report.counts[keyPath: count] += counts[keyPath: count]
            }
        }
        return report
    }
}

extension ImportRecordsCommand {
    /// - Parameter name: Makes the command's idempotency key differ from that of the request.
    fileprivate func submit(
        named name: String, on operations: MemoryOperations, as caller: Caller
    ) async throws(OperationError) -> MergeReport {
        let command = Command.importRecords(self)
        var own = caller
        own.idempotency = caller.idempotency.map {
            Idempotency(
                key: hexadecimal(SHA256Digest.of(Array("\(name) \($0.key)".utf8))), requestDigest: $0.requestDigest)
        }
        let committed = try await operations.submit(command, own, at: operations.synchronizedNow())
        guard case .merged(let counts) = committed.outcome else { throw operations.refusal(committed) }
        return counts
    }
}
