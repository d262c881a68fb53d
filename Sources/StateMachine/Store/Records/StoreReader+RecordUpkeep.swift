// The reads for the metrics, the collection and the embedding of records.

extension StoreReader {
    /// Returns the number and size of all records.
    public func recordTotals() throws(StoreError) -> RecordTotals { try RecordTotals(database) }

    /// Whether a `CollectRecordsCommand` has work to do.
    /// - Parameter now: the current time, or nil to disregard expired records.
    public func hasRecordsToCollect(at now: Int64?) throws(StoreError) -> Bool {
        try database.row(
            "SELECT 1 FROM record_sweeps UNION ALL SELECT 1 FROM records WHERE expires_at <= ?1",
            [.integer(fleet?.isMoving == true ? .min : now ?? .min)]
        ) { _ in true } ?? false
    }

    /// Returns the `VectorRow` of each record whose text has no vectors of the model, oldest first.
    public func recordRows(withoutVectorsOf model: String) throws(StoreError) -> [Int64] {
        try database.rows(
            """
            SELECT version FROM record_texts
            WHERE NOT EXISTS (SELECT 1 FROM passages WHERE row = -version AND model = ?1) ORDER BY version
            """, [.text(model)]
        ) { VectorRow.ofRecord($0.int64(0)) }
    }
}
