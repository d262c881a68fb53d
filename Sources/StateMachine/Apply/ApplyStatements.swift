/// The statements of the apply path, prepared in advance.
///
/// None of them may change several rows or fire a trigger: SQLite would open a
/// statement savepoint, which makes FTS5 flush its pending terms (docs/internals/state-machine.md).
package struct ApplyStatements {
    let updateMeta: Statement
    let updateConfiguration: Statement
    let memoryByTitle: Statement
    let memoryByID: Statement
    let memoryByRow: Statement
    let ownerByTitle: Statement
    let rowByID: Statement
    let insertMemory: Statement
    let updateMemory: Statement
    let moveMemory: Statement
    let deleteMemory: Statement
    let insertText: Statement
    let deleteText: Statement
    let touchedByID: Statement
    let updateAccessed: Statement
    /// These two are nil below the feature level of `AccessCounts`.
    private(set) var putAccess: Statement?
    private(set) var deleteAccess: Statement?
    let updateTouched: Statement
    let updatePromoted: Statement
    let registerByKey: Statement
    let insertRegister: Statement
    let updateRegister: Statement
    let outcomeByKey: Statement
    let oldestOutcome: Statement
    let insertOutcome: Statement
    let restampOutcome: Statement
    let deleteOutcome: Statement

    package init(_ database: Database) throws(StoreError) {
        func prepare(_ sql: String) throws(StoreError) -> Statement { try database.statement(sql) }
        updateMeta = try prepare(Meta.updateSQL)
        updateConfiguration = try prepare("UPDATE configuration SET entry_index = ?1, bytes = ?2 WHERE one = 1")
        memoryByTitle = try prepare("SELECT \(MemoryRow.columns) FROM memories WHERE namespace = ?1 AND title = ?2")
        memoryByID = try prepare("SELECT \(MemoryRow.columns) FROM memories WHERE \(ApplyStatements.exactID)")
        memoryByRow = try prepare("SELECT \(MemoryRow.columns) FROM memories WHERE row = ?1")
        ownerByTitle = try prepare("SELECT row, id FROM memories WHERE namespace = ?1 AND title = ?2")
        rowByID = try prepare("SELECT row FROM memories WHERE \(ApplyStatements.exactID)")
        insertMemory = try prepare(
            """
            INSERT INTO memories (row, tier, priority, confidence, access_count, version, updated_at, last_accessed_at,
                expires_at, source, agent_id, scope, tags, metadata, content, namespace, title, id, created_at)
            VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13, ?14, ?15, ?16, ?17, ?18, ?19)
            """)
        let assignments = """
            tier = ?2, priority = ?3, confidence = ?4, access_count = ?5, version = ?6, updated_at = ?7,
            last_accessed_at = ?8, expires_at = ?9, source = ?10, agent_id = ?11, scope = ?12, tags = ?13,
            metadata = ?14, content = ?15
            """
        updateMemory = try prepare("UPDATE memories SET \(assignments) WHERE row = ?1")
        // A separate statement, because assigning a column makes SQLite rewrite every index that contains it.
        moveMemory = try prepare("UPDATE memories SET \(assignments), namespace = ?16, title = ?17 WHERE row = ?1")
        deleteMemory = try prepare("DELETE FROM memories WHERE row = ?1")
        insertText = try prepare("INSERT INTO memories_fts (rowid, title, content, tags) VALUES (?1, ?2, ?3, ?4)")
        // This is an external-content table, so FTS5 must be given exactly the text that it indexed.
        deleteText = try prepare(
            "INSERT INTO memories_fts (memories_fts, rowid, title, content, tags) VALUES ('delete', ?1, ?2, ?3, ?4)")
        touchedByID = try prepare(
            """
            SELECT row, tier, priority, \(AccessCounts.countSQL), version, updated_at, expires_at, confidence, namespace
            FROM memories WHERE \(ApplyStatements.exactID)
            """)
        updateAccessed = try prepare("UPDATE memories SET access_count = ?2, last_accessed_at = ?3 WHERE row = ?1")
        if database.has(.accessesAreSeparate) {
            putAccess = try prepare("INSERT OR REPLACE INTO accesses VALUES (access_key(?4, ?1), ?2, ?3)")
            deleteAccess = try prepare("DELETE FROM accesses WHERE key = access_key(?2, ?1)")
        }
        updateTouched = try prepare(
            "UPDATE memories SET access_count = ?2, last_accessed_at = ?3, expires_at = ?4 WHERE row = ?1")
        updatePromoted = try prepare(
            """
            UPDATE memories SET access_count = ?2, last_accessed_at = ?3, expires_at = ?4, tier = ?5, priority = ?6,
                updated_at = ?7, version = ?8 WHERE row = ?1
            """)
        registerByKey = try prepare("SELECT version, value FROM registers WHERE key = ?1")
        insertRegister = try prepare("INSERT INTO registers (key, version, value) VALUES (?1, ?2, ?3)")
        updateRegister = try prepare("UPDATE registers SET version = ?2, value = ?3 WHERE key = ?1")
        outcomeByKey = try prepare(
            "SELECT number, request_digest, logged_at, outcome FROM sessions WHERE key = ?1")
        oldestOutcome = try prepare(
            "SELECT number, logged_at, length(outcome) FROM sessions ORDER BY number LIMIT 1")
        insertOutcome = try prepare(
            "INSERT INTO sessions (number, key, request_digest, logged_at, outcome) VALUES (?1, ?2, ?3, ?4, ?5)")
        restampOutcome = try prepare("UPDATE sessions SET logged_at = ?2 WHERE number = ?1")
        deleteOutcome = try prepare("DELETE FROM sessions WHERE number = ?1")
    }

    /// Matches an id exactly. The first comparison uses the case-insensitive index, and the second checks the case.
    /// That index also serves case-insensitive prefixes, so ids need only one.
    package static let exactID = "id COLLATE NOCASE = ?1 AND id = ?1"
}
