/// Compares the in-memory recall index with one freshly loaded from the database.
///
/// The comparison is for tests and diagnostics, and must not run while serving requests.
extension RecallView {
    /// Describes the first few differences. The result is empty if both views are equal.
    func differences(from other: RecallView) -> [String] {
        var found: [String] = []
        if directory.count != other.directory.count {
            found.append("the recall index has \(directory.count) rows, but the database has \(other.directory.count)")
        }
        let last = max(directory.rowLast, other.directory.rowLast)
        for row in 0...max(0, last) where found.count < 5 {
            if described(row) != other.described(row) {
                found.append(
                    "the recall index has row \(row) as \(described(row)), but the database has \(other.described(row))"
                )
            }
            // An unknown length is not a difference.
            if let length = directory.packed(row)?.length, length != other.directory.packed(row)?.length {
                found.append(
                    "the recall index counts \(length) tokens in row \(row), which differs from the full-text index")
            }
        }
        return found
    }

    private func described(_ row: Int64) -> String {
        guard let packed = directory.packed(row) else { return "missing" }
        let namespace = directory.namespaces[packed.namespace].name
        let vector = vectors?.passages(row) ?? []
        return """
            [namespace=\(namespace) tier=\(packed.tier) scope=\(packed.scope) created=\(packed.created) \
            expires=\(packed.expires) tags=\(packed.tagBits) version=\(packed.version) previous=\(packed.previous) \
            next=\(packed.next) scoreBound=\(packed.scoreBound) vector=\(vector)]
            """
    }
}

extension RecallIndex {
    /// Describes where the images and the hashes of superseded ids disagree with the database.
    func imageDifferences(from database: Database) throws(StoreError) -> [String] {
        let (images, table, hashes) = state.withLock { ($0.images.all, $0.directory.namespaces, $0.supersededHashes) }
        var found: [String] = []
        for (number, image) in images {
            let name = table[number].name
            let sql = "SELECT \(MemoryRow.columns) FROM memories WHERE namespace = ?1 ORDER BY row"
            let stored = try database.rows(sql, [.text(name)]) { MemoryRow($0) }
            if image.rows != stored.map(\.row) || image.memories != stored.map(\.memory) {
                found.append("the image of \(name) has \(image.memories), but the database has \(stored.map(\.memory))")
            }
        }
        for id in try SuccessorChains.targets(database) where !hashes.contains(id.hashValue) {
            found.append("the recall index does not know that \(id) is superseded")
        }
        return found.sorted()
    }
}
