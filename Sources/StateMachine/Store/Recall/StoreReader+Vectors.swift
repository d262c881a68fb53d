/// What a model embeds for a memory or a record.
public struct EmbeddedRow: Sendable {
    public var row: Int64
    /// The id of the memory, which is empty for a record.
    public var id = ""
    /// The memory's title and content, whose digest lets apply ignore the vectors of a text that has changed.
    public var wholeText = ""
    /// The model input for each vector.
    public var texts: [String]
}

/// Vector queries: the texts to embed for a row, and the nearest memory to a vector.
///
/// These queries never compute an embedding.
extension StoreReader {
    /// Returns what to embed for a `VectorRow`, or nil if its text is gone.
    public func embeddedRow(_ row: Int64) throws(StoreError) -> EmbeddedRow? {
        let vectorsMax = database.has(.everyPassageHasVector) ? Passages.vectorsMax : Passages.earlierVectorsMax
        if let version = VectorRow.recordVersion(row) {
            return try database.recordText(version).map {
                EmbeddedRow(row: row, texts: Passages(title: "", content: $0, vectorsMax: vectorsMax).untitledTexts)
            }
        }
        guard let memory = try memoryIfPresent(row: row) else { return nil }
        let passages = Passages(title: memory.title, content: memory.content, vectorsMax: vectorsMax)
        let isDerived = DerivedTitles.isRecorded(memory.title, in: memory.metadataObject)
        return EmbeddedRow(
            row: row, id: memory.id, wholeText: EmbeddedText.of(title: memory.title, content: memory.content),
            texts: isDerived ? passages.textsWithoutFirstTitle : passages.embeddedTexts)
    }

    /// Returns all row numbers, read from a covering index.
    public func allRows() throws(StoreError) -> [Int64] {
        try rows("SELECT row FROM memories INDEXED BY memories_order", [])
    }

    /// Finds the live memory whose first vector is nearest, for duplicate detection. Later passages are ignored,
    /// because a text is not a duplicate of a memory that merely contains it.
    public func nearest(
        _ vector: [Float], late: LateVectors = LateVectors(), namespace: String?, now: String
    ) throws(StoreError) -> NearestResult {
        var query = RecallQuery(context: "", namespace: namespace, limit: 1, asAgent: viewingNamespace)
        query.reach = .exact
        query.namespaces = namespaces
        query.hidingFleet = hidingFleet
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

    /// Returns the view to use for a whole query, including the vectors that the caller supplied in `late`.
    /// - Parameter hasPassages: if false, only the first vector of each memory is compared.
    /// - Returns: the view, and the texts that the caller must embed first, with the most urgent last.
    func view(
        _ late: LateVectors, for query: RecallQuery, hasPassages: Bool, now: String
    ) throws(StoreError) -> (view: RecallView, wantedTexts: [String]) {
        var view = index.view(of: late.model)
        if !hasPassages { view.passagesMax = 1 }
        guard !view.awaiting.isEmpty, !late.areFinal || !late.vectors.isEmpty else { return (view, []) }
        // Skip rows that the filter excludes, so that the caller does not wait for vectors it cannot use.
        let filter = RowFilter(query, now: now, directory: view.directory)
        let rows = view.awaiting.reversed().filter { view.directory.packed($0).map(filter.passes) ?? false }
        let matched = try match(late, to: rows, hasPassages: hasPassages)
        view.late = matched.vectors
        return (view, matched.wantedTexts)
    }

    /// Finds the vectors that the caller supplied for rows without stored ones.
    /// - Parameter rows: the most urgent first.
    /// - Returns: the vectors by row, and the texts that the caller must embed first, with the most urgent last.
    func match(
        _ late: LateVectors, to rows: [Int64], hasPassages: Bool
    ) throws(StoreError) -> (vectors: [Int64: [[Float]]], wantedTexts: [String]) {
        var vectors = [Int64: [[Float]]]()
        var first = [String]()
        var later = [String]()
        var laterLeft = hasPassages ? LateVectors.laterPassagesMax : 0
        for row in rows {
            // Use the text in this snapshot, which the result will show. A vector of the row's earlier text would be
            // wrong.
            guard let texts = try embeddedRow(row)?.texts.prefix(laterLeft > 0 ? .max : 1) else { continue }
            laterLeft -= texts.count - 1
            first += texts.prefix(1).filter { late.vectors[$0] == nil }
            later += texts.dropFirst().filter { late.vectors[$0] == nil }
            let brought = texts.prefix { late.vectors[$0] != nil }.compactMap { late.vectors[$0] }
            guard !brought.isEmpty else { continue }
            // Round to the stored precision, so that the score does not change once the row's vector has been stored.
            vectors[row] = brought.map(VectorBytes.roundedToHalves)
        }
        return (vectors, late.areFinal ? [] : (first + later).reversed())
    }
}

/// Vectors that a query supplies for texts that the leader has not embedded yet.
///
/// If such vectors are needed, the store returns only `wantedTexts`, and the caller embeds those and repeats the query.
/// This covers only a few rows: after an import, memories are found by full-text search until they are embedded.
public struct LateVectors: Hashable, Sendable, Codable {
    /// The tag of the model that produced these vectors and the query vector; nil for the store's first model.
    public var model: String?
    /// The vectors, keyed by the embedded text.
    public var vectors: [String: [Float]] = [:]
    /// If true, the store returns a result with the vectors it has instead of requesting more.
    public var areFinal = true
    public init() {}

    /// A query supplies all vectors of the newest long memories, until it has this many for passages after the first.
    static let laterPassagesMax = 32
}

/// The result of `StoreReader.nearest`.
public struct NearestResult: Hashable, Sendable, Codable {
    /// The nearest memory and its cosine similarity.
    public struct Found: Hashable, Sendable, Codable {
        public var memory: Memory
        public var cosine: Double
        /// The number of rows with a vector that passed the filter.
        public var compared: Int
    }
    public var found: Found?
    /// Texts that the caller must embed before repeating the query. See `LateVectors`.
    public var wantedTexts: [String] = []
}
