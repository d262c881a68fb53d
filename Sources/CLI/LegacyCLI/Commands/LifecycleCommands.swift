import APICodec
/// Commands by which memories leave: forgotten, merged, collected, and purged from the archive.
import ClusterTools
import Foundation
import JSON

enum LifecycleCommands {
    /// The most memories that one consolidation takes.
    private static let groupMax = 100

    static let forget = Subcommand(
        "forget", "Move the memories that meet all conditions to the archive",
        [.namespace, .option("pattern", "p", help: "Only those that contain all these words"), .tier, .dryRun]
    ) { call in
        // To ignore an unknown tier would forget more than was asked for.
        let tier = call["tier"].flatMap { Call.tiers.contains($0) ? $0 : nil }
        guard tier != nil || call.flag("namespace") || call.flag("pattern") else {
            throw CommandFailure(
                "error: at least one of --namespace, --pattern or --tier (short, mid, long) is required")
        }
        if call.flag("tier") { _ = try call.checkedTier() }
        let conditions = JSONValue.present([
            "namespace": .optional(call["namespace"]), "pattern": .optional(call["pattern"]), "tier": .optional(tier),
        ])
        let store = try await call.store()
        var keepsNothing = false
        if !call.flag("dry-run") { keepsNothing = try await deletesWhatItForgets(store, call) }
        var count = 0
        if call.flag("dry-run") || keepsNothing {
            count = try await store.send("POST", "/api/v1/forget", conditions.adding("dry_run", true)).integer(
                "would_delete")
        }
        if call.flag("dry-run") {
            return call.answer(["dry_run": true, "would_delete": .count(count)], or: "would forget \(count) memories")
        }
        count =
            keepsNothing
            ? try await archive(conditions, in: store)
            : try await store.send("POST", "/api/v1/forget", conditions).integer("deleted")
        call.answer(["deleted": .count(count)], or: "forgot \(count) memories")
    }

    /// A server may have other settings than its caller. It tells them only in the answer to a forget, so it is asked to
    /// forget a word that no memory has.
    private static func deletesWhatItForgets(_ store: StoreLink, _ call: Call) async throws -> Bool {
        let word: String = UUID().uuidString.replacing("-", with: "")
        let conditions = JSONValue.present(["namespace": .optional(call["namespace"]), "pattern": .string(word)])
        do {
            let result = try await store.tool("forget", conditions)
            return result["archived"]?.boolValue == false
        } catch is Refused {
            // The server has no tools, or will refuse the forget itself.
            return call.usesDatabase && !NodeSettings(call.settings).archivesOnCollect
        }
    }

    /// A search passes over these four words, but a forget asks for every word.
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

    /// Forgets on a node that would delete instead, because `archive_on_gc` is off.
    private static func archive(_ conditions: JSONValue, in store: StoreLink) async throws -> Int {
        let (namespace, tier) = (conditions["namespace"]?.stringValue, conditions["tier"]?.stringValue)
        var count = 0
        while true {
            let rows: [JSONValue]
            if let words = conditions["pattern"]?.stringValue {
                let query = [
                    ("q", words), ("namespace", namespace), ("tier", tier), ("limit", "\(StoreLink.pageRowsMax)"),
                ]
                let found = try await store.get("/api/v1/search", query).rows("results")
                rows = found.filter { hasOperators(of: words, $0) }
            } else {
                rows = try await store.memories(namespace: namespace, tier: tier, limit: .max)
            }
            // Registrations and messages go only when their namespace is named.
            let ids = rows.filter { row in
                let home = row.string("namespace")
                return namespace != nil || (home != "_agents" && !home.hasPrefix("_messages/"))
            }.prefix(StoreLink.pageRowsMax).map { $0.string("id") }
            if ids.isEmpty { return count }
            count += try await store.send("POST", "/api/v1/archive", ["ids": .strings(ids), "reason": "forget"])
                .integer("count")
        }
    }

    static let consolidate = Subcommand(
        "consolidate", "Replace several memories by their summary; they go to the archive",
        [
            .argument("ids", help: "Comma list of 2 to 100 whole ids"),
            .option("title", "T", help: "Title of the summary").required.dashed,
            .option("summary", "s", help: "Its content").required.dashed, .ownNamespace,
        ]
    ) { call in
        let ids = call.list("ids") ?? []
        let id = try await call.store().consolidate(
            ids, title: call.text("title"), summary: call.text("summary"),
            namespace: call["namespace"] ?? CallerIdentity.defaultNamespace())
        call.answer(
            ["consolidated": .count(ids.count), "id": .string(id)], or: "consolidated \(ids.count) memories into: \(id)"
        )
    }

    static let autoConsolidate = Subcommand(
        "auto-consolidate", "Merge the memories of a namespace that share a tag; they go to the archive",
        [
            .namespace, .flag("short-only", help: "Only memories of the tier short"),
            .option("min-count", nil, .unsigned, or: "3", help: "The smallest group that is merged"), .dryRun,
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
            return call.answer(
                ["dry_run": true, "groups": .array(rows)], block: "dry run — would consolidate:" + lines.joined())
        }
        var count = 0
        for group in groups {
            try await group.merge(in: store)
            count += group.members.count
        }
        call.answer(["consolidated": .count(count)], or: "auto-consolidated \(count) memories")
    }

    private struct Group {
        static let untagged = "_untagged"

        var namespace: String
        var tag: String
        var members: [JSONValue]

        func merge(in store: StoreLink) async throws {
            let title = "Consolidated: \(tag == Self.untagged ? namespace : tag) (\(members.count) memories)"
            let summary = members.map { "- \($0.string("title")): \($0.string("content").cut(toBytes: 200))" }
            func merge(as title: String) async throws {
                _ = try await store.consolidate(
                    members.map { $0.string("id") }, title: title, summary: summary.joined(separator: "\n"),
                    namespace: namespace)
            }
            // An earlier run may have merged as many of the same tag.
            do { try await merge(as: title) } catch let refused as Refused where refused.status == 409 {
                try await merge(as: "\(title) \(Now.text)")
            }
        }
    }

    private static func groups(_ call: Call, _ store: StoreLink) async throws -> [Group] {
        let countMin = max(2, call.count("min-count"))
        var namespaces = call["namespace"].map { [$0] } ?? []
        if namespaces.isEmpty {
            // Registrations, messages and the curator's log are merged only when their namespace is named.
            namespaces = try await store.get("/api/v1/namespaces").rows("namespaces").map { $0.string("namespace") }
                .filter { !$0.hasPrefix("_") }.sorted()
        }
        var groups: [Group] = []
        for namespace in namespaces {
            func tags(_ row: JSONValue) -> [String] { row.texts("tags").isEmpty ? [Group.untagged] : row.texts("tags") }
            // A policy would end with the memory that holds it.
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

    static let collect = Subcommand("gc", "Remove the memories that have expired") { call in
        let result = try await call.store().send("POST", "/api/v1/gc")
        let reason = result["deferred"]?.stringValue.map { " (\($0))" } ?? ""
        call.answer(result, or: "expired memories deleted: \(result.integer("expired_deleted"))\(reason)")
    }

    static let archive = Subcommand(
        "archive", "Look at what was forgotten or has expired, bring it back, or delete it for good",
        actions: [listArchive, restore, purge, archiveStats], otherwise: nil)

    private static let listArchive = Subcommand(
        "list", "List the archive, newest first", [.namespace, .limit(50), .offset]
    ) {
        call in
        let rows = try await call.store().rows(
            "/api/v1/archive", "archived", [("namespace", call["namespace"])], limit: call.count("limit"),
            offset: call.count("offset"))
        call.answer(
            list: "archived", rows, unit: "archived memories", none: "no archived memories",
            table: call.table(
                rows, ["ID": "id", "TITLE": "title", "REASON": "archive_reason", "ARCHIVED": "archived_at"],
                whole: ["ID"])
        ) { "[\(MemoryText.shortID($0.string("id")))] \($0.string("title")) (archived: \($0.string("archived_at")))" }
    }

    private static let restore = Subcommand(
        "restore", "Bring a memory back", [.argument("id", help: "Its whole id, as `archive list --json` shows it")]
    ) { call in
        let id = call.text("id")
        do {
            let result = try await call.store().send("POST", StoreLink.path("archive", id) + "/restore")
            call.answer(result, or: "restored: \(MemoryText.shortID(id))")
        } catch let refused as Refused where refused.status == 404 {
            guard call.wantsJSON else { throw CommandFailure("not found in archive: \(id)") }
            call.print((["id": .string(id), "restored": false] as JSONValue).text)
        }
    }

    private static let purge = Subcommand(
        "purge", "Delete archived memories for good",
        [.option("older-than-days", nil, .integer, help: "Only those archived longer ago; without it, all")]
    ) { call in
        let query = call.integer("older-than-days").map { "?older_than_days=\($0)" } ?? ""
        let result = try await call.store().send("DELETE", "/api/v1/archive" + query)
        call.answer(result, or: "purged \(result.integer("purged")) archived memories")
    }

    private static let archiveStats = Subcommand("stats", "Count the archive by namespace") { call in
        let stats = try await call.store().get("/api/v1/archive/stats")
        call.answer(
            stats,
            block: "archived: \(stats.integer("archived_total")) total"
                + FindingCommands.counts(stats.rows("by_namespace"), by: "namespace"))
    }
}

extension StoreLink {
    /// - Returns: the id of the summary.
    func consolidate(
        _ ids: [String], title: String, summary: String, namespace: String, tier: String = "long"
    ) async throws -> String {
        let body: JSONValue = [
            "ids": .strings(ids), "namespace": .string(namespace), "summary": .string(summary), "tier": .string(tier),
            "title": .string(title),
        ]
        return try await send("POST", "/api/v1/consolidate", body).string("id")
    }
}
