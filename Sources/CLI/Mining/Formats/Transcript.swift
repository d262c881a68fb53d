import JSON
import StoreAccess
import TextFormats

/// Collects the records of a session of Claude Code or Codex. It keeps what the user and the agent said to each other.
struct Transcript {
    private static let uuidLength = 36

    private var claudeCode = Conversation(.claudeCode)
    private var codex = Conversation(.codex)
    private var format: MineFormat?
    private var hasOwnTitle = false
    private var messageIDs = Set<String>()
    private var replies = UserReplies()
    private var tree = SessionTree()
    /// The place in `tree` of each message of Claude Code.
    private var places: [Int?] = []
    /// The index of the first message of each turn of Codex.
    private var turns: [Int] = []
    /// The Codex session with which this one begins, which for a fork is its origin.
    private var origin = ""
    /// The number of records with a role so far, whether they are kept or not.
    private var position = 0

    /// The session, or nil if no record belonged to one.
    var conversation: Conversation? {
        guard format == .claudeCode else { return format.map { _ in codex } }
        var session = claudeCode
        let abandoned = tree.abandoned
        session.abandon { places[$0].map(abandoned.contains) == true }
        return session
    }

    mutating func add(_ record: JSONValue) {
        if let message = record["message"], let content = message["content"],
            message["role"] != nil || record["sessionId"] != nil
        {
            return add(claudeCode: record, content)
        }
        switch record.string("type") {
        // What the user types while the agent is working.
        case "attachment" where record["attachment"]?["type"] == "queued_command":
            add(claudeCode: record, record["attachment"]?["prompt"])
        case "custom-title": (claudeCode.name, hasOwnTitle) = (record.string("customTitle"), true)
        case "summary", "ai-title": if !hasOwnTitle { claudeCode.name = record.firstString("summary", "aiTitle") }
        case "session_meta":
            format = .codex
            // A forked session repeats the header of its origin after its own.
            origin = record["payload"]?.string("id") ?? ""
            if codex.id.isEmpty { codex.id = origin }
            codex.origins.formUnion([origin, record["payload"]?.string("forked_from_id") ?? origin])
            if origin != codex.id, let time = record.time("timestamp"), let start = record["payload"]?.time("timestamp")
            {
                codex.fork = (time, min(start, codex.fork?.since ?? start))
            }
        case "event_msg" where record["payload"]?["type"] == "thread_rolled_back":
            let undone = turns.suffix(max(0, record["payload"]?.integer("num_turns") ?? 0))
            if let start = undone.first { codex.abandon { $0 >= start } }
            turns.removeLast(undone.count)
        case "response_item":
            format = .codex
            add(codex: record["payload"] ?? .null, at: record.time("timestamp"))
        // Early versions of Codex wrote a header without a type, and then bare items.
        case "" where record["instructions"] != nil && record["timestamp"] != nil:
            (codex.id, codex.createdAt) = (record.string("id"), record.time("timestamp"))
            origin = codex.id
        default:
            tree.add(record)
            if record["type"] == "message", record["role"] != nil, !codex.id.isEmpty { format = .codex }
            if format == .codex { add(codex: record, at: nil) }
        }
    }

    private mutating func add(claudeCode record: JSONValue, _ content: JSONValue?) {
        format = .claudeCode
        // A resumed session begins with records of the earlier one, and a subagent's file has its parent's session id.
        if record["isSidechain"] != true {
            claudeCode.id = record.firstString("sessionId", "session_id")
            claudeCode.origins.insert(record["forkedFrom"]?["sessionId"]?.stringValue ?? claudeCode.id)
        } else if claudeCode.id.isEmpty {
            claudeCode.id = record.string("sessionId") + "/" + record.firstString("agentId", "uuid")
        }
        if let id = record["uuid"]?.stringValue, !messageIDs.insert(id).inserted { return claudeCode.omit(.repeated) }
        position += 1
        if record["isMeta"] == true || record["isCompactSummary"] == true {
            tree.add(record)
            return claudeCode.omit(.hidden)
        }
        let role = (record["message"]?["role"] ?? record["type"]) == "assistant" ? "assistant" : "user"
        let blocks = ContentBlocks(content, documents: ["plan"])
        let id = record["forkedFrom"]?["messageUuid"]?.stringValue ?? record.string("uuid")
        let (typed, omission) = Self.text(of: blocks, by: role, isFromCodex: false)
        let isPrompt = role == "user" && record["message"] != nil && blocks.omission != .tool && !typed.isEmpty
        let place = tree.add(record, isPrompt: isPrompt)
        claudeCode.add(
            (replies.texts(inClaudeCode: record) + [typed]).joinedLines, by: role, at: record.time("timestamp"),
            otherwise: omission, key: id.count == Self.uuidLength ? id : "\(claudeCode.id) \(position) \(id)")
        if places.count < claudeCode.messages.count { places.append(place) }
    }

    private mutating func add(codex item: JSONValue, at time: Instant?) {
        let (type, role) = (item.string("type"), item.string("role"))
        if type == "reasoning" { return codex.omit(.thinking) }
        if type.hasSuffix("_call") || type.hasSuffix("_output") {
            let key = origin + " " + item.string("call_id")
            return codex.add(replies.texts(inCodex: item).joinedLines, by: "user", at: time, otherwise: .tool, key: key)
        }
        guard type == "message" else { return }
        guard role == "user" || role == "assistant" else { return codex.omit(.hidden) }
        position += 1
        let blocks = ContentBlocks(item["content"])
        let (text, omission) = Self.text(of: blocks, by: role, isFromCodex: true)
        let hasImage = item.rows("content").contains { $0["type"] == "input_image" }
        if role == "user", !text.isEmpty || hasImage { turns.append(codex.messages.count) }
        // Items have no ids. The length tells a fork's own messages from the later ones of its origin.
        let key = "\(origin) \(position) \(blocks.texts.joinedLines.utf8.count)"
        codex.add(text, by: role, at: time, otherwise: omission, key: key)
    }

    /// Returns what was said, and the reason to give if that is nothing.
    private static func text(of blocks: ContentBlocks, by role: String, isFromCodex: Bool) -> (String, Omission) {
        let texts = role == "user" ? blocks.texts.map { TypedText.of($0, isFromCodex: isFromCodex) } : blocks.texts
        return (texts.joinedLines, texts == blocks.texts ? blocks.omission : .hidden)
    }
}
