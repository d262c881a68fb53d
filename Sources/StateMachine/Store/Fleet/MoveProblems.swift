// Finds the rows that tie a subtree to namespaces which stay, and so keep it from moving.
//
// Each problem is a sentence for the operator, with its remedy.

extension Database {
    private static let linkedSQL = ["links", "archived_links"].map { table in
        "SELECT source_id, target_id, \(table != "links") FROM \(table) WHERE source_id = ?1 OR target_id = ?1"
    }.joined(separator: " UNION ")

    private static let namespacesSQL = """
        SELECT namespace FROM memories WHERE \(ApplyStatements.exactID)
        UNION ALL SELECT namespace FROM archive WHERE id = ?1
        """

    /// `saveToArchive` keeps earlier texts under the memory's id with a suffix. An erasure must find all on one shard.
    private static let copiesSQL = """
        \(namespacesSQL)
        UNION ALL SELECT namespace FROM archive WHERE length(?1) = 36 AND id > ?1 || '-' AND id < ?1 || '.'
        UNION ALL SELECT namespace FROM archive WHERE substr(?1, 37, 1) = '-' AND id = substr(?1, 1, 36)
        UNION ALL SELECT namespace FROM memories WHERE substr(?1, 37, 1) = '-' AND \(QueryParts.hasID("substr(?1, 1, 36)"))
        """

    /// Returns what ties an item to the namespaces outside the scope.
    func problems(of key: ItemKey, in scope: MoveScope) throws(StoreError) -> [String] {
        guard !key.isVersion else { return [] }
        func texts(_ sql: String, _ id: String = key.id) throws(StoreError) -> [String] {
            try rows(sql, [.text(id)]) { $0.text(0) }
        }
        func staying(_ id: String) throws(StoreError) -> String? {
            try texts(Self.namespacesSQL, id).first { !scope.contains($0) }
        }
        var found: [String] = []
        switch key.kind {
        case .live, .archived:
            if let other = try texts(Self.copiesSQL).first(where: { !scope.contains($0) }) {
                found.append("memory \(key.id) has another copy in '\(other)', which stays; purge the archived one")
            }
            let links = try rows(Self.linkedSQL, [.text(key.id)]) { ($0.text(0), $0.text(1), $0.int64(2) == 1) }
            for (source, target, isArchived) in links {
                let id = source.hasSameBytes(as: key.id) ? target : source
                guard let other = try staying(id) else { continue }
                found.append(
                    "memory \(key.id) is linked with \(id) in '\(other)', which stays; "
                        + (isArchived ? "restore whichever is in the archive, and then " : "")
                        + "remove the link whose source is \(source)")
            }
            for other in try texts("SELECT namespace FROM standards WHERE standard_id = ?1")
            where !scope.contains(other) {
                found.append("memory \(key.id) is the standard of '\(other)', which stays; clear that standard")
            }
            let requests = try rows("SELECT id, namespace FROM pending WHERE memory_id = ?1", [.text(key.id)]) {
                ($0.text(0), $0.text(1))
            }
            for (id, other) in requests where !scope.contains(other) {
                found.append("request \(id) in '\(other)', which stays, names memory \(key.id); decide and remove it")
            }
        case .standard:
            for id in try texts("SELECT standard_id FROM standards WHERE namespace = ?1") {
                guard let other = try staying(id) else { continue }
                found.append("the standard of '\(key.id)' is a memory in '\(other)', which stays; clear that standard")
            }
        case .request:
            for id in try texts("SELECT memory_id FROM pending WHERE id = ?1 AND memory_id IS NOT NULL") {
                guard let other = try staying(id) else { continue }
                found.append("request \(key.id) names a memory in '\(other)', which stays; decide and remove it")
            }
        case .deleted, .subscription, .lease, .leaseRequests, .record, .recordByName, .outcome, .trace: break
        case .removedID, .unplacedRemovedID: break
        }
        return try found + problems(ofRevertsAt: key, in: scope)
    }

    /// The request for a revert has its memory's text, so a purge or erasure must find both on one shard.
    private func problems(ofRevertsAt key: ItemKey, in scope: MoveScope) throws(StoreError) -> [String] {
        guard key.kind == .request || key.kind.isOfMemory else { return [] }
        let column = key.kind == .request ? "id" : "stored_id"
        let requests = try rows(
            "SELECT id, namespace, stored_id FROM pending WHERE \(column) = ?1 AND stored_id IS NOT NULL ORDER BY number",
            [.text(key.id)]
        ) { ($0.text(0), $0.text(1), $0.text(2)) }
        var found: [String] = []
        for (request, namespace, id) in requests {
            var place = try row(Self.namespacesSQL, [.text(id)]) { $0.text(0) }
            if place == nil { place = try lastWrite(of: id)?.namespace }
            guard let place, scope.contains(place) != scope.contains(namespace) else { continue }
            found.append("request \(request) would be on another shard than its memory \(id); decide and remove it")
        }
        return found
    }

    /// Returns the problems that no item of the scope shows, because they start outside it or cover it.
    /// - Parameter map: the map after the move.
    func problems(around scope: MoveScope, of move: LocalMove, under map: FleetMap) throws(StoreError) -> [String] {
        var found = try problems(ofSubtreeStandardsOver: move, under: map) + problems(ofFormerTitlesAround: scope)
        try scan(
            """
            SELECT p.id, p.namespace, l.name FROM pending_leases l JOIN pending p ON p.id = l.pending_id
            WHERE p.status = '\(PendingRow.pending)' ORDER BY l.name, p.id
            """, []
        ) { row in
            guard scope.contains(row.text(1)) != scope.contains(row.text(2)) else { return true }
            found.append(
                "request \(row.text(0)) and its lease '\(row.text(2))' would be on two shards; decide that request")
            return found.count < Move.linesMax
        }
        try scan(
            """
            SELECT \(PendingRow.columns) FROM pending WHERE status = '\(PendingRow.pending)' AND memory_id IS NOT NULL
            ORDER BY number
            """, []
        ) { row throws(StoreError) in
            let request = try PendingRow(row)
            for other in try request.request().command.action.footprint.namespaces
            where scope.contains(other) != scope.contains(request.namespace)
                && map.owner(of: other) != map.owner(of: request.namespace)
            {
                found.append("request \(request.id) would write to '\(other)' on another shard; decide that request")
            }
            return found.count < Move.linesMax
        }
        try scan(
            """
            SELECT a.id, a.namespace, memories.namespace FROM archive a JOIN memories ON \(QueryParts.hasID("a.id"))
            WHERE a.namespace >= ?1 AND a.namespace < ?1 || char(1114111)
            AND a.namespace <> memories.namespace ORDER BY a.namespace, a.id
            """, [.text(String(decoding: scope.stem, as: UTF8.self))]
        ) { row in
            guard scope.contains(row.text(1)), !scope.contains(row.text(2)) else { return true }
            found.append("memory \(row.text(0)) stays, but has an archived copy in '\(row.text(1))'; purge that copy")
            return found.count < Move.linesMax
        }
        return found
    }
}
