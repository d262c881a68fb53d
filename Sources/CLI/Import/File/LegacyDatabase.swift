import ClusterTools
import JSON
import Posix

/// A v0.6.3 database file (schema 16) that the cluster's rows are compared with or written to.
///
/// Rows are merged by the rules of v0.6.3 in one transaction, and the file's own triggers update its text index. A file
/// that lacks a required trigger or index is never written. No lock is held while rows are being fetched, because
/// v0.6.3 may be using the file.
final class LegacyDatabase {
    /// The file must have exactly this version, because it may be written.
    private static let schemaVersion: Int64 = 16
    static let columns = [
        "id", "tier", "namespace", "title", "content", "tags", "priority", "confidence", "source", "access_count",
        "created_at", "updated_at", "last_accessed_at", "expires_at", "metadata",
    ]
    private static let triggers = ["memories_ai", "memories_ad", "memories_au"]

    private let file: SQLiteFile
    private let now: String

    init(path: String, isWritable: Bool) throws(ToolError) {
        file = try SQLiteFile(path, isWritable ? .write : .read)
        now = RowTime.text(nanoseconds: RowTime.now())
        let version: Int64?
        do throws(ToolError) { version = try file.number("SELECT max(version) FROM schema_version") } catch {
            throw ToolError("not a v0.6.3 database: \(error)")
        }
        guard version == Self.schemaVersion else {
            throw ToolError(
                "\(path) has schema version \(version.map { "\($0)" } ?? "none"), not "
                    + """
                    \(Self.schemaVersion): if it is older, open it once with ai-memory v0.6.3 to migrate it; if it is \
                    newer, load it with 'mneme import FILE'
                    """
            )
        }
        if isWritable { try checkWritable() }
        try file.execute(
            """
            PRAGMA foreign_keys = ON;
            CREATE TEMP TABLE incoming (\(Self.columns.joined(separator: ", ")));
            CREATE UNIQUE INDEX temp.incoming_id ON incoming (id);
            CREATE UNIQUE INDEX temp.incoming_name ON incoming (title, namespace);
            CREATE TEMP TABLE incoming_links (
                source_id, target_id, relation, created_at, valid_from, valid_until, observed_by);
            """)
    }

    private func checkWritable() throws(ToolError) {
        let found = Set(
            try file.rows("SELECT name FROM sqlite_schema WHERE type = 'trigger' AND tbl_name = 'memories'") {
                $0.text(0) ?? ""
            })
        var missing = Self.triggers.filter { !found.contains($0) }.map { "the trigger \($0)" }
        let indexes = try file.rows(
            """
            SELECT (SELECT group_concat(name) FROM pragma_index_info(list.name)) FROM pragma_index_list('memories') AS \
            list
            WHERE list."unique" = 1 AND list.partial = 0
            """
        ) { $0.text(0) ?? "" }
        if !indexes.contains("title,namespace") { missing.append("the unique index on title and namespace") }
        if !indexes.contains("id") { missing.append("the primary key of memories") }
        guard missing.isEmpty else {
            throw ToolError(
                "\(file.path) cannot be written safely: it lacks \(missing.joined(separator: ", ")); "
                    + "--direction pull only reads it")
        }
    }

    // MARK: Staging the cluster's rows

    /// Stages rows in a temporary table, which does not lock the file.
    func add(_ rows: [SyncRow]) throws(ToolError) {
        let placeholders = (1...Self.columns.count).map { "?\($0)" }.joined(separator: ", ")
        for row in rows {
            let values = Self.columns.map { Self.value(row.fields[$0], column: $0) }
            try file.run("INSERT OR REPLACE INTO temp.incoming VALUES (\(placeholders))", values)
        }
    }

    func add(links: [JSONObject]) throws(ToolError) {
        let keys = ["source_id", "target_id", "relation", "created_at", "valid_from", "valid_until", "observed_by"]
        for link in links {
            try file.run(
                "INSERT INTO temp.incoming_links VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)",
                keys.map { Self.value(link[$0], column: $0) })
        }
    }

    static func value(_ value: JSONValue?, column: String) -> SQLiteFile.Value {
        switch column {
        case "tags": return .text((value ?? .array([])).text)
        case "metadata": return .text((value ?? .object(JSONObject())).text)
        case "priority", "access_count": return .integer(Int64(value?.integerValue ?? 0))
        case "confidence": return .real(value?.doubleValue ?? 1)
        default: return value?.stringValue.map { .text($0) } ?? .null
        }
    }

    /// Maps ids in the file to ids in the cluster, for memories that have the same title and namespace but different
    /// ids.
    func clusterIDs() throws(ToolError) -> [[UInt8]: String] {
        let pairs = try file.rows(
            """
            SELECT m.id, i.id FROM main.memories AS m JOIN temp.incoming AS i
                ON i.title = m.title AND i.namespace = m.namespace WHERE i.id <> m.id
            """
        ) { (Array(($0.text(0) ?? "").utf8), $0.text(1) ?? "") }
        return Dictionary(pairs) { first, _ in first }
    }

    // MARK: Comparing

    struct Counts: Hashable, Sendable {
        var new = 0
        var update = 0
        var noop = 0
        var links = 0
    }

    /// Counts the rows that each direction would transfer, comparing by id and `updated_at`.
    func compare() throws(ToolError) -> (pull: Counts, push: Counts) {
        let live = "(SELECT * FROM main.memories WHERE expires_at IS NULL OR \(Self.time("expires_at")) > ?1)"
        let links = """
            SELECT count(*) FROM main.memory_links AS l WHERE EXISTS (SELECT 1 FROM \(live) WHERE id = l.source_id)
                AND EXISTS (SELECT 1 FROM \(live) WHERE id = l.target_id)
            """
        var pull = try counts(from: live, to: "temp.incoming")
        pull.links = Int(try file.number(links, [.text(now)]) ?? 0)
        var push = try counts(from: "temp.incoming", to: "main.memories")
        push.links = Int(try file.number("SELECT count(*) FROM temp.incoming_links") ?? 0)
        return (pull, push)
    }

    private func counts(from source: String, to target: String) throws(ToolError) -> Counts {
        let found = try file.rows(
            """
            SELECT count(*) FILTER (WHERE t.id IS NULL),
                count(*) FILTER (WHERE \(Self.time("s.updated_at")) > \(Self.time("t.updated_at"))), count(*), ?1
            FROM \(source) AS s LEFT JOIN \(target) AS t ON t.id = s.id
            """, [.text(now)]
        ) { row in (0..<3).map { Int(row.integer($0) ?? 0) } }
        guard let numbers = found.first else { return Counts() }
        return Counts(new: numbers[0], update: numbers[1], noop: numbers[2] - numbers[0] - numbers[1])
    }

    // MARK: Writing

    /// Merges the staged rows into the file.
    /// - Parameter onlyNewer: If false, staged rows overwrite the file's rows regardless of timestamps, as `push`
    ///   requires.
    func write(onlyNewer: Bool) throws(ToolError) {
        let isNewer = onlyNewer ? Self.isNewer : "1"
        try file.transaction { () throws(ToolError) in
            // Rename in place first, so that a renamed memory keeps its row and its links.
            try file.run(
                """
                UPDATE main.memories AS m SET title = i.title, namespace = i.namespace FROM temp.incoming AS i
                WHERE i.id = m.id AND (i.title <> m.title OR i.namespace <> m.namespace) AND \(isNewer)
                    AND NOT EXISTS (
                        SELECT 1 FROM main.memories AS o WHERE o.title = i.title AND o.namespace = i.namespace)
                """)
            try file.run(Self.merge(isNewer))
            let names = Self.columns.joined(separator: ", ")
            try file.run(
                """
                INSERT INTO main.memories (\(names)) SELECT \(names) FROM temp.incoming AS i
                WHERE NOT EXISTS (SELECT 1 FROM main.memories AS m WHERE m.id = i.id)
                    AND NOT EXISTS (
                        SELECT 1 FROM main.memories AS m WHERE m.title = i.title AND m.namespace = i.namespace)
                """)
            try file.run(Self.links)
        }
    }

    /// Normalizes a timestamp column for text comparison. v0.6.3 also stores timestamps that end in `Z`, which would
    /// sort incorrectly against `+00:00`.
    private static func time(_ column: String) -> String { "replace(\(column), 'Z', '+00:00')" }

    private static let isNewer = """
        (\(time("i.updated_at")) > \(time("m.updated_at"))
            OR (\(time("i.updated_at")) = \(time("m.updated_at")) AND i.id > m.id))
        """

    /// Returns the SQL that updates existing rows, which keep their id and author. An embedding is cleared when the
    /// content changes, because a stale one is worse than none and v0.6.3 recomputes missing ones.
    private static func merge(_ isNewer: String) -> String {
        """
        UPDATE main.memories AS m SET
            content = iif(\(isNewer), i.content, m.content), tags = iif(\(isNewer), i.tags, m.tags),
            source = iif(\(isNewer), i.source, m.source), updated_at = iif(\(isNewer), i.updated_at, m.updated_at),
            metadata = CASE WHEN NOT \(isNewer) THEN m.metadata
                WHEN json_valid(m.metadata) AND json_extract(m.metadata, '$.agent_id') IS NOT NULL
                THEN json_set(i.metadata, '$.agent_id', json_extract(m.metadata, '$.agent_id')) ELSE i.metadata END,
            embedding = iif(\(isNewer) AND i.content <> m.content, NULL, m.embedding),
            expires_at = CASE WHEN 'long' IN (i.tier, m.tier) THEN NULL
                WHEN \(isNewer) THEN coalesce(i.expires_at, m.expires_at)
                ELSE coalesce(m.expires_at, i.expires_at) END,
            tier = CASE WHEN 'long' IN (i.tier, m.tier) THEN 'long' WHEN i.tier = 'mid' THEN 'mid' ELSE m.tier END,
            priority = max(i.priority, m.priority), confidence = max(i.confidence, m.confidence),
            access_count = max(i.access_count, m.access_count)
        FROM temp.incoming AS i WHERE i.title = m.title AND i.namespace = m.namespace
            AND (\(isNewer) OR i.priority > m.priority OR i.confidence > m.confidence
                OR i.access_count > m.access_count OR (i.tier <> m.tier AND m.tier <> 'long'))
        """
    }

    /// The SQL that inserts links. Their memories are matched by title and namespace, since the file may use other ids.
    /// An existing link changes only if it was invalidated in the cluster.
    private static let links = """
        INSERT INTO main.memory_links (
            source_id, target_id, relation, created_at, valid_from, valid_until, observed_by)
        SELECT s.id, t.id, l.relation, l.created_at, coalesce(l.valid_from, l.created_at), l.valid_until, l.observed_by
        FROM temp.incoming_links AS l
            JOIN temp.incoming AS si ON si.id = l.source_id
            JOIN main.memories AS s ON s.title = si.title AND s.namespace = si.namespace
            JOIN temp.incoming AS ti ON ti.id = l.target_id
            JOIN main.memories AS t ON t.title = ti.title AND t.namespace = ti.namespace
        WHERE s.id <> t.id
        ON CONFLICT (source_id, target_id, relation) DO UPDATE SET valid_until = excluded.valid_until
            WHERE memory_links.valid_until IS NULL AND excluded.valid_until IS NOT NULL
        """
}
