// The tables that record moves, and the list that says what a move does with every table of the store.

extension Table {
    /// On the root: the latest moves of the fleet. `body` is an encoded `Move`.
    static let moves = Table(95, "moves", key: ["number"], ["body"])
    /// On the root: the holds that keep moves from starting, each until a time in nanoseconds.
    static let moveHolds = Table(96, "move_holds", key: ["name"], ["until"])
    /// One row once this shard has taken part in a move. `body` is an encoded `MovePart`.
    static let movePart = Table(97, "move_part", key: ["one"], ["version_offset", "body"])
    /// On a target: the `ItemKey` of each item that it has taken, with the digest that the item had at the source.
    static let stagedItems = Table(
        98, "staged_items", key: ["kind", "namespace", "position", "id", "part"], ["digest"])

    /// `changes` with the column that level 12 adds. It is null while versions are log indexes.
    static let versionedChanges = Table(
        changes.number, changes.name, key: ["number"], placedChanges.columns.dropFirst() + ["version"])
    /// The columns of `sessions` that a move carries. `namespace` is null outside a fleet.
    static let outcomes = Table(99, "sessions", key: ["key"], ["request_digest", "outcome", "namespace"])
    static let outcomeNamespaces = Table(outcomes.number, outcomes.name, key: ["number"], ["namespace"])
    static let changeOrigins = Table(changes.number, changes.name, key: ["number"], ["origin"])

    static let ofMoves = [moves, moveHolds, movePart, stagedItems]

    static let moveDefinitions = [
        "CREATE TABLE moves (number INTEGER PRIMARY KEY, body BLOB NOT NULL)",
        "CREATE TABLE move_holds (name TEXT PRIMARY KEY, until INTEGER NOT NULL) WITHOUT ROWID",
        """
        CREATE TABLE move_part (
            one INTEGER PRIMARY KEY CHECK (one = 1), version_offset INTEGER NOT NULL, body BLOB NOT NULL)
        """,
        // A column of type BLOB keeps each value in its own type, so the keys sort as they do at the source.
        """
        CREATE TABLE staged_items (
            kind INTEGER NOT NULL, namespace BLOB NOT NULL, position BLOB NOT NULL, id TEXT NOT NULL,
            part INTEGER NOT NULL, digest BLOB NOT NULL, PRIMARY KEY (kind, namespace, position, id, part))
            WITHOUT ROWID
        """,
        "CREATE INDEX staged_items_id ON staged_items (id, part, position)",
        "ALTER TABLE changes ADD COLUMN version INTEGER",
        "CREATE INDEX changes_version ON changes (id, version) WHERE version IS NOT NULL",
        "ALTER TABLE sessions ADD COLUMN namespace TEXT",
        "CREATE INDEX sessions_namespace ON sessions (namespace, key) WHERE namespace IS NOT NULL",
    ]
}

/// What a move does with the rows of one table.
enum MoveRule {
    /// The rows in which `column` holds the id of an item of this kind travel with that item.
    case carried(Table, with: ItemKind, by: String)
    /// The rows travel with their item, but are found and written by its own code, because their keys are local.
    case converted(String)
    /// Each shard derives the rows from those that it holds.
    case derived(String)
    /// The rows belong to the shard or to the fleet, and not to a namespace.
    case stays(String)

    /// Every table has exactly one rule, which `MoveRuleTests` checks.
    static let all: [MoveRule] = [
        .converted("memories"), .converted("vectors"), .converted("passages"),
        .carried(.archive, with: .live, by: "id"),
        .carried(.explicitExpiries, with: .live, by: "memory_id"),
        .carried(.aliases, with: .live, by: "entity_id"),
        .carried(.links, with: .live, by: "source_id"),
        .carried(.archivedLinks, with: .live, by: "source_id"),
        .carried(.linkHistory, with: .live, by: "source_id"),
        .carried(.linkSignatures, with: .live, by: "source_id"),
        .carried(.standards, with: .standard, by: "namespace"),
        .carried(.policySetters, with: .standard, by: "namespace"),
        .carried(.namedParents, with: .standard, by: "namespace"),
        .carried(.pending, with: .request, by: "id"),
        .carried(.subscriptions, with: .subscription, by: "id"),
        .carried(.keySubscriptions, with: .subscription, by: "subscription_id"),
        .carried(.deadLetters, with: .subscription, by: "address"),
        .carried(.leases, with: .lease, by: "name"),
        .carried(.pendingLeases, with: .leaseRequests, by: "name"),
        .carried(.outcomes, with: .outcome, by: "key"),
        .converted("records"), .converted("record_values"), .converted("record_texts"), .converted("record_vectors"),
        // The writes of a memory are copied as its history. All changes also stay, without texts, as the audit log.
        .converted("changes"),

        .derived("name_keys"), .derived("record_spaces"), .derived("record_codes"), .derived("staged_items"),
        // A subscription moves when nothing is left to deliver, and then starts at the end of the target's stream.
        .derived("cursors"), .stays("deliveries"),
        // The target's counters are raised to those of the source; see `MoveCounters`.
        .derived("record_totals"), .derived("last_lease_token"), .derived("move_part"),
        // Both parties record an erasure of their own if their files may hold what the other has to erase.
        .stays("erasures"), .stays("scrubs"),
        // Records that a sweep has deleted are not copied.
        .stays("record_sweeps"),
        .stays("tombstones"), .stays("former_ids"), .stays("former_id_namespaces"), .stays("askers"),
        .stays("changes_removed"), .stays("record_changes_removed"), .stays("retention"), .stays("capacity"),
        // Federation, which a fleet refuses.
        .stays("peers"), .stays("clocks"), .stays("other_ids"), .stays("presence_times"), .stays("title_claims"),
        .stays("version_owners"),
        .stays("meta"), .stays("configuration"), .stays("clock"), .stays("registers"), .stays("sites"),
        .stays("access_keys"), .stays("key_mode"), .stays("signers"), .stays("subtree_rules"),
        .stays("model_choice"), .stays("node_models"), .stays("external_models"),
        .stays("fleet"), .stays("setting_changes"), .stays("moves"), .stays("move_holds"),
    ]

    var tableName: String {
        switch self {
        case .carried(let table, _, _): table.name
        case .converted(let name), .derived(let name), .stays(let name): name
        }
    }
}

/// The rows of one table that belong to an item, which one column tells.
struct RowSelection {
    let table: Table
    let rowsSQL: String
    let keysSQL: String

    init(_ table: Table, by column: String) {
        self.table = table
        let clauses = "FROM \(table.name) WHERE \(column) = ?1 ORDER BY \(table.key)"
        rowsSQL = "SELECT \(table.columns.joined(separator: ", ")) \(clauses)"
        keysSQL = "SELECT \(table.key) \(clauses)"
    }

    static let vectors = [RowSelection(.vectors, by: "row"), RowSelection(.passages, by: "row")]

    private static let byKind: [[RowSelection]] = ItemKind.allCases.map { kind in
        MoveRule.all.compactMap { rule in
            guard case .carried(let table, kind.isOfMemory ? .live : kind, let column) = rule else { return nil }
            return RowSelection(table, by: column)
        }
    }

    static func carried(with kind: ItemKind) -> [RowSelection] { byKind[Int(kind.rawValue)] }

    /// The tables whose rows a page may hold.
    static let tables = (byKind.joined() + vectors).map(\.table) + [.versionedChanges]
}
