/// The replicated tables and indexes of feature level 13, and the statements that create them.
extension Table {
    static let ofLevel13: [Table] = [historyLimit]

    static let level13Definitions: [String] = [
        historyLimitDefinition,
        "ALTER TABLE pending ADD COLUMN stored_id TEXT",
        LegacyJSON.update(PendingRow.indexIDSQL),
        "CREATE INDEX pending_stored ON pending (stored_id) WHERE stored_id IS NOT NULL",
        // Moves below this level carried only the history of a removed memory.
        """
        INSERT OR IGNORE INTO former_id_namespaces SELECT id, namespace FROM changes
        WHERE EXISTS (SELECT 1 FROM move_part) AND \(Change.isCopiedRemovalSQL) AND length(CAST(id AS BLOB)) <> 36
        ORDER BY number
        """,
        "CREATE INDEX former_id_namespaces_order ON former_id_namespaces (namespace, id COLLATE BINARY)",
    ]
}
