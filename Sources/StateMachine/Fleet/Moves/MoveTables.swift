// The tables that record moves, and the selection of the rows that a move carries.

extension Table {
    /// On the root: the latest moves of the fleet. `body` is an encoded `Move`.
    static let moves = Table(95, "moves", key: ["number"], ["body"], move: .stays, export: .omitted, erase: .nothing)
    /// On the root: the holds that keep moves from starting, each until a time in nanoseconds.
    static let moveHolds = Table(
        96, "move_holds", key: ["name"], ["until"], move: .stays, export: .omitted, erase: .nothing)
    /// One row once this shard has taken part in a move. `body` is an encoded `MovePart`.
    static let movePart = Table(
        97, "move_part", key: ["one"], ["version_offset", "body"], move: .derived, export: .omitted, erase: .position)
    /// On a target: the `ItemKey` of each item that it has taken, with the digest that the item had at the source.
    package static let stagedItems = Table(
        98, "staged_items", key: ["kind", "namespace", "position", "id", "part"], ["digest"],
        move: .derived, export: .omitted, erase: .position)

    /// `changes` with the column that level 12 adds. It is null while versions are log indexes.
    static let versionedChanges = changes.view(key: ["number"], placedChanges.columns.dropFirst() + ["version"])
    /// The columns of `sessions` that a move carries. `namespace` is null outside a fleet.
    static let outcomes = sessions.view(key: ["key"], ["request_digest", "outcome", "namespace"])
    static let outcomeNamespaces = outcomes.view(key: ["number"], ["namespace"])
    static let changeOrigins = changes.view(key: ["number"], ["origin"])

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

/// Selects an item's rows by the column that holds its id.
package struct RowSelection {
    package let table: Table
    package let rowsSQL: String
    let keysSQL: String

    init(_ table: Table, by column: String) {
        self.table = table
        let clauses = "FROM \(table.name) WHERE \(column) = ?1 ORDER BY \(table.key)"
        rowsSQL = "SELECT \(table.columns.joined(separator: ", ")) \(clauses)"
        keysSQL = "SELECT \(table.key) \(clauses)"
    }

    package static let vectors = [RowSelection(.vectors, by: "row"), RowSelection(.passages, by: "row")]

    private static let byKind: [[RowSelection]] = ItemKind.allCases.map { kind in
        let converted = kind == .outcome ? [RowSelection(.outcomes, by: "key")] : []
        let selections = Table.all.compactMap { table -> (order: Int, rows: RowSelection)? in
            guard case .carried(kind.isOfMemory ? .live : kind, let column, let order) = table.move else { return nil }
            return (order, RowSelection(table, by: column))
        }
        return converted + selections.sorted { $0.order < $1.order }.map(\.rows)
    }

    package static func carried(with kind: ItemKind) -> [RowSelection] { byKind[Int(kind.rawValue)] }

    /// The tables whose rows a page may hold.
    static let tables = (byKind.joined() + vectors).map(\.table) + [.versionedChanges]
}
