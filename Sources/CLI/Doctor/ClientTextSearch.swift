import Client
import JSON
import Mining
import StoreAccess

/// Reads the live, archived and deleted parts of conversations from running nodes.
///
/// Nodes can filter only live memories by their source. If a store has too many others to read, the search covers the
/// namespaces that are likely to have conversations, and says so.
struct ClientTextSearch {
    /// The most archived or deleted memories that are read in a search of all namespaces of a cluster.
    static let clusterLimit = 1000
    /// How many rows of the audit log take about as long to read as one deleted memory.
    private static let changesPerMemory = 100

    private(set) var found = ClientText()
    /// What the search has left out, and why.
    private(set) var omissions = Set<String>()
    private let client: StoreClient
    private let limit: Int

    init(in client: StoreClient, limit: Int) async throws {
        self.client = client
        self.limit = limit
        let filter: JSONValue = ["mined_from": ["$in": .strings(ClientText.sources)]]
        try await client.forEachRow("/api/v1/memories", "memories", [("filter", filter.text)]) { found.add($0) }
        try await addArchived()
        do { try await addDeleted() } catch { try note(refusal: error) }
    }

    private mutating func addArchived() async throws {
        let shards = try await client.onEachShard { try await $0.get("/api/v1/archive/stats") }
        var namespaces = Set(shards.flatMap { $0.rows("by_namespace") }.map { $0.string("namespace") })
        if shards.reduce(0, { $0 + $1.integer("archived_total") }) > limit {
            let mined = found.namespaces
            namespaces = namespaces.filter {
                mined.contains($0) || $0.hasSuffix("/conversations") || $0.hasSuffix("-export")
            }
            noteLimit(of: "archived")
        }
        for namespace in namespaces {
            try await client.forEachRow("/api/v1/archive", "archived", [("namespace", namespace)]) { found.add($0) }
        }
    }

    private mutating func addDeleted() async throws {
        let shards = try await client.onEachShard { try await Self.removedIDs(in: nil, from: $0, limit: limit) }
        var ids = Set(shards.compactMap(\.self).joined())
        if shards.contains(nil) {
            noteLimit(of: "deleted")
            for namespace in try await likelyNamespaces() {
                do {
                    ids.formUnion(try await Self.removedIDs(in: namespace, from: client, limit: .max) ?? [])
                } catch { try note(refusal: error) }
            }
        }
        for id in ids {
            do {
                let path = "/api/v2/memories/\(QueryString.percentEncoded(id))/history"
                let history = try await client.get(path, [("limit", "1")])
                guard history["state"] == "deleted", let last = history.rows("versions").first else { continue }
                found.add(deleted: last)
            } catch let refused as ClientError where refused.status == 404 {
                // The history no longer has its text.
                continue
            }
        }
    }

    /// Reads the audit log, which alone has the ids of deleted memories. Returns nil if it is too long.
    private static func removedIDs(
        in namespace: String?, from client: StoreClient, limit: Int
    ) async throws -> Set<String>? {
        // Storing so many memories has probably made the log too long, and reading it to find out takes seconds.
        if namespace == nil, try await client.get("/api/v1/stats").integer("total") / changesPerMemory > limit {
            return nil
        }
        var ids = Set<String>()
        var changes = 0
        var before: String?
        repeat {
            let query = [("namespace", namespace), ("limit", "1000"), ("before", before)]
            let page = try await client.get("/api/v2/audit", query)
            let removals = page.rows("changes").filter { ["deleted", "expired"].contains($0.string("kind")) }
            ids.formUnion(removals.map { $0.string("id") })
            changes += page.integer("count")
            guard max(ids.count, changes / changesPerMemory) <= limit else { return nil }
            before = page["next"]?.stringValue
        } while before != nil
        return ids
    }

    /// Returns the namespaces of the parts so far, the default ones, and those with a `CaptureLedger`, which outlasts
    /// their memories.
    private func likelyNamespaces() async throws -> Set<String> {
        var names = ClientText.defaultNamespaces
        var cursor: String?
        repeat {
            let query = JSONValue.present(["suffix": ["conversations"], "cursor": .optional(cursor)])
            let page = try await client.send("POST", "/api/v2/spaces", query)
            names += page.rows("spaces").map { $0.rows("space").compactMap(\.stringValue).joined(separator: "/") }
            cursor = page["cursor"]?.stringValue
        } while cursor != nil
        return found.namespaces.union(names)
    }

    private mutating func noteLimit(of state: String) {
        omissions.insert(
            "the store is large, so \(state) memories were checked only in namespaces with conversations; "
                + "to include another, run mneme mine -n NAME on one transcript")
    }

    /// Rethrows any other error.
    private mutating func note(refusal error: any Error) throws {
        guard let refused = error as? ClientError, refused.status ?? 500 < 500 else { throw error }
        omissions.insert("not all deleted conversations were checked: \(refused)")
    }
}
