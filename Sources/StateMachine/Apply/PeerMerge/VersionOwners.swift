// Remembers under which id each version of a text was written, to recognize its copies under other ids.
//
// ai-memory v0.6.3 merges rows by title. If it receives a title that it still has under another id, that id takes over
// the text and its `updated_at`. This "copy" then looks like a newer version of the wrong memory. A store that
// knows the text's origin keeps its own row, gives it a later time and pushes it again. It remembers an origin for as
// long as the change stream does.

struct VersionOwner {
    var id: String
    /// A client wrote the version here or at the v0.6.3 node that pushed it. A fetched or relayed row may be a copy.
    var isFirstHand: Bool
}

extension Memory {
    /// Identifies one version of a text under any id.
    var versionFingerprint: Int64 { fingerprint(with: Timestamp.normalized(updatedAt) ?? updatedAt) }
    /// Identifies the text of this id at any time. v0.6.3 gives a row a new `updated_at` when it restores it.
    var restoreFingerprint: Int64 { fingerprint(with: "restored \(id)") }

    /// Whether this is the memory's first version. That is never a copy, because a copy keeps the creation time of its
    /// own id.
    var isAsCreated: Bool { createdAt.hasSameBytes(as: updatedAt) }

    /// Identifies the content under any title and at any time. The id keeps equal texts of two memories apart.
    func contentFingerprint(under id: String) -> Int64 { Self.fingerprint([id], texts: [content]) }
    /// Identifies the title and content under any id and at any time.
    var textFingerprint: Int64 { fingerprint(with: "") }
    var titleFingerprint: Int64 { Self.fingerprint(["", namespace], texts: [title]) }

    private func fingerprint(with qualifier: String) -> Int64 {
        Self.fingerprint([qualifier, namespace], texts: [title, content])
    }

    private static func fingerprint(_ names: [String], texts: [String]) -> Int64 {
        var writer = ByteWriter(capacity: texts.reduce(256) { $0 + $1.utf8.count })
        // Peers receive texts with plain line ends.
        writer.texts(names + texts.map(WrittenText.withPlainLineEnds))
        return SHA256Digest.of(writer.bytes).prefix(8).reduce(0) { $0 << 8 | Int64($1) }
    }
}

extension Database {
    func versionOwner(_ fingerprint: Int64) throws(StoreError) -> VersionOwner? {
        guard has(.mergeAndAuthFixes) else { return nil }
        return try row("SELECT id, is_first_hand FROM version_owners WHERE fingerprint = ?1", [.integer(fingerprint)]) {
            VersionOwner(id: $0.text(0), isFirstHand: $0.int64(1) == 1)
        }
    }
}

extension ApplyContext {
    /// Records the id under which a version was written. The first owner is kept, unless it was learned second-hand and
    /// this one is first-hand.
    func recordVersionOwner(_ fingerprint: @autoclosure () -> Int64, id: String, isFirstHand: Bool) throws(StoreError) {
        guard isFederated else { return }
        let fingerprint = fingerprint()
        if let known = try database.versionOwner(fingerprint), known.isFirstHand || !isFirstHand { return }
        try put(
            .versionOwners,
            [.integer(fingerprint), .text(id), .integer(isFirstHand ? 1 : 0), .integer(Change.number(index: index))])
    }

    func removeVersionOwners(of id: String) throws(StoreError) {
        let own = try rows("SELECT fingerprint FROM version_owners WHERE id = ?1 ORDER BY 1", [.text(id)]) {
            $0.int64(0)
        }
        for fingerprint in own { try remove(.versionOwners, key: [.integer(fingerprint)]) }
    }

    /// Removes the owners that are as old as the changes being trimmed from the change stream. It removes more per call
    /// than the stream does, because a pushed row can add an owner without adding a change.
    func removeVersionOwners(before number: Int64) throws(StoreError) {
        guard meta.has(.mergeAndAuthFixes) else { return }
        let old = try rows(
            "SELECT fingerprint FROM version_owners WHERE number < ?1 ORDER BY number, fingerprint LIMIT ?2",
            [.integer(number), .count(4 * ChangeLimits.removalBatchSize)]
        ) { $0.int64(0) }
        for fingerprint in old { try remove(.versionOwners, key: [.integer(fingerprint)]) }
    }
}
