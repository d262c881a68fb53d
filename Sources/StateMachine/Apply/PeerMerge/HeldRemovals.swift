/// An erasure or a purge that other Mneme stores cannot undo by sending the memory again, from feature level 17 on.
///
/// **Between Mneme stores, a removal holds by the id alone.** Such a store never reuses an id, so no text or hash is
/// needed. The removal is a tombstone with one of these markers in `deleted_texts`, and ends with that tombstone.
///
/// ai-memory v0.6.3 never hears of a purge, so for its rows a purge holds nothing.
package enum HeldRemoval: Int64 {
    /// Nothing brings the id back.
    case erased = 1
    /// It was purged before any peer had its archiving. Peers delete it, and only a later import or revert brings it back.
    case purged = 3
    /// It was purged later, or for its age. Peers only archive it, and a write after the archiving brings it back.
    case archived = 4
}

extension Database {
    package func heldRemoval(of id: String) throws(StoreError) -> HeldRemoval? {
        guard has(.removalsHold) else { return nil }
        let sql = "SELECT fingerprint FROM deleted_texts WHERE id = ?1 AND fingerprint IN (1, 3, 4)"
        return try row(sql, [.text(id)]) { $0.int64(0) }.flatMap(HeldRemoval.init)
    }

    /// Returns the rows of a Mneme store that a removal keeps out, each with the time of its last revival, if any.
    package func refusedRows(among rows: [Memory], revivals: [PresenceTime]) throws(StoreError) -> [PresenceTime] {
        let revived = Dictionary(revivals.map { (Array($0.id.utf8), $0.nanoseconds) }) { max($0, $1) }
        var refused: [PresenceTime] = []
        for row in rows {
            guard let removal = try heldRemoval(of: row.id) else { continue }
            let revival = revived[Array(row.id.utf8)] ?? .min
            let latest = max(revival, Timestamp.parse(row.updatedAt) ?? .min)
            let removed = try presenceTime(of: row.id) ?? .max
            if removal == .erased || (removal == .purged ? revival : latest) <= removed {
                refused.append(PresenceTime(id: row.id, nanoseconds: revival))
            }
        }
        return refused
    }
}

extension ApplyContext {
    /// Makes a purge hold at other Mneme stores. Call it before the archived row is removed.
    ///
    /// Only this store's own archiving counts. A row that was imported into the archive can have any id and time.
    func holdPurge(of id: String, isByAge: Bool) throws(StoreError) {
        guard meta.has(.removalsHold), try keepsDeletedTexts(), try memory(id: id) == nil, try !hasTombstone(id),
            let info = try database.archiveInfo(id), info.shouldResend, !info.isMerged,
            let archiving = try database.lastWrite(of: id), archiving.kind == .archived
        else { return }
        let previous = try database.presenceTime(of: id) ?? .min
        try addTombstone(id)
        // With the time of the archiving, a peer keeps in its archive what it has written since.
        let archived = archiving.atNanoseconds
        try setPresenceTime(PresenceTime(id: id, nanoseconds: max(archived, previous < .max ? previous + 1 : previous)))
        // A peer that has the archiving keeps its copy. It sends the memory only after a restore, which must win.
        let peers = peerProgress.peers.values
        let deletes = !isByAge && !peers.isEmpty && peers.allSatisfy { $0.acked < archiving.number }
        try insert(.deletedTexts, [.text(id), .integer((deletes ? HeldRemoval.purged : .archived).rawValue)])
    }

    func releasePurge(of id: String) throws(StoreError) {
        guard let removal = try database.heldRemoval(of: id), removal != .erased else { return }
        try removeTombstone(id)
    }

    /// Returns the rows of a push that may be merged, and sends the removal of each other one to the peers again.
    ///
    /// The proposer leaves refused rows out, so that their text does not enter the log. It gives only their times, in
    /// `revivalTimes`. A refused row is in the command only if its removal was applied in between.
    func admittedRows(of command: PushCommand, _ report: inout PushReport) throws(StoreError) -> [Memory] {
        let rows = command.memories.map(\.memory)
        guard meta.has(.removalsHold) else { return rows }
        guard command.storeID != nil else {
            if command.origin == nil { try noteLegacyPeer() }
            for id in rows.map(\.id) + command.deletions { try releasePurge(of: id) }
            return rows
        }
        let late = try database.refusedRows(among: rows, revivals: command.revivalTimes)
        let ids = Set(rows.map { Array($0.id.utf8) })
        for refused in late + command.revivalTimes.filter({ !ids.contains(Array($0.id.utf8)) }) {
            try resendRemoval(after: refused)
        }
        report.noop += late.count
        for refused in late where try database.heldRemoval(of: refused.id) == .erased {
            // This entry has the text, so the nodes must scrub their files again.
            _ = try addErasure(of: refused.id)
            break
        }
        let refusedIDs = Set(late.map { Array($0.id.utf8) })
        let admitted = rows.filter { !refusedIDs.contains(Array($0.id.utf8)) }
        for row in admitted { try releasePurge(of: row.id) }
        return admitted
    }

    private func resendRemoval(after refused: PresenceTime) throws(StoreError) {
        guard let removal = try database.heldRemoval(of: refused.id) else { return }
        let isLater = try refused.nanoseconds > database.presenceTime(of: refused.id) ?? .min
        if isLater, removal == .erased {
            // The peer accepts only a deletion that is later than its revival.
            try setPresenceTime(refused)
            try advancePresenceTime(of: refused.id)
        }
        try record(.deleted, id: refused.id, detail: isLater ? Change.laterTextRefused : nil, origin: nil)
    }
}
