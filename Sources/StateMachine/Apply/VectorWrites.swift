// Maintains the stored vectors, and collects a transaction's row changes for the in-memory indexes.
//
// A row's vectors always match its current text, so a write that changes the text removes them. A row's vectors of one
// model are either in `passages` or in `vectors`, the table of feature levels below 6 that holds one vector per row.
// Apply never computes a vector, and never refuses a command because one is missing.

/// A change to one row, delivered to the in-memory indexes in order after COMMIT.
package enum RowChange {
    /// A new row, or one whose fields changed.
    case written(row: Int64, Memory, MetadataFields)
    /// A recall updated the row (see `TouchCommand`).
    case touched(row: Int64, TouchedColumns, confidence: Double)
    /// A recall changed only the row's access count and time.
    case accessed(row: Int64, CountedAccess)
    /// The row's text was indexed and has this many words. The count is 0 for the old index, which does not count
    /// words.
    case measured(row: Int64, words: Int)
    /// A `supersedes` link to this id was stored.
    case superseded(id: String)
    /// A record with a text was put. The row is its `VectorRow`, which the row directory does not hold.
    case recordText(row: Int64)
    case removed(row: Int64)
    /// The row's vectors of one model were set or replaced.
    case vectors(row: Int64, StoredVectors)
    case vectorsRemoved(row: Int64, model: String)
}

/// The new access count and time of a row, with the other fields that its score bound depends on.
package struct CountedAccess {
    package var count: Int64
    package var time: String
    package var priority: Int64
    package var confidence: Double
}

package struct StoredVectors: Hashable {
    package var model: String
    var bytes: [UInt8]
    /// The number of 16-bit float vectors in `bytes`, or nil for a single 32-bit float vector.
    var passageCount: Int?

    package var floats: [[Float]] {
        bytes.withUnsafeBytes { bytes in
            passageCount.map { VectorBytes.vectors(ofHalves: bytes, count: $0) } ?? [VectorBytes.floats(bytes)]
        }
    }
}

extension ApplyContext {
    /// Reports a new row to the in-memory indexes, and stores any vectors that the command has for it.
    func vectorize(newRow row: Int64, _ memory: Memory) throws(StoreError) {
        changes.append(.written(row: row, memory, MetadataFields(metadata: memory.metadata)))
        try storeAttachedVectors(of: memory, row: row)
    }

    /// Reports a changed row to the in-memory indexes, and replaces or removes its vectors if its text changed.
    func vectorize(row: Int64, _ memory: Memory, over old: Memory) throws(StoreError) {
        changes.append(.written(row: row, memory, MetadataFields(metadata: memory.metadata)))
        guard !memory.title.hasSameBytes(as: old.title) || !memory.content.hasSameBytes(as: old.content) else {
            return
        }
        // Attached vectors replace those of their model in one step, so that no search misses the row.
        let attachedModel = attachedVectors(of: memory)?.model
        if let attachedModel, meta.has(.attachedVectorsArePassages) {
            try removePassages(row, except: attachedModel)
            if try vectorModel(row)?.hasSameBytes(as: attachedModel) == false { try removeVector(row) }
        } else {
            try removePassages(row)
            if attachedModel == nil { try removeVector(row) }
        }
        try storeAttachedVectors(of: memory, row: row)
    }

    /// Reports a removed row to the in-memory indexes, and removes its vectors.
    func forgetVector(row: Int64) throws(StoreError) {
        changes.append(.removed(row: row))
        try removePassages(row)
        try removeVector(row)
    }

    /// Returns the memory's row number, or nil if it was deleted or its text has changed. Changed text is embedded
    /// separately. A frozen or hidden row takes vectors too, because the backlog offers them only once.
    func row(id: String, holding text: TextDigest) throws(StoreError) -> Int64? {
        guard let found = try memory(id: id) else { return nil }
        return TextDigest(title: found.memory.title, content: found.memory.content) == text ? found.row : nil
    }

    /// Returns the command's vectors for the memory's text, of which there is at least one.
    private func attachedVectors(of memory: Memory) -> (model: String, vectors: [[UInt8]])? {
        guard let attached = entry.vectors, models.acceptsVectors(of: attached.model) else { return nil }
        let digest = TextDigest(title: memory.title, content: memory.content)
        let vectors = attached.entries.filter { $0.text == digest }.map(\.vector)
        return vectors.isEmpty ? nil : (attached.model, vectors)
    }

    private func storeAttachedVectors(of memory: Memory, row: Int64) throws(StoreError) {
        guard let (model, vectors) = attachedVectors(of: memory) else { return }
        guard meta.has(.attachedVectorsArePassages) else {
            return try setVector(row, StoredVectors(model: model, bytes: vectors[0]))
        }
        let passages = vectors.prefix(Passages.earlierVectorsMax).prefix { $0.count == vectors[0].count }
        try setPassages(row, model: model, PassageVectors(passages.map { $0.withUnsafeBytes(VectorBytes.floats) }))
    }

    func setVector(_ row: Int64, _ vector: StoredVectors) throws(StoreError) {
        let values: [Value] = [
            .integer(row), .text(vector.model), .integer(Int64(bitPattern: index)), .blob(vector.bytes),
        ]
        if meta.has(.embeddingModels) { try removeIfPresent(.passages, key: [.integer(row), .text(vector.model)]) }
        if let before = try vectorModel(row) {
            try update(.vectors, values)
            if !before.hasSameBytes(as: vector.model) { changes.append(.vectorsRemoved(row: row, model: before)) }
        } else {
            try insert(.vectors, values)
            vectorsCount += 1
        }
        changes.append(.vectors(row: row, vector))
    }

    func setPassages(_ row: Int64, model: String, _ item: PassageVectors) throws(StoreError) {
        // Do not report this removal to the indexes. The change below replaces the vector there, and a search between
        // the two would miss the row.
        try removeVector(row, of: model)
        try put(
            .passages,
            [.integer(row), .text(model), .integer(Int64(bitPattern: index)), .count(item.count), .blob(item.vectors)])
        changes.append(.vectors(row: row, StoredVectors(model: model, bytes: item.vectors, passageCount: item.count)))
    }

    /// - Returns: whether the row had any vectors of this model.
    func removeVectors(_ row: Int64, of model: String) throws(StoreError) -> Bool {
        let key: [Value] = [.integer(row), .text(model)]
        if try has(.passages, key: key) {
            try remove(.passages, key: key)
        } else if try !removeVector(row, of: model) {
            return false
        }
        changes.append(.vectorsRemoved(row: row, model: model))
        return true
    }

    private func removePassages(_ row: Int64, except kept: String? = nil) throws(StoreError) {
        guard meta.has(.embeddingModels) else { return }
        let sql = "SELECT model FROM passages WHERE row = ?1 ORDER BY model"
        for model in try rows(sql, [.integer(row)], { $0.text(0) }) where kept?.hasSameBytes(as: model) != true {
            _ = try removeVectors(row, of: model)
        }
    }

    private func removeVector(_ row: Int64) throws(StoreError) {
        guard let model = try vectorModel(row), try removeVector(row, of: model) else { return }
        changes.append(.vectorsRemoved(row: row, model: model))
    }

    @discardableResult
    private func removeVector(_ row: Int64, of model: String) throws(StoreError) -> Bool {
        guard try vectorModel(row)?.hasSameBytes(as: model) == true else { return false }
        try remove(.vectors, key: [.integer(row)])
        vectorsCount -= 1
        return true
    }

    /// Returns the model of the row's vector in the `vectors` table, if it has one.
    private func vectorModel(_ row: Int64) throws(StoreError) -> String? {
        guard vectorsCount > 0 else { return nil }
        return try self.row("SELECT model FROM vectors WHERE row = ?1", [.integer(row)]) { $0.text(0) }
    }
}
