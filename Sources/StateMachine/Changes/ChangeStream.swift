// The change stream: one row for each change that a command made, read by federation peers, webhooks and the audit log.
//
// The `changes` table is bounded and holds only changes that really happened. `changes_removed` records how far it was
// trimmed, so that a slow reader can detect a gap. This file also maintains the tombstones of deleted memories.

/// The size limits of the change stream. They must be the same on every node, because they determine which rows are
/// removed.
enum ChangeLimits {
    static let countMax: Int64 = 100_000
    /// The total size of earlier memories, and the age of changes, below feature level 9. `Retention` replaces both.
    static let beforeBytesMax: Int64 = 64 << 20
    static let ageNanosecondsMax: Int64 = 7 * 86_400 * 1_000_000_000
    /// Old rows are removed in batches of this size, so that most entries remove nothing.
    static let removalBatchSize = 256
    static let tombstonesMax: Int64 = 500_000
    /// The limits on sync clocks and on peers. Beyond them, the oldest are dropped.
    static let clocksMax: Int64 = 1_000
    static let peersMax = 100
    static let deadLettersPerPeerMax: Int64 = 10_000
    static let deadLettersPerSubscriberMax: Int64 = 1_000
}

/// The change stream's counters, which apply caches between entries and rebuilds from the tables at startup.
struct ChangeCounters {
    /// The number of changes in the stream, except those of records, which `records` counts.
    var count: Int64
    var records: Int64
    /// Used only below feature level 9.
    var beforeBytes: Int64
    var tombstones: Int64
    var otherIDs: Int64
    /// Number of the newest change ever made.
    var last: Int64

    init(_ database: Database) throws(StoreError) {
        count = try database.integer(
            "SELECT count(*) FROM changes WHERE number > \(Table.streamStartSQL) AND NOT \(Change.isOfRecordSQL)")
        records = try database.integer("SELECT count(*) FROM changes WHERE id = '' AND \(Change.isOfRecordSQL)")
        beforeBytes =
            database.has(.history) ? 0 : try database.integer("SELECT coalesce(sum(length(before)), 0) FROM changes")
        tombstones = try database.integer("SELECT count(*) FROM tombstones")
        otherIDs = try database.integer("SELECT count(*) FROM other_ids")
        last = try database.lastChangeNumber()
    }
}

extension ApplyContext {
    /// Appends a change to the stream, adds a tombstone for a deletion, and trims old changes.
    /// - Parameters:
    ///   - other, detail: see `Change.other` and `Change.detail`.
    ///   - before: the memory before the change.
    ///   - subject: the changed memory, which saves looking it up. It is required if the memory has been removed.
    ///   - dependents: the rows that were removed with `before`; see `DependentRows.swift`.
    func record(
        _ kind: ChangeKind, id: String, other: String? = nil, detail: String? = nil, before: Memory? = nil,
        subject: Memory? = nil, dependents: [DependentRow]? = nil
    ) throws(StoreError) {
        guard changeCounters != nil else { return }
        var change = Change(number: 0, kind: kind, id: id, other: other, detail: detail, before: before)
        if entry.notifiesSubscribers, kind == .stored, detail == nil { change.detail = Change.announced }
        if meta.has(.history) { try database.locate(&change, subject: subject) }
        try append(change, dependents: dependents == nil ? expiryRows(of: before) : dependents)
    }

    /// Records that removing a memory also removes one of its links, or its role as a namespace's standard (the memory
    /// with that namespace's instructions and policy). Call it before the memory's row is deleted.
    func recordCascade(_ kind: ChangeKind, id: String, other: String? = nil, detail: String? = nil) throws(StoreError) {
        try with(\.origin, Change.cascade) { () throws(StoreError) in
            try record(kind, id: id, other: other, detail: detail)
        }
    }

    /// Inserts a change under the next number, with the current entry's time, caller and origin.
    func append(_ change: Change, dependents: [DependentRow]? = nil) throws(StoreError) {
        var before = ByteWriter(capacity: change.before == nil ? 0 : 512)
        if let memory = change.before { OutcomeCodec.write(memory, to: &before) }
        if let dependents { before.bodies(dependents) }
        var values: [Value] = [
            .null, .integer(entry.time), .integer(Int64(change.kind.rawValue)), .optional(entry.caller),
            .optional(entry.origin), .text(change.id), .optional(change.other), .optional(change.detail),
            change.before == nil ? .null : .blob(before.bytes),
        ]
        if meta.has(.history) {
            values += [.optional(change.title)] + Change.Place.values(change.place)
            values += Change.Place.values(change.otherPlace)
        }
        if versionOffset > 0 { values.append(.unsigned(version)) }
        let table: Table = versionOffset > 0 ? .versionedChanges : meta.has(.history) ? .placedChanges : .changes
        try append(change, to: table, values, textBytes: before.bytes.count)
    }

    /// Inserts the row of a change, with the next number in place of its first value.
    func append(_ change: Change, to table: Table, _ values: consuming [Value], textBytes: Int) throws(StoreError) {
        guard var counters = changeCounters else { return }
        // An entry has about 16 million change numbers. Further changes, as from a huge forget, count as already
        // trimmed.
        guard entry.changeCount < 1 << Change.sequenceBits - 1 else { return try skipChange(&counters) }
        let number = Change.number(index: index, sequence: entry.changeCount)
        values[0] = .integer(number)
        try insert(table, values)
        if entry.changeCount == 0 { try recordCredential() }
        entry.changeCount += 1
        if change.kind.isOfRecord { counters.records += 1 } else { counters.count += 1 }
        counters.beforeBytes += Int64(textBytes)
        counters.last = number
        changeCounters = counters
        peerProgress.lastChange = number
        if change.kind == .deleted { try addTombstone(change.id) }
        if meta.has(.history) {
            try trim(after: change, textBytes: textBytes)
        } else {
            try removeOldChanges()
        }
    }

    private func skipChange(_ counters: inout ChangeCounters) throws(StoreError) {
        let last = Change.number(index: index, sequence: 1 << Change.sequenceBits - 1)
        guard counters.last != last else { return }
        counters.last = last
        if meta.has(.history) { counters.count = 0 }
        changeCounters = counters
        peerProgress.lastChange = last
        try recordTrimmed(through: last)
    }

    /// Trims the stream by the fixed limits that apply below feature level 9.
    private func removeOldChanges() throws(StoreError) {
        guard let counters = changeCounters else { return }
        let isLarge = counters.count > ChangeLimits.countMax || counters.beforeBytes > ChangeLimits.beforeBytesMax
        // Check ages only occasionally, at log indexes that are the same on every replica.
        guard isLarge || (entry.changeCount == 1 && index.isMultiple(of: 64)) else { return }
        let oldest = try rows(
            "SELECT number, at, length(before) FROM changes ORDER BY number LIMIT ?1",
            [.count(ChangeLimits.removalBatchSize)]
        ) { (number: $0.int64(0), at: $0.int64(1), bytes: $0.int64(2)) }
        var last: Int64?
        for change in oldest {
            // Never remove the newest change, which may be the only record of this entry.
            let age = Timestamp.difference(logTime, change.at)
            guard isLarge || age > ChangeLimits.ageNanosecondsMax, change.number < counters.last else { break }
            try remove(.changes, key: [.integer(change.number)])
            changeCounters?.count -= 1
            changeCounters?.beforeBytes -= change.bytes
            last = change.number
        }
        if let last { try recordTrimmed(through: last) }
    }

    func recordTrimmed(through number: Int64) throws(StoreError) {
        if !meta.has(.history) { try removeCredentials(before: number) }
        try removeVersionOwners(before: number)
        let values: [Value] = [.integer(1), .integer(number)]
        if try row("SELECT 1 FROM changes_removed", [], { _ in true }) == nil {
            try insert(.changesRemoved, values)
        } else {
            try update(.changesRemoved, values)
        }
    }

    // MARK: Tombstones

    func hasTombstone(_ id: String) throws(StoreError) -> Bool { try database.hasTombstone(id) }

    func addTombstone(_ id: String) throws(StoreError) {
        let values: [Value] = [.text(id), .integer(Change.number(index: index))]
        if try hasTombstone(id) { return try update(.tombstones, values) }
        try insert(.tombstones, values)
        try advancePresenceTime(of: id, evenWithoutPeers: keepsDeletedTexts())
        changeCounters?.tombstones += 1
        guard let counters = changeCounters, counters.tombstones > ChangeLimits.tombstonesMax else { return }
        let oldest = try rows(
            "SELECT id FROM tombstones ORDER BY number LIMIT ?1", [.count(ChangeLimits.removalBatchSize)]
        ) { $0.text(0) }
        for id in oldest {
            try removeTombstone(id)
            try removePresenceTime(of: id)
        }
    }

    func removeTombstone(_ id: String) throws(StoreError) {
        guard changeCounters != nil, try hasTombstone(id) else { return }
        try remove(.tombstones, key: [.text(id)])
        try removeDeletedTexts(of: id)
        changeCounters?.tombstones -= 1
    }

    // MARK: Ids that peers use for local memories

    /// Records that a peer has the local memory `memoryID` under a different id.
    func recordOtherID(_ id: String, of memoryID: String) throws(StoreError) {
        let known = try database.holderID(of: id)
        guard !known.hasSameBytes(as: memoryID) else { return }
        if known == nil {
            try insert(.otherIDs, [.text(id), .text(memoryID)])
            changeCounters?.otherIDs += 1
        } else {
            try update(.otherIDs, [.text(id), .text(memoryID)])
        }
    }

    /// Returns the local id for an id that a peer uses.
    func localID(of id: String) throws(StoreError) -> String {
        guard let counters = changeCounters, counters.otherIDs > 0, try memory(id: id) == nil else { return id }
        return try database.holderID(of: id) ?? id
    }

    /// Removes the mapping of a peer's id, so that the id refers to a separate memory again.
    func removeOtherID(_ id: String) throws(StoreError) {
        guard let counters = changeCounters, counters.otherIDs > 0 else { return }
        guard try row("SELECT 1 FROM other_ids WHERE id = ?1", [.text(id)], { _ in true }) != nil else { return }
        try remove(.otherIDs, key: [.text(id)])
        changeCounters?.otherIDs -= 1
    }

    func otherIDs(of memoryID: String) throws(StoreError) -> [String] {
        guard let counters = changeCounters, counters.otherIDs > 0 else { return [] }
        return try rows("SELECT id FROM other_ids WHERE memory_id = ?1 ORDER BY id", [.text(memoryID)]) { $0.text(0) }
    }

    /// Records a memory's removal under each id that peers use for it. Otherwise they would keep the memory and send it
    /// back.
    func recordRemovalOfOtherIDs(_ kind: ChangeKind, of removed: Memory) throws(StoreError) {
        for id in try otherIDs(of: removed.id) {
            try remove(.otherIDs, key: [.text(id)])
            changeCounters?.otherIDs -= 1
            guard try memory(id: id) == nil else { continue }
            if let claim = try database.claim(of: id),
                !claim.content.hasSameBytes(as: WrittenText.withPlainLineEnds(removed.content))
            {
                // Archive this text, because the client that removes the memory has never seen it.
                let at = Timestamp.text(nanoseconds: entry.time)
                try saveToArchive(claim, reason: ArchiveInfo.removedHolderReason, at: at)
            }
            try dropClaim(of: id)
            if kind == .deleted { try recordDeletedTexts([removed], of: id) }
            if kind == .deleted || kind == .archived { try record(kind, id: id, detail: Change.otherID) }
        }
    }

    // MARK: Timestamps

    /// Returns `at`, or one nanosecond after `previous` if `at` is not later. Peers keep the newer of two rows, so a
    /// change must advance the timestamp even if clocks are wrong.
    func later(_ at: String, than previous: String) -> String {
        guard changeCounters != nil, let now = Timestamp.parse(at), let before = Timestamp.parse(previous),
            now <= before, before < .max
        else { return at }
        return Timestamp.text(nanoseconds: before + 1)
    }
}
