/// The schema of the first release, which every store builds in two steps.
///
/// A new store has schema 2, and the entry that raises the cluster to feature level 2 adds the tables of schema 3. That
/// step is part of the digest, so neither its position in the log nor these definitions may change.
package enum BaselineSchema {
    package static let version = SchemaStep.baseline.rawValue

    /// Small columns come first: filters and scores are read without touching the overflow pages of content.
    /// `agent_id` and `scope` are computed when a row is written, from its metadata, for filters.
    static let initialDefinitions = [
        """
        CREATE TABLE meta (
            one INTEGER PRIMARY KEY CHECK (one = 1), schema_version INTEGER NOT NULL,
            applied_index INTEGER NOT NULL, applied_term INTEGER NOT NULL, log_time INTEGER NOT NULL,
            digest BLOB NOT NULL, next_row INTEGER NOT NULL, session_ttl INTEGER NOT NULL,
            session_rows_max INTEGER NOT NULL, session_bytes_max INTEGER NOT NULL)
        """,
        // The last applied cluster configuration, as encoded in its entry. It has its own table because it rarely
        // changes, whereas the row of `meta` is rewritten in every transaction.
        """
        CREATE TABLE configuration (
            one INTEGER PRIMARY KEY CHECK (one = 1), entry_index INTEGER NOT NULL, bytes BLOB NOT NULL)
        """,
        """
        CREATE TABLE memories (
            row INTEGER PRIMARY KEY, id TEXT NOT NULL, tier INTEGER NOT NULL, priority INTEGER NOT NULL,
            confidence REAL NOT NULL, access_count INTEGER NOT NULL, version INTEGER NOT NULL,
            created_at TEXT NOT NULL, updated_at TEXT NOT NULL, last_accessed_at TEXT, expires_at TEXT,
            source TEXT NOT NULL, agent_id TEXT, scope TEXT NOT NULL, namespace TEXT NOT NULL, title TEXT NOT NULL,
            tags TEXT NOT NULL, metadata TEXT NOT NULL, content TEXT NOT NULL)
        """,
        // One index serves both exact ids and prefixes, which match ignoring ASCII case. Apply checks the case of exact
        // ids, and their uniqueness.
        "CREATE INDEX memories_id ON memories (id COLLATE NOCASE)",
        "CREATE UNIQUE INDEX memories_title ON memories (namespace, title)",
        // `tier` is included so that this index covers the statistics queries.
        "CREATE INDEX memories_namespace_order ON memories (namespace, priority DESC, updated_at DESC, tier)",
        "CREATE INDEX memories_order ON memories (priority DESC, updated_at DESC)",
        "CREATE INDEX memories_expiry ON memories (expires_at) WHERE expires_at IS NOT NULL",
        """
        CREATE VIRTUAL TABLE memories_fts USING fts5(
            title, content, tags, content = 'memories', content_rowid = 'row')
        """,
        """
        CREATE TABLE registers (
            key TEXT PRIMARY KEY, version INTEGER NOT NULL, value BLOB NOT NULL) WITHOUT ROWID
        """,
        """
        CREATE TABLE sessions (
            number INTEGER PRIMARY KEY, key TEXT NOT NULL UNIQUE, request_digest BLOB NOT NULL,
            logged_at INTEGER NOT NULL, outcome BLOB NOT NULL)
        """,
    ]

    /// The statements that migrate schema 2 to schema 3.
    static let stepDefinitions = [
        """
        CREATE TABLE links (
            source_id TEXT NOT NULL, target_id TEXT NOT NULL, relation TEXT NOT NULL, created_at TEXT NOT NULL,
            valid_from TEXT, valid_until TEXT, observed_by TEXT,
            PRIMARY KEY (source_id, target_id, relation)) WITHOUT ROWID
        """,
        "CREATE INDEX links_target ON links (target_id)",
        "CREATE INDEX links_timeline ON links (source_id, valid_from, created_at)",
        """
        CREATE TABLE archive (
            id TEXT PRIMARY KEY, tier INTEGER NOT NULL, priority INTEGER NOT NULL, confidence REAL NOT NULL,
            access_count INTEGER NOT NULL, created_at TEXT NOT NULL, updated_at TEXT NOT NULL, last_accessed_at TEXT,
            expires_at TEXT, source TEXT NOT NULL, namespace TEXT NOT NULL, title TEXT NOT NULL, tags TEXT NOT NULL,
            metadata TEXT NOT NULL, content TEXT NOT NULL, archived_at TEXT NOT NULL, archive_reason TEXT NOT NULL)
        """,
        "CREATE INDEX archive_order ON archive (archived_at DESC, id)",
        "CREATE INDEX archive_namespace_order ON archive (namespace, archived_at DESC, id)",
        """
        CREATE TABLE standards (
            namespace TEXT PRIMARY KEY, standard_id TEXT NOT NULL, parent_namespace TEXT, updated_at TEXT NOT NULL)
            WITHOUT ROWID
        """,
        "CREATE INDEX standards_memory ON standards (standard_id)",
        """
        CREATE TABLE aliases (
            entity_id TEXT NOT NULL, alias TEXT NOT NULL, created_at TEXT NOT NULL, PRIMARY KEY (entity_id, alias))
            WITHOUT ROWID
        """,
        "CREATE INDEX aliases_alias ON aliases (alias)",
        """
        CREATE TABLE pending (
            number INTEGER PRIMARY KEY, id TEXT NOT NULL UNIQUE, action INTEGER NOT NULL, memory_id TEXT,
            namespace TEXT NOT NULL, payload TEXT NOT NULL, command BLOB NOT NULL, requested_by TEXT NOT NULL,
            requested_at TEXT NOT NULL, status TEXT NOT NULL, decided_by TEXT, decided_at TEXT,
            approvals TEXT NOT NULL)
        """,
        "CREATE INDEX pending_status ON pending (status, number)",
        """
        CREATE TABLE subscriptions (
            number INTEGER PRIMARY KEY, id TEXT NOT NULL UNIQUE, url TEXT NOT NULL, events TEXT NOT NULL,
            secret_hash BLOB NOT NULL, namespace_filter TEXT, agent_filter TEXT, created_by TEXT NOT NULL,
            created_at TEXT NOT NULL, last_dispatched_at TEXT, dispatch_count INTEGER NOT NULL,
            failure_count INTEGER NOT NULL)
        """,
        """
        CREATE TABLE deliveries (
            number INTEGER PRIMARY KEY, subscription_id TEXT NOT NULL, event TEXT NOT NULL, memory_id TEXT NOT NULL,
            namespace TEXT NOT NULL, agent_id TEXT, created_at TEXT NOT NULL)
        """,
        // `row` is the memory's row number. The index finds vectors changed since a log index without reading the
        // vectors.
        """
        CREATE TABLE vectors (
            row INTEGER PRIMARY KEY, model TEXT NOT NULL, changed_index INTEGER NOT NULL, vector BLOB NOT NULL)
        """,
        "CREATE INDEX vectors_changed ON vectors (changed_index)",
        "CREATE INDEX memories_version ON memories (version)",
    ]
}
