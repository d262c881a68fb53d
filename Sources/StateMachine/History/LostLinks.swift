// Finds the links that a deletion took and a revert does not bring back.
//
// A link stays within one shard. The links of live and archived memories prevent a move that would separate their ends,
// but those in the history do not. A revert also restores nothing of a deletion after which the id was stored again.

extension PendingRow {
    /// The field of a waiting revert's payload that counts its lost links. Its approval fails if it would lose more.
    static let lostLinksKey = "lost_links"
}

extension ApplyContext {
    /// Returns the links of a deleted memory whose other end this shard does not have.
    package func lostLinks(of id: String, through version: UInt64 = Change.indexMax) throws(StoreError) -> [LinkKey] {
        try otherEnds(deletedWith: id, through: version).filter { $0.namespace == nil }.map(\.link)
    }

    /// Makes the revert wait while a linked memory is moving, because the result of the move decides about the link.
    func refusal(ofRelinking id: String) throws(StoreError) -> Outcome? {
        try otherEnds(deletedWith: id, through: Change.indexMax).compactMap(\.namespace).first { !mayChange($0) }
            .map { .refused(.frozen, detail: $0) }
    }

    private func otherEnds(
        deletedWith id: String, through version: UInt64
    ) throws(StoreError) -> [(link: LinkKey, namespace: String?)] {
        guard fleet != nil, meta.has(.historyFixes) else { return [] }
        return try links(deletedWith: id, through: version).map { link throws(StoreError) in
            let other = link.sourceID.hasSameBytes(as: id) ? link.targetID : link.sourceID
            if let namespace = try currentNamespace(of: other) { return (link, namespace) }
            return (link, try database.lastWrite(of: other)?.namespace)
        }
    }
}
