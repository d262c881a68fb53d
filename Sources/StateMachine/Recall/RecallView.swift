import VectorIndex

/// One state of what recall keeps in memory, for the length of a read.
///
/// Filters meet the nearest-neighbour search here. The view must never keep back a row that may pass.
struct RecallView {
    var directory: RowDirectory
    let vectors: RowVectors?
    /// Rows that have none, as far as a question brings one for them.
    var awaiting: [Int64] = []
    /// Vectors of some of these, brought by the question.
    var late: [Int64: [[Float]]] = [:]
    /// So many passages of a row are compared. The row counts by the best of them.
    var passagesMax = Passages.vectorsMax

    private enum Search {
        /// Candidates of a walk for each result that is wanted.
        static let breadthFactor = 2
        static let breadthMin = 100
        /// Beyond what is wanted, for rows that have expired and are not collected yet.
        static let spare = 16
        /// Rows of the namespaces in question are looked up one by one up to this share of all; beyond it all are passed.
        static let listedShareMax = 0.25
    }

    /// About how many of the rows pass, 0 to 1: what the namespaces alone say.
    func share(_ filter: RowFilter) -> Double {
        guard directory.count > 0, let rows = filter.namespaceRows(directory) else { return 1 }
        return Double(rows) / Double(directory.count)
    }

    /// Vectors whose rows may pass.
    func vectorCount(_ filter: RowFilter) -> Int {
        guard let vectors else { return 0 }
        var count = 0
        eachPassing(filter) { if vectors.has($0) || late[$0] != nil { count += 1 } }
        return count
    }

    /// nil: the row has no vector.
    func cosine(_ row: Int64, _ query: [Float]) -> Float? { cosines(row, query).max() }

    /// The vector of the row's first passage; nil if it has none.
    func vector(_ row: Int64) -> [Float]? { vectors?.first(row) ?? late[row]?.first }

    /// For each of the row's passages that has a vector.
    func cosines(_ row: Int64, _ query: [Float]) -> [Float] {
        if let vectors, vectors.has(row) { return vectors.cosines(row, query, countMax: passagesMax) }
        return (late[row] ?? []).filter { $0.count == query.count }.map {
            zip($0, query).reduce(0) { $0 + $1.0 * $1.1 }
        }
    }

    /// Rows that may pass, nearest first.
    func nearest(_ vector: [Float], count: Int, _ filter: RowFilter) throws(StoreError) -> [NearRow] {
        let found = try nearestIndexed(vector, count: count, filter)
        guard !late.isEmpty else { return found }
        // The index goes on: meanwhile it may have been given the row's own.
        let known = Set(found.map(\.row))
        let lateRows = awaiting.filter { row in
            !known.contains(row) && directory.packed(row).map(filter.passes) == true
        }
        let all = found + lateRows.compactMap { row in cosine(row, vector).map { NearRow(row: row, cosine: $0) } }
        let ranked = all.sorted { $0.cosine == $1.cosine ? $0.row < $1.row : $0.cosine > $1.cosine }
        return Array(ranked.prefix(count))
    }

    private func nearestIndexed(
        _ vector: [Float], count: Int, _ filter: RowFilter
    ) throws(StoreError) -> [NearRow] {
        guard let vectors, let query = vectors.prepared(vector), count > 0 else { return [] }
        do throws(VectorIndexError) {
            // Only a bitmap can leave out later passages.
            let takesAll = passagesMax > 1 || vectors.slots.passageCount == vectors.count
            if takesAll, !filter.isSelective, let found = try nearestOfAll(query, count: count, filter, vectors) {
                return found
            }
            return try nearestOfPassing(query, count: count, filter, vectors)
        } catch {
            throw StoreError(doing: "search the vectors", message: error.description)
        }
    }

    /// Where almost every row passes: the others are left out afterwards.
    /// - Returns: nil when too many had to be.
    private func nearestOfAll(
        _ query: [Float], count: Int, _ filter: RowFilter, _ vectors: RowVectors
    ) throws(VectorIndexError) -> [NearRow]? {
        let (found, areAll) = try matches(rows: count + Search.spare, vectors) { (wanted) throws(VectorIndexError) in
            try vectors.index.search(query, count: wanted, breadth: breadth(wanted))
        }
        let passing = rows(found, filter)
        return passing.count >= count || areAll ? Array(passing.prefix(count)) : nil
    }

    private func nearestOfPassing(
        _ query: [Float], count: Int, _ filter: RowFilter, _ vectors: RowVectors
    ) throws(VectorIndexError) -> [NearRow] {
        var allowed = SlotBitmap(slots: vectors.slotCount)
        eachPassing(filter) { row in vectors.slots.eachSlot(row, countMax: passagesMax) { allowed.insert($0) } }
        let later = SlotsAfter(first: vectors.slotCount) { value in
            let key = PassageKey(value)
            return key.passage < passagesMax && directory.packed(key.row).map(filter.passes) == true
        }
        let (found, _) = try matches(rows: count, vectors) { (wanted) throws(VectorIndexError) in
            try vectors.index.search(query, count: wanted, breadth: breadth(wanted), allowed: allowed, later: later)
        }
        return Array(rows(found, filter).prefix(count))
    }

    /// Searches for more and more vectors until they belong to enough rows, because a long memory may take many places.
    /// - Returns: also whether there are no more.
    private func matches(
        rows wanted: Int, _ vectors: RowVectors, _ search: (Int) throws(VectorIndexError) -> [VectorMatch]
    ) throws(VectorIndexError) -> (found: [VectorMatch], areAll: Bool) {
        let laterCount = passagesMax > 1 ? vectors.slots.passageCount - vectors.count : 0
        let askedMax = min(wanted * passagesMax, wanted + laterCount)
        var asked = min(askedMax, wanted + wanted / 2)
        while true {
            let found = try search(asked)
            guard found.count >= asked, asked < askedMax else { return (found, found.count < asked) }
            let rowCount = Set(found.map { PassageKey($0.key).row }).count
            guard rowCount < wanted else { return (found, false) }
            asked = min(askedMax, 1 + asked * wanted * 3 / (2 * rowCount))
        }
    }

    private func breadth(_ wanted: Int) -> Int { max(Search.breadthMin, Search.breadthFactor * wanted) }

    /// Each row once, by its best match.
    private func rows(_ found: [VectorMatch], _ filter: RowFilter) -> [NearRow] {
        var seen = Set<Int64>(minimumCapacity: found.count)
        return found.compactMap { match in
            let key = PassageKey(match.key)
            guard key.passage < passagesMax, let packed = directory.packed(key.row), filter.passes(packed),
                seen.insert(key.row).inserted
            else { return nil }
            return NearRow(row: key.row, cosine: match.score)
        }
    }

    /// Every row that may pass, once.
    func eachPassing(_ filter: RowFilter, _ body: (Int64) -> Void) {
        let isListed = share(filter) <= Search.listedShareMax
        guard isListed, let namespaces = filter.namespaces else {
            return directory.eachRow { row, packed in if filter.passes(packed) { body(row) } }
        }
        for namespace in namespaces {
            directory.eachRow(ofNamespace: namespace) { row, packed in if filter.passes(packed) { body(row) } }
        }
    }
}

/// A row and the cosine of its vector with the question's.
struct NearRow {
    var row: Int64
    var cosine: Float
}
