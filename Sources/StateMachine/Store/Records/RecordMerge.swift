// Merges the pages of records and of spaces that several shards return for one read.

extension RecordQuery {
    /// The read that each of several shards answers. Any of them may have all the results up to the page's end.
    public var ofEachShard: RecordQuery {
        var query = self
        query.limit = cursor.reach(limit)
        query.cursor.skip = 0
        query.renews = false
        return query
    }

    fileprivate func precedes(_ left: StoredRecord, _ right: StoredRecord) -> Bool {
        if isRanked, left.score != right.score { return left.score ?? 0 > right.score ?? 0 }
        let (left, right) = isDescending ? (right, left) : (left, right)
        return left.space == right.space ? left.key.precedesInBytes(right.key) : left.space.precedes(right.space)
    }
}

extension RecordCursor {
    fileprivate func reach(_ limit: Int) -> Int { min(limit, RecordLimits.countMax) + min(skip, RecordLimits.countMax) }
}

extension RecordSpace {
    fileprivate func precedes(_ other: RecordSpace) -> Bool { path.lexicographicallyPrecedes(other.path) }
}

/// Builds the pages of one response, within its bounds.
public struct RecordMerge {
    private var room: ResponseRoom

    public init(bytesMax: Int = RecordLimits.responseBytesMax) { room = ResponseRoom(bytesMax: bytesMax) }

    /// Returns as much as fits of one shard's answer to `query`.
    public mutating func page(of query: RecordQuery, whole: RecordPage<StoredRecord>) -> RecordPage<StoredRecord> {
        var page = whole
        page.items = whole.items.prefix { room.take($0.space, $0) }
        if page.items.count < whole.items.count { page.cursor = query.continuation(after: page.items) }
        return page
    }

    /// Merges the answers of several shards to `query.ofEachShard`.
    public mutating func page(of query: RecordQuery, parts: [RecordPage<StoredRecord>]) -> RecordPage<StoredRecord> {
        let merged = SortedPart(
            merging: parts.map { SortedPart(rows: $0.items, hasMore: $0.cursor != nil) }, by: query.precedes)
        let rest = merged.rows.dropFirst(query.cursor.skip)
        var whole = RecordPage(items: Array(rest.prefix(query.limit)), mismatch: parts.compactMap(\.mismatch).first)
        if merged.hasMore || rest.count > query.limit { whole.cursor = query.continuation(after: whole.items) }
        if merged.hasMore, rest.isEmpty, !query.isRanked {
            whole.cursor = query.continuation(after: merged.rows)
            whole.cursor?.skip = query.cursor.skip - merged.rows.count
        }
        if query.search != nil {
            let reports = parts.compactMap(\.ranking)
            whole.ranking = RankingReport(
                isHybrid: reports.contains(where: \.isHybrid), pendingCount: reports.map(\.pendingCount).reduce(0, +))
        }
        return page(of: query, whole: whole)
    }
}

extension SpaceQuery {
    /// The labels that every matching space starts with.
    var fixedPrefix: RecordSpace { RecordSpace(prefix.prefix { $0 != nil }.compactMap { $0 }) }

    /// The search that each of several shards answers.
    public var ofEachShard: SpaceQuery {
        var query = self
        query.limit = cursor.reach(limit)
        query.cursor.skip = 0
        return query
    }

    /// Merges the answers to `ofEachShard`. A space that was cut to the query's depth may be in several of them.
    public func page(merging parts: [RecordPage<SpaceCount>]) -> RecordPage<SpaceCount> {
        let end = parts.compactMap { $0.cursor?.position?.space }.min { $0.precedes($1) }
        let known = parts.flatMap(\.items).filter { item in end.map { item.space.precedes($0) } ?? true }
        var spaces: [SpaceCount] = []
        for item in known.sorted(by: { $0.space.precedes($1.space) }) {
            if spaces.last?.space == item.space {
                spaces[spaces.count - 1].count? += item.count ?? 0
            } else {
                spaces.append(item)
            }
        }
        var room = ResponseRoom()
        let rest = spaces.dropFirst(cursor.skip)
        var page = RecordPage(items: Array(rest.prefix(limit).prefix { room.take($0.space) }))
        page.cursor = (rest.dropFirst(page.items.count).first?.space ?? end).map { RecordCursor(.init(space: $0)) }
        page.cursor?.skip = max(0, cursor.skip - spaces.count)
        return page
    }
}
