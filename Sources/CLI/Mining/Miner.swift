import Client
import ClusterTools
import Foundation
import Import
import JSON
import Posix
import Projects
import StoreAccess
import TextFormats

/// Makes the memories of each conversation match it: creates new parts, updates changed ones, and archives those that
/// the conversation no longer has. It never changes the text of a memory that someone else wrote or edited.
package final class Miner {
    /// Returns the store, and the agent to whom new memories belong.
    package typealias Connect = () async throws -> (store: StoreClient, author: String)

    static let shownErrorsMax = 100
    static let priority = 5
    private static let shownDateWarningsMax = 3
    /// The new memories in one request, which is then at most about 1 MiB.
    private static let batchRowsMax = 100

    var summary = MineSummary()
    let options: Options
    private let connect: Connect
    let filter: CredentialFilter?
    private let progress = ProgressLine()
    private var connection: (store: StoreClient, importer: Importer)?
    private var author: String?
    private var namespaces: [String: MinedNamespace] = [:]
    /// The new memories that have not been sent yet.
    private var batch: [(memory: JSONValue, messages: Int)] = []
    /// The memories whose text the node has refused.
    var refusedIDs = Set<String>()
    /// The authors of the memories that this run could not replace by an import.
    var unimportableAuthors = Set<String>()
    /// Nil unless a hook started this run.
    var deliveries: DeliveryLog?
    /// The fields that new parts take from those that they replace.
    var inheritedFields = JSONObject()
    /// The sessions of which a run that only cleans has read every subagent or continuation.
    var cleanedSessions = Set<String>()
    let noteIDs = NoteIDs()
    /// The ids of the notes that this run has found empty.
    private(set) var emptyNotes = Set<String>()
    private var unreadableDateCount = 0
    /// The namespace to which this run has added notes.
    private var notes: MinedNamespace?
    /// The keys of the pieces that a capture sends, by the id of their memory.
    private var sentKeys: [String: [String]] = [:]

    package init(_ options: Options, connect: @escaping Connect) throws {
        filter = options.redaction != .nothing || options.onlyCleans ? try CredentialFilter() : nil
        self.options = options
        self.connect = connect
    }

    func fail(_ message: String) {
        summary.errors += 1
        if summary.errors <= Self.shownErrorsMax { progress.note("error: " + message) }
    }

    /// Stores the conversations in files, folders and archives.
    package func run(_ paths: [String]) async throws -> MineSummary {
        defer { progress.finish() }
        try await ExportReader(format: options.format, messagesMin: options.messagesMin, into: self).read(paths)
        try await flush()
        if let notes { try await prune(paths, in: notes) }
        if case let count = unreadableDateCount - Self.shownDateWarningsMax, count > 0 {
            progress.note("warning: \(count) more notes get the time of their file, for the same reason")
        }
        if notes != nil, noteIDs.hasUnreadableRepository {
            progress.note("warning: Git cannot read a repository, so its notes are known only by their absolute paths")
        }
        if options.prunes, notes == nil || !paths.contains(where: Files.isDirectory) {
            progress.note("warning: --prune finds deleted files only in a folder of notes")
        }
        if options.onlyCleans { namespaces.values.forEach(reportUncleaned) }
        summary.refused = refusedIDs.count
        // A dry run cannot tell what a key may import.
        let mayBeRefused = options.isDryRun && connection?.store.options.apiKey != nil
        summary.archivesOtherCheckouts = unimportableAuthors.isEmpty && !mayBeRefused
        return summary
    }

    func add(_ conversation: Conversation) async throws {
        var conversation = conversation
        if let until = options.until { conversation.end(at: until) }
        let original = conversation
        let isRedacted = conversation.note == nil || options.redaction == .all
        if let filter, isRedacted, !options.onlyCleans { summary.credentials += conversation.redact(with: filter) }
        summary.conversations += 1
        progress.show("importing conversations")
        for (reason, count) in conversation.omitted { summary.omit(reason, count) }
        let namespace = try await namespace(options.namespace ?? conversation.format.defaultNamespace)
        if options.onlyCleans { return try await clean(conversation, in: namespace) }
        if let note = conversation.note { count(note, of: conversation, in: namespace) }
        namespace.adoptFormerIDs(of: conversation)
        if isErasedNote(conversation, in: namespace) {
            namespace.seen[MinedNamespace.key(conversation.format.source, conversation.id)] = ("", nil)
            return summary.skip(conversation, .removed)
        }
        if conversation.note != nil { conversation.erasedOutlines = namespace.erased.outlines(of: conversation) }
        conversation.addChatKeys()
        if namespace.ledger != nil { conversation.addOutlines() }
        if options.isCapture {
            try await flush()
            let endpoints = try await connected().store.endpoints.map(\.description).sorted()
            deliveries = try DeliveryLog(of: conversation, to: (endpoints + [namespace.name]).joinedLines)
        }
        conversation.removedKeys = try await removedKeys(of: conversation, in: namespace)
        conversation.removedKeys.formUnion(try await erasedKeys(of: conversation, in: namespace))
        conversation.removedKeys.formUnion(try await withheldKeys(of: conversation, in: namespace))
        if options.isCapture || conversation.hasClientText {
            conversation.removedKeys.formUnion(namespace.editedKeys(of: conversation))
        }
        let parts = conversation.parts
        let source = conversation.format.source
        guard let first = parts.first else {
            return summary.skip(conversation, conversation.isShort ? .tooShort : .noText)
        }
        guard let id = try await identify(conversation, parts, original: original, in: namespace) else {
            return summary.skip(conversation, .repeated)
        }
        var stored = namespace.take(id, from: source, beginning: first.text.fingerprint)
        defer { namespace.put(stored, id, from: source) }
        if conversation.isShort, stored.isEmpty { return summary.skip(conversation, .tooShort) }
        if let time = conversation.updatedAt, stored.contains(where: { time < $0.updatedAt ?? time }) {
            return summary.skip(conversation, .outdated)
        }
        summary.omit(.removed, conversation.messages.count - parts.map(\.messages).reduce(0, +))
        let foreignIDs = conversation.note.map { foreignTexts(among: stored, replacedBy: parts, of: $0) } ?? []
        try deliveries?.noteAttempt()
        let replaced = ClientText.replaceable(among: stored, isKnown: conversation.hasClientText)
        if try await lacksStoredMessages(conversation, parts, stored, isReplacing: !replaced.isEmpty) {
            stored += try await append(conversation, id: id, to: stored, in: namespace)
        } else {
            stored = try await write(parts, of: conversation, id: id, over: stored, replacing: replaced, in: namespace)
        }
        if let note = conversation.note, !refusedIDs.isSuperset(of: foreignIDs) {
            summary.otherCheckouts.append(note.location)
        }
    }

    /// Counts a note, and warns of what could not be read in it.
    private func count(_ note: Note, of conversation: Conversation, in namespace: MinedNamespace) {
        notes = namespace
        summary.notes += 1
        if conversation.messages.isEmpty {
            emptyNotes.formUnion([conversation.id, noteIDs.exclusiveID(of: note.location) ?? conversation.id])
        }
        if note.hasUnreadableTitle {
            progress.note("warning: \(note.path) is titled '\(conversation.title)': its own `title` is not a text")
        }
        if note.unreadableDate != nil { unreadableDateCount += 1 }
        if let date = note.unreadableDate, unreadableDateCount <= Self.shownDateWarningsMax {
            progress.note("warning: \(note.path) gets the time of its file: write the date '\(date)' as YYYY-MM-DD")
        }
    }

    /// Returns the ids of a note's parts whose text came from another checkout, and is not in this one.
    private func foreignTexts(
        among stored: [MinedNamespace.Stored], replacedBy parts: [Conversation.Part], of note: Note
    ) -> [String] {
        let texts = Set(parts.map(\.text.fingerprint))
        let outdated = stored.filter { !$0.isEdited && !texts.contains($0.fingerprint) }
        return outdated.filter { noteIDs.isFromAnotherCheckout($0, than: note.location) }.map(\.id)
    }

    /// Returns the id under which a conversation is stored, or nil if this run has already read the same text. Two
    /// different texts with one id are both kept, unless their times say which is newer.
    /// - Parameter original: The conversation as it was read. An earlier run may have stored it without redaction.
    private func identify(
        _ conversation: Conversation, _ parts: [Conversation.Part], original: Conversation, in namespace: MinedNamespace
    ) async throws -> String? {
        let fingerprint = parts.map(\.text.fingerprint).joined().fingerprint
        let opening = MinedNamespace.opening(of: parts[0].text)
        var id = conversation.id.isEmpty ? namespace.id(ofUnnamed: conversation, original: original) : conversation.id
        id = namespace.exclusiveID(of: conversation, fingerprint: fingerprint) ?? id
        // A session keeps its id when its first message is taken back, removed, or no longer counts as the user's.
        let canChangeOpening = conversation.omitted[.otherBranch] != nil || conversation.updatedAt != nil
        let isIDReliable =
            conversation.format == .markdown
            || (conversation.format.isSession && (CaptureLedger.isKept(in: namespace.name) || canChangeOpening))
        while true {
            let key = MinedNamespace.key(conversation.format.source, id)
            if let earlier = namespace.seen[key] {
                if earlier.fingerprint == fingerprint { return nil }
                if let time = conversation.updatedAt, time != earlier.updatedAt ?? time {
                    // The earlier copy must be stored before it can be updated.
                    try await flush()
                    break
                }
            } else if isIDReliable || !namespace.holdsAnother(than: conversation.title, opening, at: key)
                || !namespace.holdsAnother(
                    than: original.title, MinedNamespace.opening(of: original.messages[0].pieces[0]), at: key)
            {
                break
            }
            id += "#" + opening
        }
        namespace.seen[MinedNamespace.key(conversation.format.source, id)] = (fingerprint, conversation.updatedAt)
        return id
    }

    static let outdatedReason = "no longer in the imported conversation"

    /// - Returns: the conversation's memories afterwards.
    func write(
        _ parts: [Conversation.Part], from firstNumber: Int = 1, of conversation: Conversation, id: String,
        over stored: [MinedNamespace.Stored], in namespace: MinedNamespace
    ) async throws -> [MinedNamespace.Stored] {
        let byPart = Dictionary(grouping: stored, by: \.part)
        var title = byPart[1]?.first?.title
        var current: [MinedNamespace.Stored] = []
        for (number, part) in zip(firstNumber..., parts) where !part.text.isEmpty {
            let fingerprint = part.text.fingerprint
            let isCaptured = CaptureLedger.isKept(in: namespace.name) && conversation.format.isSession
            let metadata = JSONValue.present([
                "mined_keys": isCaptured || part.keys.isEmpty ? nil : .strings(part.keys),
                "mined_from": .string(conversation.format.source), "mined_id": .string(id),
                "mined_part": .count(number), "mined_hash": .string(fingerprint),
                "mined_updated_at": .optional(conversation.updatedAt.map { Timestamp.text($0) }),
                ClientText.versionField: ClientText.sources.contains(conversation.format.source) ? 2 : nil,
            ])
            let candidates = byPart[number] ?? []
            summary.messagesKept += part.messages
            var memory: MinedNamespace.Stored?
            if let old = candidates.first(where: { $0.fingerprint == fingerprint })
                ?? candidates.first(where: { !$0.isEdited })
            {
                let isRenamed =
                    number == 1 && conversation.note == nil && old.isTitledByOpening && !old.isEdited
                    && old.opening != MinedNamespace.opening(of: part.text)
                if isRenamed { title = namespace.reserve(conversation.title) }
                let isChanged = old.fingerprint != fingerprint
                let metadata = conversation.addingNote(
                    to: metadata, storedAs: old.title, minedHash: old.minedTitleHash, isChanged: isChanged)
                memory = try await update(old, to: part, titled: isRenamed ? title : nil, metadata)
                if memory == nil, isCaptured {
                    refused(old.id, old.title, "it was edited or removed during this run", messages: part.messages)
                    memory = old
                }
            }
            if memory == nil {
                // A title that quotes another part would outlast the erasure of that part.
                let isQuote = isCaptured || (conversation.name.isEmpty && conversation.note == nil)
                let first = isQuote ? "Conversation \(id.suffix(8))" : title ?? conversation.title
                let name = namespace.reserve(number == 1 ? conversation.title : "\(first) (part \(number))")
                title = title ?? (number == 1 ? name : first)
                let metadata = conversation.addingNote(to: metadata, storedAs: name, isChanged: true)
                memory = try await create(part, titled: name, metadata, in: namespace.name)
            }
            guard let memory else { continue }
            if isCaptured { namespace.ledger?.set(memory.expiresAt == nil ? part.keys : nil, of: memory.id, in: id) }
            if deliveries != nil { sentKeys[memory.id] = part.keys }
            current.append(memory)
        }
        for memory in current { summary.noteExpiry(memory.expiresAt) }
        let used = Set(current.map(\.id))
        let rest = stored.filter { !used.contains($0.id) }
        summary.edited += (current + rest).count(where: \.isEdited)
        for memory in rest where !memory.isEdited {
            summary.archived += try await archive(memory, because: Self.outdatedReason)
            namespace.ledger?.set([], of: memory.id, in: id)
        }
        return current + rest.filter(\.isEdited)
    }

    // MARK: The store

    func connected() async throws -> (store: StoreClient, importer: Importer) {
        if let connection { return connection }
        let (store, author) = try await connect()
        // With `skip`, a memory that someone stores under the same title during the run is not replaced.
        let opened = (store, Importer(store.endpoints, onConflict: "skip", options: store.options))
        connection = opened
        self.author = author
        return opened
    }

    func namespace(_ name: String) async throws -> MinedNamespace {
        if let known = namespaces[name] { return known }
        let namespace = MinedNamespace(name, noteIDs)
        namespaces[name] = namespace
        summary.namespaces.append(name)
        guard !options.isDryRun || options.prunes else { return namespace }
        let store = try await connected().store
        do {
            try await load(namespace, from: store)
            if !options.isCapture { namespace.erased = try await ErasedParts(of: name, in: store) }
        } catch let refused as ClientError where refused.status == 403 {
            // Without the ledger, erased text would be stored again.
            guard !CaptureLedger.isKept(in: name), !options.prunes else {
                throw ToolError("nothing was stored in \(name): \(refused)")
            }
            progress.note("warning: this key cannot read \(name), so conversations imported earlier are not updated")
        }
        for project in namespace.ledger == nil ? [] : Checkout().possibleNamespaces {
            guard case let other = MinedNamespace(project + "/conversations"), other.name != name else { continue }
            do { try await load(other, from: store) } catch let refused as ClientError
                where [400, 403].contains(refused.status)
            {
                // This key cannot have captured there.
                continue
            }
            if let ledger = other.ledger { namespace.ledger?.inheritRemovals(of: ledger) }
        }
        return namespace
    }

    private func load(_ namespace: MinedNamespace, from store: StoreClient) async throws {
        if CaptureLedger.isKept(in: namespace.name) {
            namespace.ledger = try await CaptureLedger(of: namespace.name, in: store)
        }
        let query = [("namespace", namespace.name), ("erased_at", options.isCapture ? nil : "true")]
        try await store.forEachPage("/api/v1/memories", query) { page in
            page.rows("memories").forEach(namespace.add)
            namespace.erasedAt = page.time("erased_at")
        }
        try await namespace.ledger?.addRemovals(from: store)
    }

    private func create(
        _ part: Conversation.Part, titled title: String, _ metadata: JSONValue, in namespace: String
    ) async throws -> MinedNamespace.Stored {
        let now = Now.text
        let source = metadata.string("mined_from")
        var memory: JSONValue = [
            "id": .string(UUID().uuidString.lowercased()), "tier": .string(options.tier),
            "namespace": .string(namespace),
            "title": .string(title), "content": .string(part.text), "tags": [.string(source)],
            "priority": .count(Self.priority), "confidence": 0.8, "source": .string(source), "updated_at": .string(now),
            "created_at": .string(part.time.map { Timestamp.text($0) } ?? now),
            "expires_at": .nullable(options.expiresAt),
            "metadata": metadata.adding("agent_id", .optional(author)),
        ]
        for field in inheritedFields.members { memory = memory.adding(field.key, field.value) }
        if part.time == nil { summary.undated += 1 }
        if options.isDryRun {
            summary.planned.append([
                "content_length": .count(part.text.utf8.count), "messages": .count(part.messages),
                "source": .string(source), "title": .string(title),
            ])
        } else {
            batch.append((memory, part.messages))
            if batch.count == Self.batchRowsMax { try await flush() }
        }
        return MinedNamespace.Stored(memory)
    }

    func flush() async throws {
        try await sendBatch()
        if !sentKeys.isEmpty { try deliveries?.noteDelivery(except: Set(refusedIDs.flatMap { sentKeys[$0] ?? [] })) }
        for namespace in namespaces.values {
            for body in namespace.ledger?.takeWrites(except: refusedIDs) ?? [] {
                try await connected().store.send("POST", "/api/v2/write", body)
            }
        }
    }

    private func sendBatch() async throws {
        guard !batch.isEmpty else { return }
        let (store, importer) = try await connected()
        try await store.node?.ensureRunning(until: .now + StoreClient.startTimeout)
        let report = try await importer.run(export: ["memories": .array(batch.map(\.memory))])
        summary.created += report.memories
        for (memory, messages) in batch where report.memories < batch.count {
            let id = memory.string("id")
            guard let reason = (report.errors + report.notes).first(where: { $0.contains(id) }) else { continue }
            refused(id, memory.string("title"), reason.replacing(id + ": ", with: ""), messages: messages)
        }
        batch = []
    }
}
