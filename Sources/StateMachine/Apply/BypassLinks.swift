/// Keeps a chain of corrections connected when a memory in its middle loses its links, from feature level 13 on.
///
/// An archived memory needs no bypass, because `SuccessorChains` follows its archived links.
extension ApplyContext {
    /// The `observed_by` of a link that replaces the two links of a removed memory.
    static let bypassMark = "mneme:bypass"

    /// Links a memory's successor to the memories that it supersedes. Call it before its links are deleted.
    func addBypassLinks(around id: String, in namespace: String?) throws(StoreError) {
        guard meta.has(.historyFixes), let namespace,
            let incoming = try corrections(where: "target_id", is: id, in: namespace).first
        else { return }
        let successor = incoming.key.sourceID
        for var link in try corrections(where: "source_id", is: id, in: namespace) {
            let key = LinkKey(sourceID: successor, targetID: link.key.targetID, relation: link.key.relation)
            let isLive = try [memory(id: successor), memory(id: key.targetID)].allSatisfy { $0 != nil }
            let table: Table = isLive ? .links : .archivedLinks
            guard !successor.hasSameBytes(as: key.targetID), try !has(table, key: key.values) else { continue }
            if try closesCycle(link, after: incoming, in: namespace) { continue }
            link.key = key
            link.observedBy = Self.bypassMark
            try insert(table, link.values)
            if isLive { try recordCascade(.linked, id: successor, other: key.targetID, detail: key.relation) }
        }
    }

    /// Whether a link is the newest of a cycle, and so makes its source current. A bypass would pass that on to the
    /// source's successor, which is the oldest remaining text.
    private func closesCycle(
        _ link: ImportedLink, after incoming: ImportedLink, in namespace: String
    ) throws(StoreError) -> Bool {
        guard meta.has(.currentTextGetsNoBypass),
            Timestamp.isLater(link.createdAt ?? "", than: incoming.createdAt ?? "")
        else { return false }
        return try successors(of: incoming.key.sourceID, in: namespace, without: link.key).contains(link.key.targetID)
    }

    /// Removes the bypasses that a new link makes redundant, as when a deleted memory comes back.
    func removeBypassLinks(replacedBy key: LinkKey) throws(StoreError) {
        guard meta.has(.historyFixes), key.relation == SuccessorChains.relation,
            let namespace = try currentNamespace(of: key.sourceID)
        else { return }
        for source in try successors(of: key.sourceID, in: namespace, without: nil) {
            let bypasses = try rows(
                """
                SELECT target_id FROM (SELECT * FROM links UNION ALL SELECT * FROM archived_links)
                WHERE source_id = ?1 AND relation = ?2 AND observed_by = ?3 ORDER BY 1
                """, [.text(source), .text(key.relation), .text(Self.bypassMark)]
            ) { LinkKey(sourceID: source, targetID: $0.text(0), relation: key.relation) }
            for bypass in bypasses {
                guard try successors(of: bypass.targetID, in: namespace, without: bypass).contains(source) else {
                    continue
                }
                try removeIfPresent(.archivedLinks, key: bypass.values)
                try removeHistory(bypass.values)
                guard try has(.links, key: bypass.values) else { continue }
                try remove(.links, key: bypass.values)
                try recordCascade(.unlinked, id: source, other: bypass.targetID, detail: bypass.relation)
            }
        }
    }

    /// Returns a memory and a bounded number of its direct and indirect successors.
    private func successors(
        of id: String, in namespace: String, without skipped: LinkKey?
    ) throws(StoreError) -> [String] {
        var ids = [id]
        var position = 0
        while position < ids.count {
            for link in try corrections(where: "target_id", is: ids[position], in: namespace) where link.key != skipped
            {
                if ids.count < SuccessorChains.lengthMax, !ids.contains(link.key.sourceID) {
                    ids.append(link.key.sourceID)
                }
            }
            position += 1
        }
        return ids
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

    func currentNamespace(of id: String) throws(StoreError) -> String? {
        if let live = try memory(id: id) { return live.memory.namespace }
        return try archivedRow(id)?.memory.namespace
    }
}
