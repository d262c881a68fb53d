// Lists the spaces of records. It reads one row for each space, not the records in it.

/// A space, or the spaces that were cut to the same labels, with the number of their records.
public struct SpaceCount: Hashable, Sendable, Codable {
    public var space: RecordSpace
    /// nil if counts were not requested.
    public var count: Int?
}

extension StoreReader {
    /// Returns the matching spaces that have live records and that this reader may see, in order.
    public func recordSpaces(_ query: SpaceQuery, at now: Int64) throws(StoreError) -> RecordPage<SpaceCount> {
        var page = RecordPage<SpaceCount>()
        var room = ResponseRoom()
        var skip = query.cursor.skip
        var previous = RecordSpace?.none
        try visitSpaces(query, at: now) { space, count in
            defer { previous = space }
            if space == previous {
                if let last = page.items.indices.last { page.items[last].count? += count }
            } else if skip > 0 {
                skip -= 1
            } else if page.items.count < query.limit, room.take(space) {
                page.items.append(SpaceCount(space: space, count: query.includesCounts ? count : nil))
            } else {
                page.cursor = RecordCursor(.init(space: space))
            }
            return page.cursor == nil
        }
        return page
    }

    /// Whether this space or one below it has records, or changes that are still kept.
    public func hasUsed(_ space: RecordSpace) throws(StoreError) -> Bool {
        try database.row(
            """
            SELECT 1 FROM record_spaces WHERE path >= ?1 AND path < ?2 UNION ALL
            SELECT 1 FROM changes WHERE namespace >= ?3 AND namespace < ?3 || '0' AND \(Change.isOfRecordSQL)
            """, [.blob(space.path), .blob(space.path + [0xFF]), .text(space.namespace)]
        ) { _ in true } ?? false
    }

    /// Visits each matching space, cut to the query's depth, with its number of live records.
    private func visitSpaces(
        _ query: SpaceQuery, at now: Int64, _ visit: (RecordSpace, Int) -> Bool
    ) throws(StoreError) {
        // The leader removes expired records within seconds, so there are few.
        let expired = try database.rows(
            "SELECT space, count(*) FROM records WHERE expires_at <= ?1 GROUP BY +space", [.integer(now)]
        ) { ($0.int64(0), Int($0.int64(1))) }
        let expiredCounts = Dictionary(expired, uniquingKeysWith: +)
        var lower = query.cursor.position?.space.path ?? []
        for range in try visibleRanges(of: RecordSelection(query.fixedPrefix, isPrefix: true)) {
            lower = greater(lower, range.lower)
            while let row = try firstSpace(from: lower, before: range.upper) {
                lower = row.space.path + [0]
                let labels = row.space.labels
                guard Self.labels(labels, startWith: query.prefix),
                    Self.labels(labels.reversed(), startWith: query.suffix.reversed())
                else { continue }
                let count =
                    row.isSwept
                    ? try database.countRecords(in: RecordRange(row.space, isPrefix: false), at: now).live
                    : row.count - expiredCounts[row.id, default: 0]
                guard count > 0 else { continue }
                let cut = RecordSpace(labels.prefix(query.depth))
                guard visit(cut, count) else { return }
                if !query.includesCounts, labels.count >= query.depth { lower = cut.path + [0xFF] }
            }
        }
    }

    private func firstSpace(
        from lower: [UInt8], before upper: [UInt8]
    ) throws(StoreError) -> (id: Int64, space: RecordSpace, count: Int, isSwept: Bool)? {
        try database.row(
            """
            SELECT id, path, count, EXISTS (SELECT 1 FROM record_sweeps WHERE path >= lower AND path < upper)
            FROM record_spaces WHERE path >= ?1 AND path < ?2 ORDER BY path LIMIT 1
            """, [.blob(lower), .blob(upper)]
        ) { ($0.int64(0), RecordSpace(path: $0.blob(1)), Int($0.int64(2)), $0.int64(3) != 0) }
    }

    private static func labels(_ labels: [String], startWith pattern: [String?]) -> Bool {
        labels.starts(with: pattern) { label, wanted in wanted.map { label.hasSameBytes(as: $0) } ?? true }
    }
}
