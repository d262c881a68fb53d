/// Decides how a federation peer's row affects this store. Apply executes the decision, and the job that pulls rows
/// from peers uses it to keep no-op rows out of the log.
///
/// The id is checked before the title: an id that is deleted, archived or live here never refers to another memory.
///
/// A "copy" is a row into which an ai-memory v0.6.3 node has merged the text of another id with the same title. A
/// version is known "first-hand" if a client wrote it here or at the node that pushed it (`VersionOwners.swift`).
package struct MergePlanner {
    package enum Step {
        case ignore
        case insert
        /// The id is deleted here. `DeletedTexts.swift` decides whether its text is kept.
        case rejectDeleted
        /// The id is archived here, and the row is no newer.
        case rejectArchived(ArchiveInfo)
        /// The id is archived here, and the row is newer only because a peer copied another memory's version into it.
        case rejectArchivedCopy(ArchiveInfo)
        /// The id is archived here, and the row is newer only because a peer processed an earlier restore late.
        case rejectLateRestore
        /// The row has a title that the memory has since been renamed from.
        case rejectOutdatedTitle
        /// The row is a newer version of this memory, or gives it another title.
        case update(MemoryRow)
        /// The row is no newer than this memory, but raises its tier, access count or expiry.
        case refresh(MemoryRow)
        /// The row renames a live memory to a title that another one holds.
        case awaitTitle(takesText: Bool)
        /// The id is not live here, and this memory holds its title.
        case mergeInto(MemoryRow)
        /// The row is newer than this memory only because a peer copied another version or time into it, so the local
        /// version wins.
        case overrule(MemoryRow)
    }

    /// How long after an edit a peer can still process the restore that preceded it.
    private static let restoreDelayNanosecondsMax: Int64 = 60 * Timestamp.nanosecondsPerSecond

    package let database: Database
    package let now: String
    /// The row comes from the v0.6.3 node where a client wrote it.
    let isFirstHand: Bool

    package init(database: Database, now: String, isFirstHand: Bool = false) {
        self.database = database
        self.now = now
        self.isFirstHand = isFirstHand
    }

    package func step(for incoming: Memory) throws(StoreError) -> Step {
        let holder = try database.titleHolder(for: incoming)
        if let holder, holder.memory.id.hasSameBytes(as: incoming.id) {
            return try step(for: incoming, live: holder, holder: nil)
        }
        if let live = try database.liveRow(id: incoming.id) {
            return try step(for: incoming, live: live, holder: holder?.memory)
        }
        if try database.hasTombstone(incoming.id) { return .rejectDeleted }
        if let info = try database.archiveInfo(incoming.id), !info.isMerged {
            if try isProvenCopy(incoming) { return .rejectArchivedCopy(info) }
            if !Timestamp.isLater(incoming.updatedAt, than: info.time) { return .rejectArchived(info) }
            if database.has(.lateRestoreKeepsArchivedEdit),
                let archived = try database.archivedVersion(of: incoming.id),
                try isLateRestore(incoming, of: archived)
            {
                return .rejectLateRestore
            }
        }
        if let claim = try database.claim(of: incoming.id) {
            // A client's write under another id counts however old it is, as in v0.6.3.
            if let holder, isFirstHand, claim.hasSameTitle(as: incoming), !claim.hasSameBytes(as: incoming) {
                return .mergeInto(holder)
            }
            if claim.isNewer(than: incoming), try !holdsCopy(claim) { return .ignore }
            if !claim.hasSameTitle(as: incoming), try isCopy(incoming) { return .ignore }
            if let holder, claim.hasSameTitle(as: incoming), !incoming.isNewer(than: claim),
                try database.holderID(of: incoming.id).hasSameBytes(as: holder.memory.id)
            {
                return .ignore
            }
        }
        if let holder { return .mergeInto(holder) }
        // An expired row would be collected at once, and come back with the next catch-up.
        return incoming.expiresAfter(now) ? .insert : .ignore
    }

    /// - Parameter holder: another memory that has the row's title.
    private func step(for incoming: Memory, live row: MemoryRow, holder: Memory?) throws(StoreError) -> Step {
        let live = row.memory
        let isRename = !incoming.hasSameTitle(as: live)
        var outdated: Step = isRename && live.isNewer(than: incoming) ? .rejectOutdatedTitle : .ignore
        if !incoming.isNewer(than: live) {
            let refreshed = PushMerge.refreshed(live, by: incoming.withoutPastExpiry(at: now))
            if !refreshed.hasSameBytes(as: live), try !isCopy(incoming) { outdated = .refresh(row) }
            guard live.isNewer(than: incoming) else { return outdated }
        }
        let own = try database.unmerged(live)
        if !incoming.isNewer(than: own) {
            guard isRename, try holdsCopy(own) else { return outdated }
        }
        if try isSpurious(incoming, live: live) {
            return incoming.isNewer(than: live) ? .overrule(row) : outdated
        }
        guard let holder else { return .update(row) }
        if let claim = try database.claim(of: incoming.id), !claim.hasSameTitle(as: live),
            !incoming.isNewer(than: claim)
        {
            return .ignore
        }
        return .awaitTitle(takesText: try isOwnText(incoming, live: live, holder: holder))
    }

    /// Whether the row's text was written for its id. It could be a version of the title's holder that has not arrived
    /// here yet, unless a client pushed it or both memories are known first-hand.
    private func isOwnText(_ incoming: Memory, live: Memory, holder: Memory) throws(StoreError) -> Bool {
        if try isCopy(incoming) || holder.versionFingerprint == incoming.versionFingerprint { return false }
        if isFirstHand { return true }
        if database.has(.restoredCopyIsNoEdit), holder.textFingerprint == incoming.textFingerprint { return false }
        return try isWrittenFirstHand(live) ? isWrittenFirstHand(holder) : false
    }

    /// Whether no client wrote this row of a live memory: a v0.6.3 node copied its version or its time into it.
    func isSpurious(_ incoming: Memory, live: Memory) throws(StoreError) -> Bool {
        try isProvenCopy(incoming) ? true : isLateRestore(incoming, of: live)
    }

    /// Whether the version is known first-hand to have been written under another id.
    private func isProvenCopy(_ memory: Memory) throws(StoreError) -> Bool {
        guard let owner = try database.versionOwner(memory.versionFingerprint) else { return false }
        return owner.isFirstHand && !owner.id.hasSameBytes(as: memory.id)
    }

    /// Whether the version is known to have been written under another id.
    private func isCopy(_ memory: Memory) throws(StoreError) -> Bool {
        try database.versionOwner(memory.versionFingerprint).map { !$0.id.hasSameBytes(as: memory.id) } ?? false
    }

    /// Whether this version was certainly written under another id, in which case even an older row of this id is
    /// preferred.
    private func holdsCopy(_ memory: Memory) throws(StoreError) -> Bool {
        if try isProvenCopy(memory) { return true }
        var rivals = try database.claims(onTitleOf: memory)
        if let holder = try database.titleHolder(for: memory) { rivals.append(try database.unmerged(holder.memory)) }
        return !memory.isAsCreated
            && rivals.contains { $0.isAsCreated && $0.versionFingerprint == memory.versionFingerprint }
    }

    func isWrittenFirstHand(_ memory: Memory) throws(StoreError) -> Bool {
        guard let owner = try database.versionOwner(memory.versionFingerprint) else { return false }
        return owner.isFirstHand && owner.id.hasSameBytes(as: memory.id)
    }

    /// Whether the row is an old restored version that a v0.6.3 node timestamped after a write that followed the
    /// restore.
    private func isLateRestore(_ incoming: Memory, of own: Memory) throws(StoreError) -> Bool {
        guard !isFirstHand, let restored = Timestamp.parse(incoming.updatedAt),
            let edited = Timestamp.parse(own.updatedAt),
            Timestamp.difference(restored, edited) < Self.restoreDelayNanosecondsMax,
            try database.versionOwner(incoming.restoreFingerprint) != nil,
            incoming.restoreFingerprint != own.restoreFingerprint
        else { return false }
        return try isWrittenFirstHand(own)
    }
}

extension Database {
    /// The live memory with the title and namespace of this one, compared by bytes.
    package func titleHolder(for memory: Memory) throws(StoreError) -> MemoryRow? {
        try row(
            "SELECT \(MemoryRow.columns) FROM memories WHERE namespace = ?1 AND title = ?2",
            [.text(memory.namespace), .text(memory.title)]
        ) { MemoryRow($0) }
    }

    fileprivate func liveRow(id: String) throws(StoreError) -> MemoryRow? {
        try row("SELECT \(MemoryRow.columns) FROM memories WHERE \(ApplyStatements.exactID)", [.text(id)]) {
            MemoryRow($0)
        }
    }

    package func archiveInfo(_ id: String) throws(StoreError) -> ArchiveInfo? {
        try row("SELECT \(ArchiveInfo.columns) FROM archive WHERE id = ?1", [.text(id)]) { ArchiveInfo($0) }
    }
}
