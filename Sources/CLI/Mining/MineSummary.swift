import JSON
import StoreAccess
import TextFormats

/// The outcome of `mine`. Every message that was read is either kept or left out for one reason.
package struct MineSummary {
    package var namespaces: [String] = []
    package var conversations = 0
    /// The conversations that are notes.
    package var notes = 0
    package var messagesKept = 0
    package var errors = 0
    package var credentials = 0
    // Numbers of memories.
    package var created = 0
    package var updated = 0
    package var unchanged = 0
    package var archived = 0
    package var edited = 0
    package var undated = 0
    package var refused = 0
    package var pruned = 0
    /// The paths of the stored notes whose files are gone or empty.
    var gone: [String] = []
    /// Those of them that have a priority of their own.
    var gonePriorities: [String: Int] = [:]
    /// Whether those notes are archived, or would be if this were no dry run.
    var shouldPrune = false
    /// The paths of the files that were not read, because Git ignores them.
    var ignored = Set<String>()
    /// Those of them that an earlier run has stored.
    var ignoredButStored: [String] = []
    /// The paths of the notes that replace a different text from another checkout.
    var otherCheckouts: [String] = []
    /// False if only the history may have one of those texts.
    var archivesOtherCheckouts = true
    /// The archived parts that have `ClientText`.
    var replaced = 0
    /// When each namespace was erased, if messages from before that were left out of it.
    var erasedNamespaces: [String: Instant] = [:]
    /// The paths of the notes that are new in an erased namespace, and whose files are newer than its erasure.
    var notesAfterErasure: [String] = []
    /// The memories of a dry run.
    package var planned: [JSONValue] = []
    /// The files that hold no conversation.
    package var otherFiles: [String] = []
    private var omitted: [Omission: Int] = [:]
    package private(set) var skipped: [Omission: Int] = [:]
    private var firstExpiry: String?

    mutating func omit(_ reason: Omission, _ messages: Int) { omitted[reason, default: 0] += messages }

    mutating func skip(_ conversation: Conversation, _ reason: Omission) {
        skipped[reason, default: 0] += 1
        omit(reason, conversation.messages.count)
    }

    mutating func noteExpiry(_ time: String?) { firstExpiry = [firstExpiry, time].compactMap { $0 }.min() }

    package var memoryCounts: String { "Memories: \(created) new, \(updated) updated, \(unchanged) unchanged" }

    private var messagesRead: Int { omitted.values.reduce(messagesKept, +) }

    package var document: JSONValue {
        let leftOut = omitted.filter { $0.value > 0 }.reduce(JSONValue.object(JSONObject())) {
            $0.adding($1.key.rawValue, .count($1.value))
        }
        return [
            "total_conversations": .count(conversations), "too_short": .count(skipped[.tooShort, default: 0]),
            "total_messages": .count(messagesRead), "messages_kept": .count(messagesKept), "messages_left_out": leftOut,
            "errors": .count(errors), "expires_at": .nullable(firstExpiry), "other_files": .strings(otherFiles),
            "credentials_left_out": .count(credentials), "gone": .strings(gone), "total_notes": .count(notes),
            "gone_with_priority": .strings(gonePriorities.keys.sorted()), "ignored": .strings(ignored.sorted()),
            "ignored_but_stored": .strings(ignoredButStored), "replaced_other_checkout": .strings(otherCheckouts),
        ]
    }

    var ignoredLines: [String] {
        if ignored.isEmpty { return [] }
        return ["Files that Git ignores, not read: \(ignored.count) (--include-ignored reads them)"]
            + list("Of those, stored by an earlier run", ignoredButStored, "they stay until you run `mneme erase ID`")
    }

    private func list(_ heading: String, _ paths: [String], _ advice: String) -> [String] {
        paths.isEmpty ? [] : ["\(heading): \(paths.count) (\(advice))"] + paths.map { "  " + $0 }
    }

    package func details(messagesMin: Int, isDryRun: Bool = false, saysNotes: Bool = false) -> [String] {
        let counts = "\(messagesRead) read, \(messagesKept) kept, \(messagesRead - messagesKept) left out"
        var lines = ["\(saysNotes ? "Notes" : "Messages"): \(counts)"]
        for reason in Omission.allCases where omitted[reason, default: 0] > 0 {
            lines.append("  \(omitted[reason, default: 0]) \(explanation(of: reason, messagesMin: messagesMin))")
        }
        for (name, time) in erasedNamespaces.sorted(by: { $0.key < $1.key }) {
            lines.append(
                "\(name) was erased on \(Timestamp.text(time).prefix(10)), so older or undated texts stay out of it. "
                    + "To import them, give another --namespace.")
        }
        if credentials > 0 { lines.append("Texts left out because they look like credentials: \(credentials)") }
        if archived > 0 { lines.append("Archived parts that their conversations no longer have: \(archived)") }
        if replaced > 0 {
            lines.append("Of those, with the client's own text: \(replaced). `mneme doctor` says how to erase them.")
        }
        lines += fileDetails(isDryRun: isDryRun)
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

    /// Names the files whose notes need the user's attention.
    private func fileDetails(isDryRun: Bool) -> [String] {
        let advice = errors > 0 ? "nothing is pruned after an error" : "--prune archives them"
        let outcome = isDryRun ? "they would be archived" : "memories archived: \(pruned)"
        var lines = list("Notes whose files are gone or empty", gone, shouldPrune ? outcome : advice)
        lines += list(
            "Of those, pinned or with their own priority", gonePriorities.map { "\($0) (priority \($1))" }.sorted(),
            "if one has moved, give its new memory that priority with `mneme update`")
        let keeper = archivesOtherCheckouts ? "the archive keeps that text" : "`mneme history` has that text for a time"
        lines += list(
            "Notes that \(isDryRun ? "would replace" : "replaced") a different text from another checkout",
            otherCheckouts, "\(keeper); to keep both current, give each checkout its own -n")
        lines += list(
            "Notes that are new since their namespace was erased", notesAfterErasure,
            "if one is a copy of an erased note, as in a fresh clone, erase it again and delete its file")
        return lines + ignoredLines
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
        case .unknown: "of an unknown kind, such as the client's copies of its requests"
        case .noText: "without text"
        case .repeated: "repeated in the input"
        case .outdated: "in conversations of which a newer copy is stored"
        case .removed: "stored before, in memories that were removed or are in another namespace"
        case .failed: "because of errors"
        }
    }
}
