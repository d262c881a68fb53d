/// Stores exported records with their own times, under new versions in the order given. The outcome is a `MergeReport`.
public struct ImportRecordsCommand: CommandDefinition {
    static let number: UInt8 = 118
    static let featureLevel = FeatureLevel.records

    public var records: [StoredRecord]
    public var rule: ConflictRule
    public init(_ records: [StoredRecord], rule: ConflictRule) {
        self.records = records
        self.rule = rule
    }

    var requiredLevel: UInt16 { hasVectors ? FeatureLevel.externalVectors : Self.featureLevel }
    private var hasVectors: Bool { records.contains { $0.vectors != nil } }

    package func write(to writer: inout ByteWriter) {
        writer.bodies(records)
        writer.byte(rule.rawValue)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        records = try reader.bodies("records", countMax: RecordLimits.countMax, as: StoredRecord.self)
        let raw = try reader.byte("conflict rule")
        guard let rule = ConflictRule(rawValue: raw) else { throw reader.failure("conflict rule: \(raw) is unknown") }
        self.rule = rule
    }

    /// Returns the reason why a key may not store one of the records, or nil if it may store all.
    public func denialReason(of permit: Permit) -> String? {
        records.lazy.compactMap { permit.denialReason(for: .write, in: RecordSelection($0.space)) }.first
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        var report = MergeReport()
        var writer = try RecordWriter(context)
        var refusal: Outcome?
        if hasVectors { try context.database.beginSavepoint() }
        for (position, record) in records.enumerated() {
            let key = try key(for: record, writer)
            let row = try writer.row(record.space, key)
            let count = try count(for: record, over: row.flatMap { $0.isLive ? $0.record : nil }, writer)
            report[keyPath: count] += 1
            guard count == \.created || count == \.replaced else { continue }
            refusal = try context.dimensionRefusal(
                of: record.content, in: record.space, over: row?.record, position: position)
            guard refusal == nil else { break }
            _ = try writer.put(record.space, key, record.content, over: row, withTimesOf: record)
        }
        if hasVectors { try context.database.endSavepoint(rollsBack: refusal != nil) }
        if let refusal { return refusal }
        try writer.finish()
        return .merged(report)
    }

    /// Every store numbers its appends from 1, so an appended record is identified by its key and its creation time.
    /// If another record has the key, that time is added to it. The result sorts before the next number, and is the
    /// same in every import.
    private func key(for record: StoredRecord, _ writer: RecordWriter) throws(StoreError) -> String {
        let number = String(record.key.prefix(RecordWriter.appendedDigits))
        let extended = "\(number)-\(record.createdNanoseconds)"
        guard writer.context.meta.has(.historyFixes), RecordWriter.appendedNumber(number) != nil,
            record.key == number || record.key == extended
        else { return record.key }
        if try writer.row(record.space, extended)?.isLive == true { return extended }
        guard let holder = try writer.row(record.space, number), holder.isLive else { return record.key }
        return holder.record.createdNanoseconds == record.createdNanoseconds ? number : extended
    }

    /// Decides what becomes of a record, as the counter of the report that it belongs to.
    private func count(
        for record: StoredRecord, over existing: StoredRecord?, _ writer: RecordWriter
    ) throws(StoreError) -> WritableKeyPath<MergeReport, Int> {
        if let expiry = record.expiresNanoseconds, expiry <= writer.context.entry.time { return \.skipped }
        guard let existing else { return \.created }
        var old = try writer.withContent(existing).content
        old.vectors = try writer.context.database.ownVectors(existing.version)
        let new = record.content
        // Strings are also equal if they differ only in their Unicode form.
        if old == new, old.text.hasSameBytes(as: new.text) {
            // A renewal, or a put of the same content, postpones the expiry.
            let livesLonger = (record.expiresNanoseconds ?? Int64.max) > (existing.expiresNanoseconds ?? Int64.max)
            return livesLonger && rule != .skip ? \.replaced : \.unchanged
        }
        let wins = rule == .replace || (rule == .newer && record.updatedNanoseconds > existing.updatedNanoseconds)
        return wins ? \.replaced : \.skipped
    }
}
