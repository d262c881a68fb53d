import VectorIndex

/// What recall keeps in memory for one model: its vectors, and which rows wait for theirs.
///
/// A node has one of these, and two while the cluster changes its model. Each is used under the lock of `RecallIndex`.
struct ModelVectors {
    let model: VectorModel
    /// Where the vectors are kept between starts; nil: nowhere.
    let path: String?
    var vectors: RowVectors
    /// The stored vectors of rows beyond this one are yet to be read; nil when all are here.
    var loadedRow: Int64?
    /// Rows without a vector of the model, as far as they were noticed and not given out yet.
    var missing = NoticedRows()
    /// The same, whether they were given out or not.
    private var awaiting = AwaitingRows()
    private var singlyWritten = SinglyWrittenRows()
    /// Changes of vectors since the file was written.
    var unsavedCount = 0
    /// Vectors that the index did not take, and why the last one was not taken.
    private var refused: (count: Int, reason: String)?

    /// - Parameter index: nil for an empty one.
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
            throw StoreError(doing: "make the index of vectors", message: error.description)
        }
    }

    /// - Parameter directory: has taken the change in already.
    mutating func apply(_ change: RowChange, _ directory: RowDirectory) {
        switch change {
        case .written(let row, _): if !vectors.has(row) { lacksVector(row, directory) }
        case .touched, .measured: break
        case .removed(let row):
            remove(row)
            lacksNothing(row)
        case .vectors(let row, let stored):
            guard stored.model.hasSameBytes(as: model.tag) else { return }
            set(row, stored.floats)
            lacksNothing(row)
        case .vectorsRemoved(let row, let tag):
            guard tag.hasSameBytes(as: model.tag) else { return }
            remove(row)
            lacksVector(row, directory)
        }
    }

    /// The rows without a vector that a question waits for: all of few, else the last that were written one by one.
    mutating func awaitingRows(_ directory: RowDirectory) -> [Int64] {
        let vectors = vectors
        guard directory.count > vectors.count else { return [] }
        guard directory.count - vectors.count <= AwaitingRows.countMax else {
            return singlyWritten.awaiting { !vectors.has($0) && directory.packed($0) != nil }
        }
        if !awaiting.isComplete {
            // Once after a start and once after an import, not for each question.
            var all: Set<Int64> = []
            directory.eachRow { row, _ in if !vectors.has(row) { all.insert(row) } }
            awaiting.replace(by: all)
        }
        return awaiting.sorted
    }

    private mutating func lacksVector(_ row: Int64, _ directory: RowDirectory) {
        // The vector of a removed row goes too, and it may be told of after it.
        guard let version = directory.packed(row)?.version else { return }
        missing.add(row)
        awaiting.add(row)
        singlyWritten.add(row, version: version)
    }

    mutating func lacksNothing(_ row: Int64) {
        missing.remove(row)
        awaiting.remove(row)
    }

    mutating func set(_ row: Int64, _ passages: [[Float]]) {
        unsavedCount += passages.count
        do throws(VectorIndexError) {
            if try !vectors.set(row, passages) { refuse("a vector of another length, or of none") }
        } catch {
            // The row stays findable by its words, and by meaning after the next start, should there be room then.
            vectors.remove(row)
            refuse(error.description)
        }
    }

    mutating func remove(_ row: Int64) {
        guard vectors.has(row) else { return }
        unsavedCount += 1
        vectors.remove(row)
    }

    private mutating func refuse(_ reason: String) { refused = ((refused?.count ?? 0) + 1, reason) }

    func report(rows: Int) -> VectorReport {
        var report = VectorReport(
            vectors: vectors.count, rows: rows, unlinked: vectors.index.unlinkedCount,
            bytes: vectors.index.memory.total, refused: refused?.count ?? 0, refusal: refused?.reason)
        report.passages = vectors.slots.passageCount
        return report
    }
}

/// What a node says of its vectors.
public struct VectorReport: Sendable, Equatable {
    /// Rows with a vector of the model, and all rows.
    public var vectors: Int
    public var rows: Int
    /// Vectors of all these rows together: a long memory has several.
    public var passages: Int
    /// Found by comparison with each, until they are linked into the graph.
    public var unlinked: Int
    /// Memory, with pages of the file that the system may drop.
    public var bytes: Int
    /// Vectors that could not be taken, and why the last one could not.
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
