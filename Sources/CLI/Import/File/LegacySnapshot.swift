import ClusterTools
import Foundation
import JSON
import Posix

/// Writes an export as a schema 16 database file, which v0.6.3 and any SQLite tool can open.
///
/// The export's arrays that have no table in that schema are stored as JSON in the table `mneme_rows`. v0.6.3 ignores
/// that table, and `DatabaseImportSource` reads it.
public enum LegacySnapshot {
    /// Writes the database file, without fsync.
    /// - Parameter path: A file that is empty or does not exist. A new file is readable only by its owner.
    public static func write(_ export: JSONValue, to path: String) throws(ToolError) {
        let descriptor = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw ToolError("create \(path)", errno: errno) }
        close(descriptor)
        let file = try SQLiteFile(path, .write)
        try file.execute("PRAGMA journal_mode = MEMORY; PRAGMA synchronous = OFF; PRAGMA foreign_keys = OFF")
        try file.transaction { () throws(ToolError) in
            try file.execute(tables + indexes)
            for list in ImportTable.allCases {
                for row in export[list.rawValue]?.arrayValue ?? [] { try add(row, to: list, in: file) }
            }
        }
    }

    private static func add(_ row: JSONValue, to list: ImportTable, in file: SQLiteFile) throws(ToolError) {
        guard let (table, columns) = DatabaseImportSource.tables[list] else {
            return try file.run("INSERT INTO mneme_rows VALUES (?1, ?2)", [.text(list.rawValue), .text(row.text)])
        }
        let placeholders = columns.map { _ in "?" }.joined(separator: ", ")
        // The archive list may contain an expired memory twice, the first time as an earlier version.
        let verb = list == .archived ? "INSERT OR REPLACE" : "INSERT"
        try file.run(
            "\(verb) INTO \(table) (\(columns.joined(separator: ", "))) VALUES (\(placeholders))",
            columns.map { LegacyDatabase.value(row[$0], column: $0) })
    }

    private static let memoryColumns = """
        id TEXT PRIMARY KEY, tier TEXT NOT NULL, namespace TEXT NOT NULL DEFAULT 'global', title TEXT NOT NULL,
        content TEXT NOT NULL, tags TEXT NOT NULL DEFAULT '[]', priority INTEGER NOT NULL DEFAULT 5,
        confidence REAL NOT NULL DEFAULT 1.0, source TEXT NOT NULL DEFAULT 'api', access_count INTEGER NOT NULL \
        DEFAULT 0,
        created_at TEXT NOT NULL, updated_at TEXT NOT NULL, last_accessed_at TEXT, expires_at TEXT
        """

    private static let tables = """
        CREATE TABLE memories (
            \(memoryColumns), metadata TEXT NOT NULL DEFAULT '{}', embedding BLOB,
            scope_idx TEXT GENERATED ALWAYS AS (
                coalesce(iif(json_valid(metadata), json_extract(metadata, '$.scope'), NULL), 'private')) VIRTUAL,
            agent_id_idx TEXT GENERATED ALWAYS AS (
                iif(json_valid(metadata), json_extract(metadata, '$.agent_id'), NULL)) VIRTUAL);
        CREATE TABLE memory_links (
            source_id TEXT NOT NULL REFERENCES memories (id) ON DELETE CASCADE,
            target_id TEXT NOT NULL REFERENCES memories (id) ON DELETE CASCADE,
            relation TEXT NOT NULL DEFAULT 'related_to', created_at TEXT NOT NULL, valid_from TEXT, valid_until TEXT,
            observed_by TEXT, signature BLOB, PRIMARY KEY (source_id, target_id, relation));
        CREATE TABLE entity_aliases (
            entity_id TEXT NOT NULL, alias TEXT NOT NULL, created_at TEXT NOT NULL, PRIMARY KEY (entity_id, alias));
        CREATE TABLE archived_memories (
            \(memoryColumns), archived_at TEXT NOT NULL, archive_reason TEXT NOT NULL DEFAULT 'ttl_expired',
            metadata TEXT NOT NULL DEFAULT '{}');
        CREATE TABLE namespace_meta (
            namespace TEXT PRIMARY KEY, standard_id TEXT, updated_at TEXT NOT NULL, parent_namespace TEXT, agent_id \
        TEXT);
        CREATE TABLE pending_actions (
            id TEXT PRIMARY KEY, action_type TEXT NOT NULL, memory_id TEXT, namespace TEXT NOT NULL,
            payload TEXT NOT NULL DEFAULT '{}', requested_by TEXT NOT NULL, requested_at TEXT NOT NULL,
            status TEXT NOT NULL DEFAULT 'pending', decided_by TEXT, decided_at TEXT, approvals TEXT NOT NULL DEFAULT \
        '[]');
        CREATE TABLE sync_state (
            agent_id TEXT NOT NULL, peer_id TEXT NOT NULL, last_seen_at TEXT NOT NULL, last_pulled_at TEXT NOT NULL,
            last_pushed_at TEXT, PRIMARY KEY (agent_id, peer_id));
        CREATE TABLE subscriptions (
            id TEXT PRIMARY KEY, url TEXT NOT NULL, events TEXT NOT NULL DEFAULT '*', secret_hash TEXT,
            namespace_filter TEXT, agent_filter TEXT, created_by TEXT, created_at TEXT NOT NULL, last_dispatched_at \
        TEXT,
            dispatch_count INTEGER NOT NULL DEFAULT 0, failure_count INTEGER NOT NULL DEFAULT 0);
        CREATE TABLE schema_version (version INTEGER NOT NULL);
        INSERT INTO schema_version VALUES (16);
        CREATE TABLE mneme_rows (list TEXT NOT NULL, json TEXT NOT NULL);
        """

    private static let index = """
        INSERT INTO memories_fts (rowid, title, content, tags) VALUES (new.rowid, new.title, new.content, new.tags);
        """
    private static let unindex = """
        INSERT INTO memories_fts (memories_fts, rowid, title, content, tags)
        VALUES ('delete', old.rowid, old.title, old.content, old.tags);
        """

    private static let indexes = """
        CREATE UNIQUE INDEX idx_memories_title_ns ON memories (title, namespace);
        CREATE INDEX idx_memories_scope_idx ON memories (scope_idx);
        CREATE INDEX idx_memories_agent_id ON memories (agent_id_idx);
        CREATE INDEX idx_memories_created_at ON memories (created_at);
        CREATE INDEX idx_links_temporal_tgt ON memory_links (target_id, valid_from, valid_until);
        CREATE INDEX idx_entity_aliases_alias ON entity_aliases (alias);
        CREATE VIRTUAL TABLE memories_fts USING fts5 (title, content, tags, content=memories, content_rowid=rowid);
        CREATE TRIGGER memories_ai AFTER INSERT ON memories BEGIN \(index) END;
        CREATE TRIGGER memories_ad AFTER DELETE ON memories BEGIN \(unindex) END;
        CREATE TRIGGER memories_au AFTER UPDATE ON memories BEGIN \(unindex) \(index) END;
        """
}
