// Decides which rows of a deleted id its deletion covers, from feature level 15 on.
//
// ai-memory v0.6.3 reuses an id when a client stores its title again, so a peer that lacks the deletion sends new texts
// under that id. A deletion covers what was written before it, and the deleted text at any time. A store that exchanges
// rows recognizes that text by its fingerprints, which last as long as the tombstone. Other stores keep none, and can
// recognize it only while their history has it. An erased text must not return in an edited form either, so later rows
// of its id or title are refused. From level 17 on, its fingerprints are kept only in a store that has met a peer other than
// Mneme.

extension Table {
    static let deletedTexts = Table(
        190, "deleted_texts", key: ["id", "fingerprint"], [], move: .stays, export: .omitted, erase: .nothing)

    /// It has one row if a store without an id has ever pushed to this one, or a v0.6.3 node has been its peer.
    static let legacyPeer = Table(192, "legacy_peer", key: ["id"], [], move: .stays, export: .omitted, erase: .nothing)
    static let legacyPeerDefinition = "CREATE TABLE legacy_peer (id INTEGER PRIMARY KEY)"

    static let deletedTextDefinitions = [
        """
        CREATE TABLE deleted_texts (
            id TEXT NOT NULL, fingerprint INTEGER NOT NULL, PRIMARY KEY (id, fingerprint)) WITHOUT ROWID
        """,
        "CREATE INDEX deleted_texts_fingerprint ON deleted_texts (fingerprint)",
        """
        INSERT INTO deleted_texts SELECT DISTINCT id, \(Marker.erased) FROM changes
        WHERE kind = \(ChangeKind.erased.rawValue) AND id IN (SELECT id FROM tombstones) ORDER BY id
        """,
    ]
}

/// Values that take the place of a fingerprint.
private enum Marker {
    /// The id had no text here.
    static let absent: Int64 = 0
    static let erased = HeldRemoval.erased.rawValue
    /// The id was erased, and has no fingerprints.
    static let withoutFingerprints: Int64 = 2
}

extension Database {
    package func hasLegacyPeer() throws(StoreError) -> Bool {
        guard has(.removalsHold) else { return true }
        return try row("SELECT 1 FROM legacy_peer", []) { _ in true } ?? false
    }
}

/// How a peer's row relates to the deletion of its id.
private enum DeletedRow {
    /// The deletion covers the row, or its text is stored under another id.
    case covered
    /// A different text, written after the deletion.
    case laterText
    /// It was written after the deletion, and may have an erased text, or a deleted one that is no longer known.
    case undecidable
}

extension ApplyContext {
    /// Whether this store has peers, or has ever received a push.
    func keepsDeletedTexts() throws(StoreError) -> Bool {
        guard meta.has(.laterTextSurvivesDeletion) else { return false }
        if isFederated || entry.origin != nil { return true }
        return try row("SELECT 1 FROM clocks LIMIT 1", []) { _ in true } ?? false
    }

    func noteLegacyPeer() throws(StoreError) {
        if try !database.hasLegacyPeer() { try insert(.legacyPeer, [.integer(1)]) }
    }

    /// Makes the tombstone of an id cover these versions.
    func recordDeletedTexts(_ versions: [Memory], of id: String) throws(StoreError) {
        guard try keepsDeletedTexts(), try !has(.deletedTexts, key: [.text(id), .integer(Marker.withoutFingerprints)])
        else { return }
        let fingerprints = versions.flatMap { [$0.contentFingerprint(under: id), $0.textFingerprint] }
        try add(versions.isEmpty ? [Marker.absent] : fingerprints, to: id)
    }

    /// Call this before the texts are removed. A peer can have any of their versions.
    func recordErasedTexts(of id: String) throws(StoreError) {
        guard meta.has(.laterTextSurvivesDeletion) else { return }
        // Every peer gets the deletion of an erased id.
        try releasePurge(of: id)
        guard try database.hasLegacyPeer() else {
            try removeDeletedTexts(of: id)
            try removeVersionOwners(of: id)
            return try add([Marker.erased, Marker.withoutFingerprints], to: id)
        }
        let versions = try keepsDeletedTexts() ? knownVersions(of: id) : []
        try recordDeletedTexts(versions, of: id)
        try add([Marker.erased] + versions.map(\.titleFingerprint), to: id)
    }

    private func add(_ fingerprints: [Int64], to id: String) throws(StoreError) {
        for fingerprint in fingerprints {
            let key: [Value] = [.text(id), .integer(fingerprint)]
            if try !has(.deletedTexts, key: key) { try insert(.deletedTexts, key) }
        }
    }

    func removeDeletedTexts(of id: String) throws(StoreError) {
        guard meta.has(.laterTextSurvivesDeletion) else { return }
        for fingerprint in try deletedFingerprints(of: id) {
            try remove(.deletedTexts, key: [.text(id), .integer(fingerprint)])
        }
    }

    /// Gives the archived text of a deleted id its own id, before a peer revives that id. Otherwise the memory would count
    /// as archived, or replace that text.
    func detachArchivedText(ofDeleted id: String) throws(StoreError) {
        guard meta.has(.laterTextSurvivesDeletion), try hasTombstone(id), let row = try archivedRow(id) else { return }
        try moveToNewID(row)
    }

    /// Returns the versions of a memory that are live, archived or in the history.
    func knownVersions(of id: String) throws(StoreError) -> [Memory] {
        var versions: [Memory] = []
        try database.forEachVersion(of: id, below: Change.indexMax) { version in
            versions.append(version)
            return true
        }
        for archivedID in try archivedIDs(of: id) {
            if let archived = try archivedRow(archivedID) { versions.append(archived.memory) }
        }
        return versions
    }

    /// Merges a row whose id is deleted here. With federation peers the deletion wins, because it is on its way to them.
    /// Other senders never receive it, so their later text becomes live.
    /// - Returns: Whether the id was revived. The caller must then merge the row like any other.
    func mergeDeleted(_ incoming: Memory, at: String, _ report: inout PushReport) throws(StoreError) -> Bool {
        var detail: String?
        switch try classify(deleted: incoming) {
        case .undecidable:
            report.skipped += 1
            try resendState(.deleted, incoming, detail: Change.laterTextRefused)
            return false
        case .laterText where !isFederated && incoming.expiresAfter(at):
            try detachArchivedText(ofDeleted: incoming.id)
            try revive(incoming.id)
            return true
        case .laterText:
            try saveToArchive(
                sealed(incoming, over: nil), reason: ArchiveInfo.laterTextReason, at: at)
            report.changed += 1
            detail = Change.laterTextArchived
        case .covered: break
        }
        report.noop += 1
        try recordDeletedTexts([incoming], of: incoming.id)
        try resendState(.deleted, incoming, detail: detail)
        return false
    }

    private func classify(deleted incoming: Memory) throws(StoreError) -> DeletedRow {
        let id = incoming.id
        guard meta.has(.laterTextSurvivesDeletion) else { return .covered }
        let deletion = try deletionTime(of: id)
        guard let written = Timestamp.parse(incoming.updatedAt), written > deletion else { return .covered }
        let fingerprint = incoming.contentFingerprint(under: id)
        let recorded = try deletedFingerprints(of: id)
        if recorded.contains(fingerprint) { return .covered }
        let versions = try knownVersions(of: id)
        if versions.contains(where: { $0.contentFingerprint(under: id) == fingerprint }) { return .covered }
        if try belongsToOtherID(incoming) { return .covered }
        if recorded.contains(Marker.withoutFingerprints) { return .undecidable }
        if try isRecorded(incoming.titleFingerprint) || recorded.contains(Marker.erased) {
            // Only the push of a store in a mesh shows that its client has written the whole text again.
            return isFederated && incoming.isAsCreated ? .laterText : .undecidable
        }
        // The row could also have the text of a later memory with this title, which was erased without fingerprints.
        let erasure = try row(
            """
            SELECT 1 FROM changes c WHERE namespace = ?1 AND kind = \(ChangeKind.erased.rawValue) AND at >= ?2
            AND (?3 OR EXISTS (SELECT 1 FROM deleted_texts WHERE id = c.id AND fingerprint = ?4)) LIMIT 1
            """,
            [
                .text(incoming.namespace), .integer(deletion), .integer(recorded.isEmpty ? 1 : 0),
                .integer(Marker.withoutFingerprints),
            ]
        ) { _ in true }
        return recorded.isEmpty && versions.isEmpty || erasure != nil ? .undecidable : .laterText
    }

    /// Whether v0.6.3 has merged a later memory with the same title into this row.
    private func belongsToOtherID(_ incoming: Memory) throws(StoreError) -> Bool {
        let version = incoming.versionFingerprint
        if let owner = try database.versionOwner(version), !owner.id.hasSameBytes(as: incoming.id) { return true }
        if try database.titleHolder(for: incoming)?.memory.versionFingerprint == version { return true }
        if try isRecorded(incoming.textFingerprint) { return true }
        return try row(
            "SELECT 1 FROM archive WHERE namespace = ?1 AND archived_at >= ?3 AND title = ?2 AND updated_at = ?3",
            [.text(incoming.namespace), .text(incoming.title), .text(incoming.updatedAt)]
        ) { _ in true } ?? false
    }

    private func isRecorded(_ fingerprint: Int64) throws(StoreError) -> Bool {
        try row("SELECT 1 FROM deleted_texts WHERE fingerprint = ?1", [.integer(fingerprint)]) { _ in true } ?? false
    }

    /// Returns when an id was deleted. If the audit log has lost that, it is the time of the next change in it.
    private func deletionTime(of id: String) throws(StoreError) -> Int64 {
        if let time = try database.presenceTime(of: id) { return time }
        if let last = try database.lastWrite(of: id), last.kind == .deleted { return last.atNanoseconds }
        return try row(
            "SELECT at FROM changes WHERE number >= (SELECT number FROM tombstones WHERE id = ?1) ORDER BY number LIMIT 1",
            [.text(id)]
        ) { $0.int64(0) } ?? entry.time
    }

    private func deletedFingerprints(of id: String) throws(StoreError) -> [Int64] {
        try rows("SELECT fingerprint FROM deleted_texts WHERE id = ?1 ORDER BY 1", [.text(id)]) { $0.int64(0) }
    }
}
