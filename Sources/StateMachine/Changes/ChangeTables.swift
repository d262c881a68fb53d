/// The replicated tables of feature level 3, as values: the stream of changes, and what is known of other stores.
///
/// This is the DDL of schema 4. The tables may be written only through `ApplyContext.insert`, `update` and `remove`,
/// because those tell the digest.
extension Table {
    /// One row for each change, oldest removed first.
    static let changes = Table(
        9, "changes", key: ["number"], ["at", "kind", "agent_id", "origin", "id", "other", "detail", "before"])
    /// One row: the newest change that was removed.
    static let changesRemoved = Table(10, "changes_removed", key: ["one"], ["number"])
    /// Ids of deleted memories, which no other store may bring back.
    static let tombstones = Table(11, "tombstones", key: ["id"], ["number"])
    /// The newest time that each sender of a push is known to have seen.
    static let clocks = Table(12, "clocks", key: ["receiver", "sender"], ["seen", "number"])
    static let peers = Table(
        13, "peers", key: ["address"],
        ["acked", "failed", "copy", "pulled_through", "added_at", "acked_at", "parked_count"])
    /// What a peer or a subscriber refused for good. `again`: it is to be told once more.
    static let parked = Table(14, "parked", key: ["address", "change"], ["kind", "id", "reason", "at", "again"])

    /// One row: what time the nodes agree on.
    static let clock = Table(
        15, "clock", key: ["one"], ["round", "voters", "answers", "agreed", "agreed_round"])

    /// Ids under which other stores have a memory of this one: who stores one title in two places makes two.
    static let otherIDs = Table(16, "other_ids", key: ["id"], ["memory_id"])

    /// The change up to which a subscription has been told; without a row: nothing yet.
    static let cursors = Table(17, "cursors", key: ["subscription_id"], ["told"])

    /// How the titles and namespaces are compared that were not typed so: `NameKeys`.
    static let nameKeys = Table(18, "name_keys", key: ["row"], ["namespace", "title"])

    static let ofChanges = [
        changes, changesRemoved, tombstones, clocks, peers, parked, clock, otherIDs, cursors, nameKeys,
    ]

    /// What migrating to schema 4 runs.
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
