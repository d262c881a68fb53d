import Client
import ClusterTools
import JSON
import LegacySync
import Posix

/// Sends rows to a route that responds like `POST /api/v1/sync/push`, and identifies the rows that it rejects.
///
/// A rejected batch is bisected to find the offending row, so that the row does not block the others. A failure of the
/// store itself must not be attributed to a row.
struct RowDelivery {
    typealias Post = (_ body: [UInt8]) async throws(ToolError) -> HTTPResponse
    struct Refusal: Sendable {
        var row: SyncRow
        var reason: String
    }
    /// The most rows that v0.6.3 accepts in one push.
    static let rowsMax = 1_000

    let sender: String
    let batchSize: Int
    let post: Post

    /// - Returns: The rows that were rejected.
    func deliver(_ rows: [SyncRow]) async throws(ToolError) -> [Refusal] {
        var refused: [Refusal] = []
        let items = rows.map { (row: $0, json: JSONValue.object($0.fields).encoded()) }
        for batch in SyncProtocol.batches(of: items, countMax: min(batchSize, Self.rowsMax), size: \.json.count) {
            try await SyncProtocol.bisect(batch) { part async throws(ToolError) in
                guard let reason = try await push(part.map(\.json)) else { return true }
                if part.count == 1 { refused.append(Refusal(row: part[0].row, reason: reason)) }
                return false
            }
        }
        return refused
    }

    /// Sends one request.
    /// - Returns: The reason why at least one row was rejected, or nil if all were accepted.
    private func push(_ rows: [[UInt8]]) async throws(ToolError) -> String? {
        var writer = JSONWriter(capacity: 256 + rows.reduce(0) { $0 + $1.count + 1 })
        writer.beginObject()
        writer.key("dry_run")
        writer.bool(false)
        writer.key("memories")
        writer.beginArray()
        for row in rows { writer.raw(row) }
        writer.endArray()
        writer.key("sender_agent_id")
        writer.string(sender)
        writer.endObject()
        let response = try await post(writer.bytes)
        let text = response.excerpt
        switch response.status {
        case 200..<300: return Self.skippedSome(response) ? "it skipped the row" : nil
        case 400 where response.rejectsSender:
            throw ToolError("returned status 400: \(text)")
        case 400, 413, 422: return "it returned status \(response.status): \(text)"
        default: throw ToolError("returned status \(response.status)\(text.isEmpty ? "" : ": \(text)")")
        }
    }

    /// Whether the response reports skipped rows. A response without that count is treated as none skipped.
    private static func skippedSome(_ response: HTTPResponse) -> Bool {
        do throws(JSONError) {
            return try JSONValue.parse(response.bodyBytes)["skipped"]?.integerValue ?? 0 > 0
        } catch {
            return false
        }
    }
}
