import APICodec
/// The changes of the curator, each with a memory in `_curator/rollback` that says how to undo it.
///
/// Entries have the form of v0.6.3, so those in an imported database can be undone too.
import ClusterTools
import Foundation
import JSON
import Posix

struct CuratorLog {
    private static let namespace = "_curator/rollback"
    private static let reversedTag = "_reversed"
    /// An entry is the content of a memory, and needs a little room beside the rows that it holds.
    private static let rowsBytesMax = 65_000

    let store: StoreLink

    func consolidate(_ originals: [JSONValue], into summary: String) async throws {
        let kept = try Self.fitting(.array(originals))
        let id = try await store.consolidate(
            originals.map { $0.string("id") }, title: "[consolidated] " + originals[0].string("title"),
            summary: summary,
            namespace: originals[0].string("namespace"),
            tier: originals.contains { $0["tier"] == "long" } ? "long" : "mid")
        try await add("consolidate", ["originals": kept, "result_id": .string(id)])
    }

    func forget(_ row: JSONValue) async throws {
        let kept = try Self.fitting(row)
        try await store.send("POST", "/api/v1/archive", ["ids": [.string(row.string("id"))], "reason": "superseded"])
        try await add("forget", ["snapshot": kept])
    }

    func setPriority(of row: JSONValue, to priority: Int) async throws {
        try await store.send("PUT", StoreLink.path("memories", row.string("id")), ["priority": .count(priority)])
        try await add(
            "priority_adjust",
            [
                "after": .count(priority), "before": .count(row.integer("priority")),
                "memory_id": .string(row.string("id")),
            ])
    }

    func note(_ report: CuratorReport) async throws {
        var report = report
        (report.errors, report.passErrors) = (Array(report.errors.prefix(20)), Array(report.passErrors.prefix(20)))
        try await write("curator cycle", report.pretty, in: "_curator/reports", tier: "mid", tags: ["_report"])
    }

    private static func fitting(_ rows: JSONValue) throws(ToolError) -> JSONValue {
        guard rows.encoded().count <= rowsBytesMax else {
            throw ToolError("too large for the log, so it is left alone")
        }
        return rows
    }

    private func add(_ action: String, _ record: JSONValue) async throws {
        try await write(
            "curator \(action)", record.adding("action", .string(action)).text, in: Self.namespace, tier: "long",
            tags: ["_rollback", action])
    }

    private func write(
        _ title: String, _ content: String, in namespace: String, tier: String, tags: [String]
    ) async throws {
        let memory: JSONValue = [
            "title": .string("\(title) @ \(Now.text)"), "content": .string(content), "namespace": .string(namespace),
            "tier": .string(tier), "tags": .strings(["_curator"] + tags), "priority": 3, "source": "system",
        ]
        try await store.send("POST", "/api/v1/memories", memory)
    }

    // MARK: Undoing

    /// Entries that were undone count too.
    func newest(_ count: Int) async throws -> [JSONValue] {
        let entries = try await store.memories(namespace: Self.namespace, limit: .max)
        return Array(entries.sorted { $0.string("created_at") > $1.string("created_at") }.prefix(count))
    }

    /// - Returns: false when there was nothing to undo.
    func undo(_ entry: JSONValue) async throws -> Bool {
        guard !entry.texts("tags").contains(Self.reversedTag) else { return false }
        // What is no JSON has no action, and is refused below.
        let record = (try? JSONValue.parse(entry.string("content"))) ?? .null
        var isApplied = true
        switch record.string("action") {
        case "consolidate":
            try await bringBack(record.rows("originals"))
            // The summary may have been edited since, so it is kept in the archive.
            try await store.send(
                "POST", "/api/v1/archive", ["ids": [.string(record.string("result_id"))], "reason": "rollback"])
        case "forget": try await bringBack([record["snapshot"] ?? .null])
        case "priority_adjust":
            let id = record.string("memory_id")
            isApplied = try await store.find(id) != nil
            if isApplied {
                try await store.send(
                    "PUT", StoreLink.path("memories", id), ["priority": .count(record.integer("before"))])
            }
        default:
            throw ToolError(
                "\(entry.string("id")) is no rollback entry; `ai-memory list -n \(Self.namespace) --json` shows those")
        }
        try await store.send(
            "PUT", StoreLink.path("memories", entry.string("id")),
            ["tags": .strings(entry.texts("tags") + [Self.reversedTag])])
        return isApplied
    }

    private func bringBack(_ rows: [JSONValue]) async throws {
        var missing: [JSONValue] = []
        for row in rows where try await store.find(row.string("id")) == nil { missing.append(row) }
        for namespace in Set(missing.map { $0.string("namespace") }) {
            let titles = missing.filter { $0.string("namespace") == namespace }.map { $0.string("title") }
            let others = try await store.memories(namespace: namespace, limit: .max)
            guard let other = others.first(where: { titles.contains($0.string("title")) }) else { continue }
            throw ToolError(
                "rollback aborted: the title '\(other.string("title"))' now belongs to \(other.string("id")); rename that "
                    + "with `update -T`, and run this again")
        }
        let report = try await store.take(["memories": .array(missing)])
        guard report.memories == missing.count else {
            throw ToolError("rollback is incomplete: " + (report.errors + report.notes).joined(separator: "; "))
        }
    }
}
