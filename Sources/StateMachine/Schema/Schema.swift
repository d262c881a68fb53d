/// The tables of a store.
///
/// This file defines the versions of the schema and the one row of `meta`. The schema must not use triggers, because
/// they make FTS5 flush its pending terms for every row (docs/decisions/002-sqlite-c-api.md).
enum Schema {
    /// Stored in `meta`; a database of a version outside these is refused. A store begins with the least and is
    /// migrated by the log (`Migration`).
    static let versionMin = BaselineSchema.foundingVersion
    /// This version adds the tables of feature level 3.
    static let changesVersion: Int64 = 4
    /// This version has an index of words in every script, and stored rows as feature level 3 writes them (`RowMigration`).
    static let wordsVersion: Int64 = 5
    /// The tables of feature level 4 may come while rows are still migrated, so they lead from 4 to 6 or from 5 to 7.
    static let rulesVersion: Int64 = 6
    static let rulesAndWordsVersion: Int64 = 7
    /// Those of feature level 5 lead from 6 to 8 or from 7 to 9.
    static let keysVersion: Int64 = 8
    static let keysAndWordsVersion: Int64 = 9
    /// Those of feature level 6 lead from 8 to 10 or from 9 to 11.
    static let modelsVersion: Int64 = 10
    static let modelsAndWordsVersion: Int64 = 11
    /// Those of feature level 8 lead from 10 to 12 or from 11 to 13.
    static let integrityVersion: Int64 = 12
    static let integrityAndWordsVersion: Int64 = 13
    static let version = integrityAndWordsVersion
    /// Bytes. An FTS5 leaf (4050 bytes) fills one page; twice the size measured no faster and writes more per commit.
    static let pageBytes = 4096

    /// Merging segments in eights instead of fours saves a tenth of the work of small commits, still without the pauses of
    /// merging only at the limit of sixteen.
    static func mergingSQL(_ index: String) -> String {
        "INSERT INTO \(index) (\(index), rank) VALUES ('automerge', 8)"
    }

    static func create(in database: Database, options: StoreOptions) throws(StoreError) {
        try database.execute("PRAGMA page_size = \(pageBytes)")
        try database.execute("PRAGMA journal_mode = WAL")
        try database.execute("BEGIN IMMEDIATE")
        for definition in BaselineSchema.foundingDefinitions { try database.execute(definition) }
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

    /// Refuses a file that is not ours, or that another build or configuration made.
    static func verify(_ database: Database, options: StoreOptions) throws(StoreError) {
        func refuse(_ message: String) -> StoreError { StoreError(doing: "open \(database.path)", message: message) }
        guard try database.integer("SELECT count(*) FROM sqlite_master WHERE name = 'meta'") == 1 else {
            throw refuse("is not a store of this program (no table meta)")
        }
        let found = try database.integer("SELECT schema_version FROM meta")
        guard (versionMin...version).contains(found) else {
            throw refuse(
                "has schema version \(found), this build knows \(versionMin) to \(version): start the node with the "
                    + "build that made this directory, or let it join anew with an empty one")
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
                    "was made with \(limit.name) \(stored), not \(limit.value); every node must use the same value")
            }
        }
        guard try database.text("PRAGMA journal_mode").utf8.elementsEqual("wal".utf8) else {
            throw refuse("is not in WAL mode")
        }
    }
}

/// The replicated counters, as kept in the one row of `meta`.
struct Meta: Hashable {
    var applied: AppliedState
    /// Row number of the next new memory; never reused, so equal logs give equal row numbers.
    var nextRow: Int64
    /// Which tables there are; raised by a migration and by nothing else.
    var schemaVersion: Int64

    static let columns = "applied_index, applied_term, log_time, digest, next_row, schema_version"

    static func read(_ database: Database) throws(StoreError) -> Meta {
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

    /// Whether the tables of feature level 3 are there.
    var hasChanges: Bool { schemaVersion >= Schema.changesVersion }
    /// Whether the text index has the words of every script. From `wordsVersion` on, the odd versions do.
    var hasWords: Bool { schemaVersion >= Schema.wordsVersion && !schemaVersion.isMultiple(of: 2) }
    /// Whether the rules of feature level 4 are in force.
    var hasRules: Bool { schemaVersion >= Schema.rulesVersion }
    var hasKeys: Bool { schemaVersion >= Schema.keysVersion }
    var hasModels: Bool { schemaVersion >= Schema.modelsVersion }
    /// Whether the apply rules of feature level 8 are in force.
    var hasIntegrityRules: Bool { schemaVersion >= Schema.integrityVersion }
    /// Whether apply keeps what somebody was promised where v0.6.3, and the first builds with it, forget it: a life, a
    /// condition, a policy. Earlier entries of a log have to come to the same rows as ever.
    var keepsPromises: Bool { hasChanges }
    /// The level of the commands that can follow.
    var featureLevel: UInt16 {
        if hasIntegrityRules { return FeatureLevel.integrity }
        if hasModels { return FeatureLevel.models }
        if hasKeys { return FeatureLevel.keys }
        if hasRules { return FeatureLevel.rules }
        return hasChanges ? FeatureLevel.changes : BaselineSchema.featureLevel(of: schemaVersion)
    }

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

/// Where a store stands.
public struct AppliedState: Hashable, Sendable {
    public var index: UInt64
    public var term: UInt64
    /// Rolling SHA-256 of everything applied (docs/decisions/006-digest.md).
    public var digest: [UInt8]
    /// The state machine's own time: the largest command time so far, nanoseconds since 1970.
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

/// A cluster configuration as its log entry carried it. The store keeps it and never looks inside.
public struct StoredConfiguration: Hashable, Sendable {
    /// Index of the entry, from 1.
    public var index: UInt64
    public var bytes: [UInt8]
    public init(index: UInt64, bytes: [UInt8]) {
        self.index = index
        self.bytes = bytes
    }
}
