/// The replicated tables of feature level 4, and the statements that create them.
extension Table {
    /// The expiries that clients set explicitly. A row applies only while its memory has exactly this expiry.
    package static let explicitExpiries = Table(
        19, "set_lives", key: ["memory_id"], ["expires_at"],
        move: .carried(with: .live, by: "memory_id", order: 2), export: .list("set_lives"), erase: .nothing)
    /// The agent that set each namespace's policy, if the caller was known.
    static let policySetters = Table(
        20, "stewards", key: ["namespace"], ["agent_id"],
        move: .carried(with: .standard, by: "namespace", order: 2), export: .list("standards"), erase: .nothing)
    /// Links with an archived endpoint, kept until that endpoint is restored.
    package static let archivedLinks = Table(
        21, "archived_links", key: ["source_id", "target_id", "relation"],
        ["created_at", "valid_from", "valid_until", "observed_by"],
        move: .carried(with: .live, by: "source_id", order: 5), export: .list("archived_links"), erase: .nothing)
    /// The earlier validity intervals of links that were invalidated and created again. The columns are in the order of
    /// `links`.
    package static let linkHistory = Table(
        22, "link_history", key: ["source_id", "target_id", "relation", "created_at"],
        ["valid_from", "valid_until", "observed_by"],
        move: .carried(with: .live, by: "source_id", order: 6), export: .list("link_history"), erase: .nothing)
    /// The ids of removed memories that are not as long as a UUID, as an import can bring. They must never be taken for
    /// an abbreviation of another id.
    package static let removedIDs = Table(
        23, "former_ids", key: ["id"], [], move: .converted, export: .omitted, erase: .nothing)

    static let ofLevel4 = [explicitExpiries, policySetters, archivedLinks, linkHistory, removedIDs]

    static let level4Definitions = [
        "CREATE TABLE set_lives (memory_id TEXT PRIMARY KEY, expires_at TEXT NOT NULL) WITHOUT ROWID",
        "CREATE TABLE stewards (namespace TEXT PRIMARY KEY, agent_id TEXT NOT NULL) WITHOUT ROWID",
        """
        CREATE TABLE archived_links (
            source_id TEXT NOT NULL, target_id TEXT NOT NULL, relation TEXT NOT NULL, created_at TEXT NOT NULL,
            valid_from TEXT, valid_until TEXT, observed_by TEXT,
            PRIMARY KEY (source_id, target_id, relation)) WITHOUT ROWID
        """,
        "CREATE INDEX archived_links_target ON archived_links (target_id)",
        """
        CREATE TABLE link_history (
            source_id TEXT NOT NULL, target_id TEXT NOT NULL, relation TEXT NOT NULL, created_at TEXT NOT NULL,
            valid_from TEXT, valid_until TEXT, observed_by TEXT,
            PRIMARY KEY (source_id, target_id, relation, created_at)) WITHOUT ROWID
        """,
        "CREATE TABLE former_ids (id TEXT PRIMARY KEY COLLATE NOCASE) WITHOUT ROWID",
    ]
}
