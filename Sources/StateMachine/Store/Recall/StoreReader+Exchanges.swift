/// Finds the chat messages without which a hit is of no use: the request for an address matches a query for it, but the
/// next message has the address.
extension StoreReader {
    private static let followingMax = 6
    /// A longer answer usually names its subject.
    private static let shortAnswerBytesMax = 80

    func addExchanges(
        to hits: inout [RecallHit], _ query: RecallQuery, _ view: RecallView, now: String
    ) throws(StoreError) {
        var chains = try SuccessorChains(database, visibility: visibilityScope(from: query.asAgent), now: now)
        func passing(_ row: Int64) throws(StoreError) -> Memory? {
            try verified([RecallCandidate(row: row, score: 0)], query, now: now).hits.first?.memory
        }
        func current(_ message: Memory) throws(StoreError) -> Memory? {
            guard let correction = try chains.chain(after: message).last else { return message }
            return try passing(correction.row)
        }
        for (position, hit) in hits.enumerated() where hit.supersededBy == nil {
            guard let own = ChatMessage(hit.memory),
                let row = try rows("SELECT row FROM memories WHERE \(ApplyStatements.exactID)", [.text(hit.memory.id)])
                    .first
            else { continue }
            func messages(by step: (RowDirectory.Packed) -> Int64, count: Int) throws(StoreError) -> [ChatMessage] {
                var found: [ChatMessage] = []
                var last = row
                for _ in 0..<count {
                    guard let next = view.directory.packed(last).map(step),
                        let message = try passing(next).flatMap(ChatMessage.init),
                        ConversationTurns.areCloseInTime(own.memory, message.memory)
                    else { break }
                    if own.isInChat(of: message) { found.append(message) }
                    last = next
                }
                return found
            }
            if own.mayAsk {
                let replies = own.replies(among: try messages(by: \.next, count: Self.followingMax))
                hits[position].replies = try replies.map { (reply) throws(StoreError) in try current(reply.memory) }
                    .compactMap(\.self)
            }
            guard hit.memory.content.utf8.count <= Self.shortAnswerBytesMax, !own.isAssistant else { continue }
            let before = try messages(by: \.previous, count: ChatMessage.runMax).first { $0.speaker != own.speaker }
            if let before, ConversationTurns.containsQuestion(before.memory) {
                hits[position].question = try current(before.memory)
            }
        }
    }
}

/// A memory whose metadata or first word says who wrote it.
private struct ChatMessage {
    /// People send a request or an answer in up to this many messages.
    static let runMax = 3

    let memory: Memory
    let speaker: String
    /// People also ask without a question mark. But a first word may be a label, as in `Decision: …`.
    let mayAsk: Bool

    init?(_ memory: Memory) {
        let role = memory.metadataObject[MetadataKey.role]?.stringValue
        guard let speaker = role ?? ConversationTurns.soleSpeaker(of: memory.content) else { return nil }
        self.memory = memory
        self.speaker = speaker
        mayAsk = role != nil || Self.assistants.contains(speaker) || ConversationTurns.containsQuestion(memory)
    }

    private static let assistants = ["assistant", "model", "agent"]

    var isAssistant: Bool { Self.assistants.contains(speaker) }

    /// False if the two name different tickets, sessions or the like.
    func isInChat(of other: ChatMessage) -> Bool {
        let others = other.memory.metadataObject
        return memory.metadataObject.members.allSatisfy {
            !MetadataKey.namesChat($0.key) || others[$0.key] ?? $0.value == $0.value
        }
    }

    /// Returns the next speaker's messages, and the answer to them if they end with a question. The speaker's own later
    /// messages come before them, because the reply may be to one of those.
    func replies(among following: [ChatMessage]) -> [ChatMessage] {
        let own = Array(following.prefix { $0.speaker == speaker })
        let replies = following.dropFirst(own.count).prefix { $0.speaker != speaker }.prefix(Self.runMax)
        guard let last = replies.last else { return [] }
        guard ConversationTurns.containsQuestion(last.memory) else { return own + replies }
        let answer = following.dropFirst(own.count + replies.count).prefix { $0.speaker == speaker }
        return own + replies + answer.prefix(Self.runMax)
    }
}

extension RecallHit {
    /// The hit with its question or its replies, in the order of the chat.
    public var exchange: [RecallHit] {
        func hits(_ messages: [Memory]) -> [RecallHit] { messages.map { RecallHit(memory: $0, score: score) } }
        return hits(question.map { [$0] } ?? []) + [self] + hits(replies ?? [])
    }
}
