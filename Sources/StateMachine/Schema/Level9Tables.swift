/// The replicated tables of feature level 9, and the statements that create them.
extension Table {
    /// `changes` with the columns that level 9 adds: the subject's title, and the two `Change.Place` values.
    static let placedChanges = changes.view(key: ["number"], Array(changes.columns.dropFirst()) + placeColumns)
    static let placeColumns = ["title", "namespace", "scope", "other_namespace", "other_scope"]

    /// One row: the `Retention`, and how far it has been applied.
    static let retention = Table(
        50, "retention", key: ["one"],
        ["history_seconds", "audit_seconds", "text_bytes", "changes", "texts_removed", "since"],
        move: .stays, export: .omitted, erase: .nothing)

    static let ofLevel9 = [retention, erasures, scrubs] + ofLeases

    static let level9Definitions: [String] =
        placeColumns.map { "ALTER TABLE changes ADD COLUMN \($0) TEXT" } + historyDefinitions + leaseDefinitions

    private static let historyDefinitions = [
        Change.Place.backfillSQL,
        """
        CREATE TABLE retention (
            one INTEGER PRIMARY KEY CHECK (one = 1), history_seconds INTEGER NOT NULL, audit_seconds INTEGER NOT NULL,
            text_bytes INTEGER NOT NULL, changes INTEGER NOT NULL, texts_removed INTEGER NOT NULL,
            since INTEGER NOT NULL)
        """,
        "CREATE TABLE erasures (entry_index INTEGER PRIMARY KEY, id TEXT NOT NULL, at TEXT NOT NULL)",
        "CREATE INDEX erasures_id ON erasures (id)",
        """
        CREATE TABLE scrubs (
            node INTEGER PRIMARY KEY, finished INTEGER NOT NULL, stage INTEGER NOT NULL, set_aside TEXT NOT NULL,
            entry_index INTEGER NOT NULL)
        """,
        "CREATE INDEX changes_id ON changes (id)",
        "CREATE INDEX changes_namespace ON changes (namespace)",
        "CREATE INDEX pending_memory ON pending (memory_id) WHERE memory_id IS NOT NULL",
        "ALTER TABLE pending ADD COLUMN title TEXT",
        LegacyJSON.update(PendingRow.indexTitleSQL),
        "CREATE INDEX pending_title ON pending (namespace, title)",
        "CREATE INDEX pending_decided ON pending (decided_at) WHERE status <> 'pending'",
    ]
}
