import JSON
import Operations

/// The MCP tools for forget, consolidate, expiry collection and the archive.
enum LifecycleTools {
    static let forget = Tool(
        "forget", .removesMatching, "Remove every memory that meets all given conditions. Try dry_run first.",
        [
            .namespace, .text("pattern", "Words that a memory must contain."), .tier,
            .texts("tags", "All must match."), .dryRun,
        ]
    ) { call in
        let namespace = call.text("namespace").map(WrittenText.trimmed)
        let pattern = call.text("pattern")
        let tags = call.names("tags")
        if tags == [] { throw CallFailure("tags must contain a tag or be omitted; nothing was removed") }
        let count = try await call.operations.forget(
            namespace: namespace, tier: call.tier, pattern: pattern, tags: tags ?? [], isDryRun: call.flag("dry_run"),
            call.caller
        ).value.count
        if call.flag("dry_run") { return ["dry_run": true, "would_delete": .count(count)] }
        return ["archived": .bool(call.operations.archivesOnCollect), "deleted": .count(count)]
    }

    static let consolidate = Tool(
        "consolidate", .replaces, "Replace several memories with one permanent summary and a new title.",
        [
            .texts("ids").with("minItems", 2).with("maxItems", .count(Validation.consolidationMax)).required,
            .text("title").required, .text("summary", "The merged text. Required below the smart tier."),
            .namespace.or("global"), .claimant, .flag("auto_summary").unlisted,
        ]
    ) { call in
        guard let ids = call.names("ids") else { throw CallFailure("ids is required (an array)") }
        let made = try await call.operations.consolidate(
            ids: ids, title: call.requiredName("title"), summary: call.requiredText("summary"),
            namespace: call.name("namespace"), tier: nil, call.claimant)
        return ["consolidated": .count(ids.count), "id": .string(made.value)]
    }

    static let collect = Tool(
        "gc", .removesMatching, "Remove expired memories now. This also happens automatically.", [.dryRun]
    ) {
        call in
        let report = try await call.operations.collectExpired(isDryRun: call.flag("dry_run"), call.caller).value
        let result: JSONValue = ["collected": .count(report.count), "dry_run": .bool(call.flag("dry_run"))]
        return result.adding("deferred", report.deferred.map(JSONValue.string))
    }

    static let archived = Tool(
        "archive_list", .reads, "List expired and forgotten memories, newest first.",
        [.namespace, .integer("limit", "Default 50, at most 1000."), .integer("offset"), .fullContent]
    ) { call in
        let limit = call.limit(MemoryOperations.archivePageDefault, max: PageLimits.rowsMax)
        let page = try await call.operations.archived(
            ArchiveQuery(namespace: call.name("namespace"), limit: limit + 1, offset: call.integer("offset") ?? 0),
            call.caller)
        return try await call.list("archived", page.value, limit: limit) { $0.value($1.json) }
    }

    static let restore = Tool("archive_restore", .ensures, "Restore a memory from the archive.", [.id]) { call in
        let id = try call.requiredName("id")
        do throws(OperationError) {
            return ["id": .string(try await call.operations.restore(id: id, call.caller).value), "restored": true]
        } catch {
            guard error.cause == .refused(.stillThere, detail: id) else { throw CallFailure(error) }
            throw CallFailure(
                "cannot restore: memory \(id) already exists; delete or archive it before restoring the older one")
        }
    }

    static let purge = Tool(
        "archive_purge", .removesMatching,
        "Permanently delete archived memories: all, unless an age or a namespace is given.",
        [.integer("older_than_days"), .namespace, .dryRun]
    ) { call in
        let count = try await call.operations.purgeArchive(
            olderThanDays: call.integer("older_than_days"), namespace: call.text("namespace").map(WrittenText.trimmed),
            isDryRun: call.flag("dry_run"), call.caller
        ).value.count
        return call.flag("dry_run") ? ["dry_run": true, "would_delete": .count(count)] : ["purged": .count(count)]
    }

    static let archiveStats = Tool("archive_stats", .reads, "Count archived memories by namespace.") { call in
        let counts = try await call.operations.archiveCounts(call.caller).value
        let total = counts.reduce(0) { $0 + $1.count }
        let rows = JSONValue.leading(counts) { $0.json }
        let result: JSONValue = ["archived_total": .count(total), "by_namespace": .array(rows)]
        return result.markingCut(to: rows.count, of: counts.count, as: "total_namespaces")
    }
}
