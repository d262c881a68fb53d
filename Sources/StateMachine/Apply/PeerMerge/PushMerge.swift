// These rules decide between a row that another store tells of and the one that is here.

/// What a row has to be later than to come back from the archive.
struct ArchiveEnd {
    static let columns = "archived_at, updated_at, archive_reason"
    /// This reason marks what another store archived.
    static let toldReason = "sync_push"
    static let expiredReason = "ttl_expired"
    /// This reason marks a memory whose title a peer deleted or archived under another id.
    static let mergedReason = "sync_merged"

    var time: String
    /// Another store said so.
    var isTold: Bool
    /// This store archived it because somebody asked for that, and not another store or the end of its life.
    var isToldAgain: Bool
    /// It has `mergedReason`, and is live again as soon as a peer shows it.
    var isMerged: Bool

    /// Reads the current row of a statement that selected `columns`.
    init(_ statement: Statement) {
        let reason = statement.text(2)
        isTold = reason.hasSameBytes(as: Self.toldReason)
        isMerged = reason.hasSameBytes(as: Self.mergedReason)
        let isExpired = reason.hasSameBytes(as: Self.expiredReason)
        isToldAgain = !isTold && !isExpired
        // When another store archived it nobody says, only when that was heard here. It may have been restored and
        // changed there in between, so whatever is later than the copy counts. And an end of life says nothing against a
        // longer one that was given there before.
        time = statement.text(isTold || isExpired ? 1 : 0)
    }
}

/// The merge of two rows of one title, free of the database.
enum PushMerge {
    /// Later, or as late and with the greater id.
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

    /// The memory with the title, text and time of another version of it.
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

    /// The memory with what a row that is no newer can add: a higher tier, which no client can lower, and the accesses and
    /// the later expiry that recalls at a peer gave the same version.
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

    /// v0.6.3 takes whichever arrived last, so two stores can swap their values for ever. Here the newer row's counts, and
    /// of two that are as old the later end.
    private static func expiry(_ incoming: Memory, _ stored: Memory, isNewer: Bool) -> String? {
        guard let offered = incoming.expiresAt, let standing = stored.expiresAt else {
            return incoming.expiresAt ?? stored.expiresAt
        }
        if Timestamp.isLater(stored.updatedAt, than: incoming.updatedAt) { return standing }
        if Timestamp.isLater(incoming.updatedAt, than: stored.updatedAt) { return offered }
        return Timestamp.latest(offered, standing)
    }
}

extension Memory {
    func versioned(_ version: UInt64) -> Memory {
        var memory = self
        memory.version = version
        return memory
    }

    /// The memory without its expiry time, if that time has passed.
    func lasting(at now: String) -> Memory {
        guard let expiresAt, !Timestamp.isLater(expiresAt, than: now) else { return self }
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
