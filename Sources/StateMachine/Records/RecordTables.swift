// The replicated tables of records, which exist from feature level 10.
//
// A record's version is its row number in three tables. Values and texts have tables of their own, so that a scan of
// keys never reads them and a renewal never rewrites them.

extension Table {
    /// The spaces that have rows in `records`, with the number of those rows.
    static let recordSpaces = Table(
        60, "record_spaces", key: ["id"], ["count", "path"], move: .derived, export: .list("records"), erase: .nothing)
    static let records = Table(
        61, "records", key: ["version"],
        ["space", "created_at", "updated_at", "ttl", "expires_at", "is_json", "value_bytes", "text_bytes", "key"],
        move: .converted, export: .list("records"), erase: .text)
    static let recordValues = Table(
        62, "record_values", key: ["version"], ["value"], move: .converted, export: .list("records"), erase: .text)
    static let recordTexts = Table(
        63, "record_texts", key: ["version"], ["text"], move: .converted, export: .list("records"), erase: .text)
    /// The deletions that were too large for one log entry. The records in such a range, up to its version, are absent
    /// although their rows still exist, and a move does not copy them.
    static let recordSweeps = Table(
        64, "record_sweeps", key: ["number"], ["version", "lower", "upper", "key_from", "key_before"],
        move: .stays, export: .omitted, erase: .position)
    /// One row: the `RecordTotals`.
    static let recordTotals = Table(
        56, "record_totals", key: ["one"], ["version", "appended", "records", "bytes"],
        move: .derived, export: .omitted, erase: .nothing)
    /// One row: the newest change of a record that is no longer in the change stream.
    static let recordChangesRemoved = Table(
        51, "record_changes_removed", key: ["one"], ["number"], move: .stays, export: .omitted, erase: .nothing)

    /// The columns that change in place. Writing only these leaves the indexes on long names untouched.
    static let recordSpaceCounts = recordSpaces.view(key: ["id"], ["count"])
    static let recordExpiries = records.view(key: ["version"], ["expires_at"])

    static let ofRecords = [
        recordSpaces, records, recordValues, recordTexts, recordSweeps, recordTotals, recordChangesRemoved,
    ]

    static let recordDefinitions = [
        "CREATE TABLE record_spaces (id INTEGER PRIMARY KEY, count INTEGER NOT NULL, path BLOB NOT NULL)",
        "CREATE UNIQUE INDEX record_spaces_path ON record_spaces (path)",
        """
        CREATE TABLE records (
            version INTEGER PRIMARY KEY, space INTEGER NOT NULL, created_at INTEGER NOT NULL,
            updated_at INTEGER NOT NULL, ttl INTEGER, expires_at INTEGER, is_json INTEGER NOT NULL,
            value_bytes INTEGER NOT NULL, text_bytes INTEGER, key BLOB NOT NULL)
        """,
        "CREATE UNIQUE INDEX records_key ON records (space, key)",
        "CREATE INDEX records_version ON records (space)",
        "CREATE INDEX records_text ON records (space, key) WHERE text_bytes IS NOT NULL",
        "CREATE INDEX records_expiry ON records (expires_at) WHERE expires_at IS NOT NULL",
        "CREATE TABLE record_values (version INTEGER PRIMARY KEY, value BLOB NOT NULL)",
        "CREATE TABLE record_texts (version INTEGER PRIMARY KEY, text TEXT NOT NULL)",
        """
        CREATE TABLE record_sweeps (
            number INTEGER PRIMARY KEY, version INTEGER NOT NULL, lower BLOB NOT NULL, upper BLOB NOT NULL,
            key_from BLOB NOT NULL, key_before BLOB NOT NULL)
        """,
        """
        CREATE TABLE record_totals (
            one INTEGER PRIMARY KEY CHECK (one = 1), version INTEGER NOT NULL, appended INTEGER NOT NULL,
            records INTEGER NOT NULL, bytes INTEGER NOT NULL)
        """,
        "CREATE TABLE record_changes_removed (one INTEGER PRIMARY KEY CHECK (one = 1), number INTEGER NOT NULL)",
    ]
}

/// The counters of all records. They include expired and deleted records whose rows have not been removed yet.
public struct RecordTotals: Hashable, Sendable {
    /// The version of the last put.
    package var version: Int64 = 0
    /// The number in the key of the last append.
    var appended: Int64 = 0
    public var records: Int64 = 0
    /// The size of all values, texts and callers' vectors.
    public var bytes: Int64 = 0

    init() {}

    package init(_ database: Database) throws(StoreError) {
        guard database.has(.records),
            let stored = try database.row("SELECT * FROM record_totals", [], { row in (1...4).map(row.int64) })
        else { return }
        version = stored[0]
        appended = stored[1]
        records = stored[2]
        bytes = stored[3]
    }

    var values: [Value] { [1, version, appended, records, bytes].map { .integer($0) } }
}
