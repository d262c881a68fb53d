/// A life that somebody set ends when they said. A usual life only ever grows, and one that is over holds no title.
extension ApplyContext {
    func isLifeSet(id: String, end: String?) throws(StoreError) -> Bool {
        guard meta.hasRules, let end else { return false }
        return try row("SELECT 1 FROM set_lives WHERE memory_id = ?1 AND expires_at = ?2", [.text(id), .text(end)]) {
            _ in true
        } ?? false
    }

    func noteLifeSet(_ memory: Memory) throws(StoreError) {
        guard meta.hasRules, let end = memory.expiresAt else { return }
        try put(.setLives, [.text(memory.id), .text(end)])
    }

    /// The end of a memory whose title is stored again.
    func end(after command: StoreCommand, of old: Memory) throws(StoreError) -> String? {
        if try isKeptStandard(old) { return nil }
        if terms.setsLife(of: command.id) {
            // A tier never falls, so a store of a lower one does not end what is permanent.
            return old.tier == .long && old.expiresAt == nil && command.tier != .long ? nil : command.expiresAt
        }
        if let end = old.expiresAt, !Timestamp.isLater(end, than: command.at) {
            return old.tier == .long ? nil : command.expiresAt
        }
        return try end(of: old, askedTier: command.tier, usualEnd: command.expiresAt)
    }

    /// The end of a memory after a write that names a tier and no end.
    func end(of old: Memory, askedTier: Tier, usualEnd: String?) throws(StoreError) -> String? {
        guard let end = old.expiresAt, askedTier != .long || old.tier == .long else { return nil }
        if try isLifeSet(id: old.id, end: end) { return end }
        return old.tier == .long ? nil : Timestamp.latest(end, usualEnd)
    }

    /// Whether the memory has expired by this time, and so no longer reserves its title.
    func isOver(_ memory: Memory, at: String) throws(StoreError) -> Bool {
        guard meta.hasRules, let end = memory.expiresAt, !Timestamp.isLater(end, than: at) else { return false }
        // While no clock is trusted the command's time decides: archiving can be undone, but a merge loses the old text.
        guard isBelievable(cutOff: at) || (meta.hasIntegrityRules && agreedTime.isUnanswered) else { return false }
        return try !isKeptStandard(memory)
    }

    /// The live memory with this title.
    func holder(_ namespace: String, _ title: String, at: String) throws(StoreError) -> Memory? {
        guard let held = try memory(alike: namespace, title)?.memory, try !isOver(held, at: at) else { return nil }
        return held
    }

    /// Collects the expired memory with this title, so that an answer does not depend on when the last collection ran.
    /// - Parameter spared: the ids that the command itself is about.
    func freeTitle(_ namespace: String, _ title: String, at: String, sparing spared: [String] = []) throws(StoreError) {
        guard meta.hasRules, let held = try memory(alike: namespace, title), try isOver(held.memory, at: at),
            !spared.contains(where: { $0.hasSameBytes(as: held.memory.id) })
        else { return }
        try archive(held, reason: ArchiveEnd.expiredReason, at: at, as: .expired)
    }

    /// An id as long as a UUID is taken for whole in any case, and needs no row.
    /// - Parameter namespace: the one that the memory leaves. Without it, an id that is not recorded yet counts everywhere.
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
