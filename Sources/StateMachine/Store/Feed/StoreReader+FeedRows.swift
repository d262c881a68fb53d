// The queries of the feed. Each reads one row or a bounded range of an index, and none checks visibility.

/// The columns of a memory that decide whether the feed shows it. They are read without its text.
struct MemoryHeader {
    fileprivate static let select = "SELECT row, id, namespace, scope, agent_id, expires_at FROM memories"

    var row: Int64
    var id: String
    var namespace: String
    var scope: String
    var agentID: String?
    var expiresAt: String?

    var place: Change.Place { Change.Place(namespace: namespace, scope: scope) }

    fileprivate init(_ statement: Statement) {
        row = statement.int64(0)
        id = statement.text(1)
        namespace = statement.text(2)
        scope = statement.text(3)
        agentID = statement.optionalText(4)
        expiresAt = statement.optionalText(5)
    }
}

extension StoreReader {
    /// Longer words are left out, because no one searches for them and indexes of other databases refuse them.
    private static let wordBytesMax = 200
    /// A text that the model refused is stored as a single zero, which is not a vector.
    private static let isVectorSQL = "NOT (length(vectors) = 2 AND vectors = x'0000')"

    func header(id: String) throws(StoreError) -> MemoryHeader? {
        try headers("\(ApplyStatements.exactID)", [.text(id)]).first
    }

    func header(row: Int64) throws(StoreError) -> MemoryHeader? { try headers("row = ?1", [.integer(row)]).first }

    func headers(afterRow row: Int64, limit: Int) throws(StoreError) -> [MemoryHeader] {
        try headers("row > ?1 ORDER BY row LIMIT ?2", [.integer(row), .count(limit)])
    }

    /// The rows that share the first time have a query of their own, in which SQLite seeks by the row number too.
    func headers(
        expiringAfter start: (time: String, row: Int64), through end: String, limit: Int
    ) throws(StoreError) -> [MemoryHeader] {
        let tied = try headers(
            "expires_at = ?1 AND row > ?2 ORDER BY row LIMIT ?3",
            [.text(start.time), .integer(start.row), .count(limit)]
        )
        return try tied
            + headers(
                "expires_at > ?1 AND expires_at <= ?2 ORDER BY expires_at, row LIMIT ?3",
                [.text(start.time), .text(end), .count(limit - tied.count)])
    }

    private func headers(_ condition: String, _ values: [Value]) throws(StoreError) -> [MemoryHeader] {
        try database.rows("\(MemoryHeader.select) WHERE \(condition)", values) { MemoryHeader($0) }
    }

    /// Returns the distinct words under which the full-text index has these texts, or looks for them.
    public func indexedWords(in texts: [String], isQuery: Bool = false) -> [String] {
        var words = [String]()
        var known = Set<String>()
        for var text in texts {
            _ = text.withUTF8 { bytes in
                database.segmenter.tokenize(UnsafeRawBufferPointer(bytes), for: isQuery ? .query : .document) {
                    token, _ in
                    let word = String(decoding: token, as: UTF8.self)
                    if token.count <= Self.wordBytesMax, known.insert(word).inserted { words.append(word) }
                    return 0
                }
            }
        }
        return words
    }

    // MARK: Links

    func wholeLink(_ key: LinkKey) throws(StoreError) -> ImportedLink? {
        try database.row("SELECT * FROM links WHERE source_id = ?1 AND target_id = ?2 AND relation = ?3", key.values) {
            ImportedLink($0)
        }
    }

    func wholeLinks(of id: String, limit: Int) throws(StoreError) -> [ImportedLink] {
        try database.rows(
            "SELECT * FROM links WHERE source_id = ?1 UNION ALL SELECT * FROM links WHERE target_id = ?1 LIMIT ?2",
            [.text(id), .count(limit)]
        ) { ImportedLink($0) }
    }

    func wholeLinks(after key: LinkKey?, limit: Int) throws(StoreError) -> [ImportedLink] {
        try database.rows(
            """
            SELECT * FROM links WHERE (source_id, target_id, relation) > (?1, ?2, ?3)
            ORDER BY source_id, target_id, relation LIMIT ?4
            """, (key ?? LinkKey(sourceID: "", targetID: "", relation: "")).values + [.count(limit)]
        ) { ImportedLink($0) }
    }

    // MARK: Vectors

    /// Returns the model that the cluster has chosen, or else that of its newest vector. A node's own model is not
    /// used, because all nodes must give the same answer, also while they are loading it.
    public func feedModel() throws(StoreError) -> String? {
        try database.row(
            """
            SELECT coalesce(
                (SELECT current FROM model_choice),
                (SELECT model FROM passages ORDER BY changed_index DESC, row DESC LIMIT 1),
                (SELECT model FROM vectors ORDER BY changed_index DESC, row DESC LIMIT 1))
            """, []
        ) { $0.optionalText(0) } ?? nil
    }

    func vectorKey(row: Int64, model: String?) throws(StoreError) -> FeedPosition.VectorKey? {
        guard let model else { return nil }
        return try database.row(
            """
            SELECT changed_index FROM passages WHERE row = ?1 AND model = ?2 AND \(Self.isVectorSQL)
            UNION ALL SELECT changed_index FROM vectors WHERE row = ?1 AND model = ?2
            """, [.integer(row), .text(model)]
        ) { FeedPosition.VectorKey(changedIndex: $0.int64(0), row: row) }
    }

    /// Returns the vectors of all models in the order in which they were written.
    func vectorKeys(
        after key: FeedPosition.VectorKey, limit: Int
    ) throws(StoreError) -> [(key: FeedPosition.VectorKey, model: String)] {
        try database.rows(
            """
            SELECT changed_index, row, model FROM passages WHERE (changed_index, row) > (?1, ?2)
            UNION ALL SELECT changed_index, row, model FROM vectors WHERE (changed_index, row) > (?1, ?2)
            ORDER BY 1, 2 LIMIT ?3
            """, [.integer(key.changedIndex), .integer(key.row), .count(limit)]
        ) { (FeedPosition.VectorKey(changedIndex: $0.int64(0), row: $0.int64(1)), $0.text(2)) }
    }

    /// Returns a row's vectors as 16-bit floats, whichever table has them.
    func halfVectors(row: Int64, model: String) throws(StoreError) -> [[UInt8]] {
        try database.row(
            """
            SELECT count, vectors FROM passages WHERE row = ?1 AND model = ?2 AND \(Self.isVectorSQL)
            UNION ALL SELECT 0, vector FROM vectors WHERE row = ?1 AND model = ?2
            """, [.integer(row), .text(model)]
        ) { statement in
            let count = Int(statement.int64(0))
            guard count > 0 else { return [VectorBytes.halfBytes(VectorBytes.floats(statement.bytes(1)))] }
            let bytes = statement.blob(1)
            return (0..<count).map { Array(bytes[($0 * bytes.count / count)..<(($0 + 1) * bytes.count / count)]) }
        } ?? []
    }
}
