import Client
import JSON

/// The expected state of a memory, according to its acknowledged writes.
struct FreshnessMemory: Hashable, Sendable {
    var id: String
    var namespace: String
    var tier: String
    var tags: [String]
    var text: FreshnessText

    /// Describes how a returned row differs from the expected state, or returns nil if it matches.
    func difference(from row: MemoryRecord) -> String? {
        let fields = [
            ("content", row.content, text.content), ("title", row.title, text.title),
            ("namespace", row.namespace, namespace), ("tier", row.tier, tier),
            ("tags", row.tags.sorted().joined(separator: " "), tags.sorted().joined(separator: " ")),
        ]
        guard let (name, found, wanted) = fields.first(where: { $0.1 != $0.2 }) else { return nil }
        return "\(name) is '\(found)', expected '\(wanted)'"
    }
}

/// A recall query and its filters.
///
/// A query must not expect anything that a correct result may omit, or the drill would raise false alarms.
struct FreshnessQuery: Hashable, Sendable {
    enum Ranking: String, Sendable {
        case `default`
        case vector, keyword
    }
    static let limit = 10

    var context: String
    var ranking: Ranking
    var namespace: String?
    /// If true, the namespace filter also matches descendants. If false, it also matches ancestors.
    var includesSubtree = false
    var tag: String?
    var tier: String?

    /// Builds the recall request. It sets `touch=false`, because recording an access would be an additional write.
    func request(_ consistency: ReadLevel) -> ClientRequest {
        var query = QueryString()
        query.add("context", context)
        query.add("limit", Self.limit)
        query.add("touch", "false")
        if ranking != .default { query.add("ranking", ranking.rawValue) }
        // The drill tests the indexes, and reranking would dominate its latencies.
        query.add("rerank", "false")
        query.add("namespace", namespace)
        if includesSubtree { query.add("subtree", "true") }
        query.add("tags", tag)
        query.add("tier", tier)
        return ClientRequest(
            method: "GET", target: "/api/v1/recall" + query.text,
            headers: [ClientRequest.Header("X-Consistency", consistency.rawValue)])
    }

    /// Describes the first filter that a row fails, or returns nil if it passes all of them.
    func failedFilter(for row: MemoryRecord) -> String? {
        if let tier, row.tier != tier { return "tier \(row.tier)" }
        if let tag, !row.tags.contains(tag) { return "tags \(row.tags)" }
        if let namespace, !matches(row.namespace, under: namespace) { return "namespace \(row.namespace)" }
        return nil
    }

    private func matches(_ found: String, under asked: String) -> Bool {
        if found == asked { return true }
        return includesSubtree ? found.hasPrefix(asked + "/") : asked.hasPrefix(found + "/")
    }
}

extension MemoryRecord {
    var tags: [String] { (fields["tags"]?.arrayValue ?? []).compactMap(\.stringValue) }
}

/// Builds the write requests of the freshness drill.
enum FreshnessWrite {
    static func store(_ memory: FreshnessMemory) -> ClientRequest {
        request(
            "POST", "/api/v1/memories",
            [
                ("title", .string(memory.text.title)), ("content", .string(memory.text.content)),
                ("namespace", .string(memory.namespace)), ("tier", .string(memory.tier)),
                ("tags", .array(memory.tags.map(JSONValue.string))), ("source", "chaos"),
            ])
    }

    /// Builds an update that contains only the fields that changed.
    static func update(_ old: FreshnessMemory, to new: FreshnessMemory) -> ClientRequest {
        var fields: [(String, JSONValue)] = []
        if new.text.title != old.text.title { fields.append(("title", .string(new.text.title))) }
        if new.text.content != old.text.content { fields.append(("content", .string(new.text.content))) }
        if new.namespace != old.namespace { fields.append(("namespace", .string(new.namespace))) }
        if new.tags != old.tags { fields.append(("tags", .array(new.tags.map(JSONValue.string)))) }
        return request("PUT", "/api/v1/memories/\(old.id)", fields)
    }

    static func delete(_ memory: FreshnessMemory) -> ClientRequest {
        request("DELETE", "/api/v1/memories/\(memory.id)", nil)
    }

    /// Builds a request that forgets the memory by its marker, the word that no other memory contains.
    static func forget(_ memory: FreshnessMemory) -> ClientRequest {
        request(
            "POST", "/api/v1/forget",
            [
                ("pattern", .string(memory.text.marker)), ("namespace", .string(memory.namespace)),
            ])
    }

    static func archive(_ memory: FreshnessMemory) -> ClientRequest {
        request("POST", "/api/v1/archive", [("ids", [.string(memory.id)])])
    }

    static func restore(_ memory: FreshnessMemory) -> ClientRequest {
        request("POST", "/api/v1/archive/\(memory.id)/restore", nil)
    }

    static func promote(id: String) -> ClientRequest { request("POST", "/api/v1/memories/\(id)/promote", nil) }

    private static func request(_ method: String, _ target: String, _ fields: [(String, JSONValue)]?) -> ClientRequest {
        ClientRequest(
            method: method, target: target, body: fields.map { JSONValue.object(JSONObject($0)).encoded() },
            idempotencyKey: IdempotencyKey.random())
    }
}

extension ClientRequest {
    /// A one-line description for reports.
    var summary: String {
        "\(method) \(target)" + (body.map { " " + String(decoding: $0, as: UTF8.self) } ?? "")
    }
}
