/// Queries with which the leader maintains stored vectors: memories that lack passage vectors, and vectors of unused
/// models.
///
/// The `vectors` table has no index on the model and is slow to scan, so each query here reads a bounded part of it.
extension StoreReader {
    /// Returns the rows in `range` whose content is long enough to be split into passages.
    /// - Returns: nil if no row from the start of `range` onward is in the `vectors` table. Only rows in that table can
    ///   lack passage vectors.
    public func longRows(in range: Range<Int64>) throws(StoreError) -> [Int64]? {
        let anySQL = "SELECT row FROM vectors WHERE row >= ?1 LIMIT 1"
        guard try !rows(anySQL, [.integer(range.lowerBound)]).isEmpty else { return nil }
        return try rows(
            "SELECT row FROM memories WHERE row >= ?1 AND row < ?2 AND length(CAST(content AS BLOB)) > ?3",
            [.integer(range.lowerBound), .integer(range.upperBound), .integer(Int64(Passages.shortBytesMax))])
    }

    /// Returns the `VectorRow` of each text that was embedded below feature level 18, and has passages without a vector.
    public func partlyEmbeddedRows(of model: String) throws(StoreError) -> [Int64] {
        guard database.has(.everyPassageHasVector) else { return [] }
        let coveredBytes = Int64(Passages.earlierCoveredBytes)
        var found = try rows(
            """
            SELECT row FROM passages JOIN record_texts ON version = -row
            WHERE row < 0 AND model = ?1 AND count = ?2 AND length(CAST(text AS BLOB)) > ?3
            """, [.text(model), .integer(Int64(Passages.earlierVectorsMax)), .integer(coveredBytes)])
        let slots = index.withVectors(of: model) { kept, _ in kept.vectors.slots }
        for row in slots?.rows(withVectorCount: Passages.earlierVectorsMax) ?? [] {
            let sql = "SELECT row FROM memories WHERE row = ?1 AND length(CAST(content AS BLOB)) > ?2"
            found += try rows(sql, [.integer(row), .integer(coveredBytes)])
        }
        return found
    }

    /// Returns the next command that drops vectors of a model not in `kept`, or nil if there are none left.
    public func dropStep(keeping kept: Set<String>) throws(StoreError) -> ModelStepCommand? {
        let limit = Int64(ModelStepCommand.rowsMax)
        if let model = try database.passageModels().first(where: { !kept.contains($0) }) {
            let sql = "SELECT row FROM passages WHERE model = ?1 ORDER BY row LIMIT ?2"
            return .drop(model: model, rows: try rows(sql, [.text(model), .integer(limit)]))
        }
        // A leader with a different model re-embeds all rows, so the vectors of an unused model are either the oldest
        // or the newest by `changed_index`, the log index at which a vector was written.
        for end in ["ASC", "DESC"] {
            let found = try database.vectorModels(fromEnd: end, limit: ModelStepCommand.rowsMax)
            guard let model = found.first(where: { !kept.contains($0.model) })?.model else { continue }
            return .drop(model: model, rows: found.filter { $0.model == model }.map(\.row))
        }
        return nil
    }
}

extension Database {
    /// Returns the models for which the store has vectors. From the `vectors` table, only the newest row's model is
    /// included.
    func storedModels() throws(StoreError) -> [String] {
        try passageModels() + vectorModels(fromEnd: "DESC", limit: 1).map(\.model)
    }

    fileprivate func passageModels() throws(StoreError) -> [String] {
        guard has(.embeddingModels) else { return [] }
        let sql = "SELECT model FROM passages WHERE model > ?1 ORDER BY model LIMIT 1"
        var models: [String] = []
        while let next = try row(sql, [.text(models.last ?? "")], { $0.text(0) }) { models.append(next) }
        return models
    }

    fileprivate func vectorModels(fromEnd end: String, limit: Int) throws(StoreError) -> [(row: Int64, model: String)] {
        let sql = "SELECT row, model FROM vectors ORDER BY changed_index \(end) LIMIT ?1"
        return try rows(sql, [.count(limit)]) { (row: $0.int64(0), model: $0.text(1)) }
    }

    /// Calls `body` for each row in the range that has vectors of `model`, in either the `vectors` or the `passages`
    /// table.
    func eachVectors(
        of model: String, in rows: ClosedRange<Int64>, _ body: (Int64, [[Float]]) -> Void
    )
        throws(StoreError)
    {
        let condition = "WHERE model = ?1 AND row >= ?2 AND row <= ?3 ORDER BY row"
        let values: [Value] = [.text(model), .integer(rows.lowerBound), .integer(rows.upperBound)]
        try scan("SELECT row, vector FROM vectors \(condition)", values) { single in
            body(single.int64(0), [VectorBytes.floats(single.bytes(1))])
            return true
        }
        try scan("SELECT row, count, vectors FROM passages \(condition)", values) { several in
            let count = Int(min(several.int64(1), Int64(Passages.vectorsMax)))
            body(several.int64(0), VectorBytes.vectors(ofHalves: several.bytes(2), count: count))
            return true
        }
    }
}
