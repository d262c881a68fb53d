/// Finds the facts that one recall may show, and the nearest neighbours of each.
///
/// It reads the snapshot of the hits, and only rows that pass every condition of the query.
final class FactFinder {
    typealias Neighbour = (fact: Fact, similarity: Double)

    private static let neighboursMax = 12
    /// The rows that are searched if most of the nearest ones are no facts.
    private static let widerSearchMax = 48

    let reader: StoreReader
    let query: RecallQuery
    let view: RecallView
    private let now: String
    private let hitIDs: [String]
    private var chains: SuccessorChains
    private var hitRows: [String: Int64] = [:]
    private var filters: [String: RowFilter] = [:]
    private var facts: [IntegerKey: Fact?] = [:]
    private var namespaces: [IntegerKey: String] = [:]
    /// Selects a row's version, `updated_at` and namespace if the row passes all conditions of the query.
    private let passing: Statement
    private let rowParameter: Int32
    private var knownNeighbours: [Int64: [Neighbour]] = [:]

    init(
        among hits: [RecallHit], of query: RecallQuery, _ reader: StoreReader, _ view: RecallView, now: String
    ) throws(StoreError) {
        self.reader = reader
        self.query = query
        self.view = view
        self.now = now
        hitIDs = hits.map(\.memory.id)
        chains = try SuccessorChains(reader.database, visibility: reader.visibilityScope(from: query.asAgent), now: now)
        var parts = reader.conditions(of: query, now: now)
        parts.require("memories.row = ?")
        passing = try reader.database.statement(
            "SELECT memories.version, memories.updated_at, memories.namespace FROM memories \(parts.whereClause)")
        try passing.bind(parts.arguments)
        rowParameter = Int32(parts.arguments.count + 1)
    }

    /// Returns nil unless the hit is a fact.
    func fact(of hit: RecallHit) throws(StoreError) -> Fact? { try fact(ofHit: hit.memory.id) }

    /// Returns nil unless the row is a fact that passes all conditions of the query.
    func fact(_ row: Int64) throws(StoreError) -> Fact? {
        if let known = facts[IntegerKey(row)] { return known }
        let fact = try read(row)
        facts.updateValue(fact, forKey: IntegerKey(row))
        return fact
    }

    /// Returns the row of the fact's current correction, or nil if it is current itself.
    func correction(of fact: Fact) throws(StoreError) -> Int64? {
        try chains.chain(after: reader.memory(row: fact.row)).last?.row
    }

    func isTurn(_ fact: Fact) throws(StoreError) -> Bool {
        guard let filter = filter(forNamespaceOf: fact) else { return false }
        return try reader.isTurn(fact.row, view, filter)
    }

    /// Returns the most similar facts of the same namespace, best first. Without a usable vector, they are sought
    /// among the hits, by their words.
    func neighbours(of own: Fact) throws(StoreError) -> [Neighbour] {
        if let known = knownNeighbours[own.row] { return known }
        var found: [Neighbour] = []
        if query.vector != nil, query.isMultilingual || own.mayBeEnglish, let vector = view.vector(own.row) {
            found = try facts(near: vector, besides: own)
        } else {
            for id in hitIDs {
                if let other = try fact(ofHit: id) { found.append((other, own.overlap(with: other))) }
            }
            found = ranked(found, besides: own)
        }
        knownNeighbours[own.row] = found
        return found
    }

    /// Returns the other facts of a fact's namespace that are nearest to a vector, best first.
    func facts(near vector: [Float], besides own: Fact) throws(StoreError) -> [Neighbour] {
        guard let filter = filter(forNamespaceOf: own) else { return [] }
        var found: [Neighbour] = []
        for count in [Self.neighboursMax, Self.widerSearchMax] {
            let nearest = try view.nearest(vector, count: count, filter)
            found = []
            for near in nearest where found.count < Self.neighboursMax {
                if let other = try fact(near.row) { found.append((other, Double(near.cosine))) }
            }
            if nearest.count < count || 2 * found.count >= Self.neighboursMax { break }
        }
        return ranked(found, besides: own)
    }

    private func ranked(_ found: [Neighbour], besides own: Fact) -> [Neighbour] {
        let namespace = namespaces[IntegerKey(own.row)]
        return found.filter { $0.fact.row != own.row && namespaces[IntegerKey($0.fact.row)] == namespace }
            .sorted { ($0.similarity, $0.fact.row) > ($1.similarity, $1.fact.row) }
    }

    private func filter(forNamespaceOf fact: Fact) -> RowFilter? {
        guard let namespace = namespaces[IntegerKey(fact.row)] else { return nil }
        if let known = filters[namespace] { return known }
        var local = query
        local.namespace = namespace
        local.reach = .exact
        filters[namespace] = view.preparedForSearches(RowFilter(local, now: now, directory: view.directory))
        return filters[namespace]
    }

    private func fact(ofHit id: String) throws(StoreError) -> Fact? {
        if hitRows[id] == nil {
            hitRows[id] = try reader.rows("SELECT row FROM memories WHERE \(ApplyStatements.exactID)", [.text(id)])
                .first
        }
        guard let row = hitRows[id] else { return nil }
        return try fact(row)
    }

    private func read(_ row: Int64) throws(StoreError) -> Fact? {
        defer { passing.reset() }
        try passing.bind(rowParameter, row)
        guard try passing.step() else { return nil }
        namespaces[IntegerKey(row)] = passing.text(2)
        let cache = reader.index.rowTexts
        let version = UInt64(bitPattern: passing.int64(0))
        if let fact = cache.fact(of: row, version: version), fact.updatedAt.utf8.elementsEqual(passing.bytes(1)) {
            return fact
        }
        guard let fact = Fact(try reader.memory(row: row), row: row, version: version, reader.database.segmenter) else {
            return nil
        }
        cache.insert(fact, row: row, version: version)
        return fact
    }
}
