/// What the store remembers of removed memories, for an import whose rows have no id to compare.
public struct Removals: Sendable {
    public struct Name: Hashable, Sendable {
        public var namespace: String
        public var title: String

        public init(namespace: String, title: String) {
            self.namespace = namespace
            self.title = title
        }
    }

    public var deleted = Set<Name>()
    public var archived = Set<Name>()
    /// The namespaces in which a memory was erased or purged, which leaves no title.
    public var erasedNamespaces = Set<String>()
}

/// The spaces in which an erasure may have removed records. It keeps neither their keys nor, on request, their labels.
private struct ErasedSpaces {
    /// The namespace of the spaces' root, which is empty for all spaces.
    var root: String
    /// The time of the latest erasure there.
    var nanoseconds: Int64

    func mayHaveHeld(_ record: StoredRecord) -> Bool {
        record.updatedNanoseconds <= nanoseconds
            && (root.isEmpty || (record.space.namespace + "/").utf8.starts(with: (root + "/").utf8))
    }
}

/// Reads removals from the audit log and the archive, so each is known only as long as they keep it.
extension StoreReader {
    /// Returns the removals in some namespaces. It reads the removals in the audit log, and their archive.
    public func removals(in namespaces: Set<String>) throws(StoreError) -> Removals {
        var removals = Removals()
        guard !namespaces.isEmpty else { return removals }
        try database.scan(
            """
            SELECT namespace, title FROM changes INDEXED BY changes_id
            WHERE id IN (SELECT id FROM tombstones) AND kind = \(ChangeKind.deleted.rawValue)
            """, []
        ) { row in
            let name = Removals.Name(namespace: row.text(0), title: row.text(1))
            if namespaces.contains(name.namespace) { removals.deleted.insert(name) }
            return true
        }
        // The memory may have moved to another namespace before its removal.
        try database.scan(
            """
            SELECT DISTINCT namespace FROM changes INDEXED BY changes_id
            WHERE id IN (SELECT id FROM changes WHERE \(Change.isFinalRemovalSQL))
            AND id NOT IN ('', ?1) AND namespace IS NOT NULL
            """, [.text(EraseRecordsCommand.erasureID)]
        ) { row in
            if namespaces.contains(row.text(0)) { removals.erasedNamespaces.insert(row.text(0)) }
            return true
        }
        for namespace in namespaces {
            try database.scan(
                "SELECT title FROM archive WHERE namespace = ?1 AND archive_reason <> ?2",
                [.text(storedSpelling(namespace)), .text(ArchiveInfo.expiredReason)]
            ) { row in
                removals.archived.insert(Removals.Name(namespace: namespace, title: row.text(0)))
                return true
            }
        }
        return removals
    }

    /// Returns for each record the root of the spaces with which it may have been erased, or nil.
    public func erasedRoots(of records: [StoredRecord]) throws(StoreError) -> [String?] {
        let places = try erasedSpaces()
        return records.map { record in places.first { $0.mayHaveHeld(record) }?.root }
    }

    /// Whether the store does not have this version of a record.
    public func lacks(_ record: StoredRecord, at now: Int64) throws(StoreError) -> Bool {
        guard let found = try database.recordRow(record.space, record.key, at: now), found.isLive else { return true }
        return record.updatedNanoseconds != found.record.updatedNanoseconds
    }

    /// Leaves out the erasures of spaces without changes, since the erasure of a namespace has some for every person.
    /// That tells nothing once changes of records have left the audit log.
    private func erasedSpaces() throws(StoreError) -> [ErasedSpaces] {
        try database.rows(
            """
            SELECT root, time FROM (SELECT namespace AS root, max(at) AS time FROM changes WHERE id = ?1 GROUP BY 1)
            WHERE root = '' OR (SELECT number FROM record_changes_removed) > 0 OR EXISTS (
                SELECT 1 FROM changes WHERE namespace >= root AND namespace < root || '0' AND \(Change.isOfRecordSQL))
            ORDER BY root DESC
            """, [.text(EraseRecordsCommand.erasureID)]
        ) { row in
            let labels = row.text(0).unicodeScalars.split(separator: "/").map(String.init)
            let kept = labels.last == PendingRow.removedText ? labels.dropLast() : labels[...]
            return ErasedSpaces(root: kept.joined(separator: "/"), nanoseconds: row.int64(1))
        }
    }
}
