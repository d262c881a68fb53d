import Synchronization

/// The `MemberBits` of the rows that filtered reads have examined, with which later ones rule out rows without SQL.
///
/// An entry is used only for the version of the row that it was made from, so apply need not invalidate it.
final class MetadataCache: Sendable {
    fileprivate struct Entry: RowValue {
        static let vacant = Entry()
        var version = UInt64.max
        var members = MemberBits()

        var isVacant: Bool { version == .max }
    }

    fileprivate let entries = Mutex(RowChunks<Entry>())

    func remove(row: Int64) { entries.withLock { $0.set(row, .vacant) } }
}

extension StoreReader {
    /// The directory, if it has exactly the rows of this reader's snapshot.
    var exactDirectory: RowDirectory? {
        index.state.withLock { $0.appliedIndex == appliedIndex ? $0.directory : nil }
    }

    /// Returns the rows that may pass a filter, in ascending order.
    /// - Returns: nil if the filter requires no value of a member, or if every row must be read anyway.
    func rows(possiblyMatching filter: ValueFilter?) throws(StoreError) -> [Int64]? {
        guard let required = filter?.requiredMembers, !required.isEmpty, plansForFewRows,
            let directory = exactDirectory, directory.count >= Reach.scanMin
        else { return nil }
        func mayMatch(_ members: MemberBits) -> Bool { required.allSatisfy { $0.contains(where: members.includes) } }
        let known = index.metadata.entries.withLock { $0 }
        var found: [Int64] = []
        var unknown: [Int64] = []
        directory.eachRow { row, packed in
            guard let entry = known[row], entry.version == packed.version else { return unknown.append(row) }
            if mayMatch(entry.members) { found.append(row) }
        }
        for row in unknown {
            let entry = try database.row("SELECT version, metadata FROM memories WHERE row = ?1", [.integer(row)]) {
                MetadataCache.Entry(version: UInt64(bitPattern: $0.int64(0)), members: MemberBits(json: $0.bytes(1)))
            }
            guard let entry else { continue }
            index.metadata.entries.withLock { $0.set(row, entry) }
            if mayMatch(entry.members) { found.append(row) }
        }
        return found.sorted()
    }
}
