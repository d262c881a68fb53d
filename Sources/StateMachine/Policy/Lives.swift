/// Expiry rules. An explicit expiry is never extended automatically, a tier's default expiry can only move later, and
/// an expired memory no longer reserves its title.
///
/// A write extends a default TTL through `extendedExpiry`, and a recall extends it through `TouchRule.touched`.
extension ApplyContext {
    /// Whether a client set exactly this expiry on the memory, as opposed to its tier's default TTL.
    func isLifeSet(id: String, end: String?) throws(StoreError) -> Bool {
        guard meta.hasRules, let end else { return false }
        return try row("SELECT 1 FROM set_lives WHERE memory_id = ?1 AND expires_at = ?2", [.text(id), .text(end)]) {
            _ in true
        } ?? false
    }

    func noteLifeSet(_ memory: Memory) throws(StoreError) {
        guard meta.hasRules, let expiry = memory.expiresAt else { return }
        try put(.setLives, [.text(memory.id), .text(expiry)])
    }

    /// Returns the expiry of an existing memory after a store with the same title.
    func end(after command: StoreCommand, of old: Memory) throws(StoreError) -> String? {
        if try isKeptStandard(old) { return nil }
        if terms.setsLife(of: command.id) {
            // A tier is never lowered, so a store with a lower tier does not put an expiry on a permanent memory.
            return old.tier == .long && old.expiresAt == nil && command.tier != .long ? nil : command.expiresAt
        }
        if let end = old.expiresAt, !Timestamp.isLater(end, than: command.at) {
            return old.tier == .long ? nil : command.expiresAt
        }
        return try end(of: old, askedTier: command.tier, usualEnd: command.expiresAt)
    }

    /// Returns the expiry after a write that names a tier but no expiry. A default TTL is extended to `defaultExpiry`
    /// if that is later, an explicit expiry is kept, and a promotion to the long tier clears either.
    func end(of old: Memory, askedTier: Tier, usualEnd: String?) throws(StoreError) -> String? {
        guard let end = old.expiresAt, askedTier != .long || old.tier == .long else { return nil }
        if try isLifeSet(id: old.id, end: end) { return end }
        return old.tier == .long ? nil : Timestamp.latest(end, usualEnd)
    }

    /// Whether the memory has expired by this time, and so no longer reserves its title.
    func isOver(_ memory: Memory, at: String) throws(StoreError) -> Bool {
        guard meta.hasRules, let expiry = memory.expiresAt, !Timestamp.isLater(expiry, than: at) else { return false }
        // While no clock is trusted the command's time decides: archiving can be undone, but a merge loses the old
        // text.
        guard isBelievable(cutOff: at) || (meta.hasIntegrityRules && agreedTime.isUnanswered) else { return false }
        return try !isKeptStandard(memory)
    }

    /// Returns the unexpired memory with this title.
    func holder(_ namespace: String, _ title: String, at: String) throws(StoreError) -> Memory? {
        guard let held = try memory(alike: namespace, title)?.memory, try !isOver(held, at: at) else { return nil }
        return held
    }

    /// Archives an expired memory that has this title, so that the outcome does not depend on when garbage collection
    /// last ran.
    /// - Parameter spared: the ids that the command itself operates on, which are not archived.
    func freeTitle(_ namespace: String, _ title: String, at: String, sparing spared: [String] = []) throws(StoreError) {
        guard meta.hasRules, let held = try memory(alike: namespace, title), try isOver(held.memory, at: at),
            !spared.contains(where: { $0.hasSameBytes(as: held.memory.id) })
        else { return }
        try archive(held, reason: ArchiveEnd.expiredReason, at: at, as: .expired)
    }

    /// Records a removed id, so that it is never resolved as a prefix of another id. An id as long as a UUID is always
    /// treated as complete and needs no row.
    /// - Parameter namespace: the namespace that the memory leaves. If nil, an id that is not recorded yet is recorded
    ///   for all namespaces.
    func noteFormerID(_ id: String, in namespace: String?) throws(StoreError) {
        guard id.utf8.count != 36, try !has(.formerIDs, key: [.text(id)]) else { return }
        guard meta.hasIntegrityRules else { return try insert(.formerIDs, [.text(id)]) }
        if let namespace {
            let key: [Value] = [.text(id), .text(namespace)]
            if try !has(.formerIDNamespaces, key: key) { try insert(.formerIDNamespaces, key) }
        } else if try row("SELECT 1 FROM former_id_namespaces WHERE id = ?1", [.text(id)], { _ in true }) == nil {
            try insert(.formerIDs, [.text(id)])
        }
    }
}

extension Memory {
    func outlasts(_ end: String) -> Bool { expiresAt.map { Timestamp.isLater($0, than: end) } ?? true }
}
