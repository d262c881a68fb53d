// A record as it is stored, its limits, and the lookups that apply and readers share.

import JSON

/// The limits of records. Those that apply enforces determine outcomes, so they never change.
public enum RecordLimits {
    /// The size of a record's labels and key together.
    public static let nameBytesMax = 64 << 10
    public static let valueBytesMax = 8 << 20
    public static let textBytesMax = 1 << 20
    /// The number of vectors of one record, their dimension, and their size together at 4 bytes for each number.
    public static let vectorsMax = 1_024
    public static let dimensionMax = 4_096
    public static let vectorBytesMax = 4 << 20
    /// The size of the values and vectors that one write stores, and of the records that it pops.
    public static let writeBytesMax = 16 << 20
    /// The number of steps in a write, of reads in a request, and of records or spaces in a response.
    public static let countMax = 10_000
    public static let responseBytesMax = 32 << 20
    /// The number of reads with a query or a vector that one response answers.
    public static let searchesMax = 64
    /// 100 years.
    public static let ttlSecondsMax = 3_155_760_000
    /// The number of rows that the `delete_prefix` and `pop` steps of one write may look at.
    public static let examinedMax = 2_000_000
    /// The number of large deletions whose rows are still being removed. Every read checks each row against them.
    public static let sweepsMax = 64
}

/// One version of a record. Times are in nanoseconds since 1970.
public struct StoredRecord: Hashable, Sendable, Codable {
    public var version: Int64
    var spaceID: Int64
    public var space: RecordSpace
    public var key: String
    public var createdNanoseconds: Int64
    public var updatedNanoseconds: Int64
    public var ttlNanoseconds: Int64?
    public var expiresNanoseconds: Int64?
    /// Whether the value is JSON text rather than arbitrary bytes.
    public var isJSON: Bool
    public var valueBytes: Int
    /// The size of the text, or nil if the record has none.
    var textBytes: Int?
    /// The value and the text are nil until `Database.loadContent(of:)` has read them.
    public var value: [UInt8]?
    public var text: String?
    /// Nil unless they were asked for.
    public var vectors: OwnVectors?
    /// How well the text matches a query, or the cosine to its vector.
    public var score: Double?

    package var contentBytes: Int { valueBytes + (textBytes ?? 0) }
    package var nameBytes: Int { space.path.count + key.utf8.count }
}

extension StoredRecord {
    package static let columnsSQL = """
        r.version, r.space, s.path, r.key, r.created_at, r.updated_at, r.ttl, r.expires_at, r.is_json, r.value_bytes, \
        r.text_bytes
        """
    /// The join that visits records in the order of spaces and keys.
    static let tablesSQL = "record_spaces s CROSS JOIN records r ON r.space = s.id"
    /// The condition that a record has neither expired at the time in parameter 1 nor been deleted by a sweep.
    package static let isLiveSQL = """
        ((r.expires_at IS NULL OR r.expires_at > ?1) AND NOT EXISTS (
            SELECT 1 FROM record_sweeps w WHERE r.version <= w.version AND s.path >= w.lower AND s.path < w.upper
            AND r.key >= w.key_from AND r.key < w.key_before))
        """

    /// Reads the current row of a statement that selected `columnsSQL`.
    package init(_ row: Statement) {
        func optional(_ column: Int32) -> Int64? { row.isNull(column) ? nil : row.int64(column) }
        self.init(
            version: row.int64(0), spaceID: row.int64(1), space: RecordSpace(path: row.blob(2)), key: row.text(3),
            createdNanoseconds: row.int64(4), updatedNanoseconds: row.int64(5), ttlNanoseconds: optional(6),
            expiresNanoseconds: optional(7), isJSON: row.int64(8) != 0, valueBytes: Int(row.int64(9)),
            textBytes: optional(10).map { Int($0) })
    }

    /// The row of `records`.
    var values: [Value] {
        let numbers: [Int64?] = [
            version, spaceID, createdNanoseconds, updatedNanoseconds, ttlNanoseconds, expiresNanoseconds,
            isJSON ? 1 : 0, Int64(valueBytes), textBytes.map { Int64($0) },
        ]
        return numbers.map { $0.map(Value.integer) ?? .null } + [.blob(Array(key.utf8))]
    }

    /// Returns when a time to live ends that starts at `now`.
    static func expiry(of ttl: Int64, from now: Int64) -> Int64 { now > .max - ttl ? .max : now + ttl }
}

extension Database {
    private static let selectRecords = "SELECT \(StoredRecord.columnsSQL), \(StoredRecord.isLiveSQL)"
    private static let recordByName = "\(selectRecords) FROM \(StoredRecord.tablesSQL) WHERE s.path = ?2 AND r.key = ?3"
    private static let recordByVersion =
        "\(selectRecords) FROM records r CROSS JOIN record_spaces s ON s.id = r.space WHERE r.version = ?2"

    /// Returns the row with this name, and whether it is live rather than expired or swept.
    package func recordRow(
        _ space: RecordSpace, _ key: String, at now: Int64
    ) throws(StoreError) -> (record: StoredRecord, isLive: Bool)? {
        try row(Self.recordByName, [.integer(now), .blob(space.path), .blob(Array(key.utf8))], Self.recordRow)
    }

    func recordRow(version: Int64, at now: Int64) throws(StoreError) -> (record: StoredRecord, isLive: Bool)? {
        try row(Self.recordByVersion, [.integer(now), .integer(version)], Self.recordRow)
    }

    /// Returns the live record that has this version.
    package func record(version: Int64, at now: Int64) throws(StoreError) -> StoredRecord? {
        try recordRow(version: version, at: now).flatMap { $0.isLive ? $0.record : nil }
    }

    /// Visits the rows of a range in the order of spaces and keys, until `visit` returns false.
    /// - Parameter onlyLive: whether to pass over expired and swept rows, which SQLite does several times faster.
    /// - Returns: whether all rows were visited.
    @discardableResult
    package func scanRecords(
        in range: RecordRange, at now: Int64, descending: Bool = false, onlyLive: Bool = false,
        _ visit: (StoredRecord, _ isLive: Bool) throws(StoreError) -> Bool
    ) throws(StoreError) -> Bool {
        let condition = RecordRange.conditionSQL + (onlyLive ? " AND \(StoredRecord.isLiveSQL)" : "")
        let order = descending ? "s.path DESC, r.key DESC" : "s.path, r.key"
        return try scan(
            "\(Self.selectRecords) FROM \(StoredRecord.tablesSQL) WHERE \(condition) ORDER BY \(order)",
            [.integer(now)] + range.values
        ) { statement throws(StoreError) in
            let (record, isLive) = Self.recordRow(statement)
            return try visit(record, isLive)
        }
    }

    /// Counts the first `limit` rows of a range, and the live records among them.
    package func countRecords(
        in range: RecordRange, at now: Int64, limit: Int = .max
    ) throws(StoreError) -> (rows: Int, live: Int) {
        try row(
            """
            SELECT count(*), sum(live) FROM (SELECT \(StoredRecord.isLiveSQL) AS live FROM \(StoredRecord.tablesSQL)
            WHERE \(RecordRange.conditionSQL) LIMIT ?6)
            """, [.integer(now)] + range.values + [.count(limit)]
        ) { (Int($0.int64(0)), Int($0.int64(1))) } ?? (0, 0)
    }

    package func recordValue(_ version: Int64) throws(StoreError) -> [UInt8] {
        let value = try row("SELECT value FROM record_values WHERE version = ?1", [.integer(version)]) { $0.blob(0) }
        guard let value else { throw StoreError(doing: "read record \(version)", message: "its value is missing") }
        return value
    }

    package func recordText(_ version: Int64) throws(StoreError) -> String? {
        try row("SELECT text FROM record_texts WHERE version = ?1", [.integer(version)]) { $0.text(0) }
    }

    package func loadContent(of record: inout StoredRecord) throws(StoreError) {
        if record.value == nil { record.value = try recordValue(record.version) }
        if record.textBytes != nil { record.text = try recordText(record.version) }
    }

    private static func recordRow(_ row: Statement) -> (record: StoredRecord, isLive: Bool) {
        (StoredRecord(row), row.int64(11) != 0)
    }
}

extension ChangeKind {
    /// Whether the change concerns a record.
    public var isOfRecord: Bool { self == .recordPut || self == .recordDeleted }
}

extension Change {
    /// `ChangeKind.isOfRecord` as an SQL condition.
    package static let isOfRecordSQL =
        "(kind IN (\(ChangeKind.recordPut.rawValue), \(ChangeKind.recordDeleted.rawValue)))"

    /// Describes the put or the removal of a record. The id is empty, so that no lookup of a memory finds the change.
    init(_ kind: ChangeKind, of record: StoredRecord) {
        let name = Self.name(record.space, key: record.key)
        self.init(number: 0, kind: kind, id: "", other: name, detail: String(record.version))
        place = Place(namespace: record.space.namespace)
    }

    /// The text in `other`: a JSON array of the labels and the key.
    static func name(_ space: RecordSpace, key: String?) -> String {
        JSONValue.array(space.labels.map(JSONValue.string) + [key.map(JSONValue.string) ?? .null]).text
    }

    /// The record that was put or removed, or nil for other changes. The key of an erased record is nil.
    public var record: (space: RecordSpace, key: String?, version: Int64)? {
        guard kind.isOfRecord, var text = other, let version = detail.flatMap({ Int64($0) }),
            case .success(.array(let names)) = text.withUTF8({ JSONValue.parse(buffer: $0) }),
            let key = names.last
        else { return nil }
        return (RecordSpace(names.dropLast().compactMap(\.stringValue)), key.stringValue, version)
    }
}
