import JSON
import StoreAccess
import TextFormats

/// Reads the records of a Codex session, from its oldest file to its newest. See `Rollouts`.
struct CodexSession {
    /// What is known about the file that is being read.
    private struct File {
        /// The id in its name, if the file continues a session after an edit.
        var continuationID: String?
        /// The ordinal of the first record that the next file replaces.
        var end = Int.max
        var header: JSONValue?
        /// The session whose header came last, which for a fork with copied records is its origin.
        var origin = ""
        /// The number of messages of the user and the agent so far, whether they are kept or not.
        var position = 0
        var ordinal: Int?
    }

    /// The records and items that hold no message, or repeat one.
    private static let stateTypes: Set = [
        "additional_tools", "compacted", "compaction", "event_msg", "ghost_snapshot",
        "inter_agent_communication_metadata", "token_usage_record", "turn_context", "world_state",
    ]

    private var session = Conversation(.codex)
    private var isFound = false
    private var file = File()
    private var replies = UserReplies()
    /// The index of the first message of each turn.
    private var turns: [Int] = []
    private var usedKeys = Set<String>()

    var conversation: Conversation? { isFound ? session : nil }

    /// Whether Codex started the session for itself, as it does to review a command. Its prompts quote tool output.
    static func isInternal(_ header: JSONValue?) -> Bool {
        guard let source = header?["source"], source.objectValue != nil else { return false }
        return source["custom"] == nil && source["subagent"]?["thread_spawn"] == nil
    }

    mutating func beginFile(continuationID: String?, end: Int = .max) {
        file = File(continuationID: continuationID, end: end)
    }

    /// Earlier releases read each file alone, so they stored no client text of a fork's origin with the fork.
    mutating func endOtherSession() { session.hasClientText = false }

    /// Takes over what another file has left out.
    mutating func discard(_ other: CodexSession) {
        for message in other.session.discarded { session.discard(message.text, by: message.label ?? "") }
        if other.session.hasClientText { session.hasClientText = true }
    }

    /// - Returns: false if the record is of an unknown kind.
    mutating func add(_ record: JSONValue) -> Bool {
        let payload = record["payload"] ?? .null
        if let ordinal = record["ordinal"]?.integerValue {
            if let last = file.ordinal, ordinal > last, ordinal - 1 != last { session.mayLackRecords = true }
            file.ordinal = ordinal
        }
        if Self.isInternal(file.header) {
            if payload["type"] == "message" { session.omit(.hidden) }
            return true
        }
        switch record.string("type") {
        case "session_meta": add(header: payload, at: record.time("timestamp"))
        case "event_msg" where payload["type"] == "thread_rolled_back" && !isReplaced:
            let undone = turns.suffix(max(0, payload.integer("num_turns")))
            if let start = undone.first { session.abandon { $0 >= start } }
            turns.removeLast(undone.count)
        case "response_item":
            isFound = true
            return add(item: payload, of: record)
        // Early versions of Codex wrote a header without a type, and then bare items.
        case "" where record["instructions"] != nil && record["timestamp"] != nil:
            session.id = record.string("id")
            session.createdAt = record.time("timestamp")
            file.origin = session.id
        case "message" where record["role"] != nil && !session.id.isEmpty:
            isFound = true
            return add(item: record, of: .null)
        default: return isFound && add(item: record, of: .null)
        }
        return true
    }

    /// Whether the last record is past the point from which the next file continues.
    private var isReplaced: Bool { file.ordinal ?? 0 >= file.end }

    private mutating func add(header: JSONValue, at time: Instant?) {
        isFound = true
        file.origin = header.string("id")
        session.origins.formUnion([file.origin, header.string("forked_from_id")])
        if file.header == nil {
            file.header = header
            session.id = file.origin
            session.updatedAt = header.time("timestamp")
        } else if file.origin != session.id, let time, let start = header.time("timestamp") {
            session.fork = (time, min(start, session.fork?.since ?? start))
        }
    }

    private mutating func add(item: JSONValue, of record: JSONValue) -> Bool {
        switch item.string("type") {
        case "reasoning": session.omit(.thinking)
        case "agent_message": session.omit(.tool)
        case "message" where item["role"] == "user" || item["role"] == "assistant": add(message: item, of: record)
        case "message" where item["role"] == "developer" || item["role"] == "system": session.omit(.hidden)
        case let type where type.hasSuffix("_call") || type.hasSuffix("_output"):
            let text = replies.texts(inCodex: item).joinedLines
            let speaker = type.hasSuffix("_call") ? "assistant" : "user"
            if isReplaced {
                leaveOut(text, by: speaker, as: text.isEmpty ? .tool : .otherBranch)
                break
            }
            let key = file.origin + " " + item.string("call_id")
            session.add(text, by: speaker, at: record.time("timestamp"), otherwise: .tool, key: key)
        case let type: return Self.stateTypes.contains(type)
        }
        return true
    }

    private mutating func add(message: JSONValue, of record: JSONValue) {
        let speaker = message.string("role")
        let blocks = SessionBlocks(message["content"], by: speaker, isFromCodex: true)
        let (key, formerKey) = nextKeys(for: message)
        if Self.isInserted(message, of: record) {
            if !blocks.text.isEmpty { session.hasClientText = true }
            return leaveOut(blocks.text, by: speaker, as: .hidden)
        }
        if isReplaced { return leaveOut(blocks.text, by: speaker, as: .otherBranch) }
        let hasImage = message.rows("content").contains { $0["type"] == "input_image" }
        if speaker == "user", !blocks.text.isEmpty || hasImage { turns.append(session.messages.count) }
        session.add(
            blocks.text, by: speaker, at: record.time("timestamp"), otherwise: blocks.omission, key: key,
            formerKey: formerKey)
    }

    /// Identifies a message by its place, because older items have no ids. The length tells a fork's own messages from
    /// the later ones of its origin.
    private mutating func nextKeys(for message: JSONValue) -> (key: String, former: String?) {
        file.position += 1
        let place = " \(file.position) \(ContentBlocks(message["content"]).texts.joinedLines.utf8.count)"
        let key = (file.continuationID ?? file.origin) + place
        usedKeys.insert(key)
        // Release 0.3.0 read each file alone, and used the session's id for all. A file without a base still has the
        // same outline.
        let former = file.origin + place
        return (key, file.header?["history_base"]?.objectValue == nil || usedKeys.contains(former) ? nil : former)
    }

    /// Whether Codex marks a message as its own, or as the summary for a compaction.
    private static func isInserted(_ message: JSONValue, of record: JSONValue) -> Bool {
        let blocks = message["internal_chat_message_metadata_passthrough"]?.rows("content_item_metadata") ?? []
        let isOwn = !blocks.isEmpty && blocks.allSatisfy { $0["provenance"]?["type"] == "harness" }
        return isOwn || record["metadata"]?["compaction_output"] == true
    }

    private mutating func leaveOut(_ text: String, by speaker: String, as reason: Omission) {
        session.discard(text, by: speaker)
        session.omit(reason)
    }
}
