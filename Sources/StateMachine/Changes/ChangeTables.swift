/// The replicated tables of feature level 3: the change stream and the state of federation peers.
///
/// This is the DDL of schema 4. The tables may be written only through `ApplyContext.insert`, `update` and `remove`,
/// because those update the digest.
extension Table {
    /// One row for each change, oldest removed first.
    /// A move copies a memory's writes as its history. All changes also stay, without texts, as the audit log.
    package static let changes = Table(
        9, "changes", key: ["number"], ["at", "kind", "agent_id", "origin", "id", "other", "detail", "before"],
        move: .converted, export: .omitted, erase: .text)
    /// One row: the newest change that is no longer in the stream. From level 9 on, `changes` may keep older rows.
    static let changesRemoved = Table(
        10, "changes_removed", key: ["one"], ["number"], move: .stays, export: .omitted, erase: .nothing)
    package static let streamStartSQL = "coalesce((SELECT number FROM changes_removed), 0)"
    /// The ids of deleted memories, which a peer's row must not bring back.
    package static let tombstones = Table(
        11, "tombstones", key: ["id"], ["number"], move: .stays, export: .omitted, erase: .nothing)
    /// The newest time that each sender of a push is known to have seen.
    static let clocks = Table(
        12, "clocks", key: ["receiver", "sender"], ["seen", "number"], move: .stays, export: .omitted, erase: .nothing)
    static let peers = Table(
        13, "peers", key: ["address"],
        ["acked", "failed", "copy", "pulled_through", "added_at", "acked_at", "parked_count"],
        move: .stays, export: .omitted, erase: .nothing)
    /// Changes that a peer or a subscriber refused permanently. `again` marks those that are scheduled for a retry.
    static let deadLetters = Table(
        14, "parked", key: ["address", "change"], ["kind", "id", "reason", "at", "again"],
        move: .carried(with: .subscription, by: "address", order: 3), export: .omitted, erase: .text)

    /// One row: the `AgreedTime`.
    static let clock = Table(
        15, "clock", key: ["one"], ["round", "voters", "answers", "agreed", "agreed_round"],
        move: .stays, export: .omitted, erase: .nothing)

    /// The ids that peers use for local memories. Storing one title at two stores creates two ids.
    static let otherIDs = Table(
        16, "other_ids", key: ["id"], ["memory_id"], move: .stays, export: .omitted, erase: .nothing)

    /// The last change that was delivered to each subscription. A subscription without a row has received nothing yet.
    /// A subscription moves when nothing is left to deliver, and then starts at the end of the target's stream.
    static let cursors = Table(
        17, "cursors", key: ["subscription_id"], ["told"], move: .derived, export: .omitted, erase: .nothing)

    /// The composed Unicode form of each title and namespace that was stored in another form (see `NameKeys.swift`).
    static let nameKeys = Table(
        18, "name_keys", key: ["row"], ["namespace", "title"], move: .derived, export: .omitted, erase: .text)

    static let ofChanges = [
        changes, changesRemoved, tombstones, clocks, peers, deadLetters, clock, otherIDs, cursors, nameKeys,
    ]

    /// The statements that migrate a store to schema 4.
    static let changeDefinitions = [
        """
        CREATE TABLE changes (
            number INTEGER PRIMARY KEY, at INTEGER NOT NULL, kind INTEGER NOT NULL, agent_id TEXT, origin TEXT,
            id TEXT NOT NULL, other TEXT, detail TEXT, before BLOB)
        """,
        "CREATE TABLE changes_removed (one INTEGER PRIMARY KEY CHECK (one = 1), number INTEGER NOT NULL)",
        "CREATE TABLE tombstones (id TEXT PRIMARY KEY, number INTEGER NOT NULL) WITHOUT ROWID",
        "CREATE INDEX tombstones_order ON tombstones (number)",
        """
        CREATE TABLE clocks (
            receiver TEXT NOT NULL, sender TEXT NOT NULL, seen TEXT NOT NULL, number INTEGER NOT NULL,
            PRIMARY KEY (receiver, sender)) WITHOUT ROWID
        """,
        "CREATE INDEX clocks_order ON clocks (number)",
        """
        CREATE TABLE peers (
            address TEXT PRIMARY KEY, acked INTEGER NOT NULL, failed INTEGER NOT NULL, copy TEXT NOT NULL,
            pulled_through TEXT, added_at TEXT NOT NULL, acked_at TEXT, parked_count INTEGER NOT NULL) WITHOUT ROWID
        """,
        """
        CREATE TABLE parked (
            address TEXT NOT NULL, change INTEGER NOT NULL, kind TEXT NOT NULL, id TEXT NOT NULL,
            reason TEXT NOT NULL, at TEXT NOT NULL, again INTEGER NOT NULL,
            PRIMARY KEY (address, change)) WITHOUT ROWID
        """,
        "CREATE INDEX parked_again ON parked (address, change) WHERE again = 1",
        """
        CREATE TABLE clock (
            one INTEGER PRIMARY KEY CHECK (one = 1), round INTEGER NOT NULL, voters TEXT NOT NULL,
            answers TEXT NOT NULL, agreed INTEGER NOT NULL, agreed_round INTEGER NOT NULL)
        """,
        "CREATE TABLE other_ids (id TEXT PRIMARY KEY, memory_id TEXT NOT NULL) WITHOUT ROWID",
        "CREATE INDEX other_ids_memory ON other_ids (memory_id)",
        "CREATE TABLE cursors (subscription_id TEXT PRIMARY KEY, told INTEGER NOT NULL) WITHOUT ROWID",
        "CREATE TABLE name_keys (row INTEGER PRIMARY KEY, namespace TEXT NOT NULL, title TEXT NOT NULL)",
        "CREATE INDEX name_keys_name ON name_keys (namespace, title)",
    ]
}
