import CSQLite

/// Whole-store verification: integrity checks, and digests for comparing stores.
///
/// These calls change no rows. They read every page, so they are for tests and diagnostics, not for serving requests.
extension MemoryStore {
    /// Checks the store's integrity. It runs SQLite's `integrity_check` and FTS5's `integrity-check`, looks for
    /// orphaned and missing index entries, and compares the in-memory recall index with a freshly loaded one. Call it
    /// only on the apply queue.
    /// - Returns: a description of each problem found; empty if the store is intact.
    public func problems() throws(StoreError) -> [String] {
        try withWriteConnection { database throws(StoreError) in
            var found: [String] = []
            let changedPages = Database.checksumFailureCount
            let pages = try database.statement("PRAGMA integrity_check(10)")
            defer { pages.reset() }
            while try pages.step() {
                let line = pages.text(0)
                // For a checksum mismatch SQLite only reports that it could not read the page, so use the more specific
                // message.
                if Database.checksumFailureCount > changedPages { return [Database.checksumFailureMessage] }
                if !line.hasSameBytes(as: "ok") { found.append("integrity_check: \(line)") }
            }
            // The other checks need a complete full-text index, so they write its tail and then discard that change.
            return try found + database.rollingBack { () throws(StoreError) in try indexProblems(database) }
        }
    }

    private func indexProblems(_ database: Database) throws(StoreError) -> [String] {
        var found = try database.textIndexProblems()
        if database.has(.embeddingModels) {
            let records = database.has(.records) ? "UNION ALL SELECT -version FROM record_texts" : ""
            let left = try database.integer(
                "SELECT count(*) FROM passages WHERE row NOT IN (SELECT row FROM memories \(records))")
            if left > 0 { found.append("\(left) rows of passages belong to no memory or record") }
            if try ModelState(database) != modelState() {
                found.append("the embedding model selection held in memory differs from the one in the database")
            }
        }
        guard isReadable() else { return found }
        let models = index.state.withLock { $0.models.filter { $0.loadedRow == nil }.map(\.model) }
        let fresh = RecallIndex(
            try RecallContents(database, models.map { .init(model: $0) }, appliedIndex: applied().index))
        let tags: [String?] = models.isEmpty ? [nil] : models.map(\.tag)
        for tag in tags { found += index.view(of: tag).differences(from: fresh.view(of: tag)) }
        return try found + index.imageDifferences(from: database)
    }

    /// Returns the SHA-256 of every row of every replicated table, in key order. The rolling digest covers the changes
    /// that were applied, whereas this covers the current content, so it detects a lost, duplicated or corrupted row.
    /// Call it only on the apply queue.
    public func contentDigest() throws(StoreError) -> [UInt8] {
        let hash = SHA256Digest()
        try eachRow { hash.add($0) }
        return hash.finish()
    }

    /// Serializes every row of every replicated table. Stores with equal content give equal bytes, regardless of their
    /// file layout. Call it only on the apply queue.
    public func logicalDump() throws(StoreError) -> [UInt8] {
        var dump: [UInt8] = []
        try eachRow { line throws(StoreError) in dump.append(contentsOf: line) }
        return dump
    }

    private func eachRow(_ take: ([UInt8]) throws(StoreError) -> Void) throws(StoreError) {
        try withWriteConnection { database throws(StoreError) in
            var line = ByteWriter(capacity: 4096)
            for table in try tables(of: database) {
                guard let key = Table.all.first(where: { $0.name == table })?.key else {
                    throw StoreError(doing: "read the whole store", message: "table \(table) is unknown to this build")
                }
                let rows = try database.statement("SELECT * FROM \(table) ORDER BY \(key)")
                defer { rows.reset() }
                while try rows.step() {
                    line.removeAll()
                    line.text(table)
                    rows.writeColumns(to: &line)
                    try take(line.bytes)
                }
            }
        }
    }

    /// Returns the names of all tables except those of the full-text index, which is derived data whose layout depends
    /// on batch boundaries.
    private func tables(of database: Database) throws(StoreError) -> [String] {
        let sql = """
            SELECT name FROM sqlite_master WHERE type = 'table' AND name NOT LIKE 'memories_fts%'
            AND name NOT LIKE 'memories_next%' AND name NOT LIKE 'memories_former%'
            AND name NOT LIKE 'sqlite_%' ORDER BY name
            """
        return try database.rows(sql, []) { $0.text(0) }
    }
}

extension Database {
    /// Writes the tail of the full-text index, and compares the index with the rows.
    func textIndexProblems() throws(StoreError) -> [String] {
        var found: [String] = []
        // Corruption can make the check itself fail. That is reported as a problem, not thrown.
        do throws(StoreError) {
            var tail = try TextIndexChanges(self)
            _ = try tail.write(to: self, ApplyStatements(self), next: nil)
            try execute("INSERT INTO memories_fts (memories_fts, rank) VALUES ('integrity-check', 1)")
        } catch {
            found.append("the full-text index does not match the rows: \(error)")
        }
        let orphans = try integer(
            "SELECT count(*) FROM memories_fts_docsize WHERE id NOT IN (SELECT row FROM memories)")
        if orphans > 0 { found.append("the full-text index contains \(orphans) rows that do not exist") }
        let missing = try integer(
            "SELECT count(*) FROM memories WHERE row NOT IN (SELECT id FROM memories_fts_docsize)")
        if missing > 0 { found.append("the full-text index is missing \(missing) rows") }
        return found
    }

    /// Runs `body` in a transaction whose changes are then discarded.
    func rollingBack<Value>(_ body: () throws(StoreError) -> Value) throws(StoreError) -> Value {
        try execute("BEGIN")
        let result = Result(catching: body)
        // SQLite has already rolled back after some errors.
        if sqlite3_get_autocommit(handle) == 0 { try execute("ROLLBACK") }
        // Pages that were rolled back must not start a background checkpoint, which would have nothing to copy.
        _ = takePagesWritten()
        return try result.get()
    }
}
