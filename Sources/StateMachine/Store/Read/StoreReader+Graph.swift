// Queries on the link graph: links, timelines and traversals.
//
// The cost of a traversal must stay within its limits for any shape of graph.

/// A directed relation between two memories.
public struct Link: Hashable, Sendable {
    public var sourceID: String
    public var targetID: String
    public var relation: String
    public var createdAt: String
    /// The link's signature, which was verified when the link was applied.
    public var signature: MemorySignature?
    /// The end of the link's validity. Set only in the links of one memory.
    public var validUntil: String?
}

/// A link reached by a traversal, with its validity interval and its target's title and namespace.
public struct GraphStep: Hashable, Sendable {
    public var targetID: String
    public var relation: String
    public var createdAt: String
    public var validFrom: String?
    public var validUntil: String?
    public var observedBy: String?
    public var title: String
    public var targetNamespace: String
    /// The ids from the source to the target. In a timeline the path is always a single link.
    public var path: [String]
    public var depth: Int { path.count - 1 }
}

/// The parameters of a graph traversal.
public struct GraphQuery: Hashable, Sendable {
    public var sourceID: String
    /// 1 to `StoreReader.graphDepthMax`.
    public var depthMax: Int
    /// Only links that were valid at this time.
    public var validAt: String?
    /// Only links whose `observedBy` is one of these agents.
    public var allowedAgents: [String]?
    public var limit: Int
    public init(
        sourceID: String, depthMax: Int, validAt: String? = nil, allowedAgents: [String]? = nil, limit: Int = 200
    ) {
        self.sourceID = sourceID
        self.depthMax = depthMax
        self.validAt = validAt
        self.allowedAgents = allowedAgents
        self.limit = limit
    }
}

extension StoreReader {
    public static let graphDepthMax = 5
    /// Maximum number of paths examined in one traversal. The traversal is truncated if the graph has more.
    public static let graphStepsMax = 50_000

    /// Maximum number of links returned for one memory. An import can create any number of them.
    public static let linksMax = 10_000

    /// Returns a memory's incoming and outgoing links, oldest first.
    /// - Parameter limit: must be a constant, because each distinct value creates another prepared statement.
    public func links(of id: String, limit: Int = StoreReader.linksMax) throws(StoreError) -> [Link] {
        var ends = QueryParts()
        ends.requireVisible(from: visibilityScope, ids: ["source_id", "target_id"])
        let visible = ends.conditions.map { " AND " + $0 }.joined()
        let sql = """
            SELECT * FROM (SELECT source_id, target_id, relation, created_at, valid_until FROM links
                WHERE source_id = ?1\(visible) LIMIT \(limit))
            UNION SELECT * FROM (SELECT source_id, target_id, relation, created_at, valid_until FROM links
                WHERE target_id = ?1\(visible) LIMIT \(limit))
            ORDER BY 4, 1, 2, 3 LIMIT \(limit)
            """
        let arguments: [QueryParts.Argument] = [.text(id)] + ends.arguments + ends.arguments
        let found: [Link] = try database.rows(sql, with: arguments) { row in
            var link = Link(row)
            // A peer sends `openEnd` for a link that is valid again.
            if let end = row.optionalText(4), end != LinkKey.openEnd { link.validUntil = end }
            return link
        }
        return try withSignatures(found)
    }

    /// Returns a memory's links, or nil if it has `limit` or more. Links hidden from this reader count too, because
    /// each would have to be examined.
    public func fewLinks(of id: String, limit: Int) throws(StoreError) -> [Link]? {
        let all = try restricted(to: nil).links(of: id, limit: limit)
        guard all.count < limit else { return nil }
        return namespaces == nil || all.isEmpty ? all : try links(of: id, limit: limit)
    }

    /// Returns a memory's outgoing links ordered by `valid_from`, including links that are no longer valid.
    public func timeline(
        of sourceID: String, since: String?, until: String?, limit: Int
    ) throws(StoreError) -> [GraphStep] {
        var parts = QueryParts()
        parts.require("links.source_id = ?", .text(sourceID))
        parts.requireVisible(from: visibilityScope, ids: ["links.source_id", "links.target_id"])
        let spans = try spans(from: sourceID)
        parts.require("links.valid_from IS NOT NULL")
        if let since { parts.require("links.valid_from >= ?", .text(since)) }
        if let until { parts.require("links.valid_from <= ?", .text(until)) }
        let sql = """
            SELECT \(GraphStep.columns) FROM \(spans) CROSS JOIN memories ON \(GraphStep.target) \(parts.whereClause)
            ORDER BY links.valid_from, links.created_at, links.target_id, links.relation LIMIT ?
            """
        let arguments = parts.arguments + [.integer(StoreReader.limit(limit))]
        return try database.rows(sql, with: arguments) { GraphStep($0, from: [sourceID]) }
    }

    /// Traverses outgoing links breadth-first. Results are ordered by depth, so the traversal stops at the level that
    /// reaches the limit.
    public func walk(_ query: GraphQuery) throws(StoreError) -> [GraphStep] {
        guard query.limit > 0 else { return [] }
        var known: [String: [GraphStep]] = [:]
        var frontier = [[query.sourceID]]
        var found: [GraphStep] = []
        var stepsLeft = StoreReader.graphStepsMax
        for _ in 0..<min(max(0, query.depthMax), StoreReader.graphDepthMax) {
            var level = FirstSteps(count: query.limit - found.count)
            for path in frontier where stepsLeft > 0 {
                guard let node = path.last else { continue }
                func add(_ link: GraphStep) -> Bool {
                    guard !path.contains(where: { $0.hasSameBytes(as: link.targetID) }) else { return true }
                    var step = link
                    step.path = path + [step.targetID]
                    stepsLeft -= 1
                    return stepsLeft >= 0 && level.add(step)
                }
                if let links = known[node] {
                    for link in links { _ = add(link) }
                } else {
                    known[node] = try outgoing(node, query, while: add)
                }
            }
            let steps = level.sorted
            found += steps
            if found.count >= query.limit || steps.isEmpty { break }
            // Paths are in order, so the links that one path had no use for are of no use to a later one.
            frontier = steps.map(\.path).sorted { GraphStep.isBefore($0[...], $1[...]) ?? false }
        }
        return found
    }

    /// Returns the FROM expression for a memory's links, including their earlier validity intervals if it has any. Most
    /// memories have none.
    private func spans(from id: String) throws(StoreError) -> String {
        let sql = "SELECT 1 FROM link_history WHERE source_id = ? LIMIT 1"
        guard try !rows(sql, [.text(id)]).isEmpty else { return "links" }
        return """
            (SELECT * FROM links UNION ALL
            SELECT link_history.* FROM link_history JOIN links USING (source_id, target_id, relation)) AS links
            """
    }

    /// Reads a memory's links in order of time, for as long as they are wanted.
    /// - Returns: the links that were read.
    private func outgoing(
        _ id: String, _ query: GraphQuery, while wantsMore: (GraphStep) -> Bool
    ) throws(StoreError) -> [GraphStep] {
        var parts = QueryParts()
        parts.require("links.source_id = ?", .text(id))
        parts.requireVisible(from: visibilityScope, ids: ["links.source_id", "links.target_id"])
        let spans = query.validAt == nil ? "links" : try spans(from: id)
        if let validAt = query.validAt {
            parts.require("links.valid_from <= ?", .text(validAt))
            parts.require("(links.valid_until IS NULL OR links.valid_until > ?)", .text(validAt))
        }
        var found: [GraphStep] = []
        // Links without `valid_from` come first in the index and have an order of their own. If reading stops among
        // them, it starts again at the others.
        for range in ["", " AND links.valid_from IS NOT NULL"] {
            let statement = try database.statement(
                """
                SELECT \(GraphStep.columns) FROM \(spans) CROSS JOIN memories ON \(GraphStep.target)
                \(parts.whereClause)\(range)
                ORDER BY links.valid_from, links.created_at, links.target_id, links.relation
                LIMIT \(StoreReader.graphStepsMax)
                """)
            defer { statement.reset() }
            try statement.bind(parts.arguments)
            var last: GraphStep?
            while last == nil, try statement.step() {
                let step = GraphStep(statement, from: [id])
                let isAllowed = query.allowedAgents?.contains { step.observedBy?.hasSameBytes(as: $0) == true }
                guard isAllowed ?? true else { continue }
                found.append(step)
                if !wantsMore(step) { last = step }
            }
            guard let last, last.validFrom == nil else { break }
        }
        return found
    }
}

extension Link {
    init(_ statement: Statement) {
        sourceID = statement.text(0)
        targetID = statement.text(1)
        relation = statement.text(2)
        createdAt = statement.text(3)
    }
}

extension GraphStep {
    static let columns = """
        links.target_id, links.relation, links.created_at, links.valid_from, links.valid_until, links.observed_by, \
        memories.title, memories.namespace
        """
    static let target = "memories.id COLLATE NOCASE = links.target_id AND memories.id = links.target_id"

    init(_ statement: Statement, from path: [String]) {
        targetID = statement.text(0)
        relation = statement.text(1)
        createdAt = statement.text(2)
        validFrom = statement.optionalText(3)
        validUntil = statement.optionalText(4)
        observedBy = statement.optionalText(5)
        title = statement.text(6)
        targetNamespace = statement.text(7)
        self.path = path + [targetID]
    }

    /// Orders by depth, then time, then path. The path makes the order deterministic.
    static func isBefore(_ left: GraphStep, _ right: GraphStep) -> Bool {
        // Links from one import share a timestamp, so this comparison is common and must avoid concatenating the whole
        // path.
        isBeforeIgnoringTarget(left, right)
            ?? [left.targetID.utf8, left.relation.utf8].joined()
            .lexicographicallyPrecedes([right.targetID.utf8, right.relation.utf8].joined())
    }

    /// - Returns: nil if the steps leave the same path at the same time.
    fileprivate static func isBeforeIgnoringTarget(_ left: GraphStep, _ right: GraphStep) -> Bool? {
        if left.depth != right.depth { return left.depth < right.depth }
        return isBefore(left.validFrom ?? left.createdAt, right.validFrom ?? right.createdAt)
            ?? isBefore(left.createdAt, right.createdAt) ?? isBefore(left.path.dropLast(), right.path.dropLast())
    }

    /// - Returns: nil if the paths are equal.
    fileprivate static func isBefore(_ left: ArraySlice<String>, _ right: ArraySlice<String>) -> Bool? {
        for (own, other) in zip(left, right) { if let isBefore = isBefore(own, other) { return isBefore } }
        return nil
    }

    private static func isBefore(_ left: String, _ right: String) -> Bool? {
        left.hasSameBytes(as: right) ? nil : left.utf8.lexicographicallyPrecedes(right.utf8)
    }
}

/// Collects the first steps of a level in sort order. A level can be many times larger than `count`, so only steps that
/// can still be among the first are kept.
struct FirstSteps {
    private let count: Int
    private var kept: [GraphStep] = []
    /// A step that has at least `count - 1` others before it.
    private var last: GraphStep?

    init(count: Int) { self.count = count }

    var sorted: [GraphStep] { Array(kept.sorted(by: GraphStep.isBefore).prefix(count)) }

    /// - Returns: false if neither this step nor one from its path with a later time or target can be among the first.
    mutating func add(_ step: GraphStep) -> Bool {
        if let last, !GraphStep.isBefore(step, last) {
            // Target and relation are compared as one text, so a longer target can sort before its prefix.
            let target = step.targetID.utf8
            let lastTarget = last.targetID.utf8
            return GraphStep.isBeforeIgnoringTarget(step, last)
                ?? (target.starts(with: lastTarget) || target.lexicographicallyPrecedes(lastTarget))
        }
        kept.append(step)
        if kept.count / 2 >= count {
            kept = sorted
            last = kept.last
        }
        return true
    }
}
