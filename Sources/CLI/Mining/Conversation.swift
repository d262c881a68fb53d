// What `mine` makes of every format: a conversation, and the parts in which it is stored.

import Import
import JSON
import MnemeCrypto
import TextFormats

/// The kinds of input. The raw values are those of `--format`.
package enum MineFormat: String, CaseIterable {
    case chatgpt, claude, slack
    case claudeCode = "claude-code"
    case codex, markdown

    var source: String { "mine-\(rawValue)" }
    /// Whether it is the transcript of an agent, whose messages have ids of their own.
    var isSession: Bool { self == .claudeCode || self == .codex }
    var defaultNamespace: String { self == .markdown ? "notes" : "\(rawValue)-export" }

    var expectation: String {
        switch self {
        case .chatgpt: "a ChatGPT export (its ZIP, folder or conversations*.json)"
        case .claude: "a Claude export (its ZIP, folder or conversations.json)"
        case .slack: "a Slack export (its ZIP or folder, with CHANNEL/YYYY-MM-DD.json)"
        case .claudeCode: "Claude Code transcripts (*.jsonl in ~/.claude/projects)"
        case .codex: "Codex transcripts (*.jsonl in ~/.codex/sessions)"
        case .markdown: "Markdown notes (*.md)"
        }
    }
}

/// Why a message is not stored. The raw values are keys of the JSON summary.
package enum Omission: String, CaseIterable, Error {
    case tooShort = "too_short"
    case otherBranch = "other_branch"
    case tool, thinking, hidden, unknown
    case noText = "no_text"
    case repeated, outdated, removed, failed
}

/// A chat, an agent's session, one day of a channel, or a note.
struct Conversation {
    struct Message {
        /// The speaker. A note has none.
        var label: String?
        var text: String
        var time: Instant?
        /// Identifies a message without revealing its text.
        var key: String?
        /// The key that release 0.3.0 used, if it differs. It is recognized, but no longer recorded.
        var formerKey: String?
        /// Identifies it in a copy of the session that has other ids. See `addOutlines`.
        var outline: String?
        /// Whether the agent said it without having stopped since the previous message.
        var continuesTurn = false

        /// The text in labelled pieces that each fit into a part.
        var pieces: [String] {
            let room = Conversation.partBytesMax - (label.map { "[\($0), continued]: \n".utf8.count } ?? 0)
            return PlainText.pieces(of: text, bytesMax: room).enumerated().map { index, piece in
                label.map { "[\($0)\(index > 0 ? ", continued" : "")]: \(piece)\n" } ?? piece
            }
        }

        func keys(ofPiece index: Int) -> [String] {
            [key, outline, formerKey].compactMap { $0.map { "\($0) \(index)".fingerprint } }
        }
    }

    /// A message, or a section of a long one.
    struct Piece {
        /// The index of the message.
        let message: Int
        let text: String
        /// The hashes of its key and, if it has them, of its outline and its former key.
        let keys: [String]

        var key: String { keys[0] }
    }

    /// The text of one memory.
    struct Part {
        var text = ""
        /// The number of messages that begin in this part.
        var messages = 0
        /// The keys of the pieces of messages in this part.
        var keys: [String] = []
        var time: Instant?
    }

    /// The size limit of a part. A hit of this size is still short enough to read.
    static let partBytesMax = 9_800
    private static let titleBytesMax = 100
    /// How long a fork takes to copy the messages of its origin.
    private static let forkSecondsMax: Int64 = 2

    let format: MineFormat
    /// Identifies the conversation in later exports. It is empty if the export has no ids.
    var id = ""
    var name = ""
    var createdAt: Instant?
    var note: Note?
    /// The time of the last change according to the export, which tells an older copy from a newer one.
    var updatedAt: Instant?
    /// Whether it has fewer messages than `--min-messages`.
    var isShort = false
    /// The keys of pieces that were stored before and then removed by the user.
    var removedKeys = Set<String>()
    /// For a note, the outlines of the parts that were erased.
    var erasedOutlines = Set<String>()
    /// The ids of the sessions whose messages this one may repeat.
    var origins = Set<String>()
    /// For a fork whose copied messages get new timestamps: when it was made, and when its origin began.
    var fork: (at: Instant, since: Instant)?
    /// Whether the transcript is damaged, or refers to records that it does not have.
    var mayLackRecords = false
    /// Whether the transcript has text that earlier releases mistook for a message. See `ClientText`.
    var hasClientText = false
    private(set) var messages: [Message] = []
    /// The messages that were taken back or are the client's own, and that an earlier run may have stored.
    private(set) var discarded: [Message] = []
    private(set) var omitted: [Omission: Int] = [:]
    /// The number of hidden messages before the last kept one. A hidden message can begin a turn.
    private var hiddenBeforeLast: Int?

    init(_ format: MineFormat) { self.format = format }

    /// Adds a message. One without text is counted as left out for the reason `otherwise`.
    mutating func add(
        _ text: String, by label: String?, at time: Instant? = nil, otherwise: Omission = .noText, key: String? = nil,
        formerKey: String? = nil
    ) {
        let text = TerminalOutput.withoutControls(text)
        guard !text.allSatisfy(\.isWhitespace) else { return omit(otherwise) }
        messages.append(Message(label: label.map(Self.line), text: text, time: time, key: key, formerKey: formerKey))
        messages[messages.count - 1].continuesTurn = label == "assistant" && omitted[.hidden] == hiddenBeforeLast
        hiddenBeforeLast = omitted[.hidden]
    }

    /// Leaves out the messages at some indices, because the user went back to an earlier point.
    mutating func abandon(where isAbandoned: (Int) -> Bool) {
        let kept = messages.indices.filter { !isAbandoned($0) }.map { messages[$0] }
        omit(.otherBranch, count: messages.count - kept.count)
        discarded += messages.indices.filter(isAbandoned).map { messages[$0] }
        messages = kept
    }

    /// Leaves out the messages after a time.
    mutating func end(at time: Instant) { messages = Array(messages.prefix { $0.time ?? time <= time }) }

    /// For the run of a subagent of Claude Code, the id of the session that started it.
    var parentSession: String? { format == .claudeCode && id.contains("/") ? String(id.prefix { $0 != "/" }) : nil }

    mutating func discard(_ text: String, by label: String) { discarded.append(Message(label: label, text: text)) }

    mutating func omit(_ reason: Omission, count: Int = 1) { if count > 0 { omitted[reason, default: 0] += count } }

    /// Replaces the credentials in the name and the messages, and returns their number.
    mutating func redact(with filter: CredentialFilter) -> Int {
        var count = filter.redact(&name)
        for index in messages.indices { count += filter.redact(&messages[index].text) }
        return count
    }

    /// Gives each message of a chat a key from its time, or else its speaker, which later exports repeat. Without an id
    /// or a date, only its text would tell one chat from another.
    mutating func addChatKeys() {
        guard !format.isSession, note == nil, !id.isEmpty || createdAt != nil else { return }
        var counts: [String: Int] = [:]
        for (index, message) in messages.enumerated() {
            let name = "\(id) \(createdAt?.seconds ?? 0) \(message.time?.seconds.description ?? message.label ?? "")"
            counts[name, default: 0] += 1
            messages[index].key = "\(name) \(counts[name, default: 0])"
        }
    }

    /// Gives each message of a session a hash of the session's outline up to it, and at least up to the second message.
    /// The outline has only the lengths of words and four bits of each message, so it cannot confirm a guessed password.
    mutating func addOutlines() {
        guard messages.count > 1, format.isSession else { return }
        var outline = ""
        for (index, message) in messages.enumerated() {
            let lengths = message.text.utf8.split(separator: UInt8(ascii: " ")).map { String($0.count) }
            outline = "\(outline) \(lengths.joined(separator: " ")) \(message.text.utf8.reduce(0, &+) % 16)".fingerprint
            messages[index].outline = outline
            if index == 1 { messages[0].outline = "before " + outline }
        }
    }

    /// Whether this is a fork of another session, which is known by its id or by the time of one of its messages.
    func repeats(_ origin: String, messageAt time: Instant?) -> Bool {
        origins.contains(origin) || (time != nil && messages.contains { $0.time == time })
    }

    func hasMessage(until time: Instant) -> Bool { messages.contains { isSaid($0, until: time) == true } }

    func mayHaveMessage(until time: Instant) -> Bool { messages.contains { isSaid($0, until: time) != false } }

    /// Returns until when messages may have been captured by some time. Capture follows a turn, so one that was still
    /// running does not count.
    func endOfTurns(by time: Instant) -> Instant? {
        guard let next = messages.firstIndex(where: { isSaid($0, until: time) == false }),
            let start = messages[...next].lastIndex(where: { !$0.continuesTurn }), start < next
        else { return time }
        return messages[..<start].compactMap(\.time).max()
    }

    /// Whether a message may have been said by some time, or nil if it has no date.
    private func isSaid(_ message: Message, until limit: Instant) -> Bool? {
        guard let time = message.time ?? createdAt else { return nil }
        if let fork, fork.since <= limit, time.seconds <= fork.at.seconds + Self.forkSecondsMax { return true }
        return time <= limit
    }

    var title: String {
        let kept = removedKeys.isEmpty ? messages : messages.filter { !isRemoved($0.keys(ofPiece: 0)) }
        // A client's name for a session may quote a removed message.
        let own = kept.count == messages.count ? name : ""
        let names = [own, kept.first { $0.label == "user" }?.text ?? "", kept.first?.text ?? ""]
        return names.lazy.map(Self.line).first { !$0.isEmpty } ?? "Conversation"
    }

    var pieces: [Piece] {
        messages.enumerated().filter { $1.key != nil }.flatMap { number, message in
            message.pieces.enumerated().map { Piece(message: number, text: $1, keys: message.keys(ofPiece: $0)) }
        }
    }

    /// The messages in order, in parts of at most `partBytesMax` bytes. Only a message that is longer than a part is
    /// divided. Parts are filled from the start, so a conversation that grows keeps all but its last part.
    /// A removed piece keeps its space, so that no other text moves to another memory. A part can thus be empty.
    var parts: [Part] {
        var parts = [Part]()
        var size = 0
        for message in messages {
            for (index, text) in message.pieces.enumerated() {
                size += text.utf8.count
                if parts.isEmpty || size > Self.partBytesMax {
                    size = text.utf8.count
                    parts.append(Part(time: parts.isEmpty ? createdAt ?? message.time : message.time ?? createdAt))
                }
                let keys = message.keys(ofPiece: index)
                if isRemoved(keys) { continue }
                parts[parts.count - 1].keys += message.formerKey == nil ? keys : keys.dropLast()
                parts[parts.count - 1].text += text
                if index == 0 { parts[parts.count - 1].messages += 1 }
            }
        }
        guard !erasedOutlines.isEmpty else { return parts }
        return parts.map { erasedOutlines.contains($0.text.sizeOutline) ? Part(time: $0.time) : $0 }
    }

    /// Returns the keys of the pieces up to a time whose lines are not all in the texts of the stored parts.
    /// - Parameters:
    ///   - texts: by the number of the part.
    ///   - isGuess: the conversation may be stored whole, which it is if neither a part nor the last piece is missing.
    func keys(until time: Instant, missingFrom texts: [Int: String], isGuess: Bool) -> [String] {
        let stored = Set(texts.values.flatMap { $0.split(whereSeparator: \.isNewline) })
        let missing = messages.filter { isSaid($0, until: time) ?? !isGuess }.flatMap { message in
            message.pieces.enumerated().map { index, piece -> [String] in
                let keys = message.keys(ofPiece: index)
                return isRemoved(keys) || piece.split(whereSeparator: \.isNewline).allSatisfy(stored.contains)
                    ? [] : keys
            }
        }
        let keys = Array(missing.joined())
        guard isGuess, missing.last == [] else { return keys }
        let unstored = zip(1..., parts).filter { texts[$0.0] == nil }.flatMap(\.1.keys)
        return Set(keys).isDisjoint(with: unstored) ? [] : keys
    }

    private func isRemoved(_ keys: [String]) -> Bool { keys.contains(where: removedKeys.contains) }

    /// Returns the start of a text as one short line.
    static func line(_ text: String) -> String {
        let start = TerminalOutput.withoutControls(String(text.drop(while: \.isWhitespace).prefix(1_000)))
        return WrittenText.trimmed(
            start.split(whereSeparator: \.isWhitespace).joined(separator: " ").cut(toBytes: titleBytesMax))
    }
}

extension String {
    /// A short hash, which tells whether a text has changed.
    var fingerprint: String { hexadecimal(Array(SHA256Digest.of(Array(utf8)).prefix(12))) }
}

extension JSONValue {
    /// Reads a time that is written out, or is a number of seconds, milliseconds or microseconds since 1970.
    func time(_ key: String) -> Instant? {
        guard var seconds = self[key]?.doubleValue ?? Double(string(key)) else {
            return WrittenTime(string(key))?.instant
        }
        guard (1e8..<1e17).contains(seconds) else { return nil }
        while seconds >= 1e11 { seconds /= 1_000 }
        return Instant(seconds: Int64(seconds))
    }

    /// Returns the first of these fields that is a text and not empty, or else an empty text.
    func firstString(_ keys: String...) -> String { keys.lazy.map(string).first { !$0.isEmpty } ?? "" }
}

extension [String] {
    /// The texts that are not empty, one per line.
    var joinedLines: String { filter { !$0.isEmpty }.joined(separator: "\n") }
}
