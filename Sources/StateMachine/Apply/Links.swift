/// Creates, removes and reads the links between memories.
///
/// Both endpoints of a row of `links` must exist, so a memory's links are removed with it.
extension ApplyContext {
    /// - Returns: whether the link was created. An existing link stays unchanged.
    func linkIfAbsent(_ link: ImportedLink, at: String) throws(StoreError) -> Bool {
        let key = link.key
        if try validity(of: key) != nil { return false }
        let createdAt = link.createdAt ?? at
        try insert(
            .links,
            [
                .text(key.sourceID), .text(key.targetID), .text(key.relation), .text(createdAt),
                .text(link.validFrom ?? createdAt), .optional(link.validUntil), .optional(link.observedBy),
            ])
        try record(.linked, id: key.sourceID, other: key.targetID, detail: key.relation)
        if link.validUntil == nil { try removeBypassLinks(replacedBy: key) }
        return true
    }

    /// Removes the link with exactly this relation.
    /// - Returns: false when there is no such link.
    func unlink(_ key: LinkKey) throws(StoreError) -> Bool {
        guard try validity(of: key) != nil else { return false }
        try remove(.links, key: [.text(key.sourceID), .text(key.targetID), .text(key.relation)])
        try removeHistory(key.values)
        try record(.unlinked, id: key.sourceID, other: key.targetID, detail: key.relation)
        return true
    }

    /// Returns the link's `valid_until`. The outer optional is nil if there is no such link.
    func validUntil(_ key: LinkKey) throws(StoreError) -> String?? {
        try validity(of: key).map { $0.validUntil }
    }

    struct Validity {
        var createdAt: String
        var validFrom: String?
        var validUntil: String?
        var observedBy: String?
    }

    func validity(of key: LinkKey) throws(StoreError) -> Validity? {
        try row(
            """
            SELECT created_at, valid_from, valid_until, observed_by FROM links
            WHERE source_id = ?1 AND target_id = ?2 AND relation = ?3
            """, [.text(key.sourceID), .text(key.targetID), .text(key.relation)]
        ) { statement in
            Validity(
                createdAt: statement.text(0), validFrom: statement.optionalText(1),
                validUntil: statement.optionalText(2), observedBy: statement.optionalText(3))
        }
    }

    /// Removes all links that have this memory as their source or target.
    func removeLinks(of id: String) throws(StoreError) {
        let keys = try rows(
            """
            SELECT source_id, target_id, relation FROM links WHERE source_id = ?1
            UNION SELECT source_id, target_id, relation FROM links WHERE target_id = ?1 ORDER BY 1, 2, 3
            """, [.text(id)]
        ) { statement -> [Value] in [.text(statement.text(0)), .text(statement.text(1)), .text(statement.text(2))] }
        for key in keys {
            try remove(.links, key: key)
            try removeHistory(key)
        }
    }
}
