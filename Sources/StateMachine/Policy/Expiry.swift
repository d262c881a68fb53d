/// Expiry rules. An explicit expiry is never extended automatically, a tier's default expiry can only move later, and
/// an expired memory no longer reserves its title.
///
/// A write extends a default TTL through `extendedExpiry`, and a recall extends it through `TouchRule.touched`.
extension ApplyContext {
    /// Whether a client set exactly this expiry on the memory, as opposed to its tier's default TTL.
    func hasExplicitExpiry(id: String, expiry: String?) throws(StoreError) -> Bool {
        guard meta.has(.policyEnforcement), let expiry else { return false }
        return try row("SELECT 1 FROM set_lives WHERE memory_id = ?1 AND expires_at = ?2", [.text(id), .text(expiry)]) {
            _ in true
        } ?? false
    }

    func recordExplicitExpiry(_ memory: Memory) throws(StoreError) {
        guard meta.has(.policyEnforcement), let expiry = memory.expiresAt else { return }
        try put(.explicitExpiries, [.text(memory.id), .text(expiry)])
    }

    /// Returns the expiry of an existing memory after a store with the same title.
    func expiryAfterStore(_ command: StoreCommand, over old: Memory) throws(StoreError) -> String? {
        if try isProtectedStandard(old) { return nil }
        if try lowersTier(command, of: old) { return command.expiresAt }
        if entry.options.hasExplicitExpiry(of: command.id) {
            // A tier is never lowered, so a store with a lower tier does not put an expiry on a permanent memory.
            return old.tier == .long && old.expiresAt == nil && command.tier != .long ? nil : command.expiresAt
        }
        if let end = old.expiresAt, !Timestamp.isLater(end, than: command.at) {
            return old.tier == .long ? nil : command.expiresAt
        }
        return try promotes(command, old) ? nil : extendedExpiry(of: old, defaultExpiry: command.expiresAt)
    }

    /// Whether a store raises a memory to the long tier. Under the rules of v2, naming that tier without an expiry also
    /// promotes a long memory that expires.
    func promotes(_ store: StoreCommand, _ old: Memory) -> Bool {
        let namesOnlyTier =
            intends(.setsFields) && !intends(.keepsTier) && !entry.options.hasExplicitExpiry(of: store.id)
        return store.tier == .long && (old.tier != .long || old.expiresAt != nil && namesOnlyTier)
    }

    /// The same for an update.
    func promotes(_ update: UpdateCommand, _ old: Memory) -> Bool {
        let namesOnlyTier = intends(.followsV2) && update.expiresAt == nil
        return update.tier == .long && (old.tier != .long || old.expiresAt != nil && namesOnlyTier)
    }

    /// Returns the expiry after a write that names no expiry and is no promotion. A default TTL is extended to
    /// `defaultExpiry` if that is later, and an explicit expiry is kept.
    func extendedExpiry(of old: Memory, defaultExpiry: String?) throws(StoreError) -> String? {
        guard let end = old.expiresAt else { return nil }
        if try hasExplicitExpiry(id: old.id, expiry: end) { return end }
        return old.tier == .long ? nil : Timestamp.latest(end, defaultExpiry)
    }

    /// Whether the memory has expired by this time, and so no longer reserves its title.
    func isExpired(_ memory: Memory, at: String) throws(StoreError) -> Bool {
        guard meta.has(.policyEnforcement), let expiry = memory.expiresAt, !Timestamp.isLater(expiry, than: at) else {
            return false
        }
        // If no voter trusts its clock, rely on the command's time. Wrongly archiving the memory can be undone, whereas
        // storing over it would lose its text.
        guard isPlausible(cutoff: at) || (meta.has(.mergeAndAuthFixes) && agreedTime.isUnanswered) else { return false }
        return try !isProtectedStandard(memory)
    }

    /// Returns the unexpired memory with this title.
    package func titleHolder(_ namespace: String, _ title: String, at: String) throws(StoreError) -> Memory? {
        guard let held = try memory(equivalentTo: namespace, title)?.memory, try !isExpired(held, at: at) else {
            return nil
        }
        return held
    }

    /// Archives an expired memory that has this title, so that the outcome does not depend on when garbage collection
    /// last ran.
    /// - Parameter spared: the ids that the command itself operates on, which are not archived.
    func freeTitle(_ namespace: String, _ title: String, at: String, sparing spared: [String] = []) throws(StoreError) {
        guard meta.has(.policyEnforcement), let held = try memory(equivalentTo: namespace, title),
            try isExpired(held.memory, at: at),
            !spared.contains(where: { $0.hasSameBytes(as: held.memory.id) })
        else { return }
        try archive(held, reason: ArchiveInfo.expiredReason, at: at, as: .expired)
    }

    /// Records a removed id. Requests may abbreviate ids, and this one must never be taken for an abbreviation of
    /// another. An id as long as a UUID is always treated as complete and needs no row.
    /// - Parameter namespace: the namespace that the memory leaves. If nil, an id that is not recorded yet is recorded
    ///   for all namespaces.
    func recordRemovedID(_ id: String, in namespace: String?) throws(StoreError) {
        guard id.utf8.count != 36, try !has(.removedIDs, key: [.text(id)]) else { return }
        guard meta.has(.mergeAndAuthFixes) else { return try insert(.removedIDs, [.text(id)]) }
        if let namespace {
            let key: [Value] = [.text(id), .text(namespace)]
            if try !has(.removedIDNamespaces, key: key) { try insert(.removedIDNamespaces, key) }
        } else if try row("SELECT 1 FROM former_id_namespaces WHERE id = ?1", [.text(id)], { _ in true }) == nil {
            try insert(.removedIDs, [.text(id)])
        }
    }
}

extension Memory {
    public func expiresAfter(_ end: String) -> Bool { expiresAt.map { Timestamp.isLater($0, than: end) } ?? true }
}
