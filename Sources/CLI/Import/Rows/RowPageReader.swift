import Client
import ClusterTools
import JSON
import LegacySync
import Posix

/// Reads all rows of a store that changed after a given time, page by page, from `GET /api/v1/sync/since`.
///
/// v0.6.3 can end a page in the middle of rows with the same timestamp, and a request for later rows would skip the
/// rest. The last timestamp of a full page is therefore requested again, with a larger page if all its rows share that
/// timestamp. Paging must always advance, and must report any rows that it has to skip.
struct RowPageReader {
    typealias Fetch = (_ target: String) async throws(ToolError) -> JSONValue
    static let rowsMax = SyncProtocol.pageRowsMax

    private let pageSize: Int
    private let peer: String
    private let fetch: Fetch
    private var since: String?
    private var limit: Int
    private var isFinished = false
    /// A message that is set if some rows could not be read.
    private(set) var warning: String?

    /// - Parameters:
    ///   - since: The timestamp to read after, or nil to read from the beginning.
    ///   - peer: The name under which the store records this reader's sync progress.
    init(since: String?, pageSize: Int, peer: String, fetch: @escaping Fetch) {
        self.since = since
        self.pageSize = min(max(1, pageSize), Self.rowsMax)
        self.peer = peer
        self.fetch = fetch
        limit = self.pageSize
    }

    /// Returns the parsable rows of the next page, or nil at the end. Consecutive pages may overlap.
    mutating func next() async throws(ToolError) -> [SyncRow]? {
        guard !isFinished else { return nil }
        var query = QueryString()
        query.add("limit", limit)
        query.add("peer", peer)
        query.add("since", since)
        let page = try await fetch("/api/v1/sync/since" + query.text)
        guard let elements = page["memories"]?.arrayValue else {
            throw ToolError("returned a page without `memories`")
        }
        let times = elements.compactMap { $0["updated_at"]?.stringValue }
        var rows = elements.compactMap(SyncRow.init)
        guard let last = times.last else {
            isFinished = true
            return rows
        }
        if elements.count < limit {
            // A short page may not be the last: Mneme also ends a page at a size limit, though never between equal
            // timestamps.
            if isLater(last) { since = last } else { isFinished = true }
        } else if let earlier = times.last(where: { $0 != last }), isLater(earlier) {
            since = earlier
            limit = pageSize
        } else if limit < Self.rowsMax {
            limit = Self.rowsMax
        } else {
            guard isLater(last) else { throw ToolError("keeps returning the same page") }
            // A store that returns more rows than requested never splits a timestamp, so no rows are missing.
            if elements.count == limit { rows += try await allRows(at: last) }
            since = last
            limit = pageSize
        }
        return rows
    }

    /// Compares times as text, because v0.6.3 does.
    private func isLater(_ time: String) -> Bool { since.map { $0.utf8.lexicographicallyPrecedes(time.utf8) } ?? true }

    /// Fetches all rows with this timestamp from an export, because there are more of them than fit in one page.
    private mutating func allRows(at time: String) async throws(ToolError) -> [SyncRow] {
        do throws(ToolError) {
            let all = try await fetch("/api/v1/export?records=false")["memories"]?.arrayValue ?? []
            return all.filter { $0["updated_at"]?.stringValue == time }.compactMap(SyncRow.init)
        } catch {
            warning =
                """
                more than \(Self.rowsMax) rows changed at \(time), and the export needed to read them all failed: \
                \(error)
                """
            return []
        }
    }
}
