import Synchronization

/// Caches where recent list pages ended, so that a request for the next `offset` does not rescan all earlier rows.
///
/// Without this cache, paging through a list takes quadratic time. A bookmark is valid only for the applied index at
/// which it was created, so it never changes a result.
final class ListBookmarks: Sendable {
    struct Key: Hashable {
        /// The list's filter conditions. They are compared as bytes, because SQL distinguishes canonically equivalent
        /// strings.
        var conditions: [[UInt8]]
        var appliedIndex: UInt64
        /// The number of rows before the bookmark.
        var offset: Int
    }
    struct Bookmark {
        /// The last row before the bookmark's offset.
        var last: ListPosition
        /// The time of the read, which determined the rows that counted as expired.
        var now: String
    }
    /// Smaller offsets are not bookmarked, because skipping that many rows costs no more than reading a page.
    static let offsetMin = 100
    /// Maximum number of bookmarks. Each client that pages through a list needs one. The oldest is evicted first.
    private static let countMax = 32

    private let kept = Mutex<[(key: Key, bookmark: Bookmark)]>([])

    subscript(key: Key) -> Bookmark? { kept.withLock { $0.last { $0.key == key }?.bookmark } }

    func add(_ bookmark: Bookmark, at key: Key) {
        kept.withLock { kept in
            if kept.count == Self.countMax { kept.removeFirst() }
            kept.append((key, bookmark))
        }
    }
}

extension StoreReader {
    /// Returns the row numbers of a list page, starting from a bookmark if there is one.
    /// - Parameter rows: runs the query from its cursor or offset.
    func bookmarked(
        _ query: ListQuery, now: String, rows: (ListQuery) throws(StoreError) -> [Int64]
    ) throws(StoreError) -> [Int64] {
        guard query.after == nil, query.offset >= ListBookmarks.offsetMin else { return try rows(query) }
        var key = ListBookmarks.Key(
            conditions: conditions(of: query, now: "").bytes, appliedIndex: appliedIndex, offset: query.offset)
        var query = query
        if let bookmark = index.listBookmarks[key], try !expiresAny(between: bookmark.now, and: now) {
            query.after = bookmark.last
            query.offset = 0
        }
        let found = try rows(query)
        guard let last = try found.last.flatMap(position(of:)) else { return found }
        key.offset += found.count
        index.listBookmarks.add(ListBookmarks.Bookmark(last: last, now: now), at: key)
        return found
    }

    private func expiresAny(between one: String, and other: String) throws(StoreError) -> Bool {
        let sql = "SELECT row FROM memories WHERE expires_at > min(?1, ?2) AND expires_at <= max(?1, ?2) LIMIT 1"
        return try !rows(sql, [.text(one), .text(other)]).isEmpty
    }

    private func position(of row: Int64) throws(StoreError) -> ListPosition? {
        try database.row("SELECT priority, updated_at, id FROM memories WHERE row = ?1", [.integer(row)]) {
            ListPosition(priority: Int($0.int64(0)), updatedAt: $0.text(1), id: $0.text(2))
        }
    }
}
