/// Keeps a chain of corrections connected when a memory in its middle loses its links, from feature level 13 on.
///
/// An archived memory needs no bypass, because `SuccessorChains` follows its archived links.
extension ApplyContext {
    /// The `observed_by` of a link that replaces the two links of a removed memory.
    private static let bypassMark = "mneme:bypass"

    /// Links a memory's successor to the memories that it supersedes. Call it before its links are deleted.
    func addBypassLinks(around id: String, in namespace: String?) throws(StoreError) {
        guard meta.has(.historyFixes), let namespace,
            let successor = try corrections(where: "target_id", is: id, in: namespace).first?.key.sourceID
        else { return }
        for var link in try corrections(where: "source_id", is: id, in: namespace) {
            let key = LinkKey(sourceID: successor, targetID: link.key.targetID, relation: link.key.relation)
            let isLive = try [memory(id: successor), memory(id: key.targetID)].allSatisfy { $0 != nil }
            let table: Table = isLive ? .links : .archivedLinks
            guard !successor.hasSameBytes(as: key.targetID), try !has(table, key: key.values) else { continue }
            link.key = key
            link.observedBy = Self.bypassMark
            try insert(table, link.values)
            if isLive { try recordCascade(.linked, id: successor, other: key.targetID, detail: key.relation) }
        }
    }

    /// Removes the bypasses that a new link makes redundant, as when a deleted memory comes back.
    func removeBypassLinks(replacedBy key: LinkKey) throws(StoreError) {
        guard meta.has(.historyFixes), key.relation == SuccessorChains.relation else { return }
        let redundant = try rows(
            """
            SELECT b.source_id, b.target_id FROM links l CROSS JOIN links b
            WHERE l.source_id = ?2 AND l.relation = ?3 AND l.valid_until IS NULL
            AND (b.source_id, b.target_id, b.relation, b.observed_by) = (?1, l.target_id, ?3, ?4)
            UNION SELECT b.source_id, b.target_id FROM links l CROSS JOIN links b
            WHERE l.target_id = ?1 AND l.relation = ?3 AND l.valid_until IS NULL
            AND (b.source_id, b.target_id, b.relation, b.observed_by) = (l.source_id, ?2, ?3, ?4) ORDER BY 1, 2
            """, key.values + [.text(Self.bypassMark)]
        ) { LinkKey(sourceID: $0.text(0), targetID: $0.text(1), relation: key.relation) }
        for bypass in redundant {
            // A chain through another namespace does not count, so it replaces nothing.
            let ids = [key.sourceID, key.targetID, bypass.sourceID, bypass.targetID]
            guard try Set(ids.map(currentNamespace)).count == 1 else { continue }
            try remove(.links, key: bypass.values)
            try removeHistory(bypass.values)
            try recordCascade(.unlinked, id: bypass.sourceID, other: bypass.targetID, detail: bypass.relation)
        }
    }

    /// Returns a memory's open `supersedes` links within a namespace: the live ones first, and then the newest.
    private func corrections(
        where column: String, is id: String, in namespace: String
    ) throws(StoreError) -> [ImportedLink] {
        let condition = "\(column) = ?1 AND relation = '\(SuccessorChains.relation)' AND valid_until IS NULL"
        let links = try rows(
            """
            SELECT *, 0 AS is_archived FROM links WHERE \(condition)
            UNION ALL SELECT *, 1 FROM archived_links WHERE \(condition)
            ORDER BY is_archived, created_at DESC, source_id DESC, target_id
            """, [.text(id)]
        ) { ImportedLink($0) }
        var found: [ImportedLink] = []
        for link in links {
            let other = link.key.sourceID.hasSameBytes(as: id) ? link.key.targetID : link.key.sourceID
            if try currentNamespace(of: other).hasSameBytes(as: namespace) { found.append(link) }
        }
        return found
    }

    private func currentNamespace(of id: String) throws(StoreError) -> String? {
        if let live = try memory(id: id) { return live.memory.namespace }
        return try archivedRow(id)?.memory.namespace
    }
}
