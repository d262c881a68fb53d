// The version clock, which numbers the writes of a shard.
//
// It is the log index plus an offset. The offset is zero until rows move in from another shard, and then rises so that
// the clock is ahead of that shard's. A memory therefore keeps its versions when it moves, and never gets one twice.
// Giving moved rows the target's index would change the versions in history, stored outcomes and approval requests.

extension ApplyContext {
    /// The version of what the current entry writes.
    var version: UInt64 { index + versionOffset }

    /// Advances the clock, for an entry that needs several unique numbers.
    func nextVersion() -> UInt64 {
        versionOffset += 1
        return version
    }
}

extension Database {
    package func versionOffset() throws(StoreError) -> UInt64 {
        has(.fleet) ? UInt64(try integer("SELECT coalesce((SELECT version_offset FROM move_part), 0)")) : 0
    }

    /// Returns a change number that divides the history of a memory into the versions below this one, and the others.
    package func firstChange(of id: String, fromVersion version: UInt64) throws(StoreError) -> Int64 {
        let number = Change.number(index: min(version, Change.indexMax + 1))
        guard has(.fleet), version <= Change.indexMax else { return number }
        // The changes whose version is their log index precede all others.
        let isIndexed = try row(Self.isIndexedSQL, [.text(id), .integer(number)]) { $0.isNull(0) }
        if isIndexed == true { return number }
        return try row(Self.firstVersionedSQL, [.text(id), .unsigned(version)]) { $0.int64(0) }
            ?? Change.number(index: Change.indexMax + 1)
    }

    private static let isIndexedSQL =
        "SELECT version FROM changes WHERE id = ?1 AND number >= ?2 AND \(Change.isHistorySQL) ORDER BY number LIMIT 1"
    private static let firstVersionedSQL = """
        SELECT number FROM changes WHERE id = ?1 AND version >= ?2 AND \(Change.isHistorySQL)
        ORDER BY version, number LIMIT 1
        """
}

extension Change {
    /// The origin of a change that was copied from another shard as history. It is no event of this shard's stream.
    package static let copied = "copied from another shard"
    /// The origin of a change whose memory has moved away. It stays in the audit log, but is no longer history.
    package static let leftBehind = "moved to another shard"

    package static let versionSQL = "coalesce(version, number >> \(sequenceBits))"
    package static let isNotCopySQL = "origin IS NOT '\(copied)'"
    package static let isCopiedRemovalSQL = """
        origin = '\(copied)' AND kind NOT IN (\(ChangeKind.stored.rawValue), \(ChangeKind.restored.rawValue))
        """
    /// The condition for the changes that move with their memory.
    package static let isHistorySQL = "kind <= \(ChangeKind.expired.rawValue) AND origin IS NOT '\(leftBehind)'"
}

extension Change {
    /// Sets the delivery numbers that follow the version clock apart from those that follow a log index.
    private static let deliveryOffset: UInt64 = 1 << 28

    /// The number by which a webhook's receiver knows this change. It keeps rising when a subscription moves.
    public var deliveryNumber: Int64 {
        let sequence = number & (1 << Self.sequenceBits - 1)
        return clockVersion.map { Self.number(index: $0 + Self.deliveryOffset, sequence: sequence) } ?? number
    }
}

/// The counters of the source that must not go back for what moves.
package struct MoveCounters: CommandBody {
    var version: UInt64 = 0
    var leaseToken: Int64 = 0
    var recordVersion: Int64 = 0
    var appended: Int64 = 0

    package func write(to writer: inout ByteWriter) {
        writer.varint(version)
        for number in [leaseToken, recordVersion, appended] { writer.signed(number) }
    }
}

extension MoveCounters {
    package init(from reader: inout ByteReader) throws(CodecError) {
        try self.init(
            version: reader.varint("version"), leaseToken: reader.signed("lease token"),
            recordVersion: reader.signed("record version"), appended: reader.signed("appended key"))
        guard version < Change.indexMax, max(leaseToken, recordVersion, appended) < 1 << 62 else {
            throw reader.failure("counters: out of range")
        }
    }

    package init(_ database: Database, appliedIndex: UInt64) throws(StoreError) {
        let totals = try RecordTotals(database)
        try self.init(
            version: appliedIndex + database.versionOffset(),
            leaseToken: database.integer("SELECT coalesce((SELECT token FROM last_lease_token), 0)"),
            recordVersion: totals.version, appended: totals.appended)
    }
}

extension ApplyContext {
    /// Raises this shard's counters to those of the source. The caller must save its `MovePart`, which has the offset.
    func raiseCounters(to source: MoveCounters) throws(StoreError) {
        versionOffset = max(versionOffset, max(source.version, index) - index + 1)
        if try MoveCounters(database, appliedIndex: index).leaseToken < source.leaseToken {
            try put(.lastLeaseToken, [.integer(1), .integer(source.leaseToken)])
        }
        var totals = try RecordTotals(database)
        totals.version = max(totals.version, source.recordVersion)
        totals.appended = max(totals.appended, source.appended)
        try update(.recordTotals, totals.values)
    }
}
