import JSON

/// Removes a selection of records with every copy of their keys, values and texts, and records the erasure.
///
/// One command removes a bounded number of rows. Its outcome is `unfinished` if more remain, and otherwise the log index
/// of the erasure. There is an erasure even if no record exists, because the files may hold deleted ones.
public struct EraseRecordsCommand: CommandDefinition {
    static let number: UInt8 = 117
    static let featureLevel = FeatureLevel.records
    /// The id under which the erasure is listed. It stays, so it must not name the records.
    public static let erasureID = "(records)"

    public var selection: RecordSelection
    /// From the outcome of the previous step. Its `row` is the last version that existed at the first step.
    public var cursor: RemovalCursor?
    /// Whether the last label of the selection, and those below it, are erased too. It needs a whole subtree.
    public var includesLabels = false
    /// Whether a shard applies it even if it owns none of the selection, to erase the labels in its audit log.
    public var allowsFormerOwner = false
    public init(_ selection: RecordSelection) { self.selection = selection }

    /// `erasureID`, followed by a hash of the selection unless that has only some keys, which a hash could reveal.
    public var listedID: String {
        guard selection == RecordSelection(selection.space, isPrefix: selection.isPrefix) else { return Self.erasureID }
        let form: [UInt8] = [selection.isPrefix ? 1 : 0, includesLabels ? 1 : 0]
        return Self.erasureID + " " + hexadecimal(SHA256Digest.of(form + selection.space.path).prefix(12))
    }

    var requiredLevel: UInt16 {
        if allowsFormerOwner { return FeatureLevel.mergeFixes }
        return includesLabels ? FeatureLevel.historyFixes : Self.featureLevel
    }

    /// The space that replaces those whose labels are erased.
    private var blankSpace: RecordSpace? {
        includesLabels ? RecordSpace(selection.space.labels.dropLast() + [PendingRow.removedText]) : nil
    }

    /// All namespaces at or below the root sort before the root followed by "0". Any text sorts before a blob.
    private var namespaceBounds: [Value] {
        let root = selection.space.namespace
        return [.text(root), root.isEmpty ? .blob([]) : .text(root + "0")]
    }

    package func write(to writer: inout ByteWriter) {
        selection.write(to: &writer)
        writer.byte((cursor == nil ? 0 : 1) | (includesLabels ? 2 : 0) | (allowsFormerOwner ? 4 : 0))
        cursor?.write(to: &writer)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        selection = try RecordSelection(from: &reader)
        let flags = try reader.byte("flags")
        guard flags < 8 else { throw reader.failure("flags: \(flags) is unknown") }
        cursor = flags & 1 == 0 ? nil : try RemovalCursor(from: &reader)
        includesLabels = flags & 2 != 0
        allowsFormerOwner = flags & 4 != 0
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        guard !context.isMigrating else { return .refused(.migrating, detail: "") }
        var writer = try RecordWriter(context)
        var position = cursor ?? RemovalCursor(firstIndex: context.index)
        if cursor == nil { position.row = writer.lastVersion }
        let rest = try writer.removeAll(in: selection.range, through: position.row, costMax: RecordWriter.stepCostMax)
        let isDone = rest == nil ? try finishSweeps(through: position.row, &writer) : false
        try writer.finish()
        guard isDone else { return .unfinished(count: 0, position) }
        try removeKeysFromChanges(through: position.row, in: context)
        try removePoppedRecords(through: position.row, in: context)
        if context.meta.has(.historyFixes) {
            try context.removeArrivedKeys(
                where: "kind = ?1 AND position >= ?2 AND position < ?3 AND CAST(id AS BLOB) BETWEEN ?4 AND ?5",
                [.integer(Int64(ItemKind.record.rawValue))] + selection.range.values)
        }
        if let blankSpace { try replaceNamespaces(by: blankSpace.namespace, through: position.row, in: context) }
        var erased = Change(number: 0, kind: .erased, id: Self.erasureID)
        erased.place = Change.Place(namespace: (blankSpace ?? selection.space).namespace)
        try context.append(erased)
        return try context.addErasure(of: context.meta.has(.erasedSpacesAreListed) ? listedID : Self.erasureID)
    }

    /// Continues the sweeps whose bounds may contain an erased name. One with bounds on keys may have passed the space.
    /// - Returns: whether all have ended.
    private func finishSweeps(through version: Int64, _ writer: inout RecordWriter) throws(StoreError) -> Bool {
        guard writer.context.meta.has(.historyFixes) else { return true }
        let condition = "version <= ?1 AND upper > ?2 AND (lower < ?3 OR key_from > x'' OR key_before <> x'FF')"
        let values: [Value] = [.integer(version), .blob(selection.range.lower), .blob(selection.range.upper)]
        while try writer.continueSweep(where: condition, values) {
            if writer.removalCost >= RecordWriter.stepCostMax { return false }
        }
        return true
    }

    /// Replaces the namespaces that the erased labels form: in the changes of records and of their erasures, and in a
    /// fleet beside stored outcomes, unless memories have that namespace too.
    private func replaceNamespaces(
        by blank: String, through version: Int64, in context: ApplyContext
    ) throws(StoreError) {
        let changes = """
            (id = '\(Self.erasureID)' OR \(Change.isOfRecordSQL) AND CAST(detail AS INTEGER) <= ?3)
            """
        let outcomes = "?3 NOT NULL AND NOT EXISTS (SELECT 1 FROM memories WHERE memories.namespace = t.namespace)"
        for (table, condition) in [(Table.changes, changes), (.sessions, outcomes)] {
            let numbers = try context.rows(
                """
                SELECT number FROM \(table.name) t WHERE namespace >= ?1 AND namespace < ?2
                AND (?1 IN (namespace, '') OR namespace >= ?1 || '/') AND \(condition) ORDER BY 1
                """, namespaceBounds + [.integer(version)]
            ) { $0.value(0) }
            let namespaces = table.view(key: ["number"], ["namespace"])
            for number in numbers { try context.update(namespaces, [number, .text(blank)]) }
        }
        context.namespaceUsage = [:]
        try context.removeArrivedKeys(
            where: "kind = \(ItemKind.outcome.rawValue) AND namespace >= ?1 AND namespace < ?2", namespaceBounds)
    }

    /// The changes keep their version and normally their space, by which a watcher can still tell which record is gone.
    private func removeKeysFromChanges(through version: Int64, in context: ApplyContext) throws(StoreError) {
        let range = selection.range
        let blank = blankSpace
        let numbers = try context.rows(
            "SELECT number FROM changes WHERE namespace >= ?1 AND namespace < ?2 AND \(Change.isOfRecordSQL) ORDER BY 1",
            namespaceBounds
        ) { $0.int64(0) }
        for number in numbers {
            guard let record = try context.change(number)?.record, record.key != nil || includesLabels,
                record.version <= version, range.contains(record.space, record.key ?? "")
            else { continue }
            try context.update(
                .changeSubjects, [.integer(number), .text(Change.name(blank ?? record.space, key: nil))])
        }
    }

    /// The outcomes stay, so that the retry of a pop does not pop again.
    private func removePoppedRecords(through version: Int64, in context: ApplyContext) throws(StoreError) {
        let range = selection.range
        let removed = RecordContent(JSONValue.string(PendingRow.removedText).encoded())
        try context.rewriteOutcomes(of: OutcomeCodec.kindsWithRecords) { outcome in
            guard case .recordsWritten(let results) = outcome else { return nil }
            let blanked = results.map { result -> RecordResult in
                guard case .popped(let old?) = result, old.version <= version, range.contains(old) else {
                    return result
                }
                return .popped(
                    StoredRecord(
                        blankSpace ?? old.space, PendingRow.removedText, removed, version: old.version,
                        at: old.updatedNanoseconds))
            }
            return blanked == results ? nil : .recordsWritten(blanked)
        }
    }
}

extension Table {
    static let changeSubjects = changes.view(key: ["number"], ["other"])
}
