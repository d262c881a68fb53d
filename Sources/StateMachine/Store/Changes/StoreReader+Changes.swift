// The pages of the change stream that all its consumers read, and the dead letters and full copy of federation.
//
// These reads never skip a change without reporting the gap, and paging never loses rows with equal sort keys.

/// A page of the change stream, which also reports whether changes were missed.
public struct ChangePage: Hashable, Sendable {
    public var changes: [Change]
    /// The cursor for the next page. The stream has no further matching change up to this number.
    public var end: Int64
    /// The number of the newest change in the whole stream.
    public var last: Int64
    /// The newest trimmed change, if changes after the requested number were trimmed. The page starts after it.
    public var removedThrough: Int64?

    public var hasGap: Bool { removedThrough != nil }
}

extension StoreReader {
    /// Returns the changes after a change number, oldest first.
    /// - Parameters:
    ///   - number: the last change that the caller has seen, or 0 for none.
    ///   - limit: the maximum number of changes.
    ///   - onlyAnnounced: whether to return only the changes that are delivered to webhooks, without their `before`.
    ///   - includesRecords: whether to return the changes of records too, and to report a gap in them.
    public func changes(
        after number: Int64, limit: Int, onlyAnnounced: Bool = false, includesRecords: Bool = false
    ) throws(StoreError) -> ChangePage {
        let removed = try database.integer("SELECT \(database.streamStartSQL(includingRecords: includesRecords))")
        let last = try database.lastChangeNumber()
        let start = max(number, removed)
        let limit = StoreReader.limit(limit)
        let found = try database.rows(
            """
            SELECT \(database.changeColumns(before: onlyAnnounced ? "NULL" : "before")) FROM changes
            WHERE number > ?1 AND \(onlyAnnounced ? "detail = '\(Change.announced)'" : Change.isNotCopySQL)
            \(includesRecords ? "" : "AND NOT \(Change.isOfRecordSQL)") ORDER BY number LIMIT ?2
            """, [.integer(start), .integer(limit)]
        ) { statement throws(StoreError) in try Change(statement) }
        return ChangePage(
            changes: found, end: found.count < limit ? max(start, last) : found.last?.number ?? start, last: last,
            removedThrough: removed > number ? removed : nil)
    }

    /// Returns the sync clocks (the newest `updated_at` that each sender is known to have) recorded under a receiver's
    /// name. For the shared empty name, only the sender's own clock is returned.
    public func clock(receiver: String, sender: String) throws(StoreError) -> [PushReport.ClockEntry] {
        let sql = "SELECT sender, seen FROM clocks WHERE receiver = ?1 AND (?1 <> '' OR sender = ?2) ORDER BY sender"
        return try database.rows(sql, [.text(receiver), .text(sender)]) {
            PushReport.ClockEntry(sender: $0.text(0), seen: $0.text(1))
        }
    }

    /// Returns the stored progress of all peers, ordered by address.
    public func peers() throws(StoreError) -> [Peer] {
        guard database.has(.changeStream) else { return [] }
        return try database.rows("SELECT \(Peer.columns) FROM peers ORDER BY address", []) { Peer($0) }
    }

    /// Returns the dead letters of a peer or subscription, newest first.
    public func deadLetters(of address: String, limit: Int) throws(StoreError) -> [DeadLetter] {
        let sql = "SELECT change, kind, id, reason FROM parked WHERE address = ?1 ORDER BY change DESC LIMIT ?2"
        return try database.rows(sql, [.text(address), .integer(StoreReader.limit(limit))]) {
            DeadLetter(change: $0.int64(0), kind: $0.text(1), id: $0.text(2), reason: $0.text(3))
        }
    }

    /// Ids of memories that were archived after a change.
    public func archivedIDs(afterChange number: Int64) throws(StoreError) -> Set<String> {
        let sql = "SELECT DISTINCT id FROM changes WHERE number > ?1 AND kind = ?2"
        let values: [Value] = [.integer(number), .integer(Int64(ChangeKind.archived.rawValue))]
        return Set(try database.rows(sql, values) { $0.text(0) })
    }

    /// Returns a peer's dead letters after a change number, oldest first, as changes that can be pushed again. If there
    /// are none after it, the list starts over.
    public func deadLetteredChanges(
        of address: String, after number: Int64 = -1, limit: Int
    ) throws(StoreError) -> [Change] {
        let letters = try database.rows(
            "SELECT change, kind, id FROM parked WHERE address = ?1 AND change > ?2 ORDER BY change LIMIT ?3",
            [.text(address), .integer(number), .count(limit)]
        ) { (number: $0.int64(0), kind: $0.text(1), id: $0.text(2)) }
        if letters.isEmpty, number >= 0 { return try deadLetteredChanges(of: address, limit: limit) }
        var found: [Change] = []
        for item in letters {
            guard let kind = ChangeKind.allCases.first(where: { $0.name == item.kind }) else { continue }
            // The change may have been trimmed from the stream, and the items of a full copy were never in it.
            let kept = try changes(through: item.number, limit: 1).first { $0.number == item.number && $0.kind == kind }
            found.append(kept ?? Change(number: item.number, kind: kind, id: item.id))
        }
        return found
    }

    /// The newest changes up to a number, newest first.
    public func changes(through number: Int64, limit: Int) throws(StoreError) -> [Change] {
        try database.rows(
            """
            SELECT \(database.changeColumns) FROM changes WHERE number <= ?1 AND NOT \(Change.isOfRecordSQL)
            ORDER BY number DESC LIMIT ?2
            """, [.integer(number), .count(limit)]
        ) { statement throws(StoreError) in try Change(statement) }
    }

    /// The live memory that has the title and namespace of this one.
    public func titleHolder(for memory: Memory) throws(StoreError) -> Memory? {
        try database.titleHolder(for: memory)?.memory
    }

    // MARK: Full copy, for a peer that is new or too far behind

    /// Returns memories in the order in which they were inserted into this store.
    /// - Parameter row: the last row number of the previous page, or 0 for the first page.
    public func memories(afterRow row: Int64, limit: Int) throws(StoreError) -> [(row: Int64, memory: Memory)] {
        let sql = "SELECT \(MemoryRow.columns) FROM memories WHERE row > ?1 ORDER BY row LIMIT ?2"
        let found = try database.rows(sql, [.integer(row), .integer(StoreReader.limit(limit))]) { MemoryRow($0) }
        return found.map { (row: $0.row, memory: $0.memory) }
    }

    /// Returns links in key order, starting after `key`, or from the beginning if it is nil.
    public func links(after key: LinkKey?, limit: Int) throws(StoreError) -> [LinkKey] {
        let sql = """
            SELECT source_id, target_id, relation FROM links WHERE (source_id, target_id, relation) > (?1, ?2, ?3)
            ORDER BY source_id, target_id, relation LIMIT ?4
            """
        let start = key ?? LinkKey(sourceID: "", targetID: "", relation: "")
        return try database.rows(sql, start.values + [.integer(StoreReader.limit(limit))]) {
            LinkKey(sourceID: $0.text(0), targetID: $0.text(1), relation: $0.text(2))
        }
    }

    /// Returns the ids of memories that were deleted after a change, oldest first. Ids deleted by one entry share a
    /// number.
    /// - Parameter id: the last id already returned for `number`, or empty if all ids with that number were returned.
    public func tombstones(
        after number: Int64, id: String = "", limit: Int
    ) throws(StoreError) -> [(id: String, number: Int64)] {
        let sql = """
            SELECT id, number FROM tombstones WHERE number > ?1 OR (number = ?1 AND ?3 <> '' AND id > ?3)
            ORDER BY number, id LIMIT ?2
            """
        let values: [Value] = [.integer(number), .integer(StoreReader.limit(limit)), .text(id)]
        return try database.rows(sql, values) { (id: $0.text(0), number: $0.int64(1)) }
    }

    /// Whether the id has a tombstone.
    public func isDeleted(_ id: String) throws(StoreError) -> Bool { try database.hasTombstone(id) }

    /// Whether the memory is in the archive.
    public func isArchived(_ id: String) throws(StoreError) -> Bool { try database.archiveInfo(id) != nil }

    /// Whether the memory is in the archive for another reason than its expiry.
    public func isArchivedOnRequest(_ id: String) throws(StoreError) -> Bool {
        try database.archiveInfo(id)?.isExpired == false
    }

    /// Whether peers should archive the memory too: it is archived and not live, and not merely because a peer removed
    /// another id of its title.
    public func isArchivedForPeers(_ id: String) throws(StoreError) -> Bool {
        guard try memory(id: id) == nil else { return false }
        return try database.archiveInfo(id)?.isMerged == false
    }

    /// A memory as it was when it was archived.
    public func archivedMemory(id: String) throws(StoreError) -> Memory? {
        let sql = "SELECT \(ArchivedMemory.columns) FROM archive WHERE id = ?1"
        return try database.row(sql, [.text(id)]) { ArchivedMemory($0).memory }
    }
}
