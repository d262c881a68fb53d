import APICodec
import Client
import ClusterTools
import JSON
import Posix
import StoreAccess

/// The commands that act on one memory or on a pair of memories.
enum MemoryCommands {
    static let store = Subcommand(
        "store", "Store a memory, replacing any with the same title and namespace",
        [
            .option("title", "T", help: "Title, unique in its namespace").required.dashed,
            .option("content", "c", help: "Content; - reads standard input").required.dashed,
            .option("tier", "t", or: "mid", help: "Tier, which sets the default TTL: short, mid or long"),
            .ownNamespace,
            .option("tags", help: "Comma-separated tags"),
            .option("priority", "p", .integer, or: "5", help: "Priority, 1 to 10"),
            .option("confidence", nil, .number, or: "1.0", help: "Confidence, 0 to 1"),
            .option("source", "S", or: "cli", help: "Origin of the memory: user, claude, hook, api, cli, …"),
            .option("expires-at", help: "Expiry time, such as 2030-01-31T12:00:00Z"),
            .option("ttl-secs", nil, .integer, help: "Seconds until it expires"),
            .option("scope", help: "Visibility: private, team, unit, org or collective"),
        ]
    ) { call in
        let fields = JSONValue.present([
            "tier": .string(try call.checkedTier()), "title": .string(call.text("title")),
            "content": .string(try Input.content(call.text("content"))),
            "namespace": .string(call["namespace"] ?? CallerIdentity.defaultNamespace()),
            "tags": .strings(call.list("tags") ?? []), "priority": .count(call.count("priority")),
            "confidence": try call.number("confidence").map { .double($0) }, "source": .string(call.text("source")),
        ])
        let body = fields.adding("expires_at", .optional(call["expires-at"])).adding("scope", .optional(call["scope"]))
            .adding("ttl_secs", call.integer("ttl-secs").map { .count($0) })
        let store = try await call.collectedStore()
        let receipt = try await store.send("POST", "/api/v1/memories", body)
        let id = receipt.string("id")
        let namespace = receipt.string("namespace")
        guard receipt["pending_id"] == nil else {
            return call.report(
                receipt, or: "store queued for approval: pending_id=\(receipt.string("pending_id")) ns=\(namespace)")
        }
        let similar = receipt.texts("potential_contradictions").filter { $0 != id }
        guard call.wantsJSON else {
            return MemoryOutput.stored(
                id: id, tier: receipt.string("tier"), namespace: namespace, similarCount: similar.count)
        }
        // Read the row back for its timestamps and author. It may already be deleted, for example by a hook that tests
        // the store.
        var row = try await store.find(id)?["memory"] ?? ["access_count": 0, "metadata": receipt.keeping("agent_id")]
        for key in ["created_at", "updated_at"] where row[key] == nil { row = row.adding(key, .string(Now.text)) }
        for member in fields.objectValue?.members ?? [] { row = row.adding(member.key, member.value) }
        row = row.adding("id", .string(id)).adding("namespace", .string(namespace))
        call.print(row.adding("potential_contradictions", similar.isEmpty ? nil : .strings(similar)).text)
    }

    static let update = Subcommand(
        "update", "Change fields of a memory",
        [
            .id, .option("title", "T", help: "New title").dashed, .option("content", "c", help: "New content").dashed,
            .option("tier", "t", help: "Raise the tier to mid or long; a tier is never lowered"),
            .option("namespace", "n", help: "Move the memory to this namespace"),
            .option("tags", help: "Comma-separated tags that replace the current ones"),
            .option("priority", "p", .integer, help: "Priority, 1 to 10"),
            .option("confidence", nil, .number, help: "Confidence, 0 to 1"),
            .option("expires-at", help: "New expiry time; an empty string removes the expiry"),
        ]
    ) { call in
        let end =
            call.host.isCalledAsAIMemory
            ? call["expires-at"] : try call["expires-at"].map(call.host.localTime)
        let change = JSONValue.present([
            "title": .optional(call["title"]), "content": .optional(call["content"]),
            "tier": .optional(try call.knownTier()),
            "namespace": .optional(call["namespace"]), "tags": call.list("tags").map { .strings($0) },
            "priority": call.integer("priority").map { .count($0) },
            "confidence": try call.number("confidence").map { .double($0) }, "expires_at": .optional(end),
        ])
        let store = try await call.store()
        let before = try await store.memory(call.text("id"))
        let id = before.string("id")
        // The HTTP API of v0.6.3 cannot remove an expiry, so that uses the MCP tool.
        let arguments = change.removing("expires_at").adding("clear_expiry", true).adding("id", .string(id))
        let result =
            try await end == ""
            ? store.tool("update", arguments) : store.send("PUT", StoreClient.path("memories", id), change)
        if reportIfQueued(result, "update", before, call) { return }
        let memory = end == "" ? (result["memory"] ?? [:]).removing("version") : result.removing("warning")
        if end == "" { MemoryOutput.warn(result["warning"]?.stringValue) }
        call.print(
            call.wantsJSON ? memory.text(inOrder: FieldOrderJSON.order) : "updated: \(id) [\(memory.shownTitle)]")
    }

    static let get = Subcommand("get", "Show a memory and its links", [.id]) { call in
        guard let found = try await call.store().find(call.text("id")),
            let memory = found["memory"].flatMap(MemoryRecord.init)
        else { throw CommandFailure("not found: \(call.text("id"))") }
        if call.wantsJSON { call.print(found.text) } else { MemoryOutput.memory(memory, links: found.rows("links")) }
    }

    static let delete = Subcommand("delete", "Delete a memory without archiving it", [.id]) { call in
        let store = try await call.store()
        let memory = try await store.memory(call.text("id"))
        let id = memory.string("id")
        let result = try await store.send("DELETE", StoreClient.path("memories", id))
        if reportIfQueued(result, "delete", memory, call) { return }
        call.report(["deleted": true, "id": .string(id)], or: "deleted: \(id)")
    }

    static let promote = Subcommand(
        "promote", "Make a memory permanent, or copy it to an ancestor",
        [.id, .option("to-namespace", help: "Copy the memory to this ancestor namespace instead of changing its tier")]
    ) { call in
        let store = try await call.store()
        let memory = try await store.memory(call.text("id"))
        let id = memory.string("id")
        guard let target = call["to-namespace"] else {
            let result = try await store.send("POST", StoreClient.path("memories", id) + "/promote")
            if reportIfQueued(result, "promote", memory, call) { return }
            return call.report(result, or: "promoted to long-term: \(id)")
        }
        // The tool would treat whitespace as no namespace and make the memory permanent instead.
        guard !target.allSatisfy(\.isWhitespace) else { throw ToolError("namespace cannot be empty") }
        let result = try await store.tool("promote", ["id": .string(id), "to_namespace": .string(target)])
        if reportIfQueued(result, "promote", memory, call) { return }
        let source = MemoryText.shortID(id)
        let clone = MemoryText.shortID(result.string("clone_id"))
        call.report(result, or: "promoted (vertical): \(source) → \(target) (clone: \(clone))")
    }

    static func reportIfQueued(
        _ result: JSONValue, _ action: String, _ memory: JSONValue, _ call: Invocation
    ) -> Bool {
        guard let pendingID = result["pending_id"]?.stringValue else { return false }
        call.report(
            result.adding("namespace", memory["namespace"]),
            or: "\(action) queued for approval: pending_id=\(pendingID) id=\(memory.string("id"))")
        return true
    }

    static let link = Subcommand(
        "link", "Link one memory to another",
        [
            .argument("source-id", help: "Id of the source memory"),
            .argument("target-id", help: "Id of the target memory"),
            .option(
                "relation", "r", or: "related_to", help: "Relation: related_to, supersedes, contradicts or derived_from"
            ),
        ]
    ) { call in
        let store = try await call.store()
        let source = try await call.memoryID(call.text("source-id"), in: store)
        let target = try await call.memoryID(call.text("target-id"), in: store)
        let link = edge(source, call.text("relation"), target)
        try await store.send("POST", "/api/v1/links", link)
        call.report(["linked": true], or: "linked: " + MemoryOutput.arrow(link))
    }

    static let resolve = Subcommand(
        "resolve", "Mark one memory as superseding another",
        [
            .argument("winner-id", help: "Id of the memory that is correct"),
            .argument("loser-id", help: "Id of the memory that is superseded; it gets the lowest priority"),
        ]
    ) { call in
        let store = try await call.store()
        let winnerID = try await call.memoryID(call.text("winner-id"), in: store)
        let loserID = try await call.memoryID(call.text("loser-id"), in: store)
        try await store.send("POST", "/api/v1/links", edge(winnerID, "supersedes", loserID))
        let loser = try await store.update(loserID, ["confidence": 0.1, "priority": 1])
        // Count one access of the winner. Only a recall does that, so send one whose filters match only the winner.
        let winner = try await store.memory(winnerID)
        let request = JSONValue.present([
            "context": .string(winner.string("title") + " " + winner.string("content").prefix(200)), "limit": 1,
            "namespace": winner["namespace"], "since": winner["created_at"], "until": winner["created_at"],
        ])
        try await store.send("POST", "/api/v1/recall", request)
        if let end = winner["expires_at"]?.stringValue, loser["expires_at"]?.stringValue.map({ $0 > end }) ?? true,
            !(call.wantsJSON && call.host.isCalledAsAIMemory)
        {
            Console.error(
                "warning: the winner expires at \(end), and the loser is then current again; to keep the winner, run: "
                    + "\(call.host.isCalledAsAIMemory ? "ai-memory" : "mneme") promote \(winnerID.shellWord)")
        }
        let text = MemoryText.current
        call.report(
            ["loser": .string(loserID), "resolved": true, "winner": .string(winnerID)],
            styled:
                "resolved: \(text.color(winnerID, code: 92)) supersedes \(text.color(loserID, code: 2))"
        )
    }

    private static func edge(_ source: String, _ relation: String, _ target: String) -> JSONValue {
        ["relation": .string(relation), "source_id": .string(source), "target_id": .string(target)]
    }
}
