import APICodec
/// Commands about one memory, or two.
import Client
import ClusterTools
import JSON
import Posix

enum MemoryCommands {
    private static let contentBytesMax = 1 << 20

    static let store = Subcommand(
        "store", "Store a memory, or replace the one of the same title and namespace",
        [
            .option("title", "T", help: "Title, unique in its namespace").required.dashed,
            .option("content", "c", help: "Content; - reads standard input").required.dashed,
            .option("tier", "t", or: "mid", help: "How long it lives: short, mid or long"), .ownNamespace,
            .option("tags", help: "Comma list of tags"), .option("priority", "p", .integer, or: "5", help: "1 to 10"),
            .option("confidence", nil, .number, or: "1.0", help: "0 to 1"),
            .option("source", "S", or: "cli", help: "Where it comes from: user, claude, hook, api, cli, …"),
            .option("expires-at", help: "When it expires, as in 2030-01-31T12:00:00Z"),
            .option("ttl-secs", nil, .integer, help: "Seconds until it expires"),
            .option("scope", help: "Who sees it: private, team, unit, org or collective"),
        ]
    ) { call in
        let fields = JSONValue.present([
            "tier": .string(try call.checkedTier()), "title": .string(call.text("title")),
            "content": .string(try content(call)),
            "namespace": .string(call["namespace"] ?? CallerIdentity.defaultNamespace()),
            "tags": .strings(call.list("tags") ?? []), "priority": .count(call.count("priority")),
            "confidence": try call.number("confidence").map { .double($0) }, "source": .string(call.text("source")),
        ])
        let body = fields.adding("expires_at", .optional(call["expires-at"])).adding("scope", .optional(call["scope"]))
            .adding("ttl_secs", call.integer("ttl-secs").map { .count($0) })
        let store = try await call.collectedStore()
        let receipt = try await store.send("POST", "/api/v1/memories", body)
        let (id, namespace) = (receipt.string("id"), receipt.string("namespace"))
        guard receipt["pending_id"] == nil else {
            return call.answer(
                receipt, or: "store queued for approval: pending_id=\(receipt.string("pending_id")) ns=\(namespace)")
        }
        let similar = receipt.texts("potential_contradictions").filter { $0 != id }
        guard call.wantsJSON else {
            call.print("stored: \(id) [\(receipt.string("tier"))] (ns=\(namespace))")
            if similar.isEmpty { return }
            return Console.error(
                "warning: \(similar.count) similar memories found in same namespace (potential contradictions)")
        }
        // The row has the times and the author. Somebody may have deleted it already, as hooks that probe do.
        var row = try await store.find(id)?["memory"] ?? ["access_count": 0, "metadata": receipt.keeping("agent_id")]
        for key in ["created_at", "updated_at"] where row[key] == nil { row = row.adding(key, .string(Now.text)) }
        for member in fields.objectValue?.members ?? [] { row = row.adding(member.key, member.value) }
        row = row.adding("id", .string(id)).adding("namespace", .string(namespace))
        call.print(row.adding("potential_contradictions", similar.isEmpty ? nil : .strings(similar)).text)
    }

    private static func content(_ call: Call) throws(ToolError) -> String {
        guard call["content"] == "-" else { return call.text("content") }
        guard let text = String(validating: try Input.bytes(of: nil, bytesMax: contentBytesMax), as: UTF8.self) else {
            throw ToolError("standard input is not valid UTF-8: save it as UTF-8, or as UTF-16 with its mark")
        }
        return text
    }

    static let update = Subcommand(
        "update", "Change fields of a memory",
        [
            .id, .option("title", "T", help: "New title").dashed, .option("content", "c", help: "New content").dashed,
            .option("tier", "t", help: "Raise the tier to mid or long; it never falls"),
            .option("namespace", "n", help: "Move it there"),
            .option("tags", help: "Comma list that replaces its tags"),
            .option("priority", "p", .integer, help: "1 to 10"), .option("confidence", nil, .number, help: "0 to 1"),
            .option("expires-at", help: "When it expires; an empty text for never"),
        ]
    ) { call in
        let end =
            call.surroundings.isCalledByFormerName
            ? call["expires-at"] : try call["expires-at"].map(call.surroundings.localTime)
        let change = JSONValue.present([
            "title": .optional(call["title"]), "content": .optional(call["content"]), "tier": .optional(call.knownTier),
            "namespace": .optional(call["namespace"]), "tags": call.list("tags").map { .strings($0) },
            "priority": call.integer("priority").map { .count($0) },
            "confidence": try call.number("confidence").map { .double($0) }, "expires_at": .optional(end),
        ])
        let store = try await call.store()
        let id = try await store.memory(call.text("id")).string("id")
        let memory: JSONValue
        if end == "" {
            // No route of v0.6.3 removes an end.
            let arguments = change.removing("expires_at").adding("clear_expiry", true).adding("id", .string(id))
            memory = (try await store.tool("update", arguments)["memory"] ?? [:]).removing("version")
            guard memory["expires_at"] == nil else {
                throw ToolError(
                    "the node is too old to remove an end; the other changes were made. Upgrade it, or promote \(id)")
            }
        } else {
            memory = try await store.send("PUT", StoreLink.path("memories", id), change)
        }
        call.print(
            call.wantsJSON ? memory.text(inOrder: FieldOrderJSON.order) : "updated: \(id) [\(memory.string("title"))]")
    }

    static let get = Subcommand("get", "Show a memory and its links", [.id]) { call in
        guard let found = try await call.store().find(call.text("id")),
            let memory = found["memory"].flatMap(MemoryRecord.init)
        else { throw CommandFailure("not found: \(call.text("id"))") }
        let links = found.rows("links").map { "\n  " + arrow($0).escapedLine }.joined()
        call.answer(found, block: FieldOrderJSON.text(memory) + (links.isEmpty ? "" : "\n\nlinks:" + links))
    }

    static let delete = Subcommand("delete", "Delete a memory for good", [.id]) { call in
        let store = try await call.store()
        let memory = try await store.memory(call.text("id"))
        let id = memory.string("id")
        let result = try await store.send("DELETE", StoreLink.path("memories", id))
        if tellsOfWaiting(result, "delete", memory, call) { return }
        call.answer(["deleted": true, "id": .string(id)], or: "deleted: \(id)")
    }

    static let promote = Subcommand(
        "promote", "Make a memory permanent, or copy it to a namespace above its own",
        [.id, .option("to-namespace", help: "Copy it to this ancestor, and leave its tier")]
    ) { call in
        let store = try await call.store()
        let memory = try await store.memory(call.text("id"))
        let id = memory.string("id")
        guard let target = call["to-namespace"] else {
            let result = try await store.send("POST", StoreLink.path("memories", id) + "/promote")
            if tellsOfWaiting(result, "promote", memory, call) { return }
            return call.answer(result, or: "promoted to long-term: \(id)")
        }
        // The tool would take a blank for no namespace, and promote the other way.
        guard !target.allSatisfy(\.isWhitespace) else { throw ToolError("namespace cannot be empty") }
        let result = try await store.tool("promote", ["id": .string(id), "to_namespace": .string(target)])
        if tellsOfWaiting(result, "promote", memory, call) { return }
        let source = MemoryText.shortID(id)
        let clone = MemoryText.shortID(result.string("clone_id"))
        call.answer(result, or: "promoted (vertical): \(source) → \(target) (clone: \(clone))")
    }

    private static func tellsOfWaiting(_ result: JSONValue, _ action: String, _ memory: JSONValue, _ call: Call) -> Bool
    {
        guard let pendingID = result["pending_id"]?.stringValue else { return false }
        call.answer(
            result.adding("namespace", memory["namespace"]),
            or: "\(action) queued for approval: pending_id=\(pendingID) id=\(memory.string("id"))")
        return true
    }

    static let link = Subcommand(
        "link", "Link one memory to another",
        [
            .argument("source-id", help: "Whole id of the one"), .argument("target-id", help: "Whole id of the other"),
            .option("relation", "r", or: "related_to", help: "related_to, supersedes, contradicts or derived_from"),
        ]
    ) { call in
        let link = edge(call.text("source-id"), call.text("relation"), call.text("target-id"))
        try await call.store().send("POST", "/api/v1/links", link)
        call.answer(["linked": true], or: "linked: " + arrow(link))
    }

    static let resolve = Subcommand(
        "resolve", "Settle a contradiction: one memory supersedes the other, which sinks to the lowest rank",
        [.argument("winner-id", help: "Whole id of the one that holds"), .argument("loser-id", help: "Of the other")]
    ) { call in
        let store = try await call.store()
        let winnerID = call.text("winner-id")
        let loserID = call.text("loser-id")
        try await store.send("POST", "/api/v1/links", edge(winnerID, "supersedes", loserID))
        try await store.send("PUT", StoreLink.path("memories", loserID), ["confidence": 0.1, "priority": 1])
        // Only a recall counts as a use. Its bounds leave no memory but the winner.
        let winner = try await store.memory(winnerID)
        let question = JSONValue.present([
            "context": .string(winner.string("title") + " " + winner.string("content").prefix(200)), "limit": 1,
            "namespace": winner["namespace"], "since": winner["created_at"], "until": winner["created_at"],
        ])
        try await store.send("POST", "/api/v1/recall", question)
        let text = call.memoryText
        call.answer(
            ["loser": .string(loserID), "resolved": true, "winner": .string(winnerID)],
            styled:
                "resolved: \(text.color(winnerID, code: 92)) supersedes \(text.color(loserID, code: 2))"
        )
    }

    private static func edge(_ source: String, _ relation: String, _ target: String) -> JSONValue {
        ["relation": .string(relation), "source_id": .string(source), "target_id": .string(target)]
    }

    private static func arrow(_ link: JSONValue) -> String {
        "\(link.string("source_id")) --[\(link.string("relation"))]--> \(link.string("target_id"))"
    }
}

extension Call {
    var memoryText: MemoryText { MemoryText(now: Now.seconds, usesColor: Terminal.columns != nil) }
}
