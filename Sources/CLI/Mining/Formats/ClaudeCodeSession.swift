import JSON
import StoreAccess

/// Reads the records of a Claude Code transcript.
struct ClaudeCodeSession {
    static let requestCopyType: JSONValue = "api-request-blob"
    private static let uuidLength = 36
    private static let messageTypes: Set = ["", "message", "user", "human", "assistant"]
    private static let speakers = ["user": "user", "human": "user", "assistant": "assistant"]
    /// The records that describe the client's state. A session in which nothing was said has only those.
    private static let stateTypes: Set = [
        "agent-color", "agent-name", "agent-setting", "api-request", "api-request-route", "api-request-shape",
        "atis-latch", "attachment", "cost-state", "file-history-snapshot", "last-prompt", "mode", "permission-mode",
        "pr-link", "progress", "queue-operation", "system", "tag", "tools-used", "worktree-state",
    ]

    private var session = Conversation(.claudeCode)
    private var hasMessages = false
    private var hasOwnTitle = false
    private var messageIDs = Set<String>()
    private var replies = UserReplies()
    private var tree = SessionTree()
    /// The place in `tree` of each message.
    private var places: [Int?] = []
    /// The number of records with a message so far, whether they are kept or not. Stored keys depend on it.
    private var position = 0

    var conversation: Conversation? {
        guard hasMessages else { return nil }
        var session = session
        let abandoned = tree.abandoned
        session.abandon { places[$0].map(abandoned.contains) == true }
        session.mayLackRecords = tree.lacksParent
        return session
    }

    /// - Returns: false if the record is of an unknown kind.
    mutating func add(_ record: JSONValue) -> Bool {
        let type = record.string("type")
        if let message = record["message"], let content = message["content"],
            message["role"] != nil || record["sessionId"] != nil
        {
            let speaker = Self.speakers[message["role"]?.stringValue ?? type]
            guard let speaker, Self.messageTypes.contains(type) else {
                addUnknown(record, content, by: speaker ?? "user")
                return false
            }
            add(record, content, by: speaker)
            return true
        }
        switch type {
        // What the user types while the agent is working.
        case "attachment" where record["attachment"]?["type"] == "queued_command":
            add(record, record["attachment"]?["prompt"], by: "user")
        case "custom-title":
            session.name = record.string("customTitle")
            hasOwnTitle = true
        case "summary", "ai-title": if !hasOwnTitle { session.name = record.firstString("summary", "aiTitle") }
        default:
            tree.add(record)
            return Self.stateTypes.contains(type)
        }
        return true
    }

    /// Notes a record that earlier releases stored as a message, such as the copy of a request.
    private mutating func addUnknown(_ record: JSONValue, _ content: JSONValue, by speaker: String) {
        position += 1
        tree.add(record)
        guard record["type"] == Self.requestCopyType else { return }
        session.hasClientText = true
        let text = SessionBlocks(content, by: speaker, isFromCodex: false).text
        session.discard((replies.texts(inClaudeCode: record) + [text]).joinedLines, by: speaker)
    }

    private mutating func add(_ record: JSONValue, _ content: JSONValue?, by speaker: String) {
        hasMessages = true
        // A resumed session begins with records of the earlier one, and a subagent's file has its parent's session id.
        if record["isSidechain"] != true {
            session.id = record.firstString("sessionId", "session_id")
            session.origins.insert(record["forkedFrom"]?["sessionId"]?.stringValue ?? session.id)
        } else if session.id.isEmpty {
            session.id = record.string("sessionId") + "/" + record.firstString("agentId", "uuid")
        }
        if let id = record["uuid"]?.stringValue, !messageIDs.insert(id).inserted { return session.omit(.repeated) }
        position += 1
        let blocks = SessionBlocks(content, by: speaker, isFromCodex: false)
        // The client records its own error messages as answers.
        let isSynthetic = record["message"]?["model"] == "<synthetic>"
        if record["isMeta"] == true || record["isCompactSummary"] == true || isSynthetic {
            tree.add(record)
            session.discard(blocks.text, by: speaker)
            return session.omit(.hidden)
        }
        let id = record["forkedFrom"]?["messageUuid"]?.stringValue ?? record.string("uuid")
        let isPrompt = speaker == "user" && record["message"] != nil && !blocks.hasTool && !blocks.text.isEmpty
        let place = tree.add(record, isPrompt: isPrompt)
        session.add(
            (replies.texts(inClaudeCode: record) + [blocks.text]).joinedLines, by: speaker,
            at: record.time("timestamp"),
            otherwise: blocks.omission, key: id.count == Self.uuidLength ? id : "\(session.id) \(position) \(id)")
        if places.count < session.messages.count { places.append(place) }
    }
}
