/// Follows `supersedes` links from a memory to the one that is current.
///
/// A link counts while it is valid and its source is live, visible and in the namespace of its target. Linking needs
/// the right to write only the source, so a link from another namespace would let an outsider displace a memory.
struct SuccessorChains {
    struct Successor {
        var id: String
        var row: Int64
        var linkedAt: String
    }

    static let relation = "supersedes"
    /// The number of links followed from one memory.
    static let lengthMax = 256

    private let statement: Statement
    private let arguments: [QueryParts.Argument]
    /// The direct successors that were looked up, by id. Several hits of a recall are often in one chain.
    private var known: [String: Successor?] = [:]

    init(_ database: Database, visibility: VisibilityScope, now: String) throws(StoreError) {
        var parts = QueryParts()
        parts.require("links.relation = ?", .text(Self.relation))
        // A link that is valid from its creation counts at once, even if this node's clock is behind its author's.
        parts.require("(links.valid_from IS NULL OR links.valid_from <= max(?, links.created_at))", .text(now))
        parts.require("(links.valid_until IS NULL OR links.valid_until > ?)", .text(now))
        parts.require(QueryParts.hasID("links.source_id"))
        parts.requireLive(now: now)
        parts.requireVisible(from: visibility)
        parts.require("links.target_id = ? AND memories.namespace = ?")
        arguments = parts.arguments
        statement = try database.statement(
            """
            SELECT memories.id, memories.row, links.created_at FROM links CROSS JOIN memories \(parts.whereClause)
            ORDER BY links.created_at DESC, links.source_id DESC LIMIT 1
            """)
    }

    /// Returns the successors of a memory in order, ending with the current one. It is empty for a current memory.
    ///
    /// The newest link decides among several successors, and its source is the current memory of a cycle.
    mutating func chain(after memory: Memory) throws(StoreError) -> [Successor] {
        var chain: [Successor] = []
        var positions = [memory.id: 0]
        while chain.count < Self.lengthMax,
            let next = try successor(of: chain.last?.id ?? memory.id, in: memory.namespace)
        {
            if let start = positions[next.id] {
                let cycle = [next] + chain[start...]
                let newest = cycle.indices.max {
                    (cycle[$0].linkedAt, cycle[$0].id) < (cycle[$1].linkedAt, cycle[$1].id)
                }
                return Array(chain.prefix(start + (newest ?? 0)))
            }
            chain.append(next)
            positions[next.id] = chain.count
        }
        return chain
    }

    private mutating func successor(of id: String, in namespace: String) throws(StoreError) -> Successor? {
        if let found = known[id] { return found }
        defer { statement.reset() }
        try statement.bind(arguments + [.text(id), .text(namespace)])
        var found: Successor?
        if try statement.step() {
            found = Successor(id: statement.text(0), row: statement.int64(1), linkedAt: statement.text(2))
        }
        known.updateValue(found, forKey: id)
        return found
    }
}
