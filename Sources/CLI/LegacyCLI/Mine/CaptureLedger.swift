import JSON
import MCPRelay
import TextFormats

/// Records which messages each captured memory holds, so that those of a removed memory are not captured again.
///
/// The ledger is kept as records in the store, so it holds on every machine and outlasts the memory's history. It has
/// neither the messages' text nor a hash of it. The entry of a memory whose `messages` are unknown, such as one from
/// release 0.2.0, has its `conversation` and the time `until` which it was written.
struct CaptureLedger {
    private static let keyPrefix = ProjectMove.ledgerKeyPrefix
    private static let suffix = "/conversations"
    private static let stepsMax = 1_000

    private let space: JSONValue
    /// The entry of each memory, by its id.
    private var entries: [String: JSONValue] = [:]
    /// The memories that have an entry, but were not found in the namespace.
    private var missing = Set<String>()
    private var steps: [(id: String, step: JSONValue)] = []

    /// Whether a namespace is one into which the hooks capture.
    static func isKept(in namespace: String) -> Bool { namespace.hasSuffix(suffix) }

    /// Read the ledger before listing the memories. Otherwise one that another run has just stored would seem removed.
    init(of namespace: String, in store: StoreClient) async throws {
        space = Self.space(of: namespace)
        // What was captured before a project was split is never found here, so no second copy of it is made.
        for project in ProjectMove.ledgerSources(of: String(namespace.dropLast(Self.suffix.count))) {
            try await load(Self.space(of: project + Self.suffix), from: store)
        }
        missing = Set(entries.keys)
    }

    private static func space(of namespace: String) -> JSONValue {
        .strings(namespace.split(separator: "/").map(String.init))
    }

    private mutating func load(_ space: JSONValue, from store: StoreClient) async throws {
        let read: JSONValue = ["space": space, "key_prefix": .string(Self.keyPrefix), "limit": 1_000]
        var cursor: String?
        repeat {
            let body: JSONValue = ["reads": [read.adding("cursor", .optional(cursor))]]
            let page = try await store.send("POST", "/api/v2/read", body).rows("results").first ?? [:]
            for record in page.rows("records") {
                entries[String(record.string("key").dropFirst(Self.keyPrefix.count))] = record["value"]
            }
            cursor = page["cursor"]?.stringValue
        } while cursor != nil
    }

    /// Notes that a memory exists, and gives a captured one an entry if it has none.
    mutating func found(_ memory: JSONValue) {
        let id = memory.string("id")
        missing.remove(id)
        guard entries[id] == nil, memory.string("expires_at").isEmpty, let origin = memory["metadata"]?["mined_id"],
            [MineFormat.claudeCode.source, MineFormat.codex.source].contains(memory.string("source"))
        else { return }
        save(["conversation": origin, "until": .string(memory.string("updated_at"))], of: id)
    }

    /// Returns the removed memories of a conversation whose messages are unknown.
    func unlistedRemovals(from conversation: String) -> [(id: String, until: Instant)] {
        missing.compactMap { id in
            guard let entry = entries[id], entry["conversation"]?.stringValue == conversation else { return nil }
            return entry.time("until").map { (id, $0) }
        }
    }

    /// Returns the keys of the removed pieces. Those of other conversations count, because a fork repeats its origin.
    /// - Parameter stored: the ids of the conversation's memories, which keep what they hold.
    func removedKeys(exceptIn stored: [String]) -> Set<String> {
        let keys = { (id: String) in entries[id]?.texts("messages") ?? [] }
        return Set(missing.flatMap(keys)).subtracting(stored.flatMap(keys))
    }

    /// Notes the pieces that a memory holds. Nil is for a memory that `mine` itself removes or that will expire.
    mutating func set(_ keys: [String]?, of id: String) {
        save(keys.map { keys -> JSONValue in ["messages": .strings(keys)] }, of: id)
    }

    private mutating func save(_ value: JSONValue?, of id: String) {
        guard entries[id] != value else { return }
        entries[id] = value
        let step: JSONValue = [
            "op": value == nil ? "delete" : "put", "space": space, "key": .string(Self.keyPrefix + id),
        ]
        steps.append((id, step.adding("value", value)))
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
