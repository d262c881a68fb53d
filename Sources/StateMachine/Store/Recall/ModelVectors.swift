import VectorIndex

/// The in-memory state of one embedding model: its vectors, and the rows that still need one.
///
/// A node has one of these, or two while the cluster is changing models. Access it only under the lock of
/// `RecallIndex`.
struct ModelVectors {
    let model: VectorModel
    /// The file in which the index is saved, or nil if it is not persisted.
    var path: String?
    var vectors: RowVectors
    /// While stored vectors are being loaded, the last row loaded so far; nil once all are in memory.
    var loadedRow: Int64?
    /// The rows known to need a vector that the background embedding job has not dequeued yet.
    var missing = EmbeddingQueue()
    /// The rows that need a vector, including those that were already dequeued.
    private var awaiting = UnembeddedRows()
    /// The rows whose texts the model's endpoint refused. They have no vector, and wait for none.
    private var refusedTexts = Set<Int64>()
    private var singlyWritten = SinglyWrittenRows()
    /// The number of vector changes since the index file was last written.
    var unsavedCount = 0
    /// How many vectors the index rejected, and the reason for the last rejection.
    private var refused: (count: Int, reason: String)?

    /// - Parameter index: an existing index to use, or nil to create an empty one.
    init(_ model: VectorModel, path: String?, index: VectorIndex? = nil) throws(StoreError) {
        self.model = model
        self.path = path
        do throws(VectorIndexError) {
            if let index {
                vectors = RowVectors(model, index: index)
            } else {
                vectors = RowVectors(model, index: try VectorIndex(parameters: RowVectors.parameters(model)))
            }
        } catch {
            throw StoreError(doing: "create the vector index", message: error.description)
        }
    }

    /// - Parameter directory: must already reflect `change`.
    mutating func apply(_ change: RowChange, _ directory: RowDirectory) {
        switch change {
        case .written(let row, _, _):
            if !vectors.has(row), !refusedTexts.contains(row) { markUnembedded(row, directory) }
        case .recordText(let row): missing.add(row)
        case .touched, .accessed, .measured, .superseded: break
        case .removed(let row):
            remove(row)
            clearUnembedded(row)
        case .vectors(let row, let stored):
            guard stored.model.hasSameBytes(as: model.tag) else { return }
            if VectorRow.recordVersion(row) == nil { set(row, stored.floats) }
            clearUnembedded(row)
        case .vectorsRemoved(let row, let tag):
            guard tag.hasSameBytes(as: model.tag) else { return }
            remove(row)
            markUnembedded(row, directory)
        }
    }

    /// Returns the rows that a query should embed on demand: all rows without a vector if there are few, and otherwise
    /// the most recent individually written ones.
    mutating func awaitingRows(_ directory: RowDirectory) -> [Int64] {
        let vectors = vectors
        guard directory.count > vectors.count else { return [] }
        let refusedTexts = refusedTexts
        func isAwaiting(_ row: Int64) -> Bool { !vectors.has(row) && !refusedTexts.contains(row) }
        guard directory.count - vectors.count - refusedTexts.count <= UnembeddedRows.countMax else {
            return singlyWritten.awaiting { isAwaiting($0) && directory.packed($0) != nil }
        }
        if !awaiting.isComplete {
            // This full scan runs once after startup and once after an import, not for every query.
            var all: Set<Int64> = []
            directory.eachRow { row, _ in if isAwaiting(row) { all.insert(row) } }
            awaiting.replace(by: all)
        }
        return awaiting.sorted
    }

    private mutating func markUnembedded(_ row: Int64, _ directory: RowDirectory) {
        // Removing a row also removes its vector, and that change may arrive after the row is gone.
        guard let version = directory.packed(row)?.version else { return }
        missing.add(row)
        awaiting.add(row)
        singlyWritten.add(row, version: version)
    }

    mutating func clearUnembedded(_ row: Int64) {
        missing.remove(row)
        awaiting.remove(row)
    }

    mutating func set(_ row: Int64, _ passages: [[Float]]) {
        guard passages != RefusedText.marker else {
            remove(row)
            refusedTexts.insert(row)
            return
        }
        refusedTexts.remove(row)
        unsavedCount += passages.count
        do throws(VectorIndexError) {
            if try !vectors.set(row, passages) { refuse("the vector has the wrong dimension or zero length") }
        } catch {
            // Full-text search still finds the row. Vector search finds it after the next restart, if the index has
            // capacity then.
            vectors.remove(row)
            refuse(error.description)
        }
    }

    mutating func remove(_ row: Int64) {
        refusedTexts.remove(row)
        guard vectors.has(row) else { return }
        unsavedCount += 1
        vectors.remove(row)
    }

    private mutating func refuse(_ reason: String) { refused = ((refused?.count ?? 0) + 1, reason) }

    func report(rows: Int) -> VectorReport {
        var report = VectorReport(
            vectors: vectors.count, rows: rows, unlinked: vectors.index.linkBacklog,
            bytes: vectors.index.memory.total, refused: refused?.count ?? 0, refusal: refused?.reason)
        report.queuedRecords = missing.recordCount
        report.passages = vectors.slots.passageCount
        report.refusedTexts = refusedTexts.count
        return report
    }
}

/// Statistics of a node's vector index for one model.
public struct VectorReport: Sendable, Equatable {
    /// The number of rows that have a vector of the model. `rows` is the total number of rows.
    public var vectors: Int
    public var rows: Int
    /// The number of rows that still wait for a vector.
    public var pending: Int { max(0, rows - vectors - refused - refusedTexts) }
    /// The number of rows whose texts the model's endpoint refused.
    public var refusedTexts = 0
    /// The number of records whose texts are queued for embedding. Only a leader looks for those from before its start.
    public var queuedRecords = 0
    /// The total number of vectors. A long memory has one per passage.
    public var passages: Int
    /// Vectors that wait to be linked into the HNSW graph. None do until a search wants the graph.
    public var unlinked: Int
    /// Memory use, without the vectors that are in a file.
    public var bytes: Int
    /// The number of vectors that the index rejected. `refusal` is the reason for the last one.
    public var refused: Int
    public var refusal: String?

    public init(vectors: Int, rows: Int, unlinked: Int, bytes: Int, refused: Int, refusal: String?) {
        self.vectors = vectors
        self.rows = rows
        self.passages = vectors
        self.unlinked = unlinked
        self.bytes = bytes
        self.refused = refused
        self.refusal = refusal
    }
}
