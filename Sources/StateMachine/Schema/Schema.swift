/// The schema versions, and the creation and verification of a store's database.
///
/// The schema must not use triggers, because they make FTS5 flush its pending terms for every row
/// (docs/internals/state-machine.md).
package enum Schema {
    /// The lowest supported version. The version is stored in `meta`, and a database outside `versionMin...version` is
    /// refused. A new store starts at this version and is migrated by the log (`SchemaStep`).
    static let versionMin = SchemaStep.initial.rawValue
    /// This version adds the word index, a full-text index that splits words in every writing system, and has all rows
    /// in the format of feature level 3 (`RowMigration.swift`).
    static let wordsVersion: Int64 = 5
    /// The highest supported version: that of the last step, with the word index.
    package static let version = (SchemaStep.allCases.last ?? .initial).rawValue + 1
    /// The SQLite page size. An FTS5 leaf (4050 bytes) fills one page; twice the size measured no faster and writes
    /// more per commit.
    package static let pageBytes = 4096

    /// Sets FTS5 to merge 8 segments at a time instead of 4. This saves a tenth of the work of small commits, and still
    /// avoids the pauses of merging only at the limit of 16.
    package static func mergingSQL(_ index: String) -> String {
        "INSERT INTO \(index) (\(index), rank) VALUES ('automerge', 8)"
    }

    package static func create(in database: Database, options: ApplyOptions) throws(StoreError) {
        try database.execute("PRAGMA page_size = \(pageBytes)")
        try database.execute("PRAGMA journal_mode = WAL")
        try database.execute("BEGIN IMMEDIATE")
        for definition in BaselineSchema.initialDefinitions { try database.execute(definition) }
        try database.execute(mergingSQL("memories_fts"))
        let insert = try database.statement("INSERT INTO meta VALUES (1, ?, 0, 0, 0, ?, 1, ?, ?, ?)")
        try insert.bind(1, versionMin)
        try insert.bind(2, StateDigest.initial)
        try insert.bind(3, options.outcomeTTLSeconds)
        try insert.bind(4, options.outcomeRowsMax)
        try insert.bind(5, options.outcomeBytesMax)
        try insert.run()
        try database.execute("INSERT INTO configuration VALUES (1, 0, x'')")
        try database.execute("COMMIT")
    }

    /// Refuses a file that is not a Mneme store, has an unsupported schema version, or was created with different
    /// limits.
    package static func verify(_ database: Database, options: ApplyOptions) throws(StoreError) {
        func refuse(_ message: String) -> StoreError { StoreError(doing: "open \(database.path)", message: message) }
        guard try database.integer("SELECT count(*) FROM sqlite_master WHERE name = 'meta'") == 1 else {
            throw refuse("not a Mneme store (the meta table is missing)")
        }
        let found = try database.integer("SELECT schema_version FROM meta")
        guard (versionMin...version).contains(found) else {
            throw refuse(
                """
                has schema version \(found), but this build supports \(versionMin) to \(version): start the node with \
                the build that created this directory, or let it rejoin with an empty directory
                """
            )
        }
        let limits: [(name: String, column: String, value: Int64)] = [
            ("outcomeTTLSeconds", "session_ttl", options.outcomeTTLSeconds),
            ("outcomeRowsMax", "session_rows_max", options.outcomeRowsMax),
            ("outcomeBytesMax", "session_bytes_max", options.outcomeBytesMax),
        ]
        for limit in limits {
            let stored = try database.integer("SELECT \(limit.column) FROM meta")
            guard stored == limit.value else {
                throw refuse(
                    "was created with \(limit.name) \(stored), not \(limit.value); every node must use the same value")
            }
        }
        guard try database.text("PRAGMA journal_mode").utf8.elementsEqual("wal".utf8) else {
            throw refuse("is not in WAL mode")
        }
    }
}

/// The replicated counters, as kept in the one row of `meta`.
package struct Meta: Hashable {
    package var applied: AppliedState
    /// Row number of the next new memory; never reused, so equal logs give equal row numbers.
    package var nextRow: Int64
    /// The schema version, which determines the tables that exist. Only a migration raises it.
    package var schemaVersion: Int64

    static let columns = "applied_index, applied_term, log_time, digest, next_row, schema_version"

    package static func read(_ database: Database) throws(StoreError) -> Meta {
        let statement = try database.statement("SELECT \(columns) FROM meta")
        defer { statement.reset() }
        guard try statement.step() else {
            throw StoreError(doing: "read meta of \(database.path)", message: "its row is missing")
        }
        return Meta(
            applied: AppliedState(
                index: UInt64(bitPattern: statement.int64(0)), term: UInt64(bitPattern: statement.int64(1)),
                digest: statement.blob(3), logTimeNanoseconds: statement.int64(2),
                configuration: try readConfiguration(database)),
            nextRow: statement.int64(4), schemaVersion: statement.int64(5))
    }

    /// Whether the full-text index is the word index. From `wordsVersion` on, the odd versions have it.
    package var hasWordIndex: Bool { schemaVersion >= Schema.wordsVersion && !schemaVersion.isMultiple(of: 2) }

    private static func readConfiguration(_ database: Database) throws(StoreError) -> StoredConfiguration? {
        let statement = try database.statement("SELECT entry_index, bytes FROM configuration")
        defer { statement.reset() }
        guard try statement.step() else {
            throw StoreError(doing: "read the configuration of \(database.path)", message: "its row is missing")
        }
        let index = UInt64(bitPattern: statement.int64(0))
        return index == 0 ? nil : StoredConfiguration(index: index, bytes: statement.blob(1))
    }

    func write(_ statement: Statement) throws(StoreError) {
        try statement.bind(1, Int64(bitPattern: applied.index))
        try statement.bind(2, Int64(bitPattern: applied.term))
        try statement.bind(3, applied.logTimeNanoseconds)
        try statement.bind(4, applied.digest)
        try statement.bind(5, nextRow)
        try statement.run()
    }

    static let updateSQL = """
        UPDATE meta SET applied_index = ?, applied_term = ?, log_time = ?, digest = ?, next_row = ? WHERE one = 1
        """
}

/// The position and digest of the last entry that a store applied.
public struct AppliedState: Hashable, Sendable {
    public var index: UInt64
    public var term: UInt64
    /// Rolling SHA-256 of everything applied (docs/internals/state-machine.md).
    public var digest: [UInt8]
    /// The state machine's time in nanoseconds since 1970: the agreed time or, before the first agreement, the largest
    /// command time so far.
    public var logTimeNanoseconds: Int64
    /// The cluster configuration last applied; nil when no applied entry had one.
    public var configuration: StoredConfiguration?
    public init(
        index: UInt64, term: UInt64, digest: [UInt8], logTimeNanoseconds: Int64,
        configuration: StoredConfiguration? = nil
    ) {
        self.index = index
        self.term = term
        self.digest = digest
        self.logTimeNanoseconds = logTimeNanoseconds
        self.configuration = configuration
    }
}

/// A cluster configuration as encoded in its log entry. The store saves it but never decodes it.
public struct StoredConfiguration: Hashable, Sendable {
    /// Index of the entry, from 1.
    public var index: UInt64
    public var bytes: [UInt8]
    public init(index: UInt64, bytes: [UInt8]) {
        self.index = index
        self.bytes = bytes
    }
}
