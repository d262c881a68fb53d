import VectorIndex

/// Ranks records by the cosine between their own vectors and that of a query.
///
/// The order is exact. One scan of the codes of the selected spaces bounds each record's cosine, and its vectors are
/// read only when that bound could place it on the page. A graph for each space would need memory, a file and
/// rebuilding after an erasure, and would give approximate pages that differ between nodes.
extension StoreReader {
    private typealias Bounded = (version: Int64, bound: Float)

    /// The number of records whose vectors are read first. It doubles while more are needed.
    private static let firstRoundCount = 32

    /// Visits the live records that the query selects and that have vectors, with their scores, until `visit` returns
    /// false. The nearest come first, and the newest among equals.
    /// - Returns: instead of visiting any, a selected space whose vectors cannot be compared with the query's.
    func visitNearest(
        to vector: OwnVectors, _ query: RecordQuery, at now: Int64,
        _ visit: (StoredRecord) throws(StoreError) -> Bool
    ) throws(StoreError) -> DimensionMismatch? {
        let ranges = try visibleRanges(of: query.selection)
        func selected(_ version: Int64) throws(StoreError) -> StoredRecord? {
            try database.record(version: version, at: now).flatMap { record in
                ranges.contains { $0.contains(record) } ? record : nil
            }
        }
        let (bounded, others) = try scanCodes(in: ranges, for: vector)
        for (version, dimension) in others {
            if let record = try selected(version) {
                return DimensionMismatch(space: record.space, dimension: dimension)
            }
        }
        var rest = bounded.sorted { $0.bound > $1.bound }[...]
        var roundCount = Self.firstRoundCount
        var scored: [(cosine: Double, record: StoredRecord)] = []
        while !rest.isEmpty {
            for (version, _) in rest.prefix(roundCount) {
                guard let record = try selected(version),
                    try query.filter?.matches(record.isJSON ? database.recordValue(version) : []) != false,
                    let own = try database.ownVectors(version)
                else { continue }
                scored.append((own.cosine(to: vector), record))
            }
            rest = rest.dropFirst(roundCount)
            roundCount *= 2
            scored.sort { ($0.cosine, $0.record.version) < ($1.cosine, $1.record.version) }
            while var best = scored.last, best.cosine > Double(rest.first?.bound ?? -.infinity) {
                scored.removeLast()
                best.record.score = best.cosine
                guard try visit(best.record) else { return nil }
            }
        }
        return nil
    }

    /// Returns the bound of each row with vectors in the spaces of the ranges, and the rows of other dimensions.
    private func scanCodes(
        in ranges: [RecordRange], for vector: OwnVectors
    ) throws(StoreError) -> (bounded: [Bounded], others: [(version: Int64, dimension: Int)]) {
        let code = CosineCode(vector.all[0])
        var bounded = [Bounded]()
        var others = [(version: Int64, dimension: Int)]()
        for range in ranges {
            try database.scan(
                "SELECT c.version, c.dimension, c.codes \(Self.codesInRangeSQL)",
                [.blob(range.lower), .blob(range.upper)]
            ) { row in
                if row.int64(1) == vector.dimension {
                    bounded.append((row.int64(0), code.bound(ofCosinesTo: row.bytes(2))))
                } else {
                    others.append((row.int64(0), Int(row.int64(1))))
                }
                return true
            }
        }
        return (bounded, others)
    }

    /// Whether a space that this reader may see has rows with vectors.
    public func hasOwnVectors() throws(StoreError) -> Bool {
        for range in try visibleRanges(of: RecordSelection(RecordSpace([]), isPrefix: true)) {
            let bounds: [Value] = [.blob(range.lower), .blob(range.upper)]
            if try !database.scan("SELECT 1 \(Self.codesInRangeSQL)", bounds, { _ in false }) { return true }
        }
        return false
    }

    private static let codesInRangeSQL =
        "FROM record_spaces s CROSS JOIN record_codes c ON c.space = s.id WHERE s.path >= ?1 AND s.path < ?2"
}
