// Finds the items of a subtree in the order of their keys.
//
// The walk goes from namespace to namespace through each table's own index, so its cost depends on the size of the
// subtree and not on that of the store.

/// The namespaces of a subtree that a shard owns, or those that it does not own.
package struct MoveScope {
    /// What all spellings of those namespaces begin with.
    package let stem: [UInt8]
    package let contains: (String) -> Bool

    /// What the paths of their record spaces begin with.
    var pathStem: [UInt8] { stem.map { $0 == UInt8(ascii: "/") ? 0 : $0 } }

    /// - Parameter subtree: nil for all namespaces.
    package init(_ subtree: Subtree?, in fleet: FleetState, isOwned: Bool) {
        // Three ASCII characters are the composed form of another character, such as K of the Kelvin sign.
        stem = Array((subtree?.prefix ?? "").utf8.prefix { $0 < 0x80 && !"K;`".utf8.contains($0) })
        contains = { subtree?.contains($0) != false && fleet.owns($0) == isOwned }
    }
}

/// The queries that find the items of one kind.
private struct ItemSource {
    /// The first namespace from parameter 1 on, and the first after it.
    let firstSQL: String
    let nextSQL: String
    /// The positions and ids in the namespace of parameter 1, from those in parameters 2 and 3 on.
    let keysSQL: String
    let countSQL: String
    var lowestPosition = Value.text("")

    init(_ table: String, _ namespace: String, position: String, id: String, where condition: String = "1") {
        firstSQL = "SELECT \(namespace) FROM \(table) WHERE \(namespace) >= ?1 ORDER BY 1 LIMIT 1"
        nextSQL = "SELECT \(namespace) FROM \(table) WHERE \(namespace) > ?1 ORDER BY 1 LIMIT 1"
        countSQL = "SELECT count(*) FROM \(table) WHERE \(namespace) = ?1"
        // A name has several rows in some tables. Elsewhere DISTINCT would make SQLite sort all remaining keys.
        keysSQL = """
            SELECT \(position == namespace ? "DISTINCT" : "") \(position), \(id) FROM \(table)
            WHERE \(namespace) = ?1 AND \(position) >= ?2
            AND (\(position) > ?2 OR \(id) >= ?3) AND \(condition) ORDER BY 1, 2
            """
    }

    init(_ kind: ItemKind) {
        switch kind {
        case .live: self.init("memories", "namespace", position: "title", id: "id")
        case .archived: self.init("archive c", "namespace", position: "archived_at", id: "id", where: Self.isNotLive)
        case .deleted: self.init("changes c", "namespace", position: "number", id: "id", where: Self.isLastOfDeleted)
        case .standard: self.init("standards", "namespace", position: "namespace", id: "namespace")
        case .request: self.init("pending", "namespace", position: "id", id: "id")
        case .subscription: self.init("subscriptions", "namespace_filter", position: "id", id: "id")
        case .lease: self.init("leases", "name", position: "name", id: "name")
        case .leaseRequests: self.init("pending_leases", "name", position: "name", id: "name")
        case .record, .recordByName: self.init(StoredRecord.tablesSQL, "s.path", position: "r.key", id: "''")
        case .outcome: self.init("sessions", "namespace", position: "key", id: "key")
        case .trace: self.init("changes", "namespace", position: "number", id: "id", where: Self.isTrace)
        case .removedID: self.init("former_id_namespaces", "namespace", position: "id COLLATE BINARY", id: "''")
        case .unplacedRemovedID: self.init("former_ids", "''", position: "id COLLATE BINARY", id: "''")
        }
        if kind == .deleted || kind == .trace { lowestPosition = .integer(0) }
        if kind == .recordByName { lowestPosition = .blob([]) }
    }

    private static let isNotLive = "NOT EXISTS (SELECT 1 FROM memories WHERE \(QueryParts.hasID("c.id")))"
    private static let isLastOfDeleted = """
        \(Change.isHistorySQL) AND \(isNotLive) AND NOT EXISTS (SELECT 1 FROM archive WHERE id = c.id)
        AND NOT EXISTS (SELECT 1 FROM changes WHERE id = c.id AND number > c.number AND \(Change.isHistorySQL))
        """
    private static let isTrace =
        "kind > \(ChangeKind.expired.rawValue) AND (title IS NOT NULL OR \(Change.isOfRecordSQL))"

    static let byKind = ItemKind.allCases.map { ItemSource($0) }
}

extension Database {
    /// Visits the keys of the items after `start`, until `visit` returns false. Some of them may have no rows.
    /// - Returns: whether all were visited.
    package func walk(
        _ scope: MoveScope, after start: ItemKey?, kinds: [ItemKind],
        _ visit: (ItemKey) throws(StoreError) -> Bool
    ) throws(StoreError) -> Bool {
        for kind in kinds where kind.rawValue >= start?.kind.rawValue ?? 0 {
            let start = kind == start?.kind ? start : nil
            if kind == .record {
                guard try walkRecords(scope, after: start?.namespace.asInteger ?? 0, visit) else { return false }
                continue
            }
            let isComplete = try eachNamespace(of: kind, in: scope, from: start?.namespace) {
                namespace throws(StoreError) in
                let resumed = start.flatMap { Value.haveSameBytes([$0.namespace], [namespace]) ? $0 : nil }
                return try walk(kind, in: namespace, after: resumed, visit)
            }
            guard isComplete else { return false }
        }
        return true
    }

    /// Counts the items of a kind. Those of `deleted` include the versions of all memories.
    package func countRows(of kind: ItemKind, in scope: MoveScope) throws(StoreError) -> Int {
        var count = 0
        let sql =
            ItemSource.byKind[Int(kind.rawValue)].countSQL + (kind == .deleted ? " AND \(Change.isHistorySQL)" : "")
        _ = try eachNamespace(of: kind, in: scope, from: nil) { namespace throws(StoreError) in
            count += try row(sql, [namespace]) { Int($0.int64(0)) } ?? 0
            return true
        }
        return count
    }

    package func eachNamespace(
        of kind: ItemKind, in scope: MoveScope, from first: Value?, _ visit: (Value) throws(StoreError) -> Bool
    ) throws(StoreError) -> Bool {
        if kind == .unplacedRemovedID { return try visit(.text("")) }
        let source = ItemSource.byKind[Int(kind.rawValue)]
        let isPath = kind == .record || kind == .recordByName
        let stem = isPath ? scope.pathStem : scope.stem
        let lowest: Value = isPath ? .blob(stem) : .text(String(decoding: stem, as: UTF8.self))
        var next = try row(source.firstSQL, [first ?? lowest]) { $0.value(0) }
        while let found = next, isPath ? found.asBytes.starts(with: stem) : found.asText.utf8.starts(with: stem) {
            let namespace = isPath ? RecordSpace(path: found.asBytes).namespace : found.asText
            if scope.contains(namespace), try !visit(found) { return false }
            next = try row(source.nextSQL, [found]) { $0.value(0) }
        }
        return true
    }

    private func walk(
        _ kind: ItemKind, in namespace: Value, after start: ItemKey?, _ visit: (ItemKey) throws(StoreError) -> Bool
    ) throws(StoreError) -> Bool {
        let source = ItemSource.byKind[Int(kind.rawValue)]
        let bounds = [namespace, start?.position ?? source.lowestPosition, .text(start?.id ?? "")]
        var isFirst = true
        return try scan(source.keysSQL, bounds) { row throws(StoreError) in
            let key = ItemKey(kind: kind, namespace: namespace, position: row.value(0), id: row.text(1))
            let isResumed = isFirst && Value.haveSameBytes([namespace, key.position, .text(key.id)], bounds)
            isFirst = false
            let visited = isResumed ? start?.part ?? -1 : -1
            guard visited != ItemKey.whole else { return true }
            if kind.isOfMemory, try !walkVersions(of: key, after: visited, visit) { return false }
            return try visit(key)
        }
    }

    private func walkRecords(
        _ scope: MoveScope, after version: Int64, _ visit: (ItemKey) throws(StoreError) -> Bool
    ) throws(StoreError) -> Bool {
        var last = version
        while true {
            let versions = try rows(
                """
                SELECT r.version FROM \(StoredRecord.tablesSQL) WHERE s.path >= ?1 AND s.path < ?2 AND r.version > ?3
                ORDER BY r.version LIMIT \(MovedItem.countMax)
                """, [.blob(scope.pathStem), .blob(scope.pathStem + [0xFF]), .integer(last)]
            ) { $0.int64(0) }
            guard let end = versions.last else { return true }
            for version in versions {
                guard let record = try recordRow(version: version, at: .min)?.record,
                    scope.contains(record.space.namespace)
                else { continue }
                let number = Value.integer(version)
                let path = Value.blob(record.space.path)
                if try !visit(ItemKey(kind: .record, namespace: number, position: path, id: record.key)) {
                    return false
                }
            }
            last = end
        }
    }

    private func walkVersions(
        of memory: ItemKey, after version: Int64, _ visit: (ItemKey) throws(StoreError) -> Bool
    ) throws(StoreError) -> Bool {
        var key = memory
        key.part = version
        let first = version < 0 ? 0 : try firstChange(of: key.id, fromVersion: UInt64(version) + 1)
        return try scan(Self.versionsSQL, [.text(key.id), .integer(first)]) { row throws(StoreError) in
            guard row.int64(0) > key.part else { return true }
            key.part = row.int64(0)
            return try visit(key)
        }
    }

    private static let historyClauses =
        "FROM changes WHERE id = ?1 AND number >= ?2 AND \(Change.isHistorySQL) ORDER BY number"
    private static let versionsSQL = "SELECT \(Change.versionSQL) \(historyClauses)"
    private static let historySQL = """
        SELECT \(Table.placedChanges.columns.joined(separator: ", ")), \(Change.versionSQL) \(historyClauses)
        """

    /// Returns the changes that made one version of a memory, as rows of `Table.versionedChanges`.
    package func historyRows(of key: ItemKey) throws(StoreError) -> [MovedItem.Row] {
        var found: [MovedItem.Row] = []
        let first = try firstChange(of: key.id, fromVersion: UInt64(clamping: key.part))
        try scan(Self.historySQL, [.text(key.id), .integer(first)]) { row in
            guard row.int64(Int32(Table.placedChanges.columns.count)) == key.part else { return false }
            found.append(MovedItem.Row(.versionedChanges, row))
            return true
        }
        return found
    }

    /// An expired record counts as live here, so that the rows of a move do not depend on a clock.
    package func recordRow(of key: ItemKey) throws(StoreError) -> (record: StoredRecord, isLive: Bool)? {
        if key.kind == .record { return try recordRow(RecordSpace(path: key.position.asBytes), key.id, at: .min) }
        let name = String(decoding: key.position.asBytes, as: UTF8.self)
        return try recordRow(RecordSpace(path: key.namespace.asBytes), name, at: .min)
    }
}
