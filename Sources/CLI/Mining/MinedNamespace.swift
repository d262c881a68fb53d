import JSON
import StoreAccess
import TextFormats

/// What `mine` knows about a namespace: the titles in use, and the memories that earlier runs made. It holds no content.
///
/// A mined memory's metadata names its conversation and part, and has the fingerprint of the imported text. Content
/// with another fingerprint was edited afterwards, and belongs to the user.
final class MinedNamespace {
    /// A memory that `mine` made.
    struct Stored {
        let id: String
        let title: String
        let tier: String
        let priority: Int
        let expiresAt: String?
        /// The conversation's id, or nil if a version without such ids made the memory.
        let origin: String?
        let part: Int
        /// The fingerprint of the imported text.
        let fingerprint: String
        let opening: String
        /// Whether the title quotes the first message.
        let isTitledByOpening: Bool
        let isEdited: Bool
        let updatedAt: Instant?
        let bytes: Int
        /// See `ClientText`.
        let mayHaveClientText: Bool
        let showsRequests: Bool
        /// The metadata that has the present title, date, checkout and path of a note.
        let noteFields: JSONValue

        /// The file from which a note was last written. Up to 0.4.0, that was its id.
        var path: String? {
            noteFields["mined_path"]?.stringValue ?? origin.flatMap { $0.contains("//") ? nil : $0 }
        }

        /// The hash of the title that `mine` gave a note, which a user may have changed since.
        var minedTitleHash: String? { noteFields["mined_title"]?.objectValue?.members.first?.key }

        init(_ memory: JSONValue) {
            let metadata = memory["metadata"] ?? .null
            let current = memory.string("content").fingerprint
            id = memory.string("id")
            title = memory.string("title")
            tier = memory.string("tier")
            priority = memory.integer("priority")
            expiresAt = memory["expires_at"]?.stringValue
            origin = metadata["mined_id"]?.stringValue
            part = min(metadata["mined_part"]?.integerValue ?? 1, Int(Int32.max))
            fingerprint = metadata["mined_hash"]?.stringValue ?? current
            opening = MinedNamespace.opening(of: memory.string("content"))
            let firstLine = memory.string("content").trimmingPrefix("[user]: ").prefix(200).prefix { $0 != "\n" }
            isTitledByOpening = title.hasPrefix(Conversation.line(String(firstLine)))
            isEdited = fingerprint != current
            updatedAt = metadata.time("mined_updated_at")
            bytes = memory.string("content").utf8.count
            mayHaveClientText = ClientText.mayHaveClientText(memory)
            showsRequests = ClientText.showsRequests(memory)
            noteFields = metadata.keeping("mined_title", "mined_date", "mined_checkout", "mined_path")
        }
    }

    let name: String
    var ledger: CaptureLedger?
    var erased = ErasedParts()
    /// When the whole namespace was last erased. Nothing tells which messages it had then.
    var erasedAt: Instant?
    /// The fingerprint of each conversation that this run has read, by its key.
    var seen: [String: (fingerprint: String, updatedAt: Instant?)] = [:]
    private var titles = Set<String>()
    /// The last number that was appended to each title.
    private var numbers: [String: Int] = [:]
    private var conversations: [String: [Stored]] = [:]
    /// The keys of stored conversations that can be matched only by their text: notes whose file has moved, and
    /// memories without a conversation id. They are indexed by the source and the fingerprint of their first part.
    private var unclaimed: [String: [String]] = [:]
    private let noteIDs: NoteIDs

    init(_ name: String, _ noteIDs: NoteIDs = NoteIDs()) {
        self.name = name
        self.noteIDs = noteIDs
    }

    /// The stored notes of which this run has read no text.
    var unseenNotes: [(id: String, parts: [Stored])] {
        let prefix = Self.key(MineFormat.markdown.source, "")
        return conversations.filter { $0.key.hasPrefix(prefix) && seen[$0.key] == nil }
            .map { (String($0.key.dropFirst(prefix.count)), $0.value) }
    }

    static func key(_ source: String, _ id: String) -> String { source + " " + id }

    /// Returns the fingerprint of a text's first line.
    static func opening(of text: String) -> String { String(text.unicodeScalars.prefix { $0 != "\n" }).fingerprint }

    /// Whether the conversation stored under a key differs in both its title and its first line. Exports that other
    /// tools write often number their conversations from 1, so an equal id alone does not justify replacing a text.
    func holdsAnother(than title: String, _ opening: String, at key: String) -> Bool {
        let first = (conversations[key] ?? []).filter { $0.part == 1 && !$0.isEdited }
        return !first.isEmpty && !first.contains { $0.title.hasPrefix(title) || $0.opening == opening }
    }

    /// Returns an id for a conversation that has none. A hash of its first message would outlast an erasure in its other
    /// parts, so that is used only without a date, or if the conversation is already stored under it.
    func id(ofUnnamed conversation: Conversation, original: Conversation) -> String {
        var whole = conversation
        whole.removedKeys = []
        let seconds = conversation.createdAt?.seconds
        let hashes = [whole, original].map { "\(seconds ?? 0) \($0.title) \($0.messages[0].text)".fingerprint }
        let stored = hashes.first { conversations[Self.key(conversation.format.source, $0)] != nil }
        return stored ?? seconds.map { "\($0) \(conversation.name)".fingerprint } ?? hashes[0]
    }

    /// Returns the id of a note whose file is also in another checkout, which this run has read or an earlier one did.
    func exclusiveID(of note: Conversation, fingerprint: String) -> String? {
        guard let location = note.note?.location, let id = noteIDs.exclusiveID(of: location) else { return nil }
        let common = seen[Self.key(note.format.source, note.id)]?.fingerprint ?? fingerprint
        return common != fingerprint || conversations[Self.key(note.format.source, id)] != nil ? id : nil
    }

    func memories(of conversation: Conversation) -> [Stored] {
        conversations[Self.key(conversation.format.source, conversation.id)] ?? []
    }

    /// Returns the keys of the pieces in a conversation's edited memories. The user may have taken text out of them.
    func editedKeys(of conversation: Conversation) -> Set<String> {
        ledger?.keys(in: memories(of: conversation).filter(\.isEdited).map(\.id)) ?? []
    }

    /// Returns the conversations whose ids begin with a prefix, by their keys.
    func conversations(after prefix: String, from source: String) -> [String: [Stored]] {
        conversations.filter { $0.key.hasPrefix(Self.key(source, prefix)) }
    }

    /// Release 0.3.0 stored a subagent's run, and the turns after an edited prompt, under the id of their session and a
    /// hash of their first line. This gives those memories to their conversation.
    func adoptFormerIDs(of conversation: Conversation) {
        let source = conversation.format.source
        var keys: [String] = []
        if let session = conversation.parentSession, memories(of: conversation).isEmpty,
            let first = conversation.messages.first?.pieces.first
        {
            keys =
                conversations(after: session + "#" + Self.opening(of: first), from: source).keys.min().map { [$0] }
                ?? []
        } else if conversation.format == .codex, conversation.omitted[.otherBranch] != nil || conversation.hasClientText
        {
            keys = conversations(after: conversation.id + "#", from: source).keys.sorted()
        }
        for key in keys where seen[key] == nil {
            let parts = conversations.removeValue(forKey: key) ?? []
            conversations[Self.key(source, conversation.id), default: []] += parts
        }
    }

    func add(_ memory: JSONValue) {
        ledger?.found(memory)
        titles.insert(memory.string("title"))
        guard let source = memory["metadata"]?["mined_from"]?.stringValue else { return }
        let stored = Stored(memory)
        var id = stored.origin ?? stored.id
        var isUnclaimed = stored.origin == nil
        if source == MineFormat.markdown.source {
            id = noteIDs.currentID(of: id, checkout: memory["metadata"]?["mined_checkout"]?.stringValue)
            isUnclaimed = noteIDs.location(of: id).map(Files.exists) == false
        }
        let key = Self.key(source, id)
        conversations[key, default: []].append(stored)
        if stored.part == 1, isUnclaimed {
            unclaimed[Self.key(source, stored.fingerprint), default: []].append(key)
        }
    }

    /// Removes and returns the memories of a conversation. One that is unknown takes over unclaimed memories that begin
    /// with the same text.
    func take(_ id: String, from source: String, beginning fingerprint: String) -> [Stored] {
        if let stored = conversations.removeValue(forKey: Self.key(source, id)) { return stored }
        while let key = unclaimed[Self.key(source, fingerprint)]?.popLast() {
            if seen[key] == nil, let stored = conversations.removeValue(forKey: key) { return stored }
        }
        return []
    }

    func put(_ stored: [Stored], _ id: String, from source: String) { conversations[Self.key(source, id)] = stored }

    func release(_ title: String) { titles.remove(title) }

    /// Reserves a title, with a number if it is in use, because a namespace holds each title once.
    func reserve(_ title: String) -> String {
        var free = title
        while !titles.insert(free).inserted {
            numbers[title, default: 1] += 1
            free = "\(title) (\(numbers[title, default: 1]))"
        }
        return free
    }
}
