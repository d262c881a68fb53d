// Finds the texts that an embedding endpoint refused.

extension StoreReader {
    private static let refusedSQL =
        "passages INDEXED BY passages_refused WHERE model = ?1 AND \(RefusedText.conditionSQL)"

    /// Counts the texts that the model's endpoint refused.
    public func refusedCount(of model: String) throws(StoreError) -> Int {
        try database.row("SELECT count(*) FROM \(Self.refusedSQL)", [.text(model)]) { Int($0.int64(0)) } ?? 0
    }

    /// Returns the `VectorRow` of up to `limit` texts that the model's endpoint refused.
    public func refusedRows(of model: String, limit: Int) throws(StoreError) -> [Int64] {
        try database.rows(
            "SELECT row FROM \(Self.refusedSQL) ORDER BY row LIMIT ?2", [.text(model), .count(limit)]
        ) { $0.int64(0) }
    }

    /// Returns up to `limit` texts that the model's endpoint refused, whatever their namespaces.
    public func refusedTexts(of model: String, limit: Int) throws(StoreError) -> [RefusedText] {
        var texts = [RefusedText]()
        for row in try refusedRows(of: model, limit: limit) {
            guard let version = VectorRow.recordVersion(row) else {
                texts += try database.rows("SELECT id FROM memories WHERE row = ?1", [.integer(row)]) {
                    RefusedText.memory(id: $0.text(0))
                }
                continue
            }
            texts += try database.rows(
                "SELECT path, key FROM records JOIN record_spaces ON id = space WHERE version = ?1", [.integer(version)]
            ) {
                RefusedText.record(
                    space: RecordSpace(path: $0.blob(0)), key: String(decoding: $0.blob(1), as: UTF8.self))
            }
        }
        return texts
    }
}
