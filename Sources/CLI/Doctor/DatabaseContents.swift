import ClusterTools
import JSON

/// What takes the space in a node's database, and the commands that free it.
struct DatabaseContents {
    private static let forget =
        "remove memories with mneme forget --namespace NAME, then mneme archive purge --namespace NAME"
    private static let remedies = [
        "history": "limit the history with mneme retention --history-bytes, or turn it off with --history 0s",
        "memories": forget, "text_index": forget,
        "archive": "empty the archive with mneme archive purge",
        "records": "remove records with mneme records erase NAME --no-wait",
        "audit_log": "shorten both the audit log and the history with mneme retention --audit 1h --history 1h",
        "outcomes": "wait for the outcomes of idempotent writes to expire, which takes 24 hours",
    ]

    /// The kinds that take at least a twentieth as much as the largest, which comes first.
    private let parts: [(kind: String, bytes: Int)]

    init?(_ document: JSONValue?) {
        let all = (document?.objectValue?.members ?? []).map { (kind: $0.key, bytes: $0.value.integerValue ?? 0) }
        guard let largest = all.map(\.bytes).max(), largest >= 1 << 20 else { return nil }
        parts = all.filter { $0.bytes >= largest / 20 }.sorted { $0.bytes > $1.bytes }
    }

    var summary: String {
        parts.map { "\($0.kind.replacing("_", with: " ")) \(ProgressEstimate.text(bytes: $0.bytes))" }
            .joined(separator: ", ")
    }

    var remedy: String? { parts.compactMap { Self.remedies[$0.kind] }.first }
}
