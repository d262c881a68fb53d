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
            .option("min-messages", nil, .unsigned, or: "3", help: "Skip conversations with fewer messages"),
            .flag("redact", help: "Leave out text that looks like a credential"), .dryRun,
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
        options.messagesMin = call.count("min-messages")
        options.redacts = call.flag("redact")
        options.isDryRun = call.flag("dry-run")
        options.isCapture = call.host.isCapture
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
}

extension MineSummary {
    fileprivate func print(tier: String, _ call: Invocation) {
        let (namespace, isLegacy) = (namespaces.joined(separator: ", "), call.host.isCalledAsAIMemory)
        let (imported, longEnough) = (created + updated + unchanged, conversations - skipped[.tooShort, default: 0])
        // v0.6.3 does not count short conversations as skipped.
        let skippedCount = skipped.values.reduce(0, +) - (isLegacy ? skipped[.tooShort, default: 0] : 0)
        var json = document.adding("namespace", .string(namespace)).adding("tier", .string(tier))
        var (lines, details) = ([String](), details(messagesMin: call.count("min-messages")))
        if call.flag("dry-run") {
            json = json.adding("dry_run", true).adding("filtered", .count(longEnough))
                .adding("memories", .array(planned)).adding("would_import", .count(planned.count))
            lines = [
                "Dry run — no memories will be stored", "", "Total conversations found: \(conversations)",
                "After filter (>=\(call.count("min-messages")) messages): \(longEnough)", "Namespace: \(namespace)",
                "Tier: \(tier)", "",
            ]
            lines += planned.map {
                "  \($0.string("title")) (\($0.integer("messages")) msgs, \($0.integer("content_length")) bytes)"
            }
        } else {
            let counts = [
                "imported": imported, "skipped": skippedCount, "created": created, "updated": updated,
                "unchanged": unchanged, "archived": archived, "edited": edited,
            ]
            json = counts.reduce(json) { $0.adding($1.key, .count($1.value)) }
            lines = [
                "Imported \(imported) memories from \(conversations) conversations "
                    + "(skipped: \(skippedCount), errors: \(errors))", "Namespace: \(namespace), Tier: \(tier)",
            ]
            details.insert("Memories: \(created) new, \(updated) updated, \(unchanged) unchanged", at: 0)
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

    private var messagesRead: Int { omitted.values.reduce(messagesKept, +) }

    private var document: JSONValue {
        let leftOut = omitted.filter { $0.value > 0 }.reduce(JSONValue.object(JSONObject())) {
            $0.adding($1.key.rawValue, .count($1.value))
        }
        return [
            "total_conversations": .count(conversations), "too_short": .count(skipped[.tooShort, default: 0]),
            "total_messages": .count(messagesRead), "messages_kept": .count(messagesKept), "messages_left_out": leftOut,
            "errors": .count(errors), "expires_at": .nullable(firstExpiry), "other_files": .strings(otherFiles),
            "credentials_left_out": .count(credentials),
        ]
    }

    private func details(messagesMin: Int) -> [String] {
        var lines = ["Messages: \(messagesRead) read, \(messagesKept) kept, \(messagesRead - messagesKept) left out"]
        for reason in Omission.allCases where omitted[reason, default: 0] > 0 {
            lines.append("  \(omitted[reason, default: 0]) \(explanation(of: reason, messagesMin: messagesMin))")
        }
        if credentials > 0 { lines.append("Texts left out because they look like credentials: \(credentials)") }
        if archived > 0 { lines.append("Archived parts that their conversations no longer have: \(archived)") }
        if edited > 0 { lines.append("Memories that were edited after their import, and keep their text: \(edited)") }
        if undated > 0 { lines.append("Memories that are dated today, for lack of a readable date: \(undated)") }
        if !otherFiles.isEmpty {
            let names = otherFiles.prefix(5).map(Files.name) + (otherFiles.count > 5 ? ["…"] : [])
            lines.append("Other files, not imported: \(otherFiles.count) (\(names.joined(separator: ", ")))")
        }
        if let firstExpiry {
            let time = firstExpiry.prefix(16).replacing("T", with: " ")
            lines.append("These memories expire from \(time) UTC on. To keep them, run this again with --tier long.")
        }
        return lines
    }

    private func explanation(of reason: Omission, messagesMin: Int) -> String {
        switch reason {
        case .tooShort:
            "in conversations that are too short (\(skipped[.tooShort, default: 0]) with fewer than \(messagesMin) "
                + "messages); --min-messages 1 keeps them"
        case .otherBranch: "replaced by an edited question or a regenerated answer"
        case .tool: "with only tool calls or tool output"
        case .thinking: "with only the model's thinking"
        case .hidden: "hidden, or inserted by the program"
        case .noText: "without text"
        case .repeated: "repeated in the input"
        case .outdated: "in conversations of which a newer copy is stored"
        case .removed: "captured before, in memories that were removed or are in another namespace"
        case .failed: "because of errors"
        }
    }
}
