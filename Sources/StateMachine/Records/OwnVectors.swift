// The vectors that callers store with their records, from feature level 11 on. No model of the node is involved.
//
// All live vectors of a space have one dimension. It is not stored, so a space without live vectors accepts any. A
// stored setting would have to be cleared when the last record expires, and to be exported.

import VectorIndex

/// The vectors of one record: at least one, all of one dimension.
public struct OwnVectors: CommandBody, Codable {
    public let all: [[Float]]

    public var dimension: Int { all[0].count }
    public var byteCount: Int { 4 * all.count * dimension }

    /// Why vectors cannot be stored or compared. `message` continues a sentence that names them.
    public struct Invalid: Error {
        public let message: String
        /// The position of the vector that it concerns, or nil if it concerns all.
        public var index: Int?
    }

    public init(_ all: [[Float]]) throws(Invalid) {
        guard let dimension = all.first?.count, all.count <= RecordLimits.vectorsMax else {
            throw Invalid(message: "must have 1 to \(RecordLimits.vectorsMax) vectors, not \(all.count)")
        }
        for (index, vector) in all.enumerated() {
            if let message = Self.problem(of: vector, dimension) { throw Invalid(message: message, index: index) }
        }
        self.all = all
        guard byteCount <= RecordLimits.vectorBytesMax else {
            throw Invalid(
                message: "must have at most \(RecordLimits.vectorBytesMax / 4) numbers together, not \(byteCount / 4)")
        }
    }

    private static func problem(of vector: [Float], _ dimension: Int) -> String? {
        guard (1...RecordLimits.dimensionMax).contains(vector.count) else {
            return "must have 1 to \(RecordLimits.dimensionMax) numbers, not \(vector.count)"
        }
        guard vector.count == dimension else {
            return "must have \(dimension) numbers like the first vector, not \(vector.count)"
        }
        if let position = vector.firstIndex(where: { !$0.isFinite }) {
            return
                "must have only finite numbers that fit a 32-bit float, but has \(vector[position]) at index \(position)"
        }
        return vector.contains { $0 != 0 } ? nil : "must not be all zeros, because such a vector has no cosine"
    }

    fileprivate var bytes: [UInt8] { VectorBytes.bytes(Array(all.joined())) }

    /// Returns the greatest cosine between one of these vectors and the first of `query`.
    package func cosine(to query: OwnVectors) -> Double {
        all.reduce(-1) { greatest, vector in
            var product = 0.0
            var squares = 0.0
            var querySquares = 0.0
            for (left, right) in zip(vector, query.all[0]) {
                product += Double(left) * Double(right)
                squares += Double(left) * Double(left)
                querySquares += Double(right) * Double(right)
            }
            return max(greatest, min(1, product / (squares * querySquares).squareRoot()))
        }
    }

    package func write(to writer: inout ByteWriter) {
        writer.varint(UInt64(all.count))
        for vector in all { writer.blob(VectorBytes.bytes(vector)) }
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        var all: [[Float]] = []
        for _ in 0..<(try reader.length("vectors", max: RecordLimits.vectorsMax)) {
            let bytes = try reader.blob("vector", max: 4 * RecordLimits.dimensionMax)
            guard bytes.count.isMultiple(of: 4) else { throw reader.failure("vector: not a list of floats") }
            all.append(bytes.withUnsafeBytes(VectorBytes.floats))
        }
        do throws(Invalid) { try self.init(all) } catch { throw reader.failure("vectors: \(error.message)") }
    }

    /// Decodes a row of `record_vectors`.
    fileprivate init(stored floats: [Float], dimension: Int) {
        all = stride(from: 0, to: floats.count, by: dimension).map { Array(floats[$0..<$0 + dimension]) }
    }
}

extension Table {
    /// The vectors as they were sent, in single precision.
    static let recordVectors = Table(
        80, "record_vectors", key: ["version"], ["dimension", "vectors"],
        move: .converted, export: .list("records"), erase: .vectors)
    /// The `CosineCode` of each vector. A search scans these, which are a quarter of the size.
    static let recordCodes = Table(
        81, "record_codes", key: ["version"], ["space", "dimension", "codes"],
        move: .derived, export: .omitted, erase: .vectors)

    static let ownVectorDefinitions = [
        "CREATE TABLE record_vectors (version INTEGER PRIMARY KEY, dimension INTEGER NOT NULL, vectors BLOB NOT NULL)",
        """
        CREATE TABLE record_codes (
            version INTEGER PRIMARY KEY, space INTEGER NOT NULL, dimension INTEGER NOT NULL, codes BLOB NOT NULL)
        """,
        "CREATE INDEX record_codes_space ON record_codes (space)",
    ]
}

extension Database {
    package func ownVectors(_ version: Int64) throws(StoreError) -> OwnVectors? {
        guard has(.externalVectors) else { return nil }
        return try row("SELECT dimension, vectors FROM record_vectors WHERE version = ?1", [.integer(version)]) { row in
            OwnVectors(stored: VectorBytes.floats(row.bytes(1)), dimension: Int(row.int64(0)))
        }
    }

    /// Returns the `byteCount` of a record's vectors without reading them, or 0 if it has none.
    func ownVectorBytes(_ version: Int64) throws(StoreError) -> Int {
        guard has(.externalVectors) else { return 0 }
        return try row("SELECT length(vectors) FROM record_vectors WHERE version = ?1", [.integer(version)]) {
            Int($0.int64(0))
        } ?? 0
    }
}

extension ApplyContext {
    func add(_ vectors: OwnVectors, of record: StoredRecord) throws(StoreError) {
        let version = Value.integer(record.version)
        let dimension = Value.count(vectors.dimension)
        let codes = vectors.all.flatMap { CosineCode($0).bytes }
        try insert(.recordVectors, [version, dimension, .blob(vectors.bytes)])
        try insert(.recordCodes, [version, .integer(record.spaceID), dimension, .blob(codes)])
    }

    /// - Returns: the `byteCount` of the removed vectors.
    func removeOwnVectors(_ version: Int64) throws(StoreError) -> Int {
        let bytes = try database.ownVectorBytes(version)
        guard bytes > 0 else { return 0 }
        for table in [Table.recordVectors, .recordCodes] { try remove(table, key: [.integer(version)]) }
        return bytes
    }

    /// Returns the refusal of a put whose vectors do not have the dimension of the others in its space.
    /// - Parameters:
    ///   - old: the record that the put replaces, whose vectors do not count.
    ///   - position: the index of the put in its command.
    func dimensionRefusal(
        of content: RecordContent, in space: RecordSpace, over old: StoredRecord?, position: Int
    ) throws(StoreError) -> Outcome? {
        guard let dimension = content.vectors?.dimension else { return nil }
        var other: Int?
        // A vector is stored only if it fits the live ones, so no live vector is behind one of another dimension.
        try database.scan(
            """
            SELECT c.dimension, \(StoredRecord.isLiveSQL) FROM record_spaces s
            CROSS JOIN record_codes c ON c.space = s.id CROSS JOIN records r ON r.version = c.version
            WHERE s.id = (SELECT id FROM record_spaces WHERE path = ?2) AND c.version != ?3 ORDER BY c.version DESC
            """, [.integer(entry.time), .blob(space.path), .integer(old?.version ?? 0)]
        ) { row in
            guard row.int64(0) != dimension else { return false }
            if row.int64(1) != 0 { other = Int(row.int64(0)) }
            return other == nil
        }
        return other.map { .refused(.otherDimension, detail: "\(position) \(dimension) \($0)") }
    }
}
