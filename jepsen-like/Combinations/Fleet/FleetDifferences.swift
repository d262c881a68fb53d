import Foundation
import JSON

/// Every way in which a fleet may differ from one store, with the page of the manual that says so.
enum FleetDifferences {
    private static let nodeReads: Set = [
        "getCapabilities", "tool memory_capabilities", "getHealth", "getLiveness", "getReadiness", "getMetrics",
        "getMetricsV1", "getNodeMetrics", "getStatus", "getDigests", "getRowDigests", "getBackup", "getFleet",
        "getMove", "listShards", "findOwners", "listAudit", "getFeed", "getFeedQuery", "watch", "listErasures",
        "getErasure",
    ]

    /// These answers describe one shard, or positions in its log (fleet-routing.md).
    static func describesNode(_ request: Request) -> Bool {
        Tally.use(nodeReads.contains(request.name))
    }

    /// A client repeats these for each shard (fleet-routing.md).
    static func isForEachShard(_ request: Request) -> Bool {
        ["export", "exportAll", "planUndo", "retention"].contains(request.name)
            || (["forget", "purge"].contains(request.name) && request.arguments["namespace"] == nil)
    }

    /// The trimming of history and the removal of expired records wait for the end of a move (internals/fleet.md).
    static func passesOverMovingRows(_ request: Request) -> Bool { ["retention", "collect"].contains(request.name) }

    /// An undo skips a memory that it could only bring back on another shard (fleet-routing.md).
    static func skipsForeignNamespace(_ plan: Answer) -> Bool {
        Tally.use(
            plan.document.list("steps").contains {
                $0["reason"] == "its earlier namespace is moving, or on another shard"
            })
    }

    /// The refusals of fleet-routing.md, each only for the requests that can get it.
    static func isRefusal(_ answer: Answer, of request: Request) -> Bool {
        guard
            let error =
                (answer.document["error"] ?? (answer.document.list("errors") + answer.document.list("notes")).first)?
                .stringValue
        else {
            return false
        }
        let spansShards = error.contains("involves the shards") || error.contains("concerns the shards")
        switch request.name {
        case "link", "consolidate", "move", "copy", "records", "revert": return spansShards
        case "policy": return spansShards || error.contains("spans the shards")
        case "import":
            return spansShards || error.contains("or its history; change it") || error.contains("it is on the shard")
                || error.contains("it was deleted on the shard")
        case "listContradictions": return answer.document["shards"] != nil
        case "listChanged": return error.contains("a fleet does not sync")
        default: return false
        }
    }

    /// An id is sought only on the shards within the key's grants, although the key may once have read the memory
    /// (fleet-routing.md).
    static func isBeyondGrants(_ answer: Answer, of request: Request, _ expected: Answer) -> Bool {
        guard answer.status == 404, request.header("x-api-key") != Agent.root.secret else { return false }
        if request.name == "revert" { return [403, 404].contains(expected.status) }
        return request.name == "getHistory" && expected.document["state"] != "live"
            && expected.document["removed"] == .null
    }

    /// Scores depend on the words of the shards in reach (ranking.md).
    static func isRanked(_ request: Request) -> Bool {
        request.name.contains("recall") || request.name.contains("search")
    }

    /// The related memories in a tool's text are ranked too, so only their number must be equal.
    static func differsInRelatedMemories(_ answer: Answer, from expected: Answer) -> Bool {
        let lines = [answer, expected].map { ($0.document.stringValue ?? "").split(separator: "\n") }
        guard lines[0] != lines[1], lines[0].count == lines[1].count,
            let heading = lines[0].firstIndex(where: { $0.hasPrefix("Related memories.") })
        else { return false }
        return Tally.use(lines[0][...heading] == lines[1][...heading])
    }

    /// Whether the two stores may have different contents from now on.
    static func changesContents(_ answer: Answer, of request: Request, from expected: Answer) -> Bool {
        switch request.name {
        // A revert cannot bring back a link of another shard (history.md).
        case "revert", "undo": return answer.document.string("warning").contains("link")
        // Other scores can fill a page with other memories, which are then touched.
        default:
            return isRanked(request) && answer.hits >= 5 && answer.hits == expected.hits
                && answer.markers != expected.markers
        }
    }

    /// Removes what each shard counts for itself: versions, log indexes in ids, the keys of appended records,
    /// and the memories below a namespace.
    static func comparable(_ text: String) -> String {
        text.replacingOccurrences(
            of: #"version \d+|(?<=0{8})(-\d+)+|^\d+$|\|hint:.* below [^|\n]*"#, with: "", options: .regularExpression)
    }

    /// Returns the part of a field that must be equal.
    static func comparable(_ value: JSONValue?, under key: String, for request: Request) -> JSONValue? {
        switch (request.name, key) {
        // Each shard has its own files, log and limits (fleet-routing.md).
        case (_, "db_size_bytes"), (_, "erasure"), (_, "pending_shards"), ("getRetention", "warning"),
            ("planUndo", "complete_since"), ("planUndo", "warning"):
            return nil
        // The audit log and the list of erasures do not move (fleet-routing.md).
        case ("erase", "at"), ("planUndo", "other_changes"), ("planUndo", "skipped_changes"): return nil
        // A purged memory is known only to the audit log.
        case ("planUndo", "steps"):
            let steps = value?.arrayValue?.filter { $0["reason"] != "its earlier text is no longer kept" }
            return steps.map { JSONValue.array($0).withSortedLists }
        // A move changes the order of rows, and so which of several protected memories is named.
        case ("forget", "error") where value?.stringValue?.hasPrefix("denied by governance") == true:
            return "denied by governance"
        // Hints cover the shards that were asked (fleet-routing.md).
        case (_, "similar_spaces"): return nil
        case (_, "hint") where value?.stringValue?.contains(" below ") == true: return nil
        // Texts are ranked by the words of the shards in reach, and requests by time (fleet-routing.md).
        case (_, "score"), (_, "explain"): return nil
        case (_, "potential_contradictions"), (_, "related"): return value?.arrayValue.map { .count($0.count) }
        case (_, "pending"), (_, "archived"), (_, "records"), ("forget", _), ("purge", _): return value?.withSortedLists
        default: break
        }
        return isForEachShard(request) || isRanked(request) ? value?.withSortedLists : value
    }
}
