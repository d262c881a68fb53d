// Intern tables that store each distinct log entry and message once and identify it by a unique number.

import RaftCore

struct EntryTable {
    private var numbers: [Entry: UInt32] = [:]
    private var entries: [Entry] = []

    subscript(number: UInt32) -> Entry { entries[Int(number)] }

    mutating func number(of entry: Entry) -> UInt32 {
        if let known = numbers[entry] { return known }
        let number = UInt32(entries.count)
        entries.append(entry)
        numbers[entry] = number
        return number
    }
}

struct MessageTable {
    /// The fields of a message that the explorer reads for every state.
    struct Summary {
        /// The index of the receiving node.
        var to: Int
        /// Once the receiver's durable term reaches this term, the message can have no effect and is dropped.
        var obsoleteFrom: Term
        /// Whether this is a vote or pre-vote message.
        var isElection: Bool
    }

    private var numbers: [Message: UInt32] = [:]
    private(set) var messages: [Message] = []
    private(set) var summaries: ContiguousArray<Summary> = []
    /// The key of message `n` under each permutation, starting at index `n × renamings.count`.
    private(set) var keys: ContiguousArray<StateKey> = []
    private let renamings: [[UInt64]]

    private let losesStaleRequests: Bool

    init(renamings: [[UInt64]], losesStaleRequests: Bool) {
        self.renamings = renamings
        self.losesStaleRequests = losesStaleRequests
    }

    var count: Int { messages.count }
    subscript(number: UInt32) -> Message { messages[Int(number)] }
    func summary(_ number: UInt32) -> Summary { summaries[Int(number)] }

    mutating func number(of message: Message) -> UInt32 {
        if let known = numbers[message] { return known }
        let number = UInt32(messages.count)
        numbers[message] = number
        for names in renamings {
            var encoder = ExplorationEncoder(names: names)
            encoder.message(message)
            keys.append(StateKey(words: encoder.words, salt: 2))
        }
        messages.append(message)
        summaries.append(
            Summary(
                to: Int(message.to.rawValue) - 1, obsoleteFrom: obsoleteTerm(of: message),
                isElection: MessageTable.isElection(message.body)))
        return number
    }

    /// Returns the term from which a message is obsolete. Replies are ignored in any later term. Requests from an
    /// earlier term only prompt a reply with the new term, and `losesStaleRequests` determines whether that is
    /// explored.
    private func obsoleteTerm(of message: Message) -> Term {
        switch message.body {
        case .preVoteReply(let reply) where reply.granted: message.term
        case .preVoteReply, .voteReply, .appendReply, .heartbeatReply: message.term.next
        case .preVoteRequest: losesStaleRequests ? message.term : Term(.max)
        case .forward, .forwardRefused, .readRequest, .readReply, .transferRequest: Term(.max)
        default: losesStaleRequests ? message.term.next : Term(.max)
        }
    }

    private static func isElection(_ body: MessageBody) -> Bool {
        switch body {
        case .preVoteRequest, .preVoteReply, .voteRequest, .voteReply: true
        default: false
        }
    }
}
