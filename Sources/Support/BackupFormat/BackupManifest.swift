import JSON
import TextFormats

/// The metadata of a backup: its cluster, its log position, and the digests that verify it.
public struct BackupManifest: Hashable, Sendable {
    /// The row count and digest of one table, as the node read them from its live database.
    public struct Table: Hashable, Sendable {
        public var name: String
        public var rows: Int
        /// The SHA-256 of all rows in key order, in hexadecimal.
        public var digest: String

        public init(name: String, rows: Int, digest: String) {
            self.name = name
            self.rows = rows
            self.digest = digest
        }
    }

    /// The file format version. It increases only when older builds must reject the file, since they ignore unknown
    /// fields.
    static let format = 1
    /// Far larger than any database, but small enough that size calculations cannot overflow.
    private static let stateBytesMax = 1 << 56

    /// The register in which a cluster keeps `created_at`, `index` and `bytes` of its newest verified backup.
    public static let registerKey = "last-backup"

    public var clusterName = ""
    /// The random identity that tells clusters of one name apart, in hexadecimal. Nil in a backup of a release before
    /// 0.3.0, or of a cluster that had none yet.
    public var clusterIdentity: String?
    public var nodeID: UInt64 = 0
    /// The cluster time of the snapshot, in seconds since 1970.
    public var createdSeconds: Int64 = 0
    /// The index of the last log entry that the backup includes.
    public var index: UInt64 = 0
    public var term: UInt64 = 0
    /// The hash of everything applied up to that entry, in hexadecimal, as shown in a node's status.
    public var digest = ""
    /// The version of the node that made the backup.
    public var version = ""
    public var featureLevel = 0
    public var schemaVersion = 0
    /// The size of the database file.
    public var stateBytes = 0
    /// SHA-256 of the database file, in hexadecimal.
    public var stateSHA256 = ""
    public var tables: [Table] = []

    public init() {}

    public var createdAt: String { Timestamp.text(Instant(seconds: createdSeconds)) }
    /// The number of memories, including expired ones.
    public var memoryCount: Int { tables.first { $0.name == "memories" }?.rows ?? 0 }

    /// The content of `manifest.json`.
    public var document: JSONObject {
        func number(_ value: some BinaryInteger) -> JSONValue { .integer(Int64(clamping: value)) }
        let rows = tables.map { table -> JSONValue in
            ["digest": .string(table.digest), "rows": number(table.rows), "table": .string(table.name)]
        }
        var object = JSONObject()
        object["cluster_id"] = .string(clusterName)
        object["cluster_identity"] = clusterIdentity.map(JSONValue.string)
        object["created_at"] = .string(createdAt)
        object["digest"] = .string(digest)
        object["feature_level"] = number(featureLevel)
        object["format"] = number(Self.format)
        object["index"] = number(index)
        object["node_id"] = number(nodeID)
        object["schema_version"] = number(schemaVersion)
        object["state_bytes"] = number(stateBytes)
        object["state_sha256"] = .string(stateSHA256)
        object["tables"] = .array(rows)
        object["term"] = number(term)
        object["version"] = .string(version)
        return object
    }

    init(parsing bytes: [UInt8]) throws(BackupError) {
        let document: JSONValue
        do throws(JSONError) { document = try JSONValue.parse(bytes) } catch {
            throw .damaged("its manifest is not JSON: \(error)")
        }
        let format = try Self.number("format", in: document)
        guard format <= Self.format else { throw .laterFormat(format) }
        clusterName = try Self.text("cluster_id", in: document)
        if document["cluster_identity"] != nil {
            // It becomes a part of file names.
            let identity = try Self.text("cluster_identity", in: document)
            guard [UInt8](hexadecimal: identity, count: 8) != nil else { throw Self.invalid("cluster_identity") }
            clusterIdentity = identity
        }
        nodeID = UInt64(try Self.number("node_id", in: document))
        guard let created = Timestamp.parse(try Self.text("created_at", in: document)) else {
            throw Self.invalid("created_at")
        }
        createdSeconds = created / Timestamp.nanosecondsPerSecond
        index = UInt64(try Self.number("index", in: document))
        term = UInt64(try Self.number("term", in: document))
        digest = try Self.text("digest", in: document)
        version = try Self.text("version", in: document)
        featureLevel = try Self.number("feature_level", in: document)
        schemaVersion = try Self.number("schema_version", in: document)
        stateBytes = try Self.number("state_bytes", in: document)
        guard stateBytes <= Self.stateBytesMax else { throw Self.invalid("state_bytes") }
        stateSHA256 = try Self.text("state_sha256", in: document)
        guard let rows = document["tables"]?.arrayValue else { throw Self.invalid("tables") }
        for row in rows {
            tables.append(
                Table(
                    name: try Self.text("table", in: row), rows: try Self.number("rows", in: row),
                    digest: try Self.text("digest", in: row)))
        }
    }

    private static func number(_ name: String, in document: JSONValue) throws(BackupError) -> Int {
        guard let value = document[name]?.integerValue, value >= 0 else { throw invalid(name) }
        return value
    }

    /// Reads a string field. Control characters are rejected, because the values are printed and used as cluster names.
    private static func text(_ name: String, in document: JSONValue) throws(BackupError) -> String {
        guard let value = document[name]?.stringValue, value.utf8.allSatisfy({ $0 >= 0x20 && $0 != 0x7f }) else {
            throw invalid(name)
        }
        return value
    }

    private static func invalid(_ name: String) -> BackupError { .damaged("its manifest has no valid '\(name)'") }
}
