// The vectors of the texts of records.
//
// They share the table `passages`, the embedding backlog and the changes of model with the vectors of memories. They
// are not in the in-memory vector index, because a read compares the query with every record that it selects.

/// The numbers under which `passages` and the embedding backlog know a text. A memory has its row number, and a record
/// has its negated version.
public enum VectorRow {
    package static func ofRecord(_ version: Int64) -> Int64 { -version }

    /// Returns the version of the record, or nil if the row is that of a memory.
    public static func recordVersion(_ row: Int64) -> Int64? { row < 0 ? 0 &- row : nil }
}

extension ApplyContext {
    /// Queues a new text for embedding.
    /// - Parameter old: the version that the record replaces. If it has the same text, its vectors are reused.
    func vectorize(record version: Int64, text: String, over old: Int64?) throws(StoreError) {
        changes.append(.recordText(row: VectorRow.ofRecord(version)))
        guard let old, try database.recordText(old)?.hasSameBytes(as: text) == true else { return }
        let stored = try rows(
            "SELECT model, count, vectors FROM passages WHERE row = ?1 ORDER BY model",
            [.integer(VectorRow.ofRecord(old))]
        ) { (model: $0.text(0), passages: PassageVectors(count: Int($0.int64(1)), vectors: $0.blob(2))) }
        for (model, passages) in stored { try setPassages(VectorRow.ofRecord(version), model: model, passages) }
    }
}
