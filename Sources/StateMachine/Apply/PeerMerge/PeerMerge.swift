/// Applies the memories, deletions and archivings of one push or pulled page from a federation peer, from feature level
/// 8 on.
///
/// The result must not depend on the order in which changes arrive. So a merge by title keeps the rows that it hides as
/// "claims" (`TitleClaims.swift`), which are merged again whenever a peer's change frees their title. A "copy" is a row
/// into which an ai-memory v0.6.3 node has merged another id's text (`VersionOwners.swift`).
struct PeerMerge {
    private let context: ApplyContext
    private let command: PushCommand
    private var database: Database { context.database }
    /// Memories whose titles were freed, and whose claims have not been processed yet.
    private var freedTitles: [Memory] = []
    /// Ids whose rename had to wait in this command.
    private var waiting: [String] = []
    /// The rows of waiting renames whose text is known to have been written for their own id.
    private var waitingTexts: [Memory] = []
    private var report = PushReport()
    /// See `EarlierVersions`.
    private let senderVersions: [String: [Int64]]

    init(_ command: PushCommand, in context: ApplyContext) {
        self.context = context
        self.command = command
        senderVersions = context.meta.has(.concurrentEditIsArchived) ? EarlierVersions.all(in: command) : [:]
    }

    /// Whether the rows were pulled, so that the peer has them now. A pushed row may be long outdated at its sender.
    private var isFetched: Bool { command.origin != nil }
    /// Whether a v0.6.3 node pushed the rows. Such a node pushes only rows that its own clients wrote.
    private var isFirstHand: Bool { !isFetched && command.storeID == nil }

    mutating func run() throws(StoreError) -> PushReport {
        let rows = try context.admittedRows(of: command, &report)
        let ids = Set(rows.map { Array($0.id.utf8) })
        for revival in command.revivalTimes where ids.contains(Array(revival.id.utf8)) {
            try context.mergeRevival(revival)
        }
        let planner = MergePlanner(database: database, now: command.at, isFirstHand: isFirstHand)
        var outdated: [Memory] = []
        for row in rows {
            if isFirstHand, try context.isStoredAgain(row) {
                try context.detachArchivedText(ofDeleted: row.id)
                try context.revive(row.id)
            }
            try context.freeTitle(row.namespace, row.title, at: command.at, sparing: [row.id])
            try context.recordVersionOwner(row.versionFingerprint, id: row.id, isFirstHand: isFirstHand)
            var step = try planner.step(for: row)
            if case .rejectDeleted = step {
                guard try context.mergeDeleted(row, at: command.at, &report) else { continue }
                step = try planner.step(for: row)
            }
            switch step {
            case .rejectArchived, .rejectArchivedCopy, .rejectLateRestore: report.noop += 1
            default: report.applied += 1
            }
            // Defer this row: a later row of the page may show that the local version is a copy and this title is
            // correct.
            if case .rejectOutdatedTitle = step { outdated.append(row) } else { try execute(step, row) }
        }
        for row in outdated { try execute(planner.step(for: row), row) }
        try resolveClaims()
        let times = Dictionary(command.removalTimes.map { (Array($0.id.utf8), $0.nanoseconds) }) { max($0, $1) }
        for id in command.deletions { try mergeDeletion(id, at: times[Array(id.utf8)]) }
        for id in command.archives { try mergeArchiving(id, at: times[Array(id.utf8)]) }
        try resolveClaims()
        for claim in waitingTexts { try applyText(ofWaiting: claim) }
        return report
    }

    // MARK: Rows

    private mutating func execute(_ step: MergePlanner.Step, _ incoming: Memory) throws(StoreError) {
        switch step {
        case .ignore: break
        case .insert: try insert(incoming)
        case .update(let live):
            try context.archive(live.memory, unlessAmong: senderVersions[incoming.id], of: incoming, at: command.at)
            try update(live, with: incoming)
        case .refresh(let live):
            try write(PushMerge.refreshed(live.memory, by: incoming.withoutPastExpiry(at: command.at)), over: live)
        case .awaitTitle(let takesText):
            try context.putClaim(incoming)
            waiting.append(incoming.id)
            if takesText { waitingTexts.append(incoming) }
        case .mergeInto(let holder): try merge(incoming, into: holder)
        case .overrule(let live):
            var memory = live.memory
            memory.updatedAt = context.later(memory.updatedAt, than: incoming.updatedAt)
            try context.dropClaim(of: memory.id)
            try context.recordVersionOwner(memory.versionFingerprint, id: memory.id, isFirstHand: true)
            try write(memory, over: live, origin: Change.correction)
            try context.resendState(.stored, incoming)
        case .rejectDeleted: try context.resendState(.deleted, incoming)
        case .rejectArchived(let info): if isFetched, info.shouldResend { try context.resendState(.archived, incoming) }
        // The memory expired here and the peer has overwritten its text, so the peer has nothing to archive.
        case .rejectArchivedCopy(let info) where info.isExpired: try context.resendState(.deleted, incoming)
        case .rejectArchivedCopy, .rejectLateRestore: try context.resendArchiving(of: incoming)
        case .rejectOutdatedTitle: if isFetched { try context.resendState(.stored, incoming) }
        }
    }

    private mutating func insert(_ incoming: Memory) throws(StoreError) {
        let claim = try database.claim(of: incoming.id)
        try unmerge(incoming.id)
        var memory = incoming.versioned(context.version)
        if let claim, claim.isNewer(than: incoming) {
            // The claim was a copy, which peers may still have. They accept only a newer row, so advance the timestamp.
            memory.updatedAt = context.later(incoming.updatedAt, than: claim.updatedAt)
            try context.putClaim(incoming)
        }
        try context.insertReplacingArchived(memory)
        try context.restoreLinks(of: incoming.id, at: command.at)
        report.changed += 1
    }

    private mutating func update(_ live: MemoryRow, with incoming: Memory) throws(StoreError) {
        let shown = live.memory
        let offered = incoming.withoutPastExpiry(at: command.at)
        let keepsTitle = incoming.hasSameTitle(as: shown)
        let base = keepsTitle && incoming.isNewer(than: shown) ? shown : try database.unmerged(shown)
        if !keepsTitle { freedTitles.append(shown) }
        try writeMerged(PushMerge.replacing(base, by: offered, isExact: command.storeID != nil), over: live)
    }

    /// Applies the text of a rename that is still waiting for its title. The text is timestamped just after the one it
    /// replaces, so that it overrides no other version at a peer. The replaced text is archived, since the row may be a
    /// copy of another memory.
    private mutating func applyText(ofWaiting claim: Memory) throws(StoreError) {
        guard let live = try context.memory(id: claim.id) else { return }
        let shown = live.memory
        var early = claim.withoutPastExpiry(at: command.at)
        early.title = shown.title
        early.namespace = shown.namespace
        early.updatedAt = context.later(shown.updatedAt, than: shown.updatedAt)
        guard claim.isNewer(than: early), !early.content.hasSameBytes(as: shown.content) else { return }
        try context.saveToArchive(shown, reason: ArchiveInfo.replacedReason, at: command.at)
        try write(PushMerge.replacing(shown, by: early, isExact: false), over: live)
    }

    private mutating func merge(_ incoming: Memory, into holder: MemoryRow) throws(StoreError) {
        let shown = holder.memory
        let isKnown = try database.holderID(of: incoming.id).hasSameBytes(as: shown.id)
        if !isKnown {
            try unmerge(incoming.id)
            try context.recordOtherID(incoming.id, of: shown.id)
        }
        if try database.claim(of: incoming.id)?.isNewer(than: incoming) != true { try context.putClaim(incoming) }
        if let previous = try rowReplaced(byCopyOf: incoming, in: shown) { return try update(holder, with: previous) }
        // An older row raises priority and tier once, as in v0.6.3, and not again after a client has lowered them.
        guard !isKnown || isFirstHand || incoming.isNewer(than: shown), let live = try context.memory(id: shown.id)
        else { return }
        let merged = PushMerge.merged(incoming.withoutPastExpiry(at: command.at), into: live.memory)
        guard !merged.hasSameBytes(as: live.memory) else { return }
        if try database.claim(of: shown.id) == nil { try context.putClaim(live.memory) }
        // The writer of a new id has not seen the memory that has its title here.
        if context.meta.has(.concurrentEditIsArchived), !isKnown, command.storeID != nil,
            !merged.content.hasSameBytes(as: live.memory.content)
        {
            try context.saveToArchive(live.memory, reason: ArchiveInfo.replacedReason, at: command.at)
        }
        try write(merged, over: live)
    }

    /// Detects a copy that arrived before its original, where it looked like a rename combined with an edit.
    /// - Returns: the holder's previous state, if its last change was such a copy and this row is certainly the
    ///   original.
    private func rowReplaced(byCopyOf original: Memory, in holder: Memory) throws(StoreError) -> Memory? {
        let planner = MergePlanner(database: database, now: command.at)
        guard holder.versionFingerprint == original.versionFingerprint, try !planner.isWrittenFirstHand(holder) else {
            return nil
        }
        guard try planner.isWrittenFirstHand(original) || original.isAsCreated else { return nil }
        let previous = try database.row(
            """
            SELECT \(database.changeColumns) FROM changes
            WHERE number >= ?1 AND number < ?2 AND id = ?3 AND before IS NOT NULL ORDER BY number LIMIT 1
            """,
            [
                .integer(Change.number(index: holder.version)), .integer(Change.number(index: holder.version + 1)),
                .text(holder.id),
            ]
        ) { statement throws(StoreError) in try Change(statement) }?.before
        guard let previous, !previous.hasSameTitle(as: holder), !previous.content.hasSameBytes(as: holder.content),
            try database.titleHolder(for: previous) == nil
        else { return nil }
        return previous
    }

    /// Separates an id from the memory that it was merged into, and recomputes that memory from the remaining ids.
    private mutating func unmerge(_ id: String) throws(StoreError) {
        let holderID = try database.holderID(of: id)
        try context.removeOtherID(id)
        try context.dropClaim(of: id)
        guard let holderID, let holder = try context.memory(id: holderID) else { return }
        try writeMerged(database.unmerged(holder.memory), over: holder)
        try context.resend(holderID)
    }

    /// Writes the newest row of a live id, with the text of a merged id where that is newer.
    private mutating func writeMerged(_ own: Memory, over live: MemoryRow) throws(StoreError) {
        var shown = own
        for claim in try database.mergedClaims(in: own) where claim.isNewer(than: shown) {
            shown = PushMerge.merged(claim.withoutPastExpiry(at: command.at), into: shown)
        }
        if !shown.isNewer(than: live.memory) {
            // Peers may have the row in its previous state, and accept only a newer one.
            let isSame = shown.hasSameTitle(as: live.memory) && shown.content.hasSameBytes(as: live.memory.content)
            let previous = live.memory.updatedAt
            shown.updatedAt = isSame ? previous : context.later(previous, than: previous)
        }
        let claim = try database.claim(of: own.id)
        let awaitsTitle = claim.map { !$0.hasSameTitle(as: live.memory) && $0.isNewer(than: own) } ?? false
        if !awaitsTitle {
            if shown.isNewer(than: own) { try context.putClaim(own) } else { try context.dropClaim(of: own.id) }
        }
        try write(shown, over: live)
    }

    private mutating func write(_ memory: Memory, over live: MemoryRow, origin: String? = nil) throws(StoreError) {
        guard !memory.versioned(live.memory.version).hasSameBytes(as: live.memory) else { return }
        try context.with(\.origin, origin ?? context.entry.origin) { () throws(StoreError) in
            try context.write(memory.versioned(context.version), over: live)
        }
        report.changed += 1
    }

    // MARK: Claims

    /// Gives each freed title to the rows that claim it, and resolves cycles of renames that wait for each other.
    private mutating func resolveClaims() throws(StoreError) {
        try mergeClaimsOnFreedTitles()
        var visited: Set<[UInt8]> = []
        while let id = waiting.popLast() {
            guard let live = try memberOfRenameCycle(from: id, visited: &visited) else { continue }
            // Break the cycle with a temporary title. It cannot collide, because clients cannot put control characters
            // in titles, and it is replaced before this command ends.
            var aside = live.memory
            aside.title = "\u{1}\(aside.id)"
            try write(aside, over: live)
            freedTitles.append(live.memory)
            try mergeClaimsOnFreedTitles()
        }
    }

    private mutating func mergeClaimsOnFreedTitles() throws(StoreError) {
        let planner = MergePlanner(database: database, now: command.at)
        while let freed = freedTitles.popLast() {
            // Renames go first, because a merged id can share the title and a live memory cannot.
            var claims: [(memory: Memory, isLive: Bool)] = []
            for claim in try database.claims(onTitleOf: freed) {
                claims.append((claim, try context.memory(id: claim.id) != nil))
            }
            claims.sort { $0.isLive != $1.isLive ? $0.isLive : $0.memory.isNewer(than: $1.memory) }
            for (claim, isLive) in claims {
                if isLive, try context.memory(id: claim.id)?.memory.hasSameTitle(as: claim) == true { continue }
                if !isLive { try context.removeOtherID(claim.id) }
                try context.dropClaim(of: claim.id)
                if !isLive, try needsConfirmation(claim) {
                    try context.saveToArchive(claim, reason: ArchiveInfo.mergedReason, at: command.at)
                } else {
                    try execute(planner.step(for: claim), claim)
                }
            }
        }
    }

    /// Whether a merged id may exist in no store. A bulk store of v0.6.3 pushes each row under a new id, even if it has
    /// stored the text under an old one. If a peer does have the id, the next pull brings it.
    private func needsConfirmation(_ claim: Memory) throws(StoreError) -> Bool {
        guard database.has(.pushedIDNeedsConfirmation), context.isFederated, claim.isAsCreated,
            !command.memories.contains(where: { $0.memory.id.hasSameBytes(as: claim.id) })
        else { return false }
        return try database.versionOwner(claim.versionFingerprint)?.isFirstHand != false
    }

    /// Follows waiting renames from holder to holder.
    /// - Returns: a memory on a cycle, such as two that swap their titles; nil if the chain ends.
    private func memberOfRenameCycle(from start: String, visited: inout Set<[UInt8]>) throws(StoreError) -> MemoryRow? {
        let planner = MergePlanner(database: database, now: command.at)
        var chain: Set<[UInt8]> = []
        var next = try context.memory(id: start)
        while let live = next {
            let id = Array(live.memory.id.utf8)
            if chain.contains(id) { return live }
            guard visited.insert(id).inserted, let claim = try database.claim(of: live.memory.id),
                !claim.hasSameTitle(as: live.memory), claim.isNewer(than: live.memory),
                try !planner.isSpurious(claim, live: live.memory)
            else { return nil }
            chain.insert(id)
            next = try database.titleHolder(for: claim)
        }
        return nil
    }

    // MARK: Deletions and archivings

    /// - Parameter time: the time at which a Mneme store deleted the id. It is nil if the sender is v0.6.3, or had no
    ///   peers at the time.
    private mutating func mergeDeletion(_ id: String, at time: Int64?) throws(StoreError) {
        let known = try database.presenceTime(of: id)
        let wasDeleted = try context.hasTombstone(id)
        let isOverruled = command.storeID != nil && known.map { $0 > time ?? .min } ?? false
        if isOverruled {
            report.noop += 1
            return try context.resend(id)
        }
        let unshown = try [database.claim(of: id), context.archivedRow(id)?.memory].compactMap(\.self)
        if let live = try context.memory(id: id) {
            try archiveIfWritten(live.memory, after: time)
            try detachMergedIDs(live.memory)
            try context.remove(live)
            report.deleted += 1
            report.changed += 1
        } else if try removeMergedID(id) {
            try context.record(.deleted, id: id, detail: Change.otherID)
            report.deleted += 1
        } else {
            try context.mergeDeletionOfAbsent(id, &report)
            // A copy that this store archived itself stays. With a tombstone, its restore is later than the deletion.
            if time != nil, context.meta.has(.removalsHold), try !context.hasTombstone(id) {
                try context.addTombstone(id)
            }
        }
        if !wasDeleted, try context.hasTombstone(id) { try context.recordDeletedTexts(unshown, of: id) }
        if let time, !wasDeleted {
            try context.setPresenceTime(PresenceTime(id: id, nanoseconds: time))
        } else if let known, wasDeleted, isFirstHand {
            // The deletion was relayed here before its sender's own push arrived.
            try context.setPresenceTime(PresenceTime(id: id, nanoseconds: known), sender: command.sender)
        }
    }

    /// Archives a memory that was written here after a peer deleted it. The deletion wins, but the deleting client
    /// never saw this text.
    private func archiveIfWritten(_ memory: Memory, after deletion: Int64?) throws(StoreError) {
        guard let deletion, let written = Timestamp.parse(memory.updatedAt), written > deletion,
            try MergePlanner(database: database, now: command.at).isWrittenFirstHand(memory)
        else { return }
        try context.saveToArchive(memory, reason: "written after a peer deleted it", at: command.at)
    }

    /// - Parameter time: the time at which a Mneme store archived the id. A memory written or restored after that stays
    ///   live.
    private mutating func mergeArchiving(_ id: String, at time: Int64?) throws(StoreError) {
        if let live = try context.memory(id: id) {
            let own = try database.unmerged(live.memory)
            if let time, let written = Timestamp.parse(own.updatedAt), written > time { return try context.resend(id) }
            // After a bulk store, the sender has archived the text that a merged id brought. If its pushes were
            // reordered instead, it has archived the earlier text, so both are kept.
            let shown = try database.mergedClaims(in: own).first { $0.updatedAt == live.memory.updatedAt }
            let isBulkStored = try shown.map(needsConfirmation) ?? false
            if isBulkStored { try context.saveToArchive(own, reason: ArchiveInfo.peerReason, at: command.at) }
            try detachMergedIDs(live.memory)
            try archive(live, as: isBulkStored ? live.memory : own, reason: ArchiveInfo.peerReason)
        } else {
            let claim = try database.claim(of: id)
            guard try removeMergedID(id) else {
                report.noop += 1
                return
            }
            if let claim { try context.saveToArchive(claim, reason: ArchiveInfo.peerReason, at: command.at) }
        }
        report.archived += 1
        report.changed += 1
    }

    /// Removes an id that is merged into another memory. That memory is removed too if the id's text was the same or
    /// newer. It is only archived, and peers are not notified, since the sender may never have seen it.
    /// - Returns: false if the id is not merged into a live memory.
    private mutating func removeMergedID(_ id: String) throws(StoreError) -> Bool {
        guard let holderID = try database.holderID(of: id), let holder = try context.memory(id: holderID) else {
            return false
        }
        let claim = try database.claim(of: id)
        let own = try database.unmerged(holder.memory)
        report.changed += 1
        if let claim, own.isNewer(than: claim) || !own.hasSameTitle(as: claim) {
            try unmerge(id)
        } else {
            try context.dropClaim(of: id)
            try detachMergedIDs(holder.memory)
            try archive(holder, as: own, reason: ArchiveInfo.mergedReason)
        }
        return true
    }

    /// Detaches the ids merged into a memory, so that they survive and claim its title. Call it before removing the
    /// memory on a peer's behalf.
    private mutating func detachMergedIDs(_ holder: Memory) throws(StoreError) {
        for id in try context.otherIDs(of: holder.id) { try context.removeOtherID(id) }
        freedTitles.append(holder)
    }

    private func archive(_ live: MemoryRow, as own: Memory, reason: String) throws(StoreError) {
        try context.saveToArchive(own, reason: reason, at: command.at)
        try context.archiveLinks(of: own.id)
        try context.remove(live, as: .archived, isArchived: true)
    }
}
