/// Vectors by themselves: which texts want one, and what is nearest to one.
///
/// These queries never compute a vector.
extension StoreReader {
    /// What of each row is embedded, as far as the rows are there: `Passages.embeddedTexts`.
    public func embeddedTexts(rows: [Int64]) throws(StoreError) -> [(id: String, texts: [String])] {
        var found: [(id: String, texts: [String])] = []
        for row in rows {
            if let (id, passages) = try passages(row: row) { found.append((id, passages.embeddedTexts)) }
        }
        return found
    }

    private func passages(row: Int64) throws(StoreError) -> (id: String, Passages)? {
        let statement = try database.statement("SELECT id, title, content FROM memories WHERE row = ?1")
        defer { statement.reset() }
        try statement.bind(1, row)
        guard try statement.step() else { return nil }
        return (statement.text(0), Passages(title: statement.text(1), content: statement.text(2)))
    }

    /// The numbers of all rows, from a narrow index.
    public func allRows() throws(StoreError) -> [Int64] {
        try rows(database.statement("SELECT row FROM memories INDEXED BY memories_order"), [])
    }

    /// The live memory whose first vector is nearest: a text is no duplicate of a memory that only contains it.
    public func nearest(
        _ vector: [Float], late: LateVectors = LateVectors(), namespace: String?, now: String
    ) throws(StoreError) -> NearestResult {
        var query = RecallQuery(context: "", namespace: namespace, limit: 1, asAgent: position)
        query.reach = .exact
        query.namespaces = namespaces
        let (view, wantedTexts) = try view(late, for: query, hasPassages: false, now: now)
        guard wantedTexts.isEmpty else { return NearestResult(wantedTexts: wantedTexts) }
        let filter = RowFilter(query, now: now, directory: view.directory)
        let hits = try view.nearest(vector, count: 8, filter)
        let compared = view.vectorCount(filter)
        var conditions = conditions(of: query, now: now)
        conditions.require("memories.row = ?")
        let statement = try database.statement("SELECT \(MemoryRow.columns) FROM memories \(conditions.whereClause)")
        defer { statement.reset() }
        for hit in hits {
            try statement.bind(conditions.arguments + [.integer(hit.row)])
            if try statement.step() {
                let memory = MemoryRow(statement).memory
                return NearestResult(found: .init(memory: memory, cosine: Double(hit.cosine), compared: compared))
            }
            statement.reset()
        }
        return NearestResult()
    }

    /// One view for the whole question, with the vectors that it brings.
    /// - Parameter hasPassages: false compares the first vector of each memory alone.
    /// - Returns: also the texts whose vectors it has to bring first, the most urgent last.
    func view(
        _ late: LateVectors, for query: RecallQuery, hasPassages: Bool, now: String
    ) throws(StoreError) -> (view: RecallView, wantedTexts: [String]) {
        var view = index.view(of: late.model)
        if !hasPassages { view.passagesMax = 1 }
        guard !view.awaiting.isEmpty, !late.areFinal || !late.vectors.isEmpty else { return (view, []) }
        var first = [String]()
        var later = [String]()
        var laterLeft = hasPassages && database.hasModelTables ? LateVectors.laterPassagesMax : 0
        // Nobody waits for the vectors of rows that they could not be given.
        let filter = RowFilter(query, now: now, directory: view.directory)
        for row in view.awaiting.reversed() where view.directory.packed(row).map(filter.passes) ?? false {
            // What the answer will show: a vector of what the row held before would speak for a text that is gone.
            guard let texts = try passages(row: row)?.1.embeddedTexts.prefix(1 + laterLeft) else { continue }
            laterLeft -= texts.count - 1
            first += texts.prefix(1).filter { late.vectors[$0] == nil }
            later += texts.dropFirst().filter { late.vectors[$0] == nil }
            let brought = texts.prefix { late.vectors[$0] != nil }.compactMap { late.vectors[$0] }
            guard !brought.isEmpty else { continue }
            // Rounded as they will be stored, so that a score stays the same when the backlog has come by.
            view.late[row] = database.hasModelTables ? brought.map(VectorBytes.roundedToHalves) : brought
        }
        return (view, late.areFinal ? [] : (first + later).reversed())
    }
}

/// Vectors that a question brings for memories that the leader's backlog has not reached yet.
///
/// A store that lacks some answers with `wantedTexts` alone, and is to be asked again with theirs. Only while few are
/// lacking: after an import memories are found by their words until the backlog comes by.
public struct LateVectors: Hashable, Sendable {
    /// The tag of the model that made these and the question's own vector; nil for the first that the store keeps.
    public var model: String?
    /// By text.
    public var vectors: [String: [Float]] = [:]
    /// There will be no more: the answer is made with what there is.
    public var areFinal = true
    public init() {}

    /// A question brings so many vectors of later passages, for the newest of the long memories.
    static let laterPassagesMax = 32
}

/// The answer to `StoreReader.nearest`.
public struct NearestResult: Hashable, Sendable {
    public struct Found: Hashable, Sendable {
        public var memory: Memory
        public var cosine: Double
        /// Vectors that passed and were compared.
        public var compared: Int
    }
    public var found: Found?
    /// See `LateVectors`.
    public var wantedTexts: [String] = []
}
