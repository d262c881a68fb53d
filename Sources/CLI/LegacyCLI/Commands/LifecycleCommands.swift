import APICodec
import Client
import ClusterTools
import Foundation
import JSON
import Posix
import StoreAccess

/// The commands that remove memories: `forget`, `consolidate`, `auto-consolidate`, `gc` and `archive`.
enum LifecycleCommands {
    /// The maximum number of memories in one consolidation.
    private static let groupMax = 100

    static let forget = Subcommand(
        "forget", "Archive all memories that match a filter",
        [.namespace, .option("pattern", "p", help: "Only memories that contain all these words"), .tier, .dryRun]
    ) { call in
        // Ignoring an unknown tier would forget more than the user asked for.
        if !call.host.isCalledAsAIMemory { _ = try call.knownTier() }
        let tier = call["tier"].flatMap { MemoryInput.tiers.contains($0) ? $0 : nil }
        guard tier != nil || call.flag("namespace") || call.flag("pattern") else {
            throw CommandFailure(
                "error: at least one of --namespace, --pattern or --tier (short, mid, long) is required")
        }
        if call.flag("tier") { _ = try call.checkedTier() }
        let conditions = JSONValue.present([
            "namespace": .optional(call["namespace"]), "pattern": .optional(call["pattern"]), "tier": .optional(tier),
        ])
        let store = try await call.store()
        if call.flag("dry-run") { try await requireDryRuns(store) }
        let namesNamespaces = !call.flag("namespace") && !call.flag("dry-run") && !call.host.isCalledAsAIMemory
        let reach = namesNamespaces ? try await namespaces(matching: conditions, in: store) : []
        // One namespace has one owner.
        let results =
            call.flag("namespace")
            ? [try await forgetMatching(conditions, in: store, call)]
            : try await removeOnEachShard(of: store, call, counting: "deleted") {
                try await $0.send("POST", "/api/v1/forget", conditions.adding("dry_run", true))
            } removal: {
                try await forgetMatching(conditions, in: $0, call)
            }
        if call.flag("dry-run") { return report(dryRuns: results, call) { "would forget \($0) memories" } }
        let count = sum(results, of: "deleted").integer("deleted")
        call.report(["deleted": .count(count)], or: "forgot \(count) memories")
        if !reach.isEmpty { Console.error("note: they were in \(reach.joined(separator: ", "))") }
    }

    /// The `forget` of `mneme`, which also takes an id.
    static let forgetWithID = Subcommand(
        "forget", "Archive one memory, or all that match a filter",
        [
            .argument("id", help: "Id of the memory, or a unique prefix").optional.excluding(
                "namespace", "pattern", "tier")
        ] + forget.parameters
    ) { call in
        guard let given = call["id"] else { return try await forget.handler?(call) ?? () }
        let store = try await call.store()
        let missing = CommandFailure("not found: \(given); to forget memories by their words, use --pattern")
        guard let memory = try await store.find(given)?["memory"] else { throw missing }
        let id = memory.string("id")
        if call.flag("dry-run") {
            try await requireDryRuns(store)
            try await store.send("POST", "/api/v1/archive", ["dry_run": true, "ids": [.string(id)]])
            return report(dryRuns: [["memories": [memory], "would_delete": 1]], call) { "would forget \($0) memories" }
        }
        let result = try await store.send("POST", "/api/v2/memories/\(QueryString.percentEncoded(id))/forget", [:])
        if MemoryCommands.reportIfQueued(result, "forget", memory, call) { return }
        call.report(["deleted": 1, "id": .string(id)], or: "forgot: \(id) [\(memory.shownTitle)]")
        if let advice = memory.adviceAfterRemoval { Console.error("note: " + advice) }
    }

    /// Returns the namespaces that a forget would reach, if the server can tell.
    private static func namespaces(matching conditions: JSONValue, in store: StoreClient) async throws -> [String] {
        guard try await hasDryRuns(store) else { return [] }
        let trials = try await store.onEachShard {
            try await $0.send("POST", "/api/v1/forget", conditions.adding("dry_run", true))
        }
        let named = trials.flatMap { $0.rows("memories") }.map { $0.string("namespace") }
        let isCut = !named.isEmpty && named.count < sum(trials, of: "would_delete").integer("would_delete")
        return Set(named).sorted() + (isCut ? ["and possibly others"] : [])
    }

    /// Tries a removal on all shards of a fleet before it changes any, so that one denial stops the whole request.
    private static func removeOnEachShard(
        of store: StoreClient, _ call: Invocation, counting key: String,
        trial: (StoreClient) async throws -> JSONValue, removal: (StoreClient) async throws -> JSONValue
    ) async throws -> [JSONValue] {
        guard !call.flag("dry-run") else { return try await store.onEachShard(removal) }
        _ = try await store.onEachShard { if $0.options.shard != nil { _ = try await trial($0) } }
        var results: [JSONValue] = []
        do { _ = try await store.onEachShard { results.append(try await removal($0)) } } catch {
            let count = sum(results, of: key).integer(key)
            if count > 0 { Console.error("note: stopped after \(count) memories were removed") }
            throw error
        }
        return results
    }

    private static func forgetMatching(
        _ conditions: JSONValue, in store: StoreClient, _ call: Invocation
    ) async throws -> JSONValue {
        if !call.flag("dry-run"), try await !forgetDeletes(store, call) {
            return try await store.send("POST", "/api/v1/forget", conditions)
        }
        let trial = try await store.send("POST", "/api/v1/forget", conditions.adding("dry_run", true))
        return call.flag("dry-run") ? trial : ["deleted": .count(try await archive(conditions, in: store))]
    }

    /// v0.6.3 ignores `dry_run` and would remove the memories, so it is first tried on none.
    /// It ignores the namespace of a purge too.
    private static func hasDryRuns(_ store: StoreClient) async throws -> Bool {
        try await store.send("POST", "/api/v1/archive", ["dry_run": true, "ids": []])["dry_run"] == true
    }

    private static func requireDryRuns(_ store: StoreClient) async throws {
        guard try await hasDryRuns(store) else {
            throw ToolError("this server is too old for --dry-run or a purge by namespace; nothing was done")
        }
    }

    /// Prints what the shards would remove. Scripts read the one line of `ai-memory`, so its names go to stderr.
    private static func report(dryRuns: [JSONValue], _ call: Invocation, summary: (Int) -> String) {
        let count = sum(dryRuns, of: "would_delete").integer("would_delete")
        let named = dryRuns.flatMap { $0.rows("memories") }
        call.report(["dry_run": true, "memories": .array(named), "would_delete": .count(count)], or: summary(count))
        for row in named where !call.wantsJSON {
            let line =
                "  [\(MemoryText.shortID(row.string("id")))] \(row.shownTitle) (ns=\(row.string("namespace")))"
            if call.host.isCalledAsAIMemory { Console.error(line) } else { call.print(line) }
        }
        if named.count < count { Console.error("note: \(count - named.count) of them are not named") }
    }

    /// Adds up one count in the results of a fleet's shards.
    private static func sum(_ results: [JSONValue], of key: String) -> JSONValue {
        let members = results.flatMap { $0.objectValue?.members ?? [] }
        return members.reduce([:] as JSONValue) { $0.adding($1.key, $1.value) }
            .adding(key, .count(results.reduce(0) { $0 + $1.integer(key) }))
    }

    /// Whether the server deletes forgotten memories instead of archiving them. It reveals that setting only in the
    /// response to a forget, so this forgets a random word that no memory contains.
    private static func forgetDeletes(_ store: StoreClient, _ call: Invocation) async throws -> Bool {
        let word: String = UUID().uuidString.replacing("-", with: "")
        let conditions = JSONValue.present(["namespace": .optional(call["namespace"]), "pattern": .string(word)])
        do {
            let result = try await store.tool("forget", conditions)
            return result["archived"]?.boolValue == false
        } catch let refused as ClientError where refused.status != nil {
            // The server does not offer MCP tools, or will reject the real forget too.
            return call.usesDatabase && !NodeSettings(call.settings).archivesOnCollect
        }
    }

    /// Whether `row` contains the operator words (and, or, not, near) of `pattern`. Search ignores them, but forget
    /// requires every word.
    private static func hasOperators(of pattern: String, _ row: JSONValue) -> Bool {
        func words(_ text: String) -> Set<String> {
            let parts: [Substring] = text.lowercased().split(whereSeparator: { !$0.isLetter && !$0.isNumber })
            return Set(parts.map { String($0) })
        }
        let operators: Set<String> = ["and", "or", "not", "near"]
        let texts: [String] = [row.string("title"), row.string("content")] + row.texts("tags")
        let wanted = words(pattern).intersection(operators)
        return wanted.isEmpty || wanted.isSubset(of: words(texts.joined(separator: " ")))
    }

    /// Archives the matching memories explicitly, for a node that would delete them because `archive_on_gc` is off.
    private static func archive(_ conditions: JSONValue, in store: StoreClient) async throws -> Int {
        let namespace = conditions["namespace"]?.stringValue
        let tier = conditions["tier"]?.stringValue
        var count = 0
        while true {
            let rows: [JSONValue]
            if let words = conditions["pattern"]?.stringValue {
                let query = [
                    ("q", words), ("namespace", namespace), ("tier", tier), ("limit", "\(StoreClient.pageRowsMax)"),
                ]
                let found = try await store.get("/api/v1/search", query).rows("results")
                rows = found.filter { hasOperators(of: words, $0) }
            } else {
                rows = try await store.memories(namespace: namespace, tier: tier, limit: .max)
            }
            // Agent registrations and messages are forgotten only if their namespace is given.
            let ids = rows.filter { row in
                let home = row.string("namespace")
                return namespace != nil || (home != "_agents" && !home.hasPrefix("_messages/"))
            }.prefix(StoreClient.pageRowsMax).map { $0.string("id") }
            if ids.isEmpty { return count }
            count += try await store.send("POST", "/api/v1/archive", ["ids": .strings(ids), "reason": "forget"])
                .integer("count")
        }
    }

    static let consolidate = Subcommand(
        "consolidate", "Replace several memories with a summary",
        [
            .argument("ids", help: "Comma-separated ids of 2 to 100 memories, which are archived"),
            .option("title", "T", help: "Title of the summary").required.dashed,
            .option("summary", "s", help: "Content of the summary").required.dashed,
            .option(
                "namespace", "n",
                help: "Namespace; by default that of the memories, or the project's when run as ai-memory"),
        ]
    ) { call in
        let store = try await call.store()
        var ids: [String] = []
        for id in call.list("ids") ?? [] { ids.append(try await call.memoryID(id, in: store)) }
        let id = try await store.consolidate(
            ids, title: call.text("title"), summary: call.text("summary"),
            namespace: call["namespace"] ?? (call.host.isCalledAsAIMemory ? CallerIdentity.defaultNamespace() : nil))
        call.report(
            ["consolidated": .count(ids.count), "id": .string(id)], or: "consolidated \(ids.count) memories into: \(id)"
        )
    }

    static let autoConsolidate = Subcommand(
        "auto-consolidate", "Merge memories that share a namespace and a tag",
        [
            .namespace, .flag("short-only", help: "Only memories in the short tier"),
            .option("min-count", nil, .unsigned, or: "3", help: "Minimum size of a group to merge"), .dryRun,
        ]
    ) { call in
        let store = try await call.store()
        let groups = try await groups(call, store)
        guard !call.flag("dry-run") else {
            let rows = groups.map { group -> JSONValue in
                [
                    "count": .count(group.members.count), "namespace": .string(group.namespace),
                    "tag": .string(group.tag),
                    "titles": .strings(group.members.map { $0.string("title") }),
                ]
            }
            let lines = rows.map {
                "\n  \($0["namespace"]?.text ?? "") [\($0["tag"]?.text ?? "")]: \($0.integer("count")) memories"
            }
            return call.report(
                ["dry_run": true, "groups": .array(rows)], block: "dry run — would consolidate:" + lines.joined())
        }
        var count = 0
        for group in groups {
            try await group.merge(in: store)
            count += group.members.count
        }
        call.report(["consolidated": .count(count)], or: "auto-consolidated \(count) memories")
    }

    private struct Group {
        static let untagged = "_untagged"

        var namespace: String
        var tag: String
        var members: [JSONValue]

        func merge(in store: StoreClient) async throws {
            let title = "Consolidated: \(tag == Self.untagged ? namespace : tag) (\(members.count) memories)"
            let summary = members.map { "- \($0.shownTitle): \($0.string("content").cut(toBytes: 200))" }
            func merge(as title: String) async throws {
                _ = try await store.consolidate(
                    members.map { $0.string("id") }, title: title, summary: summary.joined(separator: "\n"),
                    namespace: namespace)
            }
            // An earlier run may have created a summary with the same title.
            do { try await merge(as: title) } catch let refused as ClientError where refused.status == 409 {
                try await merge(as: "\(title) \(Now.text)")
            }
        }
    }

    private static func groups(_ call: Invocation, _ store: StoreClient) async throws -> [Group] {
        let countMin = max(2, call.count("min-count"))
        var namespaces = call["namespace"].map { [$0] } ?? []
        if namespaces.isEmpty {
            // Agent registrations, messages and the curator's log are merged only if their namespace is given.
            namespaces = try await store.get("/api/v1/namespaces").rows("namespaces").map { $0.string("namespace") }
                .filter { !$0.hasPrefix("_") }.sorted()
        }
        var groups: [Group] = []
        for namespace in namespaces {
            func tags(_ row: JSONValue) -> [String] { row.texts("tags").isEmpty ? [Group.untagged] : row.texts("tags") }
            // Skip memories that hold a namespace's write policy, because merging one would remove the policy.
            var left = try await store.memories(
                namespace: namespace, tier: call.flag("short-only") ? "short" : nil, limit: 200
            )
            .filter { $0["metadata"]?["governance"] == nil }
            for tag in Set(left.flatMap(tags)).sorted() {
                while case let members = Array(left.filter { tags($0).contains(tag) }.prefix(groupMax)),
                    members.count >= countMin
                {
                    groups.append(Group(namespace: namespace, tag: tag, members: members))
                    left.removeAll { row in members.contains { $0["id"] == row["id"] } }
                }
            }
        }
        return groups
    }

    static let collect = Subcommand("gc", "Remove expired memories") { call in
        let result = sum(
            try await call.store().onEachShard { try await $0.send("POST", "/api/v1/gc") }, of: "expired_deleted")
        let reason = result["deferred"]?.stringValue.map { " (\($0))" } ?? ""
        call.report(result, or: "expired memories deleted: \(result.integer("expired_deleted"))\(reason)")
    }

    static let archive = Subcommand(
        "archive", "List, restore or purge archived memories",
        actions: [listArchive, restore, purge, archiveStats], otherwise: nil)

    private static let listArchive = Subcommand(
        "list", "List archived memories, newest first", [.namespace, .limit(50), .offset]
    ) {
        call in
        let rows = try await call.limited {
            try await call.store().archived(namespace: call["namespace"], limit: $0, offset: call.count("offset"))
        }
        call.report(
            list: "archived", rows, unit: "archived memories", none: "no archived memories",
            table: call.table(
                rows.map { $0.adding("title", .string($0.shownTitle)) },
                ["ID": "id", "TITLE": "title", "REASON": "archive_reason", "ARCHIVED": "archived_at"],
                whole: ["ID"])
        ) { "[\(MemoryText.shortID($0.string("id")))] \($0.shownTitle) (archived: \($0.string("archived_at")))" }
    }

    private static let restore = Subcommand(
        "restore", "Restore an archived memory",
        [.argument("id", help: "Id of the memory; mneme also accepts a unique prefix")]
    ) { call in
        let store = try await call.store()
        // Do not treat the full id of a live memory as a prefix, or restoring `note-1` twice would also restore
        // `note-10`.
        let id = try await call.listedID(
            among: { try await store.archived(limit: .max) },
            isFullID: { try await store.find($0)?["memory"]?.string("id") == $0 })
        do {
            let result = try await store.send("POST", StoreClient.path("archive", id) + "/restore")
            call.report(result, or: "restored: \(MemoryText.shortID(id))")
        } catch let refused as ClientError where refused.status == 404 {
            guard call.wantsJSON else { throw CommandFailure("not found in archive: \(id)") }
            call.print((["id": .string(id), "restored": false] as JSONValue).text)
        }
    }

    private static let purge = Subcommand(
        "purge", "Permanently delete archived memories",
        [
            .option(
                "older-than-days", nil, .integer,
                help: "Only memories archived more than this many days ago; by default all"), .namespace, .dryRun,
        ]
    ) { call in
        var query = QueryString()
        query.add("older_than_days", call.integer("older-than-days"))
        query.add("namespace", call["namespace"])
        let store = try await call.store()
        if call.flag("dry-run") || call.flag("namespace") { try await requireDryRuns(store) }
        if call.flag("dry-run") { query.add("dry_run", "true") }
        let target = "/api/v1/archive" + query.text
        let results =
            call.flag("namespace")
            ? [try await store.send("DELETE", target)]
            : try await removeOnEachShard(of: store, call, counting: "purged") {
                try await $0.send("DELETE", target + (query.text.isEmpty ? "?" : "&") + "dry_run=true")
            } removal: {
                try await $0.send("DELETE", target)
            }
        if call.flag("dry-run") { return report(dryRuns: results, call) { "would purge \($0) archived memories" } }
        let result = sum(results, of: "purged")
        call.report(result, or: "purged \(result.integer("purged")) archived memories")
    }

    private static let archiveStats = Subcommand("stats", "Count archived memories by namespace") { call in
        let parts = try await call.store().onEachShard { try await $0.get("/api/v1/archive/stats") }
        let counts = parts.flatMap { $0.rows("by_namespace") }.sorted { $0.integer("count") > $1.integer("count") }
        let stats = sum(parts, of: "archived_total").adding("by_namespace", .array(counts))
        call.report(
            stats,
            block: "archived: \(stats.integer("archived_total")) total"
                + QueryCommands.counts(stats.rows("by_namespace"), by: "namespace"))
    }
}

extension StoreClient {
    /// - Returns: the id of the summary.
    func consolidate(
        _ ids: [String], title: String, summary: String, namespace: String?, tier: String = "long"
    ) async throws -> String {
        let body: JSONValue = [
            "ids": .strings(ids), "summary": .string(summary), "tier": .string(tier),
            "title": .string(title),
        ]
        return try await send("POST", "/api/v1/consolidate", body.adding("namespace", .optional(namespace))).string(
            "id")
    }
}
