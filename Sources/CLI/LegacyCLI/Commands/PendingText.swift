import ClusterTools
import JSON
import StoreAccess

/// Describes a row of `GET /api/v1/pending` to the person who decides it. The caller escapes each line.
enum PendingText {
    private static let subjectCharactersMax = 200
    private static let fields = [
        "title", "namespace", "tier", "tags", "priority", "confidence", "expires_at", "metadata",
    ]

    /// Returns a one-line summary in the format of ai-memory v0.6.3.
    static func summary(of row: JSONValue) -> String {
        "[\(MemoryText.shortID(row.string("id")))] \(row.string("status")) ns=\(row.string("namespace")) "
            + "action=\(row.string("action_type")) by=\(row.string("requested_by")) (\(row.string("requested_at")))"
    }

    /// The title of the memory and the text that would replace its own, with a warning if a store or a copy would
    /// overwrite another one.
    static func subject(of row: JSONValue) -> String {
        let replaced = row["replaces"] ?? .null
        let payload = row["payload"] ?? [:]
        let stored = replaced["title"]?.stringValue ?? payload.string("title")
        let requested = ["store", "update"].contains(row.string("action_type")) ? payload["content"]?.stringValue : nil
        var title = stored
        if let requested, !replaced.isNull {
            let isDerived = replaced["metadata"]?["derived_title"] != nil || replaced["content"] == .string(stored)
            title = (isDerived ? "" : stored + ": ") + requested.prefix(subjectCharactersMax)
        }
        guard !replaced.isNull, replaced["id"] != row["payload"]?["id"] || row["action_type"] == "store" else {
            return title
        }
        return "\(title) (replaces \(MemoryText.shortID(replaced.string("id"))))"
    }

    /// The summary, the votes, the memory as it is now, and what the request would write.
    static func details(of row: JSONValue) -> [String] {
        var lines = [summary(of: row)]
        let voters = row.rows("approvals").map { $0.string("agent_id") }
        if !voters.isEmpty { lines.append("approved so far by: " + voters.joined(separator: ", ")) }
        if let decider = row["decided_by"]?.stringValue { lines.append("decided by: " + decider) }
        if let replaced = row["replaces"], !replaced.isNull {
            lines += ["", "now (memory \(replaced.string("id"))):"] + described(replaced)
        }
        let payload = row["payload"] ?? [:]
        switch row.string("action_type") {
        case "store" where payload["supersedes"] != nil:
            return lines + ["", "requested correction:"] + described(payload)
        case "delete":
            let verb = payload["archive_reason"] == nil ? "delete" : "archive"
            return lines + ["", "requested: \(verb) memory \(payload.string("id"))"]
        case "promote":
            let effect = payload["to_namespace"]?.stringValue.map { "a copy in \($0)" } ?? "the long tier"
            return lines + ["", "requested: promote memory \(payload.string("id")) to \(effect)"]
        case "update": return lines + ["", "requested changes:"] + described(payload)
        default: return lines + ["", "requested:"] + described(payload)
        }
    }

    /// Every line of the content is marked, so that it cannot pass for a field or a heading.
    private static func described(_ memory: JSONValue) -> [String] {
        let named = fields.compactMap { name in memory[name].map { "  \(name): \($0.stringValue ?? $0.text)" } }
        let content = memory["content"]?.stringValue?.split(omittingEmptySubsequences: false) { $0.isNewline }
        return named + (content ?? []).map { "  | \($0)" }
    }
}
