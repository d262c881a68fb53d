/// The replicated tables of feature level 12, and the statements that create them.
extension Table {
    /// One row in a fleet, and none outside. `body` is an encoded `FleetState`.
    static let fleet = Table(
        90, "fleet", key: ["one"], ["changed_index", "body"], move: .stays, export: .omitted, erase: .position)
    /// On the root, the names of the settings that changed last (`FleetSettings.swift`).
    package static let settingChanges = Table(
        91, "setting_changes", key: ["version"], ["kind", "key"], move: .stays, export: .omitted, erase: .nothing)
    /// `body` is an encoded `SubtreeRule`.
    static let subtreeRules = Table(
        105, "subtree_rules", key: ["prefix"], ["body"], move: .stays, export: .omitted, erase: .nothing)

    static let ofLevel12 = ofMoves + [sites, fleet, settingChanges, subtreeRules]

    static let level12Definitions: [String] =
        moveDefinitions + [
            sitesDefinition,
            "CREATE TABLE subtree_rules (prefix TEXT PRIMARY KEY, body BLOB NOT NULL) WITHOUT ROWID",
            "CREATE TABLE setting_changes (version INTEGER PRIMARY KEY, kind INTEGER NOT NULL, key BLOB NOT NULL)",
            """
            CREATE TABLE fleet (
                one INTEGER PRIMARY KEY CHECK (one = 1), changed_index INTEGER NOT NULL, body BLOB NOT NULL)
            """,
        ]
}
