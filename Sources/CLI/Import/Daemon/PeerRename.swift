import Client
import ClusterTools
import JSON
import Posix

/// Propagates a change of title or namespace to an ai-memory v0.6.3 node, which ignores a renamed row as long as it has
/// the row under its old name.
///
/// The old row is deleted and the new one is sent, followed by the links that the deletion removed. The peer's row is
/// deleted only if it is older than the cluster's and has a different name.
struct PeerRename {
    let connection: SyncPeerConnection
    let delivery: RowDelivery

    /// Replaces the peer's row.
    /// - Returns: False if the peer did not skip the row because of a rename, or rejects the new row.
    func perform(_ row: SyncRow) async throws(ToolError) -> Bool {
        let response = try await connection.send("GET", "/api/v1/memories/" + QueryString.percentEncoded(row.id))
        guard response.status == 200 else { return false }
        let document = try PeerSync.document(response, "/api/v1/memories")
        guard let existing = SyncRow(document["memory"] ?? document), existing.id == row.id,
            existing.key != row.key, let then = existing.changedAt, let now = row.changedAt, then < now
        else { return false }
        try await push("deletions", [.string(row.id)])
        guard try await delivery.deliver([row]).isEmpty else {
            // Restore the old row, so that the peer does not lose the memory.
            _ = try await delivery.deliver([existing])
            try await push("links", document["links"]?.arrayValue ?? [])
            return false
        }
        try await push("links", document["links"]?.arrayValue ?? [])
        return true
    }

    private func push(_ list: String, _ items: [JSONValue]) async throws(ToolError) {
        guard !items.isEmpty else { return }
        let body = JSONValue.object(
            JSONObject([
                ("sender_agent_id", .string(delivery.sender)), ("memories", .array([])), (list, .array(items)),
            ]))
        let response = try await connection.send("POST", "/api/v1/sync/push", body: body.encoded())
        guard response.status == 200 else {
            throw ToolError(
                "returned status \(response.status) for a push of \(list): \(response.bodyText.prefix(300))")
        }
    }
}
