import JSON

/// Collects the records of a session of Claude Code or Codex. It keeps what the user and the agent said to each other.
///
/// Clients also record their requests, which include memories and tool output. Only known records are therefore read.
struct Transcript {
    private var claudeCode = ClaudeCodeSession()
    var codex = CodexSession()
    private(set) var unknownCount = 0

    /// The session, or nil if no record belonged to one.
    var conversation: Conversation? {
        var session = codex.conversation ?? claudeCode.conversation
        session?.omit(.unknown, count: unknownCount)
        return session
    }

    mutating func add(_ record: JSONValue) {
        if !codex.add(record), !claudeCode.add(record) { unknownCount += 1 }
    }
}
