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
