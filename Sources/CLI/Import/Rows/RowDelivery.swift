import Client
import ClusterTools
import JSON
import LegacySync
import Posix

/// Brings rows to a store that answers like `POST /api/v1/sync/push`, and finds out which ones it will not take.
///
/// When a push is refused, the offending row is searched for, so that it does not hold back the others. A failure of
/// the store itself must not be blamed on a row.
struct RowDelivery {
    typealias Post = (_ body: [UInt8]) async throws(ToolError) -> HTTPResponse
    struct Refusal: Sendable {
        var row: SharedRow
        var reason: String
    }
    /// v0.6.3 takes a thousand rows.
    static let rowsMax = 1_000

    let sender: String
    let rowsWanted: Int
    let post: Post

    /// - Returns: the rows that were not taken.
    func deliver(_ rows: [SharedRow]) async throws(ToolError) -> [Refusal] {
        var refused: [Refusal] = []
        let items = rows.map { (row: $0, json: JSONValue.object($0.fields).encoded()) }
        for batch in SyncProtocol.batches(of: items, countMax: min(rowsWanted, Self.rowsMax), size: \.json.count) {
            try await SyncProtocol.bisect(batch) { part async throws(ToolError) in
                guard let reason = try await told(part.map(\.json)) else { return true }
                if part.count == 1 { refused.append(Refusal(row: part[0].row, reason: reason)) }
                return false
            }
        }
        return refused
    }

    /// - Returns: why something of it was not taken; nil when all of it was.
    private func told(_ rows: [[UInt8]]) async throws(ToolError) -> String? {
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
        let answer = try await post(writer.bytes)
        let text = answer.excerpt
        switch answer.status {
        case 200..<300: return Self.skippedSome(answer) ? "it skipped the row" : nil
        case 400 where answer.rejectsSender:
            throw ToolError("answered 400: \(text)")
        case 400, 413, 422: return "it answered \(answer.status): \(text)"
        default: throw ToolError("answered \(answer.status)\(text.isEmpty ? "" : ": \(text)")")
        }
    }

    /// An answer that does not say so skipped nothing.
    private static func skippedSome(_ answer: HTTPResponse) -> Bool {
        do throws(JSONError) {
            return try JSONValue.parse(answer.bodyBytes)["skipped"]?.integerValue ?? 0 > 0
        } catch {
            return false
        }
    }
}
