// Finds the requests to store that hold a memory's text. They stay in their namespace when the memory leaves it.

/// A namespace and title that a memory has had.
public struct FormerTitle: Codable, Sendable {
    public var namespace: String
    var title: String
}

extension Database {
    /// The titles that a memory has given up, as far as its history has them. Messages share theirs, and are left out.
    fileprivate func formerTitles(of id: String) throws(StoreError) -> [FormerTitle] {
        let sql = "SELECT \(changeColumns) FROM changes WHERE id = ?1 AND detail = '\(Change.renamed)' ORDER BY number"
        return try rows(sql, [.text(id)]) { row throws(StoreError) in
            try Change(row).before.map { FormerTitle(namespace: $0.namespace, title: $0.title) }
        }.compactMap { $0 }.filter { !MessageRow.isInbox($0.namespace) && $0.title != PendingRow.removedText }
    }

    /// As in `removeCopies`, an undecided request belongs to the memory that has the title now, if there is one.
    fileprivate func requestIDs(under titles: [FormerTitle]) throws(StoreError) -> [String] {
        let sql = """
            SELECT id FROM pending WHERE namespace = ?1 AND title = ?2 AND (status <> '\(PendingRow.pending)'
            OR NOT EXISTS (SELECT 1 FROM memories WHERE namespace = ?1 AND title = ?2))
            """
        var found: [String] = []
        for former in titles {
            for title in ComposedText.variants(of: former.title) {
                found += try rows(sql, [.text(former.namespace), .text(title)]) { $0.text(0) }
            }
        }
        return Set(found).sorted()
    }

    /// Names the requests that a move would separate from their memory, whose deletion then could not empty them.
    func problems(ofFormerTitlesAround scope: MoveScope) throws(StoreError) -> [String] {
        guard try integer("SELECT EXISTS (SELECT 1 FROM pending WHERE title IS NOT NULL)") == 1 else { return [] }
        let sql = """
            SELECT DISTINCT id FROM changes WHERE detail = '\(Change.renamed)' AND other_namespace <> namespace
            """
        var found: [String] = []
        for id in try rows(sql, [], { $0.text(0) }) where found.count < Move.linesMax {
            guard let place = try lastWrite(of: id)?.namespace else { continue }
            let apart = try formerTitles(of: id).filter { scope.contains($0.namespace) != scope.contains(place) }
            found += try requestIDs(under: apart).map {
                "request \($0) would be on another shard than its memory \(id); decide and remove it"
            }
        }
        return found
    }
}

extension StoreReader {
    /// The titles that a memory has had in namespaces which other shards own.
    public func foreignTitles(of id: String) throws(StoreError) -> [FormerTitle] {
        try database.formerTitles(of: id).filter { fleet?.owns($0.namespace) == false }
    }

    /// This shard's requests that still have a text of a memory, under its id or one of these titles.
    public func requestIDs(storing id: String, or titles: [FormerTitle] = []) throws(StoreError) -> [String] {
        let named = try database.rows(
            "SELECT id, namespace FROM pending WHERE title <> ?2 AND stored_id = ?1",
            [.text(id), .text(PendingRow.removedText)]
        ) { fleet?.owns($0.text(1)) == false ? nil : $0.text(0) }
        return Set(try named.compactMap { $0 } + database.requestIDs(under: titles)).sorted()
    }
}

extension Erasure {
    /// Whether the id of an erasure is that of a memory or request, of which another shard may have had a copy.
    public static func namesOneRow(_ id: String) -> Bool {
        id != moveID && !id.hasPrefix(EraseRecordsCommand.erasureID)
    }
}
