import JSON
import TextFormats

/// Collects the records of a session of Claude Code or Codex. It keeps what the user and the agent said to each other.
struct Transcript {
    /// The prefixes of the texts that Claude Code and Codex insert into a session as user messages.
    private static let insertions = [
        "<system-reminder>", "<local-command-", "<task-notification>", "<ide_", "<bash-stdout>", "<bash-stderr>",
        "<environment_context>", "<user_instructions>", "<turn_aborted>", "# AGENTS.md instructions",
    ]

    private var claudeCode = Conversation(.claudeCode)
    private var codex = Conversation(.codex)
    private var format: MineFormat?
    private var hasOwnTitle = false
    private var messageIDs = Set<String>()

    /// The session, or nil if no record belonged to one.
    var conversation: Conversation? { format.map { $0 == .codex ? codex : claudeCode } }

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
            if codex.id.isEmpty { codex.id = record["payload"]?.string("id") ?? "" }
        case "response_item":
            format = .codex
            add(codex: record["payload"] ?? .null, at: record.time("timestamp"))
        // Early versions of Codex wrote a header without a type, and then bare items.
        case "" where record["instructions"] != nil && record["timestamp"] != nil:
            (codex.id, codex.createdAt) = (record.string("id"), record.time("timestamp"))
        default:
            if record["type"] == "message", record["role"] != nil, !codex.id.isEmpty { format = .codex }
            if format == .codex { add(codex: record, at: nil) }
        }
    }

    private mutating func add(claudeCode record: JSONValue, _ content: JSONValue?) {
        format = .claudeCode
        // A resumed session begins with records of the earlier one, and a subagent's file has its parent's session id.
        if record["isSidechain"] != true {
            claudeCode.id = record.firstString("sessionId", "session_id")
        } else if claudeCode.id.isEmpty {
            claudeCode.id = record.string("sessionId") + "/" + record.firstString("agentId", "uuid")
        }
        if let id = record["uuid"]?.stringValue, !messageIDs.insert(id).inserted { return claudeCode.omit(.repeated) }
        if record["isMeta"] == true || record["isCompactSummary"] == true { return claudeCode.omit(.hidden) }
        let role = (record["message"]?["role"] ?? record["type"]) == "assistant" ? "assistant" : "user"
        Self.add(ContentBlocks(content, documents: ["plan"]), by: role, at: record.time("timestamp"), to: &claudeCode)
    }

    private mutating func add(codex item: JSONValue, at time: Instant?) {
        let (type, role) = (item.string("type"), item.string("role"))
        if type == "reasoning" { return codex.omit(.thinking) }
        if type.hasSuffix("_call") || type.hasSuffix("_output") { return codex.omit(.tool) }
        guard type == "message" else { return }
        guard role == "user" || role == "assistant" else { return codex.omit(.hidden) }
        Self.add(ContentBlocks(item["content"]), by: role, at: time, to: &codex)
    }

    private static func add(_ blocks: ContentBlocks, by role: String, at time: Instant?, to session: inout Conversation)
    {
        let texts = role == "user" ? blocks.texts.map(typedText) : blocks.texts
        session.add(texts.joinedLines, by: role, at: time, otherwise: texts == blocks.texts ? blocks.omission : .hidden)
    }

    /// Returns the part of a block that the user typed. A slash command counts only if it has arguments.
    private static func typedText(_ block: String) -> String {
        var text = block.drop(while: \.isWhitespace)
        if text.hasPrefix("<command-") {
            let arguments = element("command-args", in: text)
            return arguments.isEmpty ? "" : element("command-name", in: text) + " " + arguments
        }
        guard insertions.contains(where: text.hasPrefix) else { return block }
        while insertions.contains(where: text.hasPrefix) {
            let name = text.dropFirst().prefix { $0 != ">" }
            guard text.first == "<" else { return "" }
            guard let end = text.firstRange(of: "</\(name)>") else { break }
            text = text[end.upperBound...].drop(while: \.isWhitespace)
        }
        return String(text)
    }

    private static func element(_ name: String, in text: Substring) -> String {
        guard let start = text.firstRange(of: "<\(name)>")?.upperBound else { return "" }
        return String(text[start..<(text[start...].firstRange(of: "</\(name)>")?.lowerBound ?? text.endIndex)])
    }
}
