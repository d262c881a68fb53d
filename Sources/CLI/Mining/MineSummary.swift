import JSON

/// The outcome of `mine`. Every message that was read is either kept or left out for one reason.
package struct MineSummary {
    package var namespaces: [String] = []
    package var conversations = 0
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
    /// The memories of a dry run.
    package var planned: [JSONValue] = []
    /// The files that hold no conversation.
    package var otherFiles: [String] = []
    package private(set) var omitted: [Omission: Int] = [:]
    package private(set) var skipped: [Omission: Int] = [:]
    package private(set) var firstExpiry: String?

    mutating func omit(_ reason: Omission, _ messages: Int) { omitted[reason, default: 0] += messages }

    mutating func skip(_ conversation: Conversation, _ reason: Omission) {
        skipped[reason, default: 0] += 1
        omit(reason, conversation.messages.count)
    }

    mutating func noteExpiry(_ time: String?) { firstExpiry = [firstExpiry, time].compactMap { $0 }.min() }
}
