import APICodec
import ClusterTools
import Foundation
import JSON
import Posix
import StoreAccess

/// Applies the curator's changes, and records how to undo each as a memory in `_curator/rollback`.
///
/// Entries use the format of v0.6.3, so those in an imported database can be undone too.
struct CuratorLog {
    private static let namespace = "_curator/rollback"
    private static let reversedTag = "_reversed"
    /// The size limit for the rows in an entry. It leaves space for the entry's other fields within the content limit.
    private static let rowsBytesMax = 65_000

    let store: StoreClient

    func consolidate(_ originals: [JSONValue], into summary: String) async throws {
        let kept = try Self.fitting(.array(originals))
        let id = try await store.consolidate(
            originals.map { $0.string("id") }, title: "[consolidated] " + originals[0].shownTitle,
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
        try await store.update(row.string("id"), ["priority": .count(priority)])
        try await add(
            "priority_adjust",
            [
                "after": .count(priority), "before": .count(row.integer("priority")),
                "memory_id": .string(row.string("id")),
            ])
    }

    func record(_ report: CuratorReport) async throws {
        var report = report
        report.errors = Array(report.errors.prefix(20))
        report.passErrors = Array(report.passErrors.prefix(20))
        try await write("curator cycle", report.pretty, in: "_curator/reports", tier: "mid", tags: ["_report"])
    }

    private static func fitting(_ rows: JSONValue) throws(ToolError) -> JSONValue {
        guard rows.encoded().count <= rowsBytesMax else {
            throw ToolError("skipped because it is too large for the rollback log")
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

    /// Returns the newest entries, including those that were already undone.
    func newest(_ count: Int) async throws -> [JSONValue] {
        let entries = try await store.memories(namespace: Self.namespace, limit: .max)
        return Array(entries.sorted { $0.string("created_at") > $1.string("created_at") }.prefix(count))
    }

    /// - Returns: false when there was nothing to undo.
    func undo(_ entry: JSONValue) async throws -> Bool {
        guard !entry.texts("tags").contains(Self.reversedTag) else { return false }
        // Invalid JSON has no action, so it is rejected below.
        let record = (try? JSONValue.parse(entry.string("content"))) ?? .null
        var isApplied = true
        switch record.string("action") {
        case "consolidate":
            try await restore(record.rows("originals"))
            // The summary may have been edited since, so it is kept in the archive.
            try await store.send(
                "POST", "/api/v1/archive", ["ids": [.string(record.string("result_id"))], "reason": "rollback"])
        case "forget": try await restore([record["snapshot"] ?? .null])
        case "priority_adjust":
            let id = record.string("memory_id")
            isApplied = try await store.find(id) != nil
            if isApplied {
                try await store.update(id, ["priority": .count(record.integer("before"))])
            }
        default:
            throw ToolError(
                """
                \(entry.string("id")) is not a rollback entry; list them with `ai-memory list -n \(Self.namespace) \
                --json`
                """
            )
        }
        try await store.update(entry.string("id"), ["tags": .strings(entry.texts("tags") + [Self.reversedTag])])
        return isApplied
    }

    private func restore(_ rows: [JSONValue]) async throws {
        var missing: [JSONValue] = []
        for row in rows where try await store.find(row.string("id")) == nil { missing.append(row) }
        for namespace in Set(missing.map { $0.string("namespace") }) {
            let titles = missing.filter { $0.string("namespace") == namespace }.map { $0.string("title") }
            let others = try await store.memories(namespace: namespace, limit: .max)
            guard let other = others.first(where: { titles.contains($0.string("title")) }) else { continue }
            throw ToolError(
                """
                rollback aborted: the title '\(other.string("title"))' now belongs to \(other.string("id")); rename \
                that with `update -T`, and run this again
                """)
        }
        let report = try await store.importRows(["memories": .array(missing)])
        guard report.memories == missing.count else {
            throw ToolError("rollback is incomplete: " + (report.errors + report.notes).joined(separator: "; "))
        }
    }
}
