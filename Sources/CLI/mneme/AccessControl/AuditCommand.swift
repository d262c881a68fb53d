import ArgumentParser
import Client
import ClusterTools
import JSON
import Posix

/// `mneme audit`: prints the audit log.
struct AuditCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "audit", abstract: "Show who changed what, newest first.",
        discussion: "mneme audit --agent ai:planner --namespace ops --since 2026-01-05")

    @Option(help: "Only changes by this agent.")
    var agent: String?
    @Option(
        help:
            """
            Only changes made with this key id. Also accepts 'none' (no key), 'shared' (the shared API key) and 'peer' \
            (a federation peer).
            """
    )
    var key: String?
    @Option(help: "Only changes to the memory, pending action, key or signer with this id or unique prefix.")
    var id: String?
    @Option(name: .shortAndLong, help: "Only this namespace and those below it, as ops or 'ops/**'.")
    var namespace: String?
    @Option(help: "Only changes at or after this time or date.", transform: LocalTime.begin)
    var since: String?
    @Option(help: "Only changes at or before this time, or by the end of this date.", transform: LocalTime.end)
    var until: String?
    @Option(help: "Continue from the cursor that an earlier call printed.")
    var before: String?
    @Option(help: "Maximum number of results, 1 to 1000.")
    var limit = 100
    @OptionGroup var client: ClientArguments

    func run() async throws {
        let cluster = try await client.memoryClient()
        var page = try await fetch(cluster, id: id, before: before, limit: limit)
        if let id, MemoryInput.mayBePrefix(id), page["changes"]?.arrayValue?.isEmpty == true {
            let fullID = try MemoryInput.expand(id, among: try await auditedIDs(cluster))
            if fullID != id { page = try await fetch(cluster, id: fullID, before: before, limit: limit) }
        }
        if client.json { return print(page.text) }
        let isFleet = page["changes"]?.arrayValue?.first?["shard"] != nil
        let columns =
            (isFleet ? ["shard"] : []) + [
                "index", "at", "agent_id", "key", "address", "kind", "detail", "namespace", "id", "other",
            ]
        var table = TextTable(columns.map { ($0.uppercased(), .left) })
        for change in page["changes"]?.arrayValue ?? [] { table.add(columns.map(change.cell)) }
        print(block: table.text)
        if let next = page["next"]?.stringValue {
            Console.error("more changes exist; to see them, repeat the command with --before \(next)")
        } else if let index = page["forgotten_through_index"]?.integerValue, index > 0 {
            Console.error("the audit log no longer keeps changes up to log index \(index)")
        }
    }

    /// The ids in all changes that match the other filters. Only the audit log still knows the id of a deleted memory.
    private func auditedIDs(_ cluster: MemoryClient) async throws -> [String] {
        var ids = Set<String>()
        var cursor = before
        repeat {
            let page = try await fetch(cluster, id: nil, before: cursor, limit: 1_000)
            for change in page["changes"]?.arrayValue ?? [] where change["id"] != "" {
                ids.formUnion(["id", "other"].compactMap { change[$0]?.stringValue })
            }
            cursor = page["next"]?.stringValue
        } while cursor != nil
        return Array(ids)
    }

    /// Each shard of a fleet has its own audit log. Their pages are merged by time, and the cursor lists one for each
    /// shard that has more, as in `s1:120,s2:`.
    private func fetch(_ cluster: MemoryClient, id: String?, before: String?, limit: Int) async throws -> JSONValue {
        let cursors = before?.split(separator: ",").map { $0.split(separator: ":", omittingEmptySubsequences: false) }
        let parts = try await cluster.onAllShards { shard -> (shard: MemoryClient, cursor: String?, page: JSONValue) in
            guard let name = shard.options.shard else { return (shard, nil, try await page(shard, id, before, limit)) }
            guard cursors?.allSatisfy({ $0.count == 2 }) != false else {
                throw ToolError("--before is not a cursor of this fleet; use the one that `mneme audit` printed")
            }
            let cursor = cursors?.first { $0[0] == name }.map { String($0[1]) }
            if cursors != nil, cursor == nil { return (shard, nil, [:]) }
            return (shard, cursor, try await page(shard, id, cursor == "" ? nil : cursor, limit))
        }
        if let only = parts.first, only.shard.options.shard == nil { return only.page }
        let all = parts.flatMap { part in
            (part.page["changes"]?.arrayValue ?? []).map { $0.adding("shard", .nullable(part.shard.options.shard)) }
        }
        let shown = all.sorted { $0.cell("at") > $1.cell("at") }.prefix(limit)
        var next: [String] = []
        for part in parts {
            let name = part.shard.options.shard ?? ""
            let count = shown.count { $0.cell("shard") == name }
            var cursor = part.page["next"]?.stringValue
            if count < part.page["changes"]?.arrayValue?.count ?? 0 {
                let start = part.cursor == "" ? nil : part.cursor
                cursor = count == 0 ? start ?? "" : try await page(part.shard, id, start, count)["next"]?.stringValue
            }
            if let cursor { next.append("\(name):\(cursor)") }
        }
        return [
            "changes": .array(Array(shown)), "count": .count(shown.count),
            "next": next.isEmpty ? .null : .string(next.joined(separator: ",")),
        ]
    }

    private func page(_ cluster: MemoryClient, _ id: String?, _ before: String?, _ limit: Int) async throws -> JSONValue
    {
        var query = QueryString()
        let filters: KeyValuePairs<String, String?> = [
            "agent_id": agent, "key": key, "id": id, "namespace": namespace, "since": since, "until": until,
            "before": before,
        ]
        for (name, value) in filters { query.add(name, value) }
        query.add("limit", limit)
        return try await cluster.document("GET", "/api/v2/audit" + query.text)
    }
}
