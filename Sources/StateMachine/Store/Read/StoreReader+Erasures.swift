/// Reads erasures and the nodes' reports on them.
extension StoreReader {
    /// Returns the newest erasures at or before a log index, newest first.
    public func erasures(through index: UInt64 = .max, limit: Int) throws(StoreError) -> [Erasure] {
        try database.rows(
            "SELECT entry_index, id, at FROM erasures WHERE entry_index <= ?1 ORDER BY entry_index DESC LIMIT ?2",
            [.integer(Int64(clamping: index)), .count(limit)]
        ) { Erasure(index: UInt64($0.int64(0)), id: $0.text(1), at: $0.text(2)) }
    }

    /// Returns, by the id of an erased memory, the requests that wrote it or that its erasure rejected.
    ///
    /// An approval gives a memory a new id, so only the audit log connects the two: they changed in one entry.
    public func requestsOfErasedMemories() throws(StoreError) -> [String: [String]] {
        let sequenceMask = Change.lastNumber(atIndex: 0)
        let pairs = try database.rows(
            """
            SELECT DISTINCT memory.id, request.id FROM changes request CROSS JOIN changes memory
            ON memory.number BETWEEN request.number & ~?1 AND request.number | ?1
            WHERE request.kind = \(ChangeKind.decided.rawValue) AND memory.id <> request.id
            AND memory.kind IN (\(ChangeKind.stored.rawValue), \(ChangeKind.erased.rawValue))
            AND EXISTS (SELECT 1 FROM erasures WHERE erasures.id = memory.id)
            """, [.integer(sequenceMask)]
        ) { ($0.text(0), [$0.text(1)]) }
        return Dictionary(pairs, uniquingKeysWith: +)
    }

    /// Returns the namespace in which an id is or was erasable, if this reader may read it.
    public func namespace(ofErasable id: String) throws(StoreError) -> String? {
        try database.namespace(ofErasable: id).flatMap { canRead($0) ? $0 : nil }
    }

    /// Returns the log index of the latest scrub after a move between shards.
    public func lastMoveErasure() throws(StoreError) -> UInt64? {
        let sql = "SELECT entry_index FROM erasures WHERE id = ?1 ORDER BY entry_index DESC LIMIT 1"
        return try database.row(sql, [.text(Erasure.moveID)]) { UInt64($0.int64(0)) }
    }

    /// Whether a caller has erased something after this log index, or waits on another shard for a later move's scrub.
    public func hasRequestedErasure(after index: UInt64) throws(StoreError) -> Bool {
        if try scrubReport(of: ReportScrubCommand.waitingShard).finished > index { return true }
        return try database.row(
            "SELECT 1 FROM erasures WHERE entry_index > ?1 AND id <> ?2",
            [.integer(Int64(clamping: index)), .text(Erasure.moveID)]
        ) { _ in true } ?? false
    }

    /// Whether the list of erasures has one of records, or is full and may have lost one.
    public func mayHaveErasedRecords() throws(StoreError) -> Bool {
        let sql = """
            SELECT 1 FROM erasures WHERE id >= ?1 AND id < ?1 || '!'
            UNION ALL SELECT 1 WHERE (SELECT count(*) FROM erasures) >= ?2
            """
        return try database.row(sql, [.text(EraseRecordsCommand.erasureID), .integer(EraseCommand.erasuresMax)]) { _ in
            true
        } ?? false
    }

    /// Returns when a namespace was last erased as a whole, by itself or with one above it. Such an erasure ends with
    /// that of its records and their labels.
    public func lastErasure(ofNamespace namespace: String) throws(StoreError) -> String? {
        guard canRead(namespace) else { return nil }
        var labels: [String] = []
        var times: [String] = []
        for label in namespace.split(separator: "/") {
            labels.append(String(label))
            var command = EraseRecordsCommand(RecordSelection(RecordSpace(labels), isPrefix: true))
            command.includesLabels = true
            times += try database.rows("SELECT at FROM erasures WHERE id = ?1", [.text(command.listedID)]) {
                $0.text(0)
            }
        }
        return times.max()
    }

    /// Whether the caller of the latest erasure has announced more.
    public func expectsMoreErasures() throws(StoreError) -> Bool {
        try scrubReport(of: ReportScrubCommand.erasureSeries).finished > 0
    }

    /// Returns the ids of the approval requests in a subtree, and of the memories that are or were there.
    public func ids(namedIn root: String, limit: Int) throws(StoreError) -> [String] {
        let kinds = [ChangeKind.stored, .deleted, .expired, .purged].map { "\($0.rawValue)" }.joined(separator: ", ")
        let inside = "(namespace = ?1 OR namespace >= ?1 || '/' AND namespace < ?1 || '0')"
        let sql = """
            SELECT id FROM memories WHERE \(inside) UNION SELECT id FROM archive WHERE \(inside)
            UNION SELECT id FROM pending WHERE \(inside)
            UNION SELECT id FROM changes WHERE \(inside) AND kind IN (\(kinds)) LIMIT ?2
            """
        var ids: [String] = []
        for spelling in ComposedText.variants(of: root) {
            ids += try database.rows(sql, [.text(spelling), .count(limit)]) { $0.text(0) }
        }
        return ids
    }

    /// Whether a memory or an approval request was erased, and has not been written since.
    public func isErased(_ id: String) throws(StoreError) -> Bool { try database.isErased(id) }

    /// Whether a memory or an approval request was deleted or erased at some time.
    public func isDeletedOrErased(_ id: String) throws(StoreError) -> Bool {
        if try isDeleted(id) { return true }
        return try database.row("SELECT 1 FROM erasures WHERE id = ?1", [.text(id)]) { _ in true } ?? false
    }

    /// Whether the audit log shows that the memory was purged, and the archive does not have it again.
    public func isPurged(_ id: String) throws(StoreError) -> Bool {
        guard try !isArchived(id) else { return false }
        let sql = "SELECT 1 FROM changes WHERE id = ?1 AND kind = \(ChangeKind.purged.rawValue)"
        return try database.row(sql, [.text(id)]) { _ in true } ?? false
    }

    /// Returns the versions of a memory that are live, archived or in the history, newest first.
    public func keptVersions(of id: String) throws(StoreError) -> [Memory] {
        var versions: [Memory] = []
        try database.forEachVersion(of: id, below: Change.indexMax) { version in
            versions.append(version)
            return true
        }
        return versions
    }

    /// Returns the id of the memory that was first stored under a row's title, if that title is free since an edit.
    public func id(ofEdited row: Memory, now: String) throws(StoreError) -> String? {
        guard let id = try database.id(firstTitled: row.title, in: storedSpelling(row.namespace)) else { return nil }
        return try memory(overwrittenBy: row.title, in: row.namespace, now: now) == nil ? id : nil
    }

    /// Returns the namespace of a memory's last version, or nil if this store has no text of it.
    public func lastNamespace(of id: String) throws(StoreError) -> String? {
        if let last = try history(of: id, before: nil, limit: 1)?.versions.first { return last.memory.namespace }
        return try database.archivedVersion(of: id).flatMap { canSee($0) ? $0.namespace : nil }
    }

    /// Returns the erased ids and the ids of approval requests that begin with `prefix`, in order.
    public func erasedOrRequestIDs(withPrefix prefix: String) throws(StoreError) -> [String] {
        let ids = try database.rows(
            """
            SELECT id FROM erasures WHERE id >= ?1 UNION SELECT id FROM pending WHERE id >= ?1
            ORDER BY id LIMIT \(Self.ambiguousIDsMax)
            """, [.text(prefix)]
        ) { $0.text(0) }.filter { $0.utf8.starts(with: prefix.utf8) }
        guard namespaces != nil else { return ids }
        var visible: [String] = []
        for id in ids where try namespace(ofErasable: id) != nil { visible.append(id) }
        return visible
    }

    /// Returns a node's latest report, or an empty one if it has made none.
    public func scrubReport(of node: UInt64) throws(StoreError) -> ScrubReport {
        try database.row(
            "SELECT finished, stage, set_aside FROM scrubs WHERE node = ?1", [.integer(Int64(bitPattern: node))]
        ) { row in
            ScrubReport(
                finished: UInt64(bitPattern: row.int64(0)),
                stage: ScrubStage(rawValue: UInt8(clamping: row.int64(1))) ?? .failed,
                setAside: TagsText.decode(row.text(2)))
        } ?? ScrubReport()
    }
}

extension Database {
    /// Returns the log index of the latest erasure, or 0 if there has been none.
    func lastErasure() throws(StoreError) -> UInt64 {
        has(.history) ? UInt64(try integer("SELECT coalesce(max(entry_index), 0) FROM erasures")) : 0
    }
}
