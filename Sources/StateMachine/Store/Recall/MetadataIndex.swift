/// Lists the rows by the hashes of the members of their metadata, so that a filter need not read every row.
///
/// The first read that needs it builds it from its snapshot, and apply adds what is written from then on. Invariant: it
/// lists every version of a row from that snapshot on. Nothing is taken out, so it only proposes candidates.
struct MetadataIndex {
    /// The log index of the snapshot from which it was built, or nil while that is under way.
    fileprivate var validFrom: UInt64?
    private var rowsByHash = [[Int64]](repeating: [], count: Int(UInt16.max) + 1)
    private var count = 0
    /// Beyond this count, most entries may be outdated, and it is dropped.
    private var countMax = Int.max

    var isOverfull: Bool { count > countMax }

    mutating func add(_ row: Int64, metadata: UnsafeRawBufferPointer) {
        for hash in MemberHash.all(in: metadata) {
            rowsByHash[Int(hash.value)].append(row)
            count += 1
        }
    }

    /// Adds what was written while this was being built.
    fileprivate mutating func finish(with later: MetadataIndex, validFrom index: UInt64) {
        for hash in rowsByHash.indices { rowsByHash[hash] += later.rowsByHash[hash] }
        count += later.count
        countMax = 2 * count + rowsByHash.count
        validFrom = index
    }

    /// Returns the lists of the requirement with the fewest rows.
    fileprivate func shortestLists(for required: [[MemberHash]]) -> [[Int64]] {
        let lists = required.map { $0.map { rowsByHash[Int($0.value)] } }
        return lists.min { $0.rowCount < $1.rowCount } ?? []
    }
}

extension [[Int64]] {
    fileprivate var rowCount: Int { reduce(0) { $0 + $1.count } }
}

extension StoreReader {
    /// Returns the rows that may pass a filter in ascending order, or nil if every row in reach must be read.
    /// - Parameter inReach: The number of rows that the caller would read otherwise, or nil for all.
    func rows(possiblyMatching filter: ValueFilter?, insteadOf inReach: Int?) throws(StoreError) -> [Int64]? {
        let inReach = inReach ?? index.state.withLock { $0.directory.count }
        guard inReach >= Reach.scanMin, plansForFewRows, let required = filter?.requiredMembers, !required.isEmpty
        else { return nil }
        try buildMetadataIndexIfAbsent()
        let lists = index.state.withLock { state -> [[Int64]]? in
            guard let validFrom = state.metadata?.validFrom, validFrom <= appliedIndex,
                appliedIndex <= state.appliedIndex
            else { return nil }
            return state.metadata?.shortestLists(for: required)
        }
        guard let lists, lists.rowCount < inReach / Reach.lookupCost else { return nil }
        return Set(lists.joined()).sorted()
    }

    private func buildMetadataIndexIfAbsent() throws(StoreError) {
        let builds = index.state.withLock { state in
            // From another snapshot, the writes in between would be missing.
            guard state.metadata == nil, state.appliedIndex == appliedIndex else { return false }
            state.metadata = MetadataIndex()
            return true
        }
        guard builds else { return }
        var built = MetadataIndex()
        do throws(StoreError) {
            try database.scan("SELECT row, metadata FROM memories", []) { row in
                built.add(row.int64(0), metadata: row.bytes(1))
                return true
            }
        } catch {
            index.state.withLock { $0.metadata = nil }
            throw error
        }
        index.state.withLock { state in
            guard let later = state.metadata else { return }
            built.finish(with: later, validFrom: appliedIndex)
            state.metadata = built
        }
    }
}
