// Orders the deletion of an id against its revival by an import or a restore.
//
// A tombstone wins over any edit at another store, so a row's timestamp cannot show that an id was revived
// deliberately. Deletions and revivals therefore have their own timestamps, which Mneme stores exchange. The later one
// wins.

/// When an id was deleted, archived or revived. `StandardTimes.swift` uses it for standards too.
public struct PresenceTime: CommandBody {
    public var id: String
    /// Since 1970 UTC.
    public var nanoseconds: Int64

    public init(id: String, nanoseconds: Int64) {
        self.id = id
        self.nanoseconds = nanoseconds
    }

    package func write(to writer: inout ByteWriter) {
        writer.text(id)
        writer.signed(nanoseconds)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        id = try reader.text("id")
        nanoseconds = try reader.signed("time")
    }
}

extension Database {
    /// - Returns: nil if the id was never deleted or revived while the store synced with others.
    package func presenceTime(of id: String) throws(StoreError) -> Int64? {
        guard has(.mergeAndAuthFixes) else { return nil }
        return try row("SELECT at FROM presence_times WHERE id = ?1", [.text(id)]) { $0.int64(0) }
    }

    package func hasTombstone(_ id: String) throws(StoreError) -> Bool {
        try row("SELECT 1 FROM tombstones WHERE id = ?1", [.text(id)]) { _ in true } ?? false
    }
}

extension ApplyContext {
    /// Whether this store sends its changes to federation peers. A store without any skips the bookkeeping for them.
    var isFederated: Bool { meta.has(.mergeAndAuthFixes) && !peerProgress.peers.isEmpty }

    /// Records that the id is deleted or revived now. The new time always exceeds the previous one, even if clocks are
    /// wrong.
    func advancePresenceTime(of id: String, evenWithoutPeers: Bool = false) throws(StoreError) {
        let previous = try database.presenceTime(of: id)
        guard isFederated || evenWithoutPeers || previous != nil else { return }
        let next = max(entry.time, previous.map { $0 < .max ? $0 + 1 : $0 } ?? entry.time)
        try put(.presenceTimes, [.text(id), .integer(next), .optional(entry.origin)])
    }

    /// - Parameter sender: the ai-memory v0.6.3 node that deleted the id.
    func setPresenceTime(_ time: PresenceTime, sender: String? = nil) throws(StoreError) {
        try put(.presenceTimes, [.text(time.id), .integer(time.nanoseconds), .optional(sender)])
    }

    func removePresenceTime(of id: String) throws(StoreError) {
        if meta.has(.mergeAndAuthFixes) { try removeIfPresent(.presenceTimes, key: [.text(id)]) }
    }

    /// Removes the tombstone of an id that a client restores or imports, and records the revival so that it also wins
    /// at the peers.
    /// - Parameter evenIfNotDeleted: record the revival even without a tombstone, to override a deletion that only a
    ///   peer knows of.
    func revive(_ id: String, evenIfNotDeleted: Bool = false) throws(StoreError) {
        guard meta.has(.mergeAndAuthFixes) else { return try removeTombstone(id) }
        guard try hasTombstone(id) || evenIfNotDeleted else { return }
        try advancePresenceTime(of: id)
        try removeTombstone(id)
    }

    func mergeRevival(_ revival: PresenceTime) throws(StoreError) {
        guard revival.nanoseconds > (try database.presenceTime(of: revival.id) ?? .min) else { return }
        try setPresenceTime(revival)
        try detachArchivedText(ofDeleted: revival.id)
        try removeTombstone(revival.id)
    }

    /// Whether the sender of a push stored this row after it had deleted the id itself.
    ///
    /// A v0.6.3 node can fetch a row back from a peer that its deletion has not reached yet. The next store of that
    /// title there reuses the id, and is pushed with a new `created_at`.
    func isStoredAgain(_ incoming: Memory) throws(StoreError) -> Bool {
        guard try hasTombstone(incoming.id), let created = Timestamp.parse(incoming.createdAt) else { return false }
        return try row(
            "SELECT 1 FROM presence_times WHERE id = ?1 AND sender = ?2 AND at < ?3",
            [.text(incoming.id), .optional(entry.origin), .integer(created)]
        ) { _ in true } ?? false
    }
}
