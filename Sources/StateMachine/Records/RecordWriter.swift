/// Puts and removes records for one command.
///
/// Until `finish`, it changes only the tables that decide which records exist and which vectors fit, and no state
/// outside SQLite except the digest. A command can therefore still be refused after some of its steps, by rolling back
/// to a savepoint. Values, texts and the change stream are written by `finish`.
/// Rows that were rolled back stay in the rolling digest, equally on every node.
package struct RecordWriter {
    private enum Effect {
        case added(StoredRecord, replacing: StoredRecord?)
        case removed(StoredRecord)
    }

    /// The removal cost of one step of a collection or sweep, which is about 1 000 small records.
    static let stepCostMax = 4 << 20
    /// Appended keys have this many decimal digits, so that they sort as their numbers do.
    static let appendedDigits = 20
    /// A put of a key with a higher number does not advance the appends, which leaves them room below 2⁶³.
    private static let adoptedNumberMax: Int64 = 1_000_000_000_000_000_000

    let context: ApplyContext
    private var totals: RecordTotals
    private var effects: [Effect] = []
    /// The records that this writer has put, by version. It is never iterated.
    private var added: [Int64: StoredRecord] = [:]
    /// The sum of `StoredRecord.removalCost` for the rows that were removed.
    private(set) var removalCost = 0

    private let recordsChanges: Bool

    /// - Parameter recordsChanges: false for records that only move between shards.
    init(_ context: ApplyContext, recordsChanges: Bool = true) throws(StoreError) {
        self.context = context
        self.recordsChanges = recordsChanges
        totals = try RecordTotals(context.database)
    }

    /// The version of the last put.
    var lastVersion: Int64 { totals.version }

    func row(_ space: RecordSpace, _ key: String) throws(StoreError) -> (record: StoredRecord, isLive: Bool)? {
        try context.database.recordRow(space, key, at: context.entry.time)
    }

    /// Stores a record under the next version.
    /// - Parameters:
    ///   - old: the result of `row` for this name.
    ///   - original: the record in an export, whose times are kept.
    mutating func put(
        _ space: RecordSpace, _ key: String, _ content: RecordContent, over old: (record: StoredRecord, isLive: Bool)?,
        withTimesOf original: StoredRecord? = nil
    ) throws(StoreError) -> Int64 {
        totals.version += 1
        var record = StoredRecord(space, key, content, version: totals.version, at: context.entry.time)
        if let old {
            record.spaceID = old.record.spaceID
            if old.isLive {
                record.createdNanoseconds = old.record.createdNanoseconds
                record.updatedNanoseconds = max(record.updatedNanoseconds, old.record.updatedNanoseconds)
            }
            try removeRow(old.record, isReplaced: old.isLive)
        } else if let (id, count) = try idAndCount(of: space) {
            record.spaceID = id
            try context.update(.recordSpaceCounts, [.integer(id), .integer(count + 1)])
        } else {
            try context.insert(.recordSpaces, [.integer(record.spaceID), .integer(1), .blob(space.path)])
        }
        if let original {
            record.createdNanoseconds = original.createdNanoseconds
            record.updatedNanoseconds = original.updatedNanoseconds
            record.expiresNanoseconds = original.expiresNanoseconds
        }
        try context.insert(.records, record.values)
        if let vectors = content.vectors { try context.add(vectors, of: record) }
        record.vectors = nil
        totals.records += 1
        totals.bytes += Int64(record.contentBytes + (content.vectors?.byteCount ?? 0))
        // A list that was copied from another cluster must continue after its last key.
        if let number = Self.appendedNumber(key) { totals.appended = max(totals.appended, number) }
        effects.append(.added(record, replacing: old?.isLive == true ? old?.record : nil))
        added[record.version] = record
        return record.version
    }

    /// Returns the number of a key that an append may have chosen.
    package static func appendedNumber(_ key: String) -> Int64? {
        guard key.utf8.count == appendedDigits, let number = Int64(key), number <= adoptedNumberMax else { return nil }
        return number
    }

    /// Returns a key that no record of the space has, and that is greater than all keys returned before.
    mutating func nextAppendedKey(in space: RecordSpace) throws(StoreError) -> String {
        while true {
            totals.appended += 1
            let digits = String(totals.appended)
            let key = String(repeating: "0", count: Self.appendedDigits - digits.utf8.count) + digits
            if try row(space, key) == nil { return key }
        }
    }

    mutating func remove(_ record: StoredRecord) throws(StoreError) {
        try removeRow(record, isReplaced: false)
        if let (id, count) = try idAndCount(of: record.space), count > 1 {
            try context.update(.recordSpaceCounts, [.integer(id), .integer(count - 1)])
        } else {
            try context.remove(.recordSpaces, key: [.integer(record.spaceID)])
        }
    }

    /// Removes the rows of a range in key order, until their cost reaches `costMax`.
    /// - Parameter version: rows with a higher version are kept.
    /// - Returns: the first row that is left, or nil if all were removed.
    mutating func removeAll(
        in range: RecordRange, through version: Int64 = .max, costMax: Int
    ) throws(StoreError) -> StoredRecord? {
        var found = [StoredRecord]()
        var cost = 0
        var next = StoredRecord?.none
        try context.database.scanRecords(in: range, at: context.entry.time) { record, _ throws(StoreError) in
            guard record.version <= version else { return true }
            if cost < costMax { found.append(record) } else { next = record }
            cost += record.removalCost(vectorBytes: try context.database.ownVectorBytes(record.version))
            return next == nil
        }
        for record in found { try remove(record) }
        return next
    }

    /// Reads the value and text of a record, which this writer may have put.
    func withContent(_ record: StoredRecord) throws(StoreError) -> StoredRecord {
        if let own = added[record.version] { return own }
        var record = record
        try context.database.loadContent(of: &record)
        return record
    }

    /// Completes the puts and removals, in their order.
    func finish() throws(StoreError) {
        guard !effects.isEmpty else { return }
        for effect in effects {
            switch effect {
            case .added(let record, let replaced):
                try context.addContent(of: record, over: replaced)
                if let replaced { try context.removeContent(of: replaced) }
                if recordsChanges { try context.append(Change(.recordPut, of: record)) }
            case .removed(let record):
                try context.removeContent(of: record)
                if recordsChanges { try context.append(Change(.recordDeleted, of: record)) }
            }
        }
        try context.update(.recordTotals, totals.values)
    }

    private mutating func removeRow(_ record: StoredRecord, isReplaced: Bool) throws(StoreError) {
        try context.remove(.records, key: [.integer(record.version)])
        let vectorBytes = try context.removeOwnVectors(record.version)
        totals.records -= 1
        totals.bytes -= Int64(record.contentBytes + vectorBytes)
        let cost = record.removalCost(vectorBytes: vectorBytes)
        removalCost += cost
        guard !isReplaced else { return }
        context.removedBytes += cost
        effects.append(.removed(record))
    }

    private func idAndCount(of space: RecordSpace) throws(StoreError) -> (Int64, Int64)? {
        try context.row("SELECT id, count FROM record_spaces WHERE path = ?1", [.blob(space.path)]) {
            ($0.int64(0), $0.int64(1))
        }
    }
}

extension StoredRecord {
    /// An estimate of the bytes that removing the record writes: a page, its name in the change stream, and the vectors
    /// of its text. The pages of its value and of its own vectors are only read, and count less.
    fileprivate func removalCost(vectorBytes: Int) -> Int {
        Schema.pageBytes + 3 * nameBytes + 2 * (textBytes ?? 0) + (valueBytes + vectorBytes) / 16
    }
}

extension ApplyContext {
    fileprivate func addContent(of record: StoredRecord, over replaced: StoredRecord?) throws(StoreError) {
        try insert(.recordValues, [.integer(record.version), .blob(record.value ?? [])])
        guard let text = record.text else { return }
        try insert(.recordTexts, [.integer(record.version), .text(text)])
        try vectorize(record: record.version, text: text, over: replaced?.version)
    }

    fileprivate func removeContent(of record: StoredRecord) throws(StoreError) {
        try remove(.recordValues, key: [.integer(record.version)])
        guard record.textBytes != nil else { return }
        try remove(.recordTexts, key: [.integer(record.version)])
        try forgetVector(row: VectorRow.ofRecord(record.version))
    }
}
