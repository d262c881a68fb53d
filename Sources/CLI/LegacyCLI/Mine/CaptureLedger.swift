import JSON
import MCPRelay

/// Records which messages each captured memory holds, so that those of a removed memory are not captured again.
///
/// The ledger is kept as records in the store, so it holds on every machine and outlasts the memory's history. It has
/// neither the messages' text nor a hash of it.
struct CaptureLedger {
    private static let keyPrefix = ProjectMove.ledgerKeyPrefix
    private static let stepsMax = 1_000

    private let space: JSONValue
    /// The entry of each memory, by its id.
    private var entries: [String: JSONValue] = [:]
    /// The memories that have an entry, but were not found in the namespace.
    private var missing = Set<String>()
    private var steps: [(id: String, step: JSONValue)] = []

    /// Whether a namespace is one into which the hooks capture.
    static func isKept(in namespace: String) -> Bool { namespace.hasSuffix("/conversations") }

    /// Read the ledger before listing the memories. Otherwise one that another run has just stored would seem removed.
    init(of namespace: String, in store: StoreClient) async throws {
        space = .strings(namespace.split(separator: "/").map(String.init))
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
        missing = Set(entries.keys)
    }

    mutating func found(_ id: String) { missing.remove(id) }

    /// Returns the keys of the removed pieces. Those of other conversations count, because a fork repeats its origin.
    /// - Parameter stored: the ids of the conversation's memories, which keep what they hold.
    func removedKeys(exceptIn stored: [String]) -> Set<String> {
        let keys = { (id: String) in entries[id]?.texts("messages") ?? [] }
        return Set(missing.flatMap(keys)).subtracting(stored.flatMap(keys))
    }

    /// Notes the pieces that a memory holds. Nil is for a memory that `mine` itself removes or that will expire.
    mutating func set(_ keys: [String]?, of id: String) {
        let value = keys.map { keys -> JSONValue in ["messages": .strings(keys)] }
        guard entries[id] != value else { return }
        entries[id] = value
        let step: JSONValue = [
            "op": keys == nil ? "delete" : "put", "space": space, "key": .string(Self.keyPrefix + id),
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
