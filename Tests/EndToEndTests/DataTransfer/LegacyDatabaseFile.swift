import CSQLite
import ClusterTools
import Foundation
import Testing

@testable import Import

/// A database file with the tables, indexes and triggers of schema 16.
struct LegacyDatabaseFile {
    let path: String

    init(path: String) throws {
        self.path = path
        let file = try SQLiteFile(path, .create)
        try file.execute("PRAGMA journal_mode = WAL;" + Self.tables + Self.textIndex)
    }

    func insert(
        _ id: String, _ title: String, _ content: String, at time: String, tier: String = "long",
        agent: String = "ada", expires: String? = nil
    ) throws {
        let file = try SQLiteFile(path, .write)
        try file.run(
            """
            INSERT INTO memories (
                id, tier, namespace, title, content, created_at, updated_at, expires_at, metadata, embedding)
            VALUES (?1, ?2, 'global', ?3, ?4, ?5, ?5, ?6, ?7, x'00')
            """,
            [
                .text(id), .text(tier), .text(title), .text(content), .text(time), expires.map { .text($0) } ?? .null,
                .text("{\"agent_id\":\"\(agent)\"}"),
            ])
    }

    /// Runs a query and returns the first column of each row as text.
    func rows(_ sql: String) throws -> [String] {
        let file = try SQLiteFile(path, .read)
        return try file.rows(sql) { $0.text(0) ?? "NULL" }
    }

    /// Checks the integrity of the file, its full-text index and its foreign keys.
    func check() throws {
        let file = try SQLiteFile(path, .write)
        #expect(try file.rows("PRAGMA integrity_check") { $0.text(0) } == ["ok"])
        try file.execute("INSERT INTO memories_fts (memories_fts, rank) VALUES ('integrity-check', 1)")
        #expect(try file.rows("PRAGMA foreign_key_check") { _ in 0 }.isEmpty)
    }

    private static let tables = """
        CREATE TABLE memories (
            id TEXT PRIMARY KEY, tier TEXT NOT NULL, namespace TEXT NOT NULL DEFAULT 'global', title TEXT NOT NULL,
            content TEXT NOT NULL, tags TEXT NOT NULL DEFAULT '[]', priority INTEGER NOT NULL DEFAULT 5,
            confidence REAL NOT NULL DEFAULT 1.0, source TEXT NOT NULL DEFAULT 'api',
            access_count INTEGER NOT NULL DEFAULT 0, created_at TEXT NOT NULL, updated_at TEXT NOT NULL,
            last_accessed_at TEXT, expires_at TEXT, metadata TEXT NOT NULL DEFAULT '{}', embedding BLOB,
            agent_id_idx TEXT GENERATED ALWAYS AS (
                CASE WHEN json_valid(metadata) THEN json_extract(metadata, '$.agent_id') END) VIRTUAL);
        CREATE UNIQUE INDEX idx_memories_title_ns ON memories (title, namespace);
        CREATE INDEX idx_memories_agent_id ON memories (agent_id_idx);
        CREATE TABLE memory_links (
            source_id TEXT NOT NULL REFERENCES memories (id) ON DELETE CASCADE,
            target_id TEXT NOT NULL REFERENCES memories (id) ON DELETE CASCADE,
            relation TEXT NOT NULL DEFAULT 'related_to', created_at TEXT NOT NULL, valid_from TEXT, valid_until TEXT,
            observed_by TEXT, signature BLOB, PRIMARY KEY (source_id, target_id, relation));
        CREATE TABLE entity_aliases (entity_id TEXT, alias TEXT, created_at TEXT, PRIMARY KEY (entity_id, alias));
        CREATE TABLE archived_memories (
            id TEXT PRIMARY KEY, tier TEXT, namespace TEXT, title TEXT, content TEXT, tags TEXT, priority INTEGER,
            confidence REAL, source TEXT, access_count INTEGER, created_at TEXT, updated_at TEXT, last_accessed_at TEXT,
            expires_at TEXT, archived_at TEXT, archive_reason TEXT, metadata TEXT);
        CREATE TABLE namespace_meta (
            namespace TEXT PRIMARY KEY, standard_id TEXT, updated_at TEXT NOT NULL, parent_namespace TEXT);
        CREATE TABLE pending_actions (id TEXT PRIMARY KEY);
        CREATE TABLE subscriptions (id TEXT PRIMARY KEY);
        CREATE TABLE schema_version (version INTEGER NOT NULL);
        INSERT INTO schema_version VALUES (16);
        """

    private static let textIndex = """
        CREATE VIRTUAL TABLE memories_fts USING fts5 (title, content, tags, content=memories, content_rowid=rowid);
        CREATE TRIGGER memories_ai AFTER INSERT ON memories BEGIN
            INSERT INTO memories_fts (rowid, title, content, tags) VALUES (new.rowid, new.title, new.content, new.tags);
        END;
        CREATE TRIGGER memories_ad AFTER DELETE ON memories BEGIN
            INSERT INTO memories_fts (memories_fts, rowid, title, content, tags)
            VALUES ('delete', old.rowid, old.title, old.content, old.tags);
        END;
        CREATE TRIGGER memories_au AFTER UPDATE ON memories BEGIN
            INSERT INTO memories_fts (memories_fts, rowid, title, content, tags)
            VALUES ('delete', old.rowid, old.title, old.content, old.tags);
            INSERT INTO memories_fts (rowid, title, content, tags) VALUES (new.rowid, new.title, new.content, new.tags);
        END;
        """
}
