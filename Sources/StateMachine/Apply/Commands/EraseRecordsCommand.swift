import JSON

/// Removes a selection of records with every copy of their keys, values and texts, and records the erasure.
///
/// One command removes a bounded number of rows. Its outcome is `unfinished` if more remain, and otherwise the log index
/// of the erasure. There is an erasure even if no record exists, because the files may hold deleted ones.
public struct EraseRecordsCommand: CommandDefinition {
    static let number: UInt8 = 117
    static let featureLevel = FeatureLevel.records
    /// The id under which the erasure is listed. It stays, so it must not name the records.
    static let erasureID = "(records)"

    public var selection: RecordSelection
    /// From the outcome of the previous step. Its `row` is the last version that existed at the first step.
    public var cursor: RemovalCursor?
    public init(_ selection: RecordSelection) { self.selection = selection }

    func write(to writer: inout ByteWriter) {
        selection.write(to: &writer)
        writer.optional(cursor) { $1.write(to: &$0) }
    }
    init(from reader: inout ByteReader) throws(CodecError) {
        selection = try RecordSelection(from: &reader)
        cursor = try reader.optional("cursor") { reader throws(CodecError) in try RemovalCursor(from: &reader) }
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        guard !context.isMigrating else { return .refused(.migrating, detail: "") }
        var writer = try RecordWriter(context)
        var position = cursor ?? RemovalCursor(firstIndex: context.index)
        if cursor == nil { position.row = writer.lastVersion }
        let rest = try writer.removeAll(in: selection.range, through: position.row, costMax: RecordWriter.stepCostMax)
        try writer.finish()
        guard rest == nil else { return .unfinished(count: 0, position) }
        try removeKeysFromChanges(through: position.row, in: context)
        try removePoppedRecords(through: position.row, in: context)
        var erased = Change(number: 0, kind: .erased, id: Self.erasureID)
        erased.place = Change.Place(namespace: selection.space.namespace)
        try context.append(erased)
        return try context.addErasure(of: Self.erasureID)
    }

    /// The changes keep their space and version, by which a watcher can still tell which record is gone.
    private func removeKeysFromChanges(through version: Int64, in context: ApplyContext) throws(StoreError) {
        let (range, root) = (selection.range, selection.space.namespace)
        // All namespaces at or below the root sort before the root followed by "0". Any text sorts before a blob.
        let bounds: [Value] = [.text(root), root.isEmpty ? .blob([]) : .text(root + "0")]
        let numbers = try context.rows(
            "SELECT number FROM changes WHERE namespace >= ?1 AND namespace < ?2 AND \(Change.isOfRecordSQL) ORDER BY 1",
            bounds
        ) { $0.int64(0) }
        for number in numbers {
            guard let record = try context.change(number)?.record, let key = record.key, record.version <= version,
                range.contains(record.space, key)
            else { continue }
            try context.update(.changeSubjects, [.integer(number), .text(Change.name(record.space, key: nil))])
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
                        old.space, PendingRow.removedText, removed, version: old.version, at: old.updatedNanoseconds))
            }
            return blanked == results ? nil : .recordsWritten(blanked)
        }
    }
}

extension Table {
    static let changeSubjects = changes.view(key: ["number"], ["other"])
}
