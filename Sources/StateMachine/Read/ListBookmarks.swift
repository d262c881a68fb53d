import Synchronization

/// Where recent pages of lists ended, so that the page at the next `offset` need not pass all rows before it again.
///
/// Without them, reading a list page by page costs the square of its length. A bookmark holds only for the state in
/// which it was made, so it never changes an answer.
final class ListBookmarks: Sendable {
    struct Place: Hashable {
        /// What decides which rows are in the list, as bytes, because SQL tells apart what Unicode calls the same.
        var conditions: [[UInt8]]
        var appliedIndex: UInt64
        /// Rows before it.
        var offset: Int
    }
    struct Bookmark {
        /// The row before the place.
        var last: ListPosition
        /// The reader's time, which decided what had expired.
        var now: String
    }
    /// Before this offset, passing the rows costs no more than a page.
    static let offsetMin = 100
    /// Each reader of a list needs one. The oldest gives way.
    private static let countMax = 32

    private let kept = Mutex<[(place: Place, bookmark: Bookmark)]>([])

    subscript(place: Place) -> Bookmark? { kept.withLock { $0.last { $0.place == place }?.bookmark } }

    func add(_ bookmark: Bookmark, at place: Place) {
        kept.withLock { kept in
            if kept.count == Self.countMax { kept.removeFirst() }
            kept.append((place, bookmark))
        }
    }
}

extension StoreReader {
    /// The rows of a list, from a bookmark on if there is one.
    /// - Parameter rows: finds them by the query's cursor or offset.
    func bookmarked(
        _ query: ListQuery, now: String, rows: (ListQuery) throws(StoreError) -> [Int64]
    ) throws(StoreError) -> [Int64] {
        guard query.after == nil, query.offset >= ListBookmarks.offsetMin else { return try rows(query) }
        var place = ListBookmarks.Place(
            conditions: conditions(of: query, now: "").bytes, appliedIndex: appliedIndex, offset: query.offset)
        var query = query
        if let bookmark = index.listBookmarks[place], try !expiresAny(between: bookmark.now, and: now) {
            query.after = bookmark.last
            query.offset = 0
        }
        let found = try rows(query)
        guard let last = try found.last.flatMap(position(of:)) else { return found }
        place.offset += found.count
        index.listBookmarks.add(ListBookmarks.Bookmark(last: last, now: now), at: place)
        return found
    }

    private func expiresAny(between one: String, and other: String) throws(StoreError) -> Bool {
        let statement = try database.statement(
            "SELECT row FROM memories WHERE expires_at > min(?1, ?2) AND expires_at <= max(?1, ?2) LIMIT 1")
        return try !rows(statement, [.text(one), .text(other)]).isEmpty
    }

    private func position(of row: Int64) throws(StoreError) -> ListPosition? {
        let statement = try database.statement("SELECT priority, updated_at, id FROM memories WHERE row = ?1")
        defer { statement.reset() }
        try statement.bind(1, row)
        guard try statement.step() else { return nil }
        return ListPosition(priority: Int(statement.int64(0)), updatedAt: statement.text(1), id: statement.text(2))
    }
}
