// The rules for merging a federation peer's row with the local row.

/// Why a memory was archived, and how new a peer's row must be to make it live again.
package struct ArchiveInfo {
    static let columns = "archived_at, updated_at, archive_reason"
    /// The archive reason of a memory that a peer archived.
    static let peerReason = "sync_push"
    package static let expiredReason = "ttl_expired"
    static let consolidatedReason = "consolidated"
    /// The archive reason of a memory whose title a peer deleted or archived under another id.
    static let mergedReason = "sync_merged"
    /// The archive reason of a peer's text that differed from the removed memory into which it was merged.
    static let removedHolderReason = "merged into a memory that was removed"
    /// The archive reason of a text that a peer has replaced without having known it.
    static let replacedReason = "replaced by a peer"
    /// The archive reason of a text that a peer wrote under a deleted id.
    static let laterTextReason = "written at a peer after its deletion"

    /// A peer's row must be newer than this to bring the memory back.
    var time: String
    /// Whether a peer archived the memory.
    var isFromPeer: Bool
    package var isExpired: Bool
    /// Whether to resend the archiving to a peer that still has the memory live.
    package var shouldResend: Bool { !isFromPeer && !isExpired }
    /// Whether the reason is `mergedReason`. Such a memory becomes live again as soon as a peer sends it.
    package var isMerged: Bool

    /// Reads the current row of a statement that selected `columns`.
    init(_ statement: Statement) {
        let reason = statement.text(2)
        isFromPeer = reason.hasSameBytes(as: Self.peerReason)
        isMerged = reason.hasSameBytes(as: Self.mergedReason)
        isExpired = reason.hasSameBytes(as: Self.expiredReason)
        // For a peer's archiving, `archived_at` is only the time at which it arrived here. The peer may have restored
        // and changed the memory meanwhile, so any row newer than the archived copy wins. The same applies after
        // expiry, because the peer may have extended the TTL earlier.
        time = statement.text(isFromPeer || isExpired ? 1 : 0)
    }
}

/// Merges two rows with the same title, without database access.
enum PushMerge {
    /// Whether `incoming` was updated later than `stored`. The greater id breaks a tie.
    static func isNewer(_ incoming: Memory, than stored: Memory) -> Bool {
        if Timestamp.isLater(incoming.updatedAt, than: stored.updatedAt) { return true }
        guard !Timestamp.isLater(stored.updatedAt, than: incoming.updatedAt) else { return false }
        return stored.id.utf8.lexicographicallyPrecedes(incoming.id.utf8)
    }

    static func merged(_ incoming: Memory, into stored: Memory) -> Memory {
        var merged = stored
        let isNewer = isNewer(incoming, than: stored)
        if isNewer {
            merged.content = incoming.content
            merged.tags = incoming.tags
            merged.source = incoming.source
            merged.metadata = MetadataFields.keepingPolicy(
                of: stored.metadata, in: MetadataFields.keepingAgent(of: stored.metadata, in: incoming.metadata))
            merged.updatedAt = Timestamp.latest(incoming.updatedAt, stored.updatedAt)
        }
        merged.priority = max(stored.priority, incoming.priority)
        merged.confidence = max(stored.confidence, incoming.confidence)
        merged.accessCount = max(stored.accessCount, incoming.accessCount)
        merged.tier = Tier.merged(existing: stored.tier, incoming: incoming.tier)
        merged.expiresAt = merged.tier == .long ? nil : expiry(incoming, stored, isNewer: isNewer)
        return merged.keepingSeal(of: stored)
    }

    /// Returns the memory with the title, text and timestamp of another version of it.
    /// - Parameter isExact: the version comes from a Mneme store, where a client can lower priority and confidence.
    static func replacing(_ stored: Memory, by incoming: Memory, isExact: Bool) -> Memory {
        var older = stored
        older.updatedAt = Timestamp.text(nanoseconds: .min)
        var result = merged(incoming, into: older)
        result.title = incoming.title
        result.namespace = incoming.namespace
        result.updatedAt = incoming.updatedAt
        if isExact {
            result.priority = incoming.priority
            result.confidence = incoming.confidence
            // A permanent memory has an expiry only if a client set one.
            if incoming.tier == .long { result.expiresAt = incoming.expiresAt }
        }
        return result
    }

    /// Applies the fields that a row can contribute without being newer: a higher tier, since tiers are never lowered,
    /// and the access count and extended expiry that recalls at a peer gave the same version.
    static func refreshed(_ stored: Memory, by incoming: Memory) -> Memory {
        var result = stored
        result.tier = Tier.merged(existing: stored.tier, incoming: incoming.tier)
        let isRaised = result.tier != stored.tier
        let isSameVersion = !stored.isNewer(than: incoming)
        if isSameVersion { result.accessCount = max(stored.accessCount, incoming.accessCount) }
        if isSameVersion || isRaised {
            result.expiresAt = stored.expiresAt.map { Timestamp.latest($0, incoming.expiresAt) }
        }
        if isRaised, result.tier == .long { result.expiresAt = nil }
        return result
    }

    /// Returns the expiry of the newer row, or the later expiry if both rows are equally new. ai-memory v0.6.3 uses
    /// whichever arrived last, which lets two stores swap their values forever.
    private static func expiry(_ incoming: Memory, _ stored: Memory, isNewer: Bool) -> String? {
        guard let offered = incoming.expiresAt, let existing = stored.expiresAt else {
            return incoming.expiresAt ?? stored.expiresAt
        }
        if Timestamp.isLater(stored.updatedAt, than: incoming.updatedAt) { return existing }
        if Timestamp.isLater(incoming.updatedAt, than: stored.updatedAt) { return offered }
        return Timestamp.latest(offered, existing)
    }
}

extension Memory {
    func versioned(_ version: UInt64) -> Memory {
        var memory = self
        memory.version = version
        return memory
    }

    /// The memory without its expiry time, if that time has passed.
    func withoutPastExpiry(at now: String) -> Memory {
        if expiresAfter(now) { return self }
        var memory = self
        memory.expiresAt = nil
        return memory
    }

    func hasSameBytes(as other: Memory) -> Bool {
        var own = ByteWriter(capacity: 512)
        var others = ByteWriter(capacity: 512)
        OutcomeCodec.write(self, to: &own)
        OutcomeCodec.write(other, to: &others)
        return own.bytes == others.bytes
    }
}
