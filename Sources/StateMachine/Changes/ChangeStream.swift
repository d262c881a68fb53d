// The stream of changes: a row for everything that a command did, for all who want to know.
//
// The table `changes` is bounded and holds only changes that their entries really made. Every removal from it is noted
// in `changes_removed`, so that a reader that was passed over notices. The tombstones of deleted memories are kept
// here too.

/// Bounds of the stream; the same on every node, because they decide what is removed.
enum ChangeLimits {
    static let countMax: Int64 = 100_000
    /// The earlier states of memories take at most this many bytes.
    static let beforeBytesMax: Int64 = 64 << 20
    static let ageNanosecondsMax: Int64 = 7 * 86_400 * 1_000_000_000
    /// Removed together, so that most entries remove nothing.
    static let removedTogether = 256
    static let tombstonesMax: Int64 = 500_000
    static let clocksMax: Int64 = 1_000
    static let peersMax = 100
    static let parkedMax: Int64 = 10_000
    /// One subscription keeps at most this many refused changes.
    static let parkedOfSubscriberMax: Int64 = 1_000
}

/// What apply remembers of the stream between entries; made from the tables at a start.
struct ChangeCounters {
    var count: Int64
    var beforeBytes: Int64
    var tombstones: Int64
    var otherIDs: Int64
    /// Number of the newest change ever made.
    var last: Int64
    /// Place of the next change among those of this entry.
    var place: Int64 = 0

    init(_ database: Database) throws(StoreError) {
        count = try database.integer("SELECT count(*) FROM changes")
        beforeBytes = try database.integer("SELECT coalesce(sum(length(before)), 0) FROM changes")
        tombstones = try database.integer("SELECT count(*) FROM tombstones")
        otherIDs = try database.integer("SELECT count(*) FROM other_ids")
        last = try database.integer(
            "SELECT max(coalesce((SELECT max(number) FROM changes), 0), coalesce((SELECT number FROM changes_removed), 0))"
        )
    }
}

extension ApplyContext {
    /// - Parameters:
    ///   - other, detail: as `Change` says.
    ///   - before: the memory as it was.
    func record(
        _ kind: ChangeKind, id: String, other: String? = nil, detail: String? = nil, before: Memory? = nil
    ) throws(StoreError) {
        guard var counters = changeCounters else { return }
        // Beyond what a number can say, which takes a forget of sixteen million memories, the rest counts as removed.
        guard counters.place < 1 << Change.placeBits - 1 else { return try skipChange(&counters) }
        let number = Change.number(index: index, place: counters.place)
        var bytes: [UInt8]?
        if let before {
            var writer = ByteWriter(capacity: 512)
            OutcomeCodec.write(before, to: &writer)
            bytes = writer.bytes
        }
        try insert(
            .changes,
            [
                .integer(number), .integer(entryTime), .integer(Int64(kind.rawValue)), .optional(caller),
                .optional(origin), .text(id), .optional(other),
                .optional(detail ?? (isAnnounced && kind == .stored ? Change.announced : nil)),
                bytes.map { .blob($0) } ?? .null,
            ])
        if counters.place == 0 { try noteAsker() }
        counters.place += 1
        counters.count += 1
        counters.beforeBytes += Int64(bytes?.count ?? 0)
        counters.last = number
        changeCounters = counters
        peerStanding.lastChange = number
        if kind == .deleted { try bury(id) }
        try removeOldChanges()
    }

    private func skipChange(_ counters: inout ChangeCounters) throws(StoreError) {
        let last = Change.number(index: index, place: 1 << Change.placeBits - 1)
        guard counters.last != last else { return }
        counters.last = last
        changeCounters = counters
        peerStanding.lastChange = last
        try noteRemoved(through: last)
    }

    private func removeOldChanges() throws(StoreError) {
        guard let counters = changeCounters else { return }
        let isLarge = counters.count > ChangeLimits.countMax || counters.beforeBytes > ChangeLimits.beforeBytesMax
        // Age is looked at now and then; when, the log says.
        guard isLarge || (counters.place == 1 && index.isMultiple(of: 64)) else { return }
        let oldest = try rows(
            "SELECT number, at, length(before) FROM changes ORDER BY number LIMIT ?1",
            [.count(ChangeLimits.removedTogether)]
        ) { (number: $0.int64(0), at: $0.int64(1), bytes: $0.int64(2)) }
        var last: Int64?
        for change in oldest {
            // Never the newest one: it may be the only trace of what this entry did.
            let age = Timestamp.difference(logTime, change.at)
            guard isLarge || age > ChangeLimits.ageNanosecondsMax, change.number < counters.last else { break }
            try remove(.changes, key: [.integer(change.number)])
            changeCounters?.count -= 1
            changeCounters?.beforeBytes -= change.bytes
            last = change.number
        }
        if let last { try noteRemoved(through: last) }
    }

    private func noteRemoved(through number: Int64) throws(StoreError) {
        try forgetAskers(before: number)
        try forgetVersionOwners(before: number)
        let values: [Value] = [.integer(1), .integer(number)]
        if try row("SELECT 1 FROM changes_removed", [], { _ in true }) == nil {
            try insert(.changesRemoved, values)
        } else {
            try update(.changesRemoved, values)
        }
    }

    // MARK: tombstones

    func isBuried(_ id: String) throws(StoreError) -> Bool { try database.hasTombstone(id) }

    func bury(_ id: String) throws(StoreError) {
        let values: [Value] = [.text(id), .integer(Change.number(index: index))]
        if try isBuried(id) { return try update(.tombstones, values) }
        try insert(.tombstones, values)
        try advancePresenceTime(of: id)
        changeCounters?.tombstones += 1
        guard let counters = changeCounters, counters.tombstones > ChangeLimits.tombstonesMax else { return }
        let oldest = try rows(
            "SELECT id FROM tombstones ORDER BY number LIMIT ?1", [.count(ChangeLimits.removedTogether)]
        ) { $0.text(0) }
        for id in oldest {
            try unbury(id)
            try forgetPresenceTime(of: id)
        }
    }

    func unbury(_ id: String) throws(StoreError) {
        guard changeCounters != nil, try isBuried(id) else { return }
        try remove(.tombstones, key: [.text(id)])
        changeCounters?.tombstones -= 1
    }

    // MARK: other ids

    /// Another store has the memory under an id of its own.
    func noteOtherID(_ id: String, of memoryID: String) throws(StoreError) {
        let known = try database.holderID(of: id)
        guard !known.hasSameBytes(as: memoryID) else { return }
        if known == nil {
            try insert(.otherIDs, [.text(id), .text(memoryID)])
            changeCounters?.otherIDs += 1
        } else {
            try update(.otherIDs, [.text(id), .text(memoryID)])
        }
    }

    /// The id under which this store has what another one calls so.
    func ownID(of id: String) throws(StoreError) -> String {
        guard let counters = changeCounters, counters.otherIDs > 0, try memory(id: id) == nil else { return id }
        return try database.holderID(of: id) ?? id
    }

    /// The id stands for a memory of its own from now on.
    func forgetOtherID(_ id: String) throws(StoreError) {
        guard let counters = changeCounters, counters.otherIDs > 0 else { return }
        guard try row("SELECT 1 FROM other_ids WHERE id = ?1", [.text(id)], { _ in true }) != nil else { return }
        try remove(.otherIDs, key: [.text(id)])
        changeCounters?.otherIDs -= 1
    }

    func otherIDs(of memoryID: String) throws(StoreError) -> [String] {
        guard let counters = changeCounters, counters.otherIDs > 0 else { return [] }
        return try rows("SELECT id FROM other_ids WHERE memory_id = ?1 ORDER BY id", [.text(memoryID)]) { $0.text(0) }
    }

    /// What leaves here leaves there too; by its own id alone the others would keep it, and tell of it again.
    func recordOtherIDs(_ kind: ChangeKind, of removed: Memory) throws(StoreError) {
        for id in try otherIDs(of: removed.id) {
            try remove(.otherIDs, key: [.text(id)])
            changeCounters?.otherIDs -= 1
            guard try memory(id: id) == nil else { continue }
            if let claim = try database.claim(of: id),
                !claim.content.hasSameBytes(as: WrittenText.withPlainLineEnds(removed.content))
            {
                // The client that removes the memory has never seen this text.
                let at = Timestamp.text(nanoseconds: entryTime)
                try keepInArchive(claim, reason: "merged into a memory that was removed", at: at)
            }
            try dropClaim(of: id)
            if kind == .deleted || kind == .archived { try record(kind, id: id, detail: Change.otherID) }
        }
    }

    // MARK: times

    /// The time of a change of a row: later than the row's last one, whatever the clocks say. Other stores keep the later
    /// of two rows, and would pass over this one otherwise.
    func later(_ at: String, than previous: String) -> String {
        guard changeCounters != nil, let now = Timestamp.parse(at), let before = Timestamp.parse(previous),
            now <= before, before < .max
        else { return at }
        return Timestamp.text(nanoseconds: before + 1)
    }
}
