/// Preserves links while their memories are archived, and records their earlier validity intervals.
extension LinkKey {
    /// The `valid_until` sent to federation peers for a link that is valid again. Earlier builds read it as a time in
    /// the far future.
    public static let openEnd = "2262-01-01T00:00:00+00:00"

    package var values: [Value] { [.text(sourceID), .text(targetID), .text(relation)] }
}

extension ImportedLink {
    package init(_ statement: Statement) {
        self.init(
            key: LinkKey(sourceID: statement.text(0), targetID: statement.text(1), relation: statement.text(2)),
            createdAt: statement.text(3), validFrom: statement.optionalText(4), validUntil: statement.optionalText(5),
            observedBy: statement.optionalText(6))
    }

    var values: [Value] {
        let span: [Value] = [
            .text(createdAt ?? ""), .optional(validFrom), .optional(validUntil), .optional(observedBy),
        ]
        return key.values + span
    }
}

extension ApplyContext {
    /// Makes an invalidated link valid again. If its `valid_until` is still in the future, the current interval simply
    /// continues.
    /// - Returns: false if there is no such link, or it has no `valid_until`.
    func reopen(_ key: LinkKey, at: String) throws(StoreError) -> Bool {
        guard meta.has(.policyEnforcement), let old = try validity(of: key), let end = old.validUntil else {
            return false
        }
        var link = ImportedLink(
            key: key, createdAt: old.createdAt, validFrom: old.validFrom, validUntil: end, observedBy: old.observedBy)
        if !Timestamp.isLater(end, than: at) {
            try put(.linkHistory, link.values)
            link.createdAt = later(at, than: old.createdAt)
            link.validFrom = at
        }
        link.validUntil = nil
        try update(.links, link.values)
        try record(.invalidated, id: key.sourceID, other: key.targetID, detail: key.relation)
        return true
    }

    /// Moves a memory's links to `archived_links`. Call it before the memory is removed.
    func archiveLinks(of id: String) throws(StoreError) {
        guard meta.has(.policyEnforcement) else { return }
        for link in try links(of: id, in: .links) {
            try put(.archivedLinks, link.values)
            try remove(.links, key: link.key.values)
            guard meta.has(.history) else { continue }
            try recordCascade(.unlinked, id: link.key.sourceID, other: link.key.targetID, detail: link.key.relation)
        }
    }

    /// Restores a memory's archived links. A link stays archived until both of its endpoints are live.
    func restoreLinks(of id: String, at: String) throws(StoreError) {
        guard meta.has(.policyEnforcement) else { return }
        for link in try links(of: id, in: .archivedLinks) {
            let key = link.key
            guard try memory(id: key.sourceID) != nil, try memory(id: key.targetID) != nil else { continue }
            // Restoring an earlier link may have removed this one as a redundant bypass.
            guard try has(.archivedLinks, key: key.values) else { continue }
            try remove(.archivedLinks, key: key.values)
            if try linkIfAbsent(link, at: at), link.validUntil != nil {
                try record(.invalidated, id: key.sourceID, other: key.targetID, detail: key.relation)
            }
        }
    }

    /// Records a removed id. Once the memory is neither live nor archived, this also deletes its archived links and
    /// their history.
    func cleanUpAfterRemoval(of id: String, in namespace: String? = nil) throws(StoreError) {
        guard meta.has(.policyEnforcement) else { return }
        try recordRemovedID(id, in: namespace)
        guard try !isArchived(id), try memory(id: id) == nil else { return }
        if meta.has(.historyFixes) { try removeIfPresent(.explicitExpiries, key: [.text(id)]) }
        if meta.has(.mergeAndAuthFixes), try !hasTombstone(id) { try removePresenceTime(of: id) }
        let archived = try links(of: id, in: .archivedLinks)
        if !archived.isEmpty { try addBypassLinks(around: id, in: namespace) }
        for link in archived {
            try remove(.archivedLinks, key: link.key.values)
            try removeHistory(link.key.values)
        }
    }

    func removeHistory(_ key: [Value]) throws(StoreError) {
        guard meta.has(.policyEnforcement) else { return }
        if meta.has(.accessKeys) { try removeIfPresent(.linkSignatures, key: key) }
        let times = try rows(
            "SELECT created_at FROM link_history WHERE source_id = ?1 AND target_id = ?2 AND relation = ?3 ORDER BY 1",
            key
        ) { $0.text(0) }
        for time in times { try remove(.linkHistory, key: key + [.text(time)]) }
    }

    func links(of id: String, in table: Table) throws(StoreError) -> [ImportedLink] {
        try rows(
            """
            SELECT * FROM \(table.name) WHERE source_id = ?1
            UNION SELECT * FROM \(table.name) WHERE target_id = ?1 ORDER BY 1, 2, 3
            """, [.text(id)]
        ) { ImportedLink($0) }
    }
}
