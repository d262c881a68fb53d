import Client
import ClusterTools
import JSON
import LegacySync
import Posix

/// All rows of a store that changed after a time, page by page, through `GET /api/v1/sync/since`.
///
/// v0.6.3 may end a page among rows with the same time stamp and never show the rest. The last time of a full page is
/// therefore requested again, with a larger page if all its rows share that time. Paging must always advance, and must
/// report any rows it has to skip.
struct RowPages {
    typealias Ask = (_ target: String) async throws(ToolError) -> JSONValue
    static let rowsMax = SyncProtocol.pageRowsMax

    private let rowsWanted: Int
    private let peer: String
    private let ask: Ask
    private var since: String?
    private var limit: Int
    private var isOver = false
    /// What could not be had, in words.
    private(set) var warning: String?

    /// - Parameters:
    ///   - since: nil: from the beginning.
    ///   - peer: how the asking side is called in the other's table of clocks.
    init(since: String?, rowsWanted: Int, peer: String, ask: @escaping Ask) {
        self.since = since
        self.rowsWanted = min(max(1, rowsWanted), Self.rowsMax)
        self.peer = peer
        self.ask = ask
        limit = self.rowsWanted
    }

    /// - Returns: the rows that can be read, some of them again; nil at the end.
    mutating func next() async throws(ToolError) -> [SharedRow]? {
        guard !isOver else { return nil }
        var query = QueryString()
        query.add("limit", limit)
        query.add("peer", peer)
        query.add("since", since)
        let answer = try await ask("/api/v1/sync/since" + query.text)
        guard let elements = answer["memories"]?.arrayValue else {
            throw ToolError("answered a page without `memories`")
        }
        let times = elements.compactMap { $0["updated_at"]?.stringValue }
        var rows = elements.compactMap(SharedRow.init)
        guard let last = times.last else {
            isOver = true
            return rows
        }
        if elements.count < limit {
            // Not the end yet: a node of this cluster also ends a page that grows too large, but never among equal times.
            if isLater(last) { since = last } else { isOver = true }
        } else if let earlier = times.last(where: { $0 != last }), isLater(earlier) {
            since = earlier
            limit = rowsWanted
        } else if limit < Self.rowsMax {
            limit = Self.rowsMax
        } else {
            guard isLater(last) else { throw ToolError("answers the same page again and again") }
            // One that gives more than was asked for ends its pages between times.
            if elements.count == limit { rows += try await rest(of: last) }
            since = last
            limit = rowsWanted
        }
        return rows
    }

    /// Compares times as text, because v0.6.3 does.
    private func isLater(_ time: String) -> Bool { since.map { $0.utf8.lexicographicallyPrecedes(time.utf8) } ?? true }

    /// More rows have this time than a page holds: only an export shows them all.
    private mutating func rest(of time: String) async throws(ToolError) -> [SharedRow] {
        do throws(ToolError) {
            let all = try await ask("/api/v1/export")["memories"]?.arrayValue ?? []
            return all.filter { $0["updated_at"]?.stringValue == time }.compactMap(SharedRow.init)
        } catch {
            warning = "more than \(Self.rowsMax) rows changed at \(time), and it gives no export: \(error)"
            return []
        }
    }
}
