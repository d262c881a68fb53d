import Client
import ClusterTools
import JSON
import Posix

/// Carries a change of title or namespace to a node of v0.6.3, which ignores such a row while it has the old one.
///
/// The old row is deleted and the new one sent, followed by the links that the deletion removed. The peer's row is
/// never deleted if it is newer than ours or already has the same name.
struct PeerRename {
    let connection: PeerLine
    let delivery: RowDelivery

    /// - Returns: false when this is not why the peer skipped the row.
    func carryOut(_ row: SharedRow) async throws(ToolError) -> Bool {
        let answer = try await connection.send("GET", "/api/v1/memories/" + QueryString.percentEncoded(row.id))
        guard answer.status == 200 else { return false }
        let document = try PeerSync.document(answer, "/api/v1/memories")
        guard let standing = SharedRow(document["memory"] ?? document), standing.id == row.id,
            standing.place != row.place, let then = standing.changedAt, let now = row.changedAt, then < now
        else { return false }
        try await tell("deletions", [.string(row.id)])
        guard try await delivery.deliver([row]).isEmpty else {
            // Its old name is better than none.
            _ = try await delivery.deliver([standing])
            try await tell("links", document["links"]?.arrayValue ?? [])
            return false
        }
        try await tell("links", document["links"]?.arrayValue ?? [])
        return true
    }

    private func tell(_ list: String, _ items: [JSONValue]) async throws(ToolError) {
        guard !items.isEmpty else { return }
        let body = JSONValue.object(
            JSONObject([
                ("sender_agent_id", .string(delivery.sender)), ("memories", .array([])), (list, .array(items)),
            ]))
        let answer = try await connection.send("POST", "/api/v1/sync/push", body: body.encoded())
        guard answer.status == 200 else {
            throw ToolError("answered \(answer.status) to \(list): \(answer.bodyText.prefix(300))")
        }
    }
}
