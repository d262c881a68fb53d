/// Reads records by key, by range and by version.
extension StoreReader {
    /// A read by version looks at up to this many spaces to decide how to find its records.
    private static let countedSpacesMax = 1_024
    /// A read by version keeps to the order of the whole store while one row in this many is selected, unless it has
    /// fewer spaces than this to merge.
    private static let rowsPerSelectedMax = 16

    /// Runs the reads of one request, within the bounds of one response.
    /// - Parameter now: the time against which expiry is checked.
    public func records(_ queries: [RecordQuery], at now: Int64) throws(StoreError) -> [RecordPage<StoredRecord>] {
        var room = ResponseRoom()
        var pages: [RecordPage<StoredRecord>] = []
        var searchCount = 0
        for query in queries {
            if query.isRanked { searchCount += 1 }
            let isLeftOver = room.isFull || searchCount > RecordLimits.searchesMax
            pages.append(isLeftOver ? RecordPage(cursor: query.cursor) : try page(query, at: now, &room))
        }
        return pages
    }

    private func page(
        _ query: RecordQuery, at now: Int64, _ room: inout ResponseRoom
    ) throws(StoreError) -> RecordPage<StoredRecord> {
        var page = RecordPage<StoredRecord>()
        var skip = query.cursor.skip
        var hasMore = false
        func offer(_ candidate: StoredRecord) throws(StoreError) -> Bool {
            var record = candidate
            // A search by vector applies the filter itself, before it reads a record's vectors.
            if let filter = query.filter, query.vector == nil {
                let json = record.isJSON ? try database.recordValue(record.version) : []
                guard filter.matches(json) else { return true }
                if record.isJSON, query.includesValues { record.value = json }
            }
            guard skip == 0 else {
                skip -= 1
                return true
            }
            if page.items.count < query.limit {
                if query.includesValues { try database.loadContent(of: &record) }
                if query.includesVectors { record.vectors = try database.ownVectors(record.version) }
                if room.take(record.space, record) {
                    page.items.append(record)
                    return true
                }
            }
            hasMore = true
            return false
        }
        if let search = query.search {
            let ranked = try rankRecords(in: visibleRanges(of: query.selection), by: search, at: now)
            page.ranking = ranked.report
            for hit in ranked.records {
                guard var record = try database.record(version: hit.version, at: now) else { continue }
                record.score = hit.score
                guard try offer(record) else { break }
            }
        } else if let vector = query.vector {
            let mismatch = try visitNearest(to: vector, query, at: now, offer)
            page.mismatch = mismatch
        } else {
            try visitCandidates(query, at: now, offer)
        }
        if try isCursorOutdated(query, isPageEmpty: page.items.isEmpty && !hasMore, at: now) {
            page.isCursorOutdated = true
        }
        if hasMore { page.cursor = query.continuation(after: page.items) }
        return page
    }

    /// Visits the live records that the query selects and this reader may see, in the query's order and starting at
    /// its position, until `visit` returns false.
    private func visitCandidates(
        _ query: RecordQuery, at now: Int64, _ visitServed: (StoredRecord) throws(StoreError) -> Bool
    ) throws(StoreError) {
        func visit(_ record: StoredRecord) throws(StoreError) -> Bool { hides(record) ? true : try visitServed(record) }
        var ranges = query.selection.ranges(within: namespaces)
        guard !ranges.isEmpty else { return }
        if let key = query.key {
            if let row = try database.recordRow(query.selection.space, key, at: now), row.isLive {
                _ = try visit(row.record)
            }
            return
        }
        if query.order == .version { return try visitByVersion(ranges, query, at: now, visit) }
        if query.isDescending { ranges.reverse() }
        if let last = query.cursor.position {
            ranges = ranges.flatMap { $0.parts(after: last.space, last.key, isDescending: query.isDescending) }
        }
        for range in ranges {
            let isFinished = try database.scanRecords(
                in: range, at: now, descending: query.isDescending, onlyLive: true
            ) { record, _ throws(StoreError) in try visit(record) }
            guard isFinished else { return }
        }
    }

    /// Follows the versions of the whole store while enough of them are selected, and then merges the versions of the
    /// selected spaces. The first is cheap for a large share of the store, and the second for few spaces.
    private func visitByVersion(
        _ ranges: [RecordRange], _ query: RecordQuery, at now: Int64,
        _ visit: (StoredRecord) throws(StoreError) -> Bool
    ) throws(StoreError) {
        let (beyond, direction) = query.isDescending ? ("<", "DESC") : (">", "ASC")
        let bounds = ranges.flatMap { [Value.blob($0.lower), .blob($0.upper)] }
        let spaces = """
            (VALUES \(ranges.indices.map { "(?\(2 * $0 + 2), ?\(2 * $0 + 3))" }.joined(separator: ", "))) b
            CROSS JOIN record_spaces s ON s.path >= b.column1 AND s.path < b.column2
            """
        var last = query.cursor.position?.version ?? (query.isDescending ? .max : 0)
        var patience =
            try database.row(
                "SELECT count(*) FROM (SELECT 1 FROM \(spaces) LIMIT ?1)", [.count(Self.countedSpacesMax)] + bounds
            ) { Int($0.int64(0)) } ?? 0
        var wantsMore = true
        func offer(_ row: Statement) throws(StoreError) {
            last = row.int64(0)
            patience -= 1
            guard let record = try database.record(version: last, at: now),
                ranges.contains(where: { $0.contains(record) })
            else { return }
            patience += Self.rowsPerSelectedMax
            wantsMore = try visit(record)
        }
        if patience >= Self.rowsPerSelectedMax {
            let all = "SELECT version FROM records WHERE version \(beyond) ?1 ORDER BY version \(direction)"
            let isFinished = try database.scan(all, [.integer(last)]) { row throws(StoreError) in
                try offer(row)
                return wantsMore && patience > 0
            }
            guard !isFinished, wantsMore else { return }
        }
        func next(in space: String, after version: String) -> String {
            """
            (SELECT r.version FROM records r WHERE r.space = \(space) AND r.version \(beyond) \(version)
            ORDER BY r.version \(direction) LIMIT 1)
            """
        }
        let value = """
            (SELECT v.value FROM records r CROSS JOIN record_values v ON v.version = r.version
            WHERE r.version = merged.version AND r.is_json)
            """
        // The ORDER BY makes the queue of the recursive query a priority queue, with one entry for each space.
        let merged = """
            WITH RECURSIVE merged (version, space) AS (
                SELECT \(next(in: "s.id", after: "?1")), s.id FROM \(spaces)
                UNION ALL SELECT \(next(in: "merged.space", after: "merged.version")), space FROM merged
                WHERE version NOT NULL ORDER BY 1 \(direction))
            SELECT version, \(query.filter == nil ? "NULL" : value) FROM merged WHERE version NOT NULL
            """
        try database.scan(merged, [.integer(last)] + bounds) { row throws(StoreError) in
            // Most records fail a filter, and then need no further statement.
            if query.filter?.matches(row.bytes(1)) != false { try offer(row) }
            return wantsMore
        }
    }
}
