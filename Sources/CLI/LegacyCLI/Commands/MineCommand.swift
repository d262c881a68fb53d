// The `mine` command and its summary.

import ClusterTools
import JSON
import Mining
import Posix
import StoreAccess

enum MineCommand {
    private static let formats = MineFormat.allCases.map(\.rawValue).joined(separator: ", ")

    static let command = Subcommand(
        "mine", "Import conversations, transcripts or notes",
        [
            .argument("path", .path, help: "ZIP archives, folders or files; - is standard input").repeatable,
            .option("format", "f", help: "Read only this format: \(formats); detected by default"),
            .option("namespace", "n", help: "Namespace; by default <format>-export, or notes"),
            .option("tier", "t", help: "Tier: short, mid or long; by default long, or mid when run as ai-memory"),
            .option(
                "min-messages", nil, .unsigned, help: "Skip conversations with fewer messages; 3 when run as ai-memory"),
            .flag("redact", help: "Leave out text that looks like a credential in notes too, as in conversations"),
            .flag("no-redact", help: "Keep such text in conversations; the default when run as ai-memory"),
            .flag("prune", help: "Archive the folder's notes whose files are gone or empty"),
            .flag("include-ignored", help: "Also read the files that Git ignores below a folder"),
            .flag("clean", help: "Only take the client's own text out of stored sessions; see mneme doctor"), .dryRun,
        ]
    ) { call in
        let format = try call["format"].map { name in
            guard let format = MineFormat(rawValue: name.lowercased()) else {
                throw ToolError("invalid format: \(name) (use \(formats))")
            }
            return format
        }
        let tier = try MemoryInput.validTier(call["tier"] ?? (call.host.isCalledAsAIMemory ? "mid" : "long"))
        var options = Miner.Options(tier: tier, expiresAt: NodeSettings(call.settings).expiry(for: tier))
        options.format = format
        options.namespace = call["namespace"]
        options.messagesMin = messagesMin(call)
        options.redaction = try redaction(call)
        options.prunes = call.flag("prune")
        options.includesIgnored = call.flag("include-ignored")
        options.onlyCleans = call.flag("clean")
        options.isDryRun = call.flag("dry-run")
        let miner = try Miner(options) {
            let store = try await call.collectedStore()
            return (store, try await call.importingAgent(in: store))
        }
        let summary = try await miner.run(call.arguments.all("path"))
        if summary.conversations > 0 { summary.print(tier: tier, call) }
        guard summary.errors > 0 else { return }
        throw ToolError(
            "the import is incomplete (errors: \(summary.errors)); correct them and run it again, which adds no duplicates"
        )
    }

    private static func redaction(_ call: Invocation) throws(ToolError) -> Miner.Redaction {
        switch (call.flag("redact"), call.flag("no-redact")) {
        case (true, true): throw ToolError("give either --redact or --no-redact")
        case (true, false): return .all
        case (false, true): return .nothing
        case (false, false): return call.host.isCalledAsAIMemory ? .nothing : .conversations
        }
    }

    fileprivate static func messagesMin(_ call: Invocation) -> Int {
        call.integer("min-messages") ?? (call.host.isCalledAsAIMemory ? 3 : 1)
    }
}

extension MineSummary {
    fileprivate func print(tier: String, _ call: Invocation) {
        let namespace = namespaces.joined(separator: ", ")
        let isLegacy = call.host.isCalledAsAIMemory
        let imported = created + updated + unchanged
        let longEnough = conversations - skipped[.tooShort, default: 0]
        // v0.6.3 does not count short conversations as skipped.
        let skippedCount = skipped.values.reduce(0, +) - (isLegacy ? skipped[.tooShort, default: 0] : 0)
        var json = document.adding("namespace", .string(namespace)).adding("tier", .string(tier))
        var lines: [String]
        // Scripts read the lines that count a note as a conversation of one message.
        let saysNotes = notes == conversations && !isLegacy && MemoryText.current.usesColor
        let unit = saysNotes ? "notes" : "conversations"
        var details = details(
            messagesMin: MineCommand.messagesMin(call), isDryRun: call.flag("dry-run"), saysNotes: saysNotes)
        if call.flag("dry-run") {
            json = json.adding("dry_run", true).adding("filtered", .count(longEnough))
                .adding("memories", .array(planned)).adding("would_import", .count(planned.count))
            lines = [
                "Dry run — no memories will be stored", "", "Total \(unit) found: \(conversations)",
                "After filter (>=\(MineCommand.messagesMin(call)) messages): \(longEnough)", "Namespace: \(namespace)",
                "Tier: \(tier)", "",
            ]
            lines += planned.map {
                "  \($0.string("title")) (\($0.integer("messages")) msgs, \($0.integer("content_length")) bytes)"
            }
            if call.flag("prune") {
                json = json.adding("would_update", .count(updated))
                lines.append("Memories whose text would be updated: \(updated)")
            }
        } else {
            let counts = [
                "imported": imported, "skipped": skippedCount, "created": created, "updated": updated,
                "unchanged": unchanged, "archived": archived, "edited": edited, "pruned": pruned,
            ]
            json = counts.reduce(json) { $0.adding($1.key, .count($1.value)) }
            lines = [
                "Imported \(imported) memories from \(conversations) \(unit) "
                    + "(skipped: \(skippedCount), errors: \(errors))", "Namespace: \(namespace), Tier: \(tier)",
            ]
            details.insert(memoryCounts, at: 0)
            if !isLegacy, call["namespace"] == nil {
                details.append(
                    "Agents recall from their project and from global. To put these texts there, "
                        + "add --namespace with the project's name, or global.")
            }
        }
        guard !call.wantsJSON else { return call.print(block: call.flag("dry-run") ? json.pretty : json.text) }
        // Scripts read the standard output of `ai-memory`.
        call.print(lines: isLegacy ? lines : lines + details)
        if isLegacy { details.forEach { Console.error($0) } }
    }
}
