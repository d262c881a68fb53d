/// What a revert leaves out, as one state of a shard shows it.
public struct RevertLoss: Sendable {
    /// Nil if nothing is left out.
    public var warning: String?
}

extension StoreReader {
    /// Returns nil if the history that would tell has been trimmed, or has moved away.
    /// - Parameter version: The version that the revert wrote, or nil if it has not run yet.
    public func loss(ofReverting id: String, to earlier: UInt64, as version: UInt64?) throws(StoreError) -> RevertLoss?
    {
        guard let old = try database.version(earlier, of: id) else { return nil }
        let last = version.map { $0 - 1 } ?? Change.indexMax
        // A context counts the rows of some tables, which most reverts need not wait for.
        if fleet == nil, try database.overwrittenDeletion(of: id, after: earlier, through: last) == nil {
            return RevertLoss()
        }
        let context = try ApplyContext(evaluatingOn: database)
        guard try fleet?.owns(context.placedOnThisShard(old).namespace) != false else { return nil }
        return RevertLoss(warning: try context.warning(ofReverting: id, to: earlier, through: last, for: self))
    }
}

extension ApplyContext {
    /// Names what a revert to the version `earlier` cannot bring back on this shard.
    func warning(
        ofReverting id: String, to earlier: UInt64?, through version: UInt64 = Change.indexMax, for reader: StoreReader
    ) throws(StoreError) -> String? {
        var parts: [String?] = []
        if let earlier {
            if let fleet, let old = try database.version(earlier, of: id), !fleet.owns(old.namespace) {
                parts.append("the memory keeps its namespace, because the earlier one is on another shard")
            }
            parts.append(try warning(ofDeletionOf: id, after: earlier, through: version, for: reader))
        }
        parts.append(try warning(ofLostLinksOf: id, through: version, for: reader))
        let text = parts.compactMap(\.self).joined(separator: "; ")
        return text.isEmpty ? nil : text
    }

    /// Names the links and aliases that are missing since the first deletion after the version `earlier`, if the id was
    /// stored again afterwards, as by an import.
    private func warning(
        ofDeletionOf id: String, after earlier: UInt64, through version: UInt64, for reader: StoreReader
    ) throws(StoreError) -> String? {
        func isVisible(_ place: Change.Place?) -> Bool { !reader.visibilityScope.isRestricted || reader.canSee(place) }
        guard let (deletion, last) = try database.overwrittenDeletion(of: id, after: earlier, through: version),
            isVisible(deletion.place)
        else { return nil }
        let restored = Set(try links(deletedWith: id, through: version))
        var names: [String] = []
        for link in try links(deletedWith: id, through: deletion.version) where !restored.contains(link) {
            guard try !has(.links, key: link.values), try !has(.archivedLinks, key: link.values) else { continue }
            guard try !database.wasUnlinked(link, after: deletion) else { continue }
            let other = link.sourceID.hasSameBytes(as: id) ? link.targetID : link.sourceID
            var place = try memory(id: other).map { Change.Place(of: $0.memory) }
            if place == nil { place = try lastPlace(of: other) }
            if isVisible(place) { names.append("link \(link.sourceID) \(link.relation) \(link.targetID)") }
        }
        for alias in try aliases(deletedBy: deletion).subtracting(aliases(deletedBy: last)).sorted() {
            if try !has(.aliases, key: [.text(id), .text(alias)]) { names.append("alias \(alias)") }
        }
        guard !names.isEmpty else { return nil }
        return "the memory was deleted and stored again, so these are not restored: " + names.joined(separator: ", ")
    }

    /// Names the lost links. Their ids are withheld from a restricted reader, since their namespaces are unknown here.
    private func warning(
        ofLostLinksOf id: String, through version: UInt64, for reader: StoreReader
    ) throws(StoreError) -> String? {
        let lost = try lostLinks(of: id, through: version)
        guard !lost.isEmpty else { return nil }
        let names = lost.map { "\($0.sourceID) \($0.relation) \($0.targetID)" }.joined(separator: ", ")
        return "links to memories that this shard does not have are not restored: "
            + (reader.visibilityScope.isRestricted ? "\(lost.count) in all" : names)
    }
}

extension Database {
    /// Whether a client or a peer has removed the link itself since the change.
    fileprivate func wasUnlinked(_ link: LinkKey, after change: Change) throws(StoreError) -> Bool {
        try row(
            """
            SELECT 1 FROM changes WHERE id = ?1 AND other = ?2 AND detail = ?3 AND number > ?4
            AND kind = \(ChangeKind.unlinked.rawValue) AND origin IS NOT ?5 LIMIT 1
            """, link.values + [.integer(change.number), .text(Change.cascade)]
        ) { _ in true } ?? false
    }

    /// Returns the first deletion after the version `earlier` and the last write, unless they are the same change.
    fileprivate func overwrittenDeletion(
        of id: String, after earlier: UInt64, through version: UInt64
    ) throws(StoreError) -> (deletion: Change, last: Change)? {
        guard let last = try lastWrite(of: id, through: version) else { return nil }
        let start = try firstChange(of: id, fromVersion: earlier + 1)
        let deletion = try row(
            """
            SELECT \(changeColumns(before: "NULL")) FROM changes WHERE id = ?1 AND number >= ?2 AND number < ?3
            AND kind = \(ChangeKind.deleted.rawValue) AND \(Change.isWriteSQL) ORDER BY number LIMIT 1
            """, [.text(id), .integer(start), .integer(last.number)]
        ) { statement throws(StoreError) in try Change(statement) }
        return deletion.map { ($0, last) }
    }
}
