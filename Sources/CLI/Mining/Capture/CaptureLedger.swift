import JSON
import Projects
import StoreAccess
import TextFormats

/// Records which messages each captured memory holds, so that those of a removed memory are not captured again.
///
/// The ledger is kept as records in the store, so it holds on every machine and outlasts the memory's history. It has
/// no text. What the removal of a memory with a partial entry excludes from a conversation is decided once, and kept
/// in a further entry. A conversation that begins with the same two messages as another counts as its fork.
struct CaptureLedger {
    private static let keyPrefix = ProjectMove.ledgerKeyPrefix
    private static let suffix = "/conversations"
    private static let stepsMax = 1_000

    private let space: JSONValue
    private let projects: [String]
    /// The entry of each memory, by its id.
    private var entries: [String: LedgerEntry] = [:]
    /// The memories that have an entry, but were not found in the namespace.
    private var missing = Set<String>()
    private var steps: [(id: String, step: JSONValue)] = []

    /// Whether a namespace is one into which the hooks capture.
    static func isKept(in namespace: String) -> Bool { namespace.hasSuffix(suffix) }

    /// Read the ledger before listing the memories. Otherwise one that another run has just stored would seem removed.
    init(of namespace: String, in store: StoreClient) async throws {
        space = .strings(namespace.split(separator: "/").map(String.init))
        // What was captured before a project was split is never found here, so no second copy of it is made.
        projects = ProjectMove.ledgerSources(of: String(namespace.dropLast(Self.suffix.count)))
        for project in projects {
            for (id, value) in try await store.records(in: project + Self.suffix, withPrefix: Self.keyPrefix) {
                entries[id] = LedgerEntry(value)
            }
        }
        missing = Set(entries.keys)
    }

    /// Notes that a memory exists, and gives a captured one an entry if it has none.
    mutating func found(_ memory: JSONValue) {
        let id = memory.string("id")
        missing.remove(id)
        guard entries[id] == nil, memory.string("expires_at").isEmpty, let until = memory.time("updated_at"),
            let origin = memory["metadata"]?["mined_id"]?.stringValue,
            [MineFormat.claudeCode.source, MineFormat.codex.source].contains(memory.string("source"))
        else { return }
        save(.partial(conversation: origin, keys: [], since: memory.time("created_at"), until: until), of: id)
    }

    /// Adds the removals that only the store's history knows. Call it after listing the memories, to miss none.
    mutating func addRemovals(from store: StoreClient) async throws {
        for project in projects {
            let removed = try await store.get(ProjectMove.removedCapturesPath(of: project))
            for member in try ProjectMove.removedCaptures(in: removed).members {
                guard let entry = LedgerEntry(member.value) else { continue }
                save(entry, of: member.key)
                missing.insert(member.key)
            }
        }
    }

    /// Adds, for this run, the removals in a namespace that the project may have had before.
    mutating func inheritRemovals(of other: Self) {
        for id in other.missing where entries[id] == nil {
            entries[id] = other.entries[id]
            missing.insert(id)
        }
    }

    /// Returns until when removed memories with unknown messages may have held those of a conversation, and the id for
    /// the decision about them. Nil means that nothing is left to decide.
    /// - Parameter isOwn: selects the conversation's own memories, or else those of its origins and of unknown ones.
    func undecidedRemovals(from conversation: Conversation, isOwn: Bool) -> (id: String, until: Instant)? {
        let times = missing.compactMap { id -> Instant? in
            guard case .partial(let origin, _, let since, let until) = entries[id] else { return nil }
            guard let origin else { return isOwn ? nil : until }
            if origin == conversation.id { return isOwn ? until : nil }
            return !isOwn && conversation.repeats(origin, messageAt: since) ? until : nil
        }
        guard let until = times.max(), isOwn || conversation.hasMessage(until: until) else { return nil }
        let id = "\(conversation.id) \(isOwn) \(times.count) \(Timestamp.text(until))".fingerprint
        return entries[id] == nil ? (id, until) : nil
    }

    /// Saves the decision about the result of `undecidedRemovals`.
    mutating func exclude(_ keys: [String], from conversation: String, isOwn: Bool, as id: String) {
        let entry = isOwn ? LedgerEntry.complete : LedgerEntry.withheld
        save(entry(conversation, keys), of: id)
        missing.insert(id)
    }

    /// Returns the keys of the removed pieces. Those of other conversations count, because a fork repeats its origin.
    /// - Parameter stored: the ids of the conversation's memories, which keep what they hold.
    func removedKeys(of conversation: String, exceptIn stored: [String]) -> Set<String> {
        let removed = missing.compactMap { entries[$0] }
        var keys = Set(removed.flatMap(\.heldKeys))
        // Release 0.3.0 also withheld pieces after an import, when nothing had been removed.
        if removed.contains(where: \.isPartial) {
            for case .withheld(conversation, let withheld) in removed { keys.formUnion(withheld) }
        }
        return keys.subtracting(self.keys(in: stored))
    }

    /// Returns the keys of the pieces in some memories.
    func keys(in memories: [String]) -> Set<String> { Set(memories.flatMap { entries[$0]?.heldKeys ?? [] }) }

    /// The keys of the pieces in the namespace's memories.
    var heldKeys: Set<String> { keys(in: entries.keys.filter { !missing.contains($0) }) }

    /// Notes the pieces that a memory holds. Nil is for a memory that will expire.
    mutating func set(_ keys: [String]?, of id: String, in conversation: String) {
        save(keys.map { .complete(conversation: conversation, keys: $0) }, of: id)
    }

    private mutating func save(_ value: LedgerEntry?, of id: String) {
        guard entries[id] != value else { return }
        entries[id] = value
        let step: JSONValue = [
            "op": value == nil ? "delete" : "put", "space": space, "key": .string(Self.keyPrefix + id),
        ]
        steps.append((id, step.adding("value", value?.json)))
    }

    /// Returns the requests that save the changes. Send them once the memories are stored.
    mutating func takeWrites(except refused: Set<String>) -> [JSONValue] {
        let all = steps.filter { !refused.contains($0.id) }.map(\.step)
        steps = []
        return stride(from: 0, to: all.count, by: Self.stepsMax).map {
            ["steps": .array(Array(all[$0...].prefix(Self.stepsMax)))]
        }
    }
}
