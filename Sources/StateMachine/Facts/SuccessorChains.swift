/// Follows `supersedes` links from a memory to the one that is current.
///
/// A link counts while it is valid and its source is live, visible and in the namespace of its target. Linking needs
/// the right to write only the source, so a link from another namespace would let an outsider displace a memory.
/// From feature level 13 on, a chain passes over archived and expired memories.
package struct SuccessorChains {
    package struct Successor {
        package var id: String
        package var row: Int64
        var linkedAt: String
    }

    package static let relation = "supersedes"
    /// The number of links followed from one memory.
    static let lengthMax = 256

    /// Selects sources of links. It takes the target's id and namespace after these arguments.
    private typealias Query = (statement: Statement, arguments: [QueryParts.Argument])

    private let live: Query
    private var liveBehindArchived: Query?
    /// The sources that are archived or expired.
    private var absent: Query?
    private let looksPastOlderLinks: Bool
    /// The direct successors that were looked up, by id. Several hits of a recall are often in one chain.
    private var known: [String: Successor?] = [:]

    package init(_ database: Database, visibility: VisibilityScope, now: String) throws(StoreError) {
        looksPastOlderLinks = database.has(.newestLinkWinsThroughArchive)
        var parts = QueryParts()
        parts.require("links.relation = ?", .text(Self.relation))
        // A link that is valid from its creation counts at once, even if this node's clock is behind its author's.
        parts.require("(links.valid_from IS NULL OR links.valid_from <= max(?, links.created_at))", .text(now))
        parts.require("(links.valid_until IS NULL OR links.valid_until > ?)", .text(now))
        var gone = parts
        parts.require(QueryParts.hasID("links.source_id"))
        parts.requireLive(now: now)
        parts.requireVisible(from: visibility)
        parts.require("links.target_id = ? AND memories.namespace = ?")
        let order = "ORDER BY links.created_at DESC, links.source_id DESC"
        func newestLive(in table: String) throws(StoreError) -> Query {
            let select = "SELECT memories.id, memories.row, links.created_at FROM \(table) links CROSS JOIN memories"
            return (try database.statement("\(select) \(parts.whereClause) \(order) LIMIT 1"), parts.arguments)
        }
        live = try newestLive(in: "links")
        guard database.has(.historyFixes) else { return }
        liveBehindArchived = try newestLive(in: "archived_links")
        gone.require("(memories.id IS NULL OR memories.expires_at <= ?)", .text(now))
        gone.require("links.target_id = ? AND coalesce(memories.namespace, archive.namespace) = ?")
        let sql = """
            SELECT links.source_id, 0, links.created_at
            FROM (SELECT * FROM links UNION ALL SELECT * FROM archived_links) links
            LEFT JOIN memories ON \(QueryParts.hasID("links.source_id")) LEFT JOIN archive ON archive.id = links.source_id
            \(gone.whereClause) \(order) LIMIT \(Self.lengthMax)
            """
        absent = (try database.statement(sql), gone.arguments)
    }

    /// Returns the positions of the ids to which any `supersedes` link points. All others are current, which this shows
    /// at a fraction of the cost of `chain(after:)`.
    package static func positionsOfTargets(among ids: [String], _ database: Database) throws(StoreError) -> [Int] {
        let statement = try database.statement(database.has(.historyFixes) ? anyLinkSQL : liveLinkSQL)
        var positions: [Int] = []
        for (position, id) in ids.enumerated() {
            defer { statement.reset() }
            try statement.bind(1, id)
            if try statement.step() { positions.append(position) }
        }
        return positions
    }

    /// Returns every id to which a `supersedes` link points.
    package static func targets(_ database: Database) throws(StoreError) -> [String] {
        let sql = """
            SELECT target_id FROM links WHERE relation = ?1
            UNION ALL SELECT target_id FROM archived_links WHERE relation = ?1
            """
        return try database.rows(sql, [.text(relation)]) { $0.text(0) }
    }

    private static let liveLinkSQL = "SELECT 1 FROM links WHERE target_id = ?1 AND relation = '\(relation)'"
    private static let anyLinkSQL =
        "\(liveLinkSQL) UNION ALL SELECT 1 FROM archived_links WHERE target_id = ?1 AND relation = '\(relation)'"

    /// Returns the successors of a memory in order, ending with the current one. It is empty for a current memory.
    ///
    /// The newest link decides among several successors, and its source is the current memory of a cycle.
    package mutating func chain(after memory: Memory) throws(StoreError) -> [Successor] {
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
        var found: Successor?
        // A live successor, which counts unless a newer link leads to another.
        var fallback: Successor?
        var targets = [id]
        var position = 0
        while found == nil, position < targets.count {
            let target = targets[position]
            var next = try sources(live, of: target, in: namespace).first
            if next == nil, position > 0 { next = try sources(liveBehindArchived, of: target, in: namespace).first }
            let passed = try (next == nil || looksPastOlderLinks ? sources(absent, of: target, in: namespace) : [])
                .filter { $0.linkedAt > next?.linkedAt ?? "" || next == nil }
            if passed.isEmpty { found = next } else { fallback = next ?? fallback }
            for source in passed where targets.count < Self.lengthMax && !targets.contains(source.id) {
                targets.append(source.id)
            }
            position += 1
        }
        found = found ?? fallback
        known.updateValue(found, forKey: id)
        return found
    }

    private func sources(_ query: Query?, of id: String, in namespace: String) throws(StoreError) -> [Successor] {
        guard let (statement, arguments) = query else { return [] }
        defer { statement.reset() }
        try statement.bind(arguments + [.text(id), .text(namespace)])
        var found: [Successor] = []
        while try statement.step() {
            found.append(Successor(id: statement.text(0), row: statement.int64(1), linkedAt: statement.text(2)))
        }
        return found
    }
}
