/// Stores the rows that `memories` cannot hold while two ids claim one title, so that a merge by title can be undone.
///
/// Two ids collide on a title because two stores created it concurrently, or because the deletion or rename that freed
/// it has not arrived yet. The row alone does not show which. A claim is the newest row of an id in one of three
/// situations:
///
/// - The id is merged into the holder of its title (`other_ids`).
/// - The id holds the title, but shows the text or the time of a merged id.
/// - The id is live under another title, and its rename waits until the title is free.
///
/// `PeerMerge` resolves them, after a second id has been merged into a first:
///
/// - A peer deletes, archives or renames the first id: the second becomes a memory of its own, as it was stored. If a
///   v0.6.3 node pushed it, it is archived (`sync_merged`) until a pull finds it.
/// - A peer deletes or archives the second id: the memory stays if its text is newer than any seen under that id.
///   Otherwise it is archived (`sync_merged`), and comes back if a peer still has it.
/// - A local client removes the memory: both ids are removed in all stores, and a text of the second that was never
///   shown is archived.
///
/// Renames that wait for each other are applied together. The new text of a waiting rename is shown meanwhile and the
/// old one archived, unless it may be a copy of the other memory's text.
extension Database {
    func claim(of id: String) throws(StoreError) -> Memory? {
        try claims("WHERE id = ?1", [.text(id)]).first
    }

    func claims(onTitleOf row: Memory) throws(StoreError) -> [Memory] {
        try claims("WHERE namespace = ?1 AND title = ?2 ORDER BY id", [.text(row.namespace), .text(row.title)])
    }

    /// The claims on this title by the ids that are merged into the memory.
    func mergedClaims(in holder: Memory) throws(StoreError) -> [Memory] {
        try claims("WHERE id IN (SELECT id FROM other_ids WHERE memory_id = ?1) ORDER BY id", [.text(holder.id)])
            .filter { $0.hasSameTitle(as: holder) }
    }

    /// The id of the memory that this one is merged into.
    package func holderID(of id: String) throws(StoreError) -> String? {
        try row("SELECT memory_id FROM other_ids WHERE id = ?1", [.text(id)]) { $0.text(0) }
    }

    /// A live memory as it would be if no other id had been merged into it.
    func unmerged(_ live: Memory) throws(StoreError) -> Memory {
        guard let claim = try claim(of: live.id), claim.hasSameTitle(as: live) else { return live }
        return claim
    }

    private func claims(_ condition: String, _ values: [Value]) throws(StoreError) -> [Memory] {
        guard has(.mergeAndAuthFixes) else { return [] }
        return try rows("SELECT memory FROM title_claims \(condition)", values) { statement throws(StoreError) in
            var reader = ByteReader(statement.blob(0))
            do throws(CodecError) { return try OutcomeCodec.readMemory(from: &reader) } catch {
                throw StoreError(doing: "read a title claim", message: "it cannot be decoded: \(error)")
            }
        }
    }
}

extension ApplyContext {
    func putClaim(_ memory: Memory) throws(StoreError) {
        var writer = ByteWriter(capacity: 512)
        OutcomeCodec.write(memory, to: &writer)
        try put(.titleClaims, [.text(memory.id), .text(memory.namespace), .text(memory.title), .blob(writer.bytes)])
        mayHaveClaims = true
    }

    func dropClaim(of id: String) throws(StoreError) {
        if mayHaveClaims { try removeIfPresent(.titleClaims, key: [.text(id)]) }
    }
}

extension Memory {
    /// Whether both have the same title in the same namespace.
    public func hasSameTitle(as other: Memory) -> Bool {
        title.hasSameBytes(as: other.title) && namespace.hasSameBytes(as: other.namespace)
    }

    /// Whether this memory's `updatedAt` is strictly later than the other's.
    public func isNewer(than other: Memory) -> Bool { Timestamp.isLater(updatedAt, than: other.updatedAt) }
}
