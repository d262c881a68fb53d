/// The last time at which a purge or an erasure left the audit log, which alone shows where it took place.
///
/// An import cannot bring back unnoticed what was created later, and nothing at all in a store without such a time.
package enum TrimmedRemovals: Int64, CaseIterable {
    case memories = 0
    case records = 1

    static let definition = "CREATE TABLE trimmed_removals (kind INTEGER PRIMARY KEY, at INTEGER NOT NULL)"

    /// Returns the time in nanoseconds: `.min` if there is none, and `.max` below the level that records it.
    package func time(in database: Database) throws(StoreError) -> Int64 {
        guard database.has(.notesTrimmedRemovals) else { return .max }
        let sql = "SELECT at FROM trimmed_removals WHERE kind = ?1"
        return try database.row(sql, [.integer(rawValue)]) { $0.int64(0) } ?? .min
    }
}

extension Change {
    /// An SQL condition for purges and erasures.
    package static let isFinalRemovalSQL = "kind IN (\(ChangeKind.purged.rawValue), \(ChangeKind.erased.rawValue))"
    static let finalRemovalIndex = "CREATE INDEX changes_final_removal ON changes (id) WHERE \(isFinalRemovalSQL)"
}

extension Table {
    static let trimmedRemovals = Table(
        191, "trimmed_removals", key: ["kind"], ["at"], move: .stays, export: .omitted, erase: .nothing)
}

extension ApplyContext {
    /// Call this before a change is removed from the audit log.
    func noteTrimming(ofChange number: Int64) throws(StoreError) {
        guard meta.has(.notesTrimmedRemovals) else { return }
        let sql = "SELECT id FROM changes WHERE number = ?1 AND \(Change.isFinalRemovalSQL)"
        let id = try row(sql, [.integer(number)]) { $0.text(0) }
        if let id { try noteTrimming(of: id == EraseRecordsCommand.erasureID ? .records : .memories) }
    }

    /// Nothing tells what the changes were that earlier levels have removed.
    func noteEarlierTrimming() throws(StoreError) {
        guard try database.integer("SELECT \(Table.streamStartSQL)") > 0 else { return }
        for kind in TrimmedRemovals.allCases { try noteTrimming(of: kind) }
    }

    /// The agreed time can be minutes old, and an entry's own time can be wrong, so the later one counts.
    private func noteTrimming(of kind: TrimmedRemovals) throws(StoreError) {
        let time = max(try kind.time(in: database), logTime, entry.time)
        try put(.trimmedRemovals, [.integer(kind.rawValue), .integer(time)])
    }
}
