import VectorIndex

/// A view of the recall index for the duration of one read, with filtered nearest-neighbour search.
///
/// Its filtering may let through rows that SQL later rejects, but must never exclude a row that SQL would accept.
struct RecallView {
    var directory: RowDirectory
    let vectors: RowVectors?
    let reader: VectorReader?
    /// The rows without a stored vector that a query embeds on demand.
    var awaiting: [Int64] = []
    /// The vectors that the query supplied for rows in `awaiting`.
    var late: [Int64: [[Float]]] = [:]
    /// The number of passages compared per row. A row's similarity is that of its best passage.
    var passagesMax = Passages.vectorsMax

    private enum Search {
        /// HNSW candidates (`ef`) per requested result.
        static let breadthFactor = 2
        static let breadthMin = 100
        /// Extra results to request, to make up for expired rows that are not garbage-collected yet.
        static let spare = 16
        /// If the filter's namespaces hold at most this fraction of all rows, their rows are enumerated directly.
        /// Otherwise all rows are scanned.
        static let listedShareMax = 0.25
        /// Up to this many vectors per requested result are scored directly, without a search of the index.
        static let scoredPerResultMax = 2
    }

    /// Estimates the fraction of rows that pass the filter, from 0 to 1, based only on its namespaces.
    func selectivity(_ filter: RowFilter) -> Double {
        guard directory.count > 0, let rows = filter.namespaceRows(directory) else { return 1 }
        return Double(rows) / Double(directory.count)
    }

    /// Returns the number of rows that pass the filter and have a vector.
    func vectorCount(_ filter: RowFilter) -> Int {
        guard let vectors else { return 0 }
        var count = 0
        eachPassing(filter) { if vectors.has($0) || late[$0] != nil { count += 1 } }
        return count
    }

    /// A vector that is prepared once for comparisons with many rows.
    struct Probe {
        fileprivate let vector: [Float]
        fileprivate let prepared: [Float]?
    }

    func probe(_ vector: [Float]) -> Probe { Probe(vector: vector, prepared: vectors?.prepared(vector)) }

    /// Returns the cosine similarity of one of the row's passages, or nil if that has no vector.
    func cosine(_ row: Int64, passage: Int, _ probe: Probe) -> Float? {
        if passage < passagesMax, let slot = vectors?.slots.slot(row, passage: passage), let prepared = probe.prepared {
            return reader?.score(slot: slot, query: prepared)
        }
        guard let supplied = late[row], passage < supplied.count, vectors?.has(row) != true else { return nil }
        return [supplied[passage]].cosines(to: probe.vector).first
    }

    /// Returns the first of the row's most similar passages, or nil if the row has no vector.
    func nearestPassage(of row: Int64, to probe: Probe) -> (passage: Int, cosine: Float)? {
        guard let first = cosine(row, passage: 0, probe) else { return nil }
        var best = (passage: 0, cosine: first)
        var passage = 1
        while let next = cosine(row, passage: passage, probe) {
            if next > best.cosine { best = (passage, next) }
            passage += 1
        }
        return best
    }

    /// Returns the best cosine similarity among the row's passages, or nil if the row has no vector.
    func cosine(_ row: Int64, _ query: [Float]) -> Float? { nearestPassage(of: row, to: probe(query))?.cosine }

    /// Returns the cosine similarity of each of the row's passages that has a vector.
    func cosines(_ row: Int64, _ query: [Float]) -> [Float] {
        let probe = probe(query)
        var found: [Float] = []
        while let next = cosine(row, passage: found.count, probe) { found.append(next) }
        return found
    }

    /// The vector of the row's first passage; nil if it has none.
    func vector(_ row: Int64) -> [Float]? { withVector(of: row) { Array($0) } }

    /// Passes that vector to `body` without copying it.
    @discardableResult
    func withVector<Result>(of row: Int64, _ body: (UnsafeBufferPointer<Float>) -> Result) -> Result? {
        guard let vectors, let slot = vectors.slots.slot(row) else {
            return late[row]?.first?.withUnsafeBufferPointer(body)
        }
        return reader?.withVector(slot: slot) { body(UnsafeBufferPointer(rebasing: $0.prefix(vectors.dimension))) }
    }

    /// Starts to load the rows' first vectors into the processor's cache, so that the waits for them overlap.
    func prefetchVectors(of rows: some Sequence<Int64>) {
        guard let vectors, let reader else { return }
        for slot in rows.compactMap({ vectors.slots.slot($0) }) { reader.prefetch(slot: slot) }
    }

    /// A vector that cannot be read counts as absent, so call this before a result is used.
    func requireReadableVectors() throws(StoreError) {
        if let damage = vectors?.index.damage {
            throw StoreError(doing: "read the vectors", message: damage.description)
        }
    }

    /// Returns up to `count` rows that pass the filter, nearest first.
    func nearest(_ vector: [Float], count: Int, _ filter: RowFilter) throws(StoreError) -> [NearRow] {
        let found = try nearestIndexed(vector, count: count, filter)
        guard !late.isEmpty else { return found }
        // Avoid duplicates: the live index may have received a row's stored vector since this view was taken.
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
        if let found = nearestOfFew(query, count: count, filter, vectors) { return found }
        do throws(VectorIndexError) {
            // Only a bitmap search can exclude the passages after the first.
            let takesAll = passagesMax > 1 || vectors.slots.passageCount == vectors.count
            if takesAll, !filter.isSelective, let found = try nearestOfAll(query, count: count, filter, vectors) {
                return found
            }
            return try nearestOfPassing(query, count: count, filter, vectors)
        } catch {
            throw StoreError(doing: "search the vectors", message: error.description)
        }
    }

    /// Scores every vector of the filter's `possibleRows`, which costs less than preparing a search of the index.
    /// - Returns: nil if the vectors may be many.
    private func nearestOfFew(_ query: [Float], count: Int, _ filter: RowFilter, _ vectors: RowVectors) -> [NearRow]? {
        let countMax = Search.scoredPerResultMax * count
        guard let reader, let possible = filter.possibleRows, possible.count <= countMax else { return nil }
        var passages: [(key: PassageKey, slot: Int)] = []
        passages.reserveCapacity(possible.count)
        eachPassing(filter) { row in
            for passage in 0..<passagesMax {
                guard let slot = vectors.slots.slot(row, passage: passage) else { return }
                passages.append((PassageKey(row: row, passage: passage), slot))
            }
        }
        guard passages.count <= countMax else { return nil }
        var best: [(key: PassageKey, cosine: Float)] = []
        best.reserveCapacity(possible.count)
        for (offset, (key, slot)) in passages.enumerated() {
            if offset + 2 < passages.count { reader.prefetch(slot: passages[offset + 2].slot) }
            guard let cosine = reader.score(slot: slot, query: query) else { continue }
            if let last = best.last, last.key.row == key.row {
                if cosine > last.cosine { best[best.count - 1] = (key, cosine) }
            } else {
                best.append((key, cosine))
            }
        }
        // The index orders ties in the same way.
        best.sort { $0.cosine == $1.cosine ? $0.key.value < $1.key.value : $0.cosine > $1.cosine }
        return best.prefix(count).map { NearRow(row: $0.key.row, cosine: $0.cosine) }
    }

    /// Searches without the filter and applies it afterwards, which is suitable when almost every row passes.
    /// - Returns: nil if too few results passed the filter.
    private func nearestOfAll(
        _ query: [Float], count: Int, _ filter: RowFilter, _ vectors: RowVectors
    ) throws(VectorIndexError) -> [NearRow]? {
        let (found, areAll) = try matches(rows: count + Search.spare, vectors) { (wanted) throws(VectorIndexError) in
            try vectors.index.search(query, count: wanted, breadth: breadth(wanted), reader: reader)
        }
        let passing = rows(found, filter)
        return passing.count >= count || areAll ? Array(passing.prefix(count)) : nil
    }

    private func nearestOfPassing(
        _ query: [Float], count: Int, _ filter: RowFilter, _ vectors: RowVectors
    ) throws(VectorIndexError) -> [NearRow] {
        let allowed = filter.passingSlots ?? slots(passing: filter, vectors)
        let later = SlotsAfter(first: vectors.slotCount) { value in
            let key = PassageKey(value)
            return key.passage < passagesMax && directory.packed(key.row).map(filter.passes) == true
        }
        let (found, _) = try matches(rows: count, vectors) { (wanted) throws(VectorIndexError) in
            try vectors.index.search(
                query, count: wanted, breadth: breadth(wanted), allowed: allowed, later: later, reader: reader)
        }
        return Array(rows(found, filter).prefix(count))
    }

    /// Returns a filter for several searches in this view, which then need not test every row again.
    func preparedForSearches(_ filter: RowFilter) -> RowFilter {
        var prepared = filter
        prepared.passingSlots = vectors.map { slots(passing: filter, $0) }
        return prepared
    }

    private func slots(passing filter: RowFilter, _ vectors: RowVectors) -> SlotBitmap {
        var allowed = SlotBitmap(slots: vectors.slotCount)
        eachPassing(filter) { row in vectors.slots.eachSlot(row, countMax: passagesMax) { allowed.insert($0) } }
        return allowed
    }

    /// Repeats the search with more results until they cover enough distinct rows, because a long memory can contribute
    /// many passages.
    /// - Returns: the matches, and whether the index has no further ones.
    private func matches(
        rows wanted: Int, _ vectors: RowVectors, _ search: (Int) throws(VectorIndexError) -> [VectorMatch]
    ) throws(VectorIndexError) -> (found: [VectorMatch], areAll: Bool) {
        let laterCount = passagesMax > 1 ? vectors.slots.passageCount - vectors.count : 0
        let requestedMax = min(wanted * passagesMax, wanted + laterCount)
        var requested = min(requestedMax, wanted + wanted / 2)
        while true {
            let found = try search(requested)
            guard found.count >= requested, requested < requestedMax else { return (found, found.count < requested) }
            let rowCount = Set(found.map { PassageKey($0.key).row }).count
            guard rowCount < wanted else { return (found, false) }
            requested = min(requestedMax, 1 + requested * wanted * 3 / (2 * rowCount))
        }
    }

    private func breadth(_ wanted: Int) -> Int { max(Search.breadthMin, Search.breadthFactor * wanted) }

    /// Filters the matches and keeps the best one of each row.
    private func rows(_ found: [VectorMatch], _ filter: RowFilter) -> [NearRow] {
        var seen = Set<IntegerKey>(minimumCapacity: found.count)
        return found.compactMap { match in
            let key = PassageKey(match.key)
            guard key.passage < passagesMax, let packed = directory.packed(key.row), filter.passes(packed),
                seen.insert(IntegerKey(key.row)).inserted
            else { return nil }
            return NearRow(row: key.row, cosine: match.score)
        }
    }

    /// Calls `body` once for every row that passes the filter.
    func eachPassing(_ filter: RowFilter, _ body: (Int64) -> Void) {
        if let rows = filter.possibleRows {
            for row in rows where directory.packed(row).map(filter.passes) == true { body(row) }
            return
        }
        let isListed = selectivity(filter) <= Search.listedShareMax
        guard isListed, let namespaces = filter.namespaces else {
            return directory.eachRow { row, packed in if filter.passes(packed) { body(row) } }
        }
        for namespace in namespaces {
            directory.eachRow(ofNamespace: namespace) { row, packed in if filter.passes(packed) { body(row) } }
        }
    }
}

/// A row and the cosine similarity between its vector and the query's.
struct NearRow {
    var row: Int64
    var cosine: Float
}

extension [Float] {
    mutating func addElements(of other: UnsafeBufferPointer<Float>) {
        typealias Block = SIMD16<Float>
        let count = Swift.min(self.count, other.count)
        let whole = count - count % Block.scalarCount
        withUnsafeMutableBytes { sum in
            for offset in stride(from: 0, to: whole * MemoryLayout<Float>.stride, by: MemoryLayout<Block>.stride) {
                let addend = UnsafeRawBufferPointer(other).loadUnaligned(fromByteOffset: offset, as: Block.self)
                let block = sum.loadUnaligned(fromByteOffset: offset, as: Block.self) + addend
                sum.storeBytes(of: block, toByteOffset: offset, as: Block.self)
            }
        }
        for index in whole..<count { self[index] += other[index] }
    }
}

extension [[Float]] {
    /// Returns the cosine similarity to `query` of each unit-length vector that has its dimension.
    func cosines(to query: [Float]) -> [Float] {
        filter { $0.count == query.count }.map { zip($0, query).reduce(0) { $0 + $1.0 * $1.1 } }
    }
}
