// Finds the versions of a memory in the `before` of each of its changes.

extension ChangeKind {
    /// Whether the change wrote or removed a row of `memories`.
    public var isOfMemory: Bool { rawValue <= ChangeKind.expired.rawValue }
}

extension Change {
    /// An SQL condition for the changes by which a caller, a peer or expiry wrote or removed a memory of this store.
    package static let isWriteSQL = """
        \(isHistorySQL) AND origin IS NOT '\(correction)' AND other IS NOT NULL \
        AND detail IS NOT '\(promotedByRecall)'
        """

    /// Leaves out the changes of records and recalls, which are many, and which no undo reads.
    package static let mayBeUndoneSQL = """
        kind NOT BETWEEN \(ChangeKind.recordPut.rawValue) AND \(ChangeKind.recalled.rawValue) \
        AND detail IS NOT '\(promotedByRecall)'
        """
    static let agentIndex = "CREATE INDEX changes_agent ON changes (agent_id, at) WHERE \(mayBeUndoneSQL)"
}

extension Database {
    /// Returns the newest change that wrote or removed a memory at or before a version, without its `before`.
    package func lastWrite(of id: String, through version: UInt64 = Change.indexMax) throws(StoreError) -> Change? {
        try row(
            """
            SELECT \(changeColumns(before: "NULL")) FROM changes WHERE id = ?1 AND number < ?2 AND \(Change.isWriteSQL)
            ORDER BY number DESC LIMIT 1
            """, [.text(id), .integer(firstChange(of: id, fromVersion: min(version, Change.indexMax) + 1))]
        ) { statement throws(StoreError) in try Change(statement) }
    }

    /// Calls `body` with each state of a memory whose version is below `limit`, newest first, until it returns false.
    package func forEachVersion(
        of id: String, below limit: UInt64, _ body: (Memory) throws(StoreError) -> Bool
    ) throws(StoreError) {
        var limit = limit
        let live = try row("SELECT \(MemoryRow.columns) FROM memories WHERE \(ApplyStatements.exactID)", [.text(id)]) {
            MemoryRow($0).memory
        }
        if let current = live == nil ? try archivedVersion(of: id) : live, current.version < limit {
            guard try body(current) else { return }
            limit = current.version
        }
        let first = try firstChange(of: id, fromVersion: limit)
        // A promotion by recall keeps the version, whose final state is therefore in a later change.
        let isReplacement = has(.historyFixes) ? "detail IS NOT '\(Change.promotedByRecall)'" : "1"
        // A state is kept by the change that replaced it, so the search starts at the first change from `limit` on.
        let statement = try statement(
            """
            SELECT \(changeColumns) FROM changes WHERE id = ?1 AND length(before) > 0 AND number <= coalesce((
                SELECT number | \((1 << Change.sequenceBits) - 1) FROM changes
                WHERE id = ?1 AND number >= ?2 AND length(before) > 0 AND \(isReplacement)
                ORDER BY number LIMIT 1), \(Int64.max))
            ORDER BY number DESC
            """)
        defer { statement.reset() }
        try statement.bind([.text(id), .integer(first)])
        while try statement.step() {
            guard let memory = try Change(statement).before, memory.version < limit else { continue }
            guard try body(memory) else { return }
            limit = memory.version
        }
    }

    /// Returns one state of a memory, or nil if it is not kept.
    package func version(_ version: UInt64, of id: String) throws(StoreError) -> Memory? {
        var found: Memory?
        try forEachVersion(of: id, below: min(version, Change.indexMax) + 1) { memory in
            found = memory.version == version ? memory : nil
            return false
        }
        return found
    }

    /// Returns the archived state of a memory, unless the memory was live again afterwards. The archive stores no
    /// version, so the state gets that of the write before the archiving, or else the index of the archiving itself.
    package func archivedVersion(of id: String) throws(StoreError) -> Memory? {
        let archived = try row("SELECT \(ArchivedMemory.columns) FROM archive WHERE id = ?1", [.text(id)]) {
            ArchivedMemory($0).memory
        }
        guard var memory = archived else { return nil }
        guard let removal = try lastWrite(of: id) else { return memory }
        guard removal.kind == .archived || removal.kind == .expired else { return nil }
        memory.version = try lastWrite(of: id, through: removal.version - 1)?.version ?? removal.version
        return memory
    }
}
