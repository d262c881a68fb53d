import Glibc
import VectorIndex

/// Loads the recall index of a readable store: the metadata of all rows, and their vectors. Vectors come from the saved
/// index file where it is up to date, and from the database otherwise.
///
/// The result must match the database regardless of the file's content. After a power failure, the file can be ahead of
/// the database. Every vector is then compared.
struct RecallContents {
    var state = RecallIndex.State()
    /// A log message that says why the index file was not used.
    private(set) var warning: String?
    /// False while the store is not readable.
    private(set) var isLoaded = true

    /// A vector index that reflects the log up to `coveredIndex`.
    struct ExistingIndex {
        let index: VectorIndex
        let coveredIndex: UInt64
    }

    /// A model whose vectors are to be loaded, and the sources for them other than the database.
    struct Source {
        var model: VectorModel
        /// The file in which the index is saved.
        var path: String?
        var hasFile = false
        /// An in-memory index of this model, from this cluster, that is updated and reused.
        var existing: ExistingIndex?
        /// Called while the index grows, so that its vectors need not all be in memory.
        var storeVectors: (VectorIndex) -> Void = { _ in }
    }

    /// Longer texts are not examined for speakers and questions, because a start would have to read their overflow
    /// pages.
    private static let examinedTokensMax: UInt32 = 500

    /// Creates the contents for a store that is not readable yet. They only record which models to load later, and
    /// leave their files alone.
    init(awaiting models: [VectorModel]) throws(StoreError) {
        isLoaded = false
        for model in models {
            var vectors = try ModelVectors(model, path: nil)
            vectors.loadedRow = 0
            state.models.append(vectors)
        }
    }

    init(_ database: Database, _ sources: [Source], appliedIndex: UInt64) throws(StoreError) {
        state.appliedIndex = appliedIndex
        state.labels.validFrom = appliedIndex
        let lengths = try Self.readLengths(database)
        let isShort = { (row: Int64) in lengths[row] ?? 0 <= Self.examinedTokensMax }
        try database.rowPredicate.with(isShort) { () throws(StoreError) in try readRows(database, lengths) }
        state.supersededHashes = Set(try SuccessorChains.targets(database).map(\.hashValue))
        for source in sources {
            var kept = source.existing
            if source.hasFile, let path = source.path { kept = open(path, source.model) }
            var found = try ModelVectors(source.model, path: source.path, index: kept?.index)
            if let kept {
                let isAhead = kept.coveredIndex > appliedIndex
                // A reused in-memory index has not been saved next to the newly installed database yet.
                if isAhead || source.existing != nil { found.unsavedCount = kept.index.liveCount }
                // Without a transaction, each read would lock the database's files again.
                try database.execute("BEGIN")
                for row in try outdatedRows(&found, database, coveredIndex: isAhead ? 0 : kept.coveredIndex) {
                    try read(row, into: &found, database)
                    source.storeVectors(kept.index)
                }
                try database.execute("COMMIT")
            } else {
                try database.eachVectors(of: source.model.tag, in: 0 ... .max) { row, passages in
                    if state.directory.packed(row) != nil { found.set(row, passages) }
                    source.storeVectors(found.vectors.index)
                }
            }
            state.models.append(found)
        }
    }

    private mutating func readRows(_ database: Database, _ lengths: RowChunks<UInt32>) throws(StoreError) {
        let accesses = try Self.readAccessCounts(database)
        let statement = try database.statement(
            """
            SELECT row, namespace, tier, scope, created_at, expires_at, tags, version, priority, access_count,
                confidence, updated_at, agent_id, CASE WHEN row_passes(row) THEN content END
            FROM memories ORDER BY row
            """)
        defer { statement.reset() }
        // Rows share few namespaces.
        var namespaces: [String: (name: String, number: UInt32, labels: RowLabels.Label)] = [:]
        var labels: RowLabels.Label = []
        while try statement.step() {
            let row = statement.int64(0)
            let scoreBound = ScoreUpperBound(
                priority: statement.int64(8), accessCount: accesses[row].map { Int64($0) } ?? statement.int64(9),
                confidence: statement.double(10), updated: Timestamp.instant(bytes: statement.bytes(11)))
            let attributes = RowAttributes(
                namespace: statement.text(1),
                tier: Tier(rawValue: UInt8(truncatingIfNeeded: statement.int64(2))) ?? .mid,
                scope: RowScope.number(bytes: statement.bytes(3)),
                created: SortableTime.pack(bytes: statement.bytes(4)),
                expires: SortableTime.pack(bytes: statement.bytes(5)),
                tags: TagsText.decode(statement.text(6)), version: UInt64(bitPattern: statement.int64(7)),
                scoreBound: scoreBound, author: statement.optionalText(12),
                isPlainNote: !statement.isNull(13) && ConversationTurns.isPlainNote(statement.bytes(13)))
            let name = attributes.namespace
            var namespace = namespaces[name]
            if namespace?.name.hasSameBytes(as: name) != true {
                namespace = (name, state.directory.namespaces.add(name), RowLabels.labels(inNamespace: name))
                namespaces[name] = namespace
            }
            state.directory.write(row, attributes, namespace: namespace?.number, words: lengths[row])
            labels.removeAll(keepingCapacity: true)
            labels += namespace?.labels ?? []
            RowLabels.addOwnLabels(of: attributes, to: &labels)
            state.labels.add(labels, to: row)
        }
    }

    /// Returns the access counts that override those in `memories`. One scan is cheaper than a lookup for each row.
    private static func readAccessCounts(_ database: Database) throws(StoreError) -> RowChunks<UInt32> {
        var counts = RowChunks<UInt32>()
        try database.scan(AccessCounts.overridesSQL, []) { row in
            counts.set(row.int64(0), UInt32(UInt16(clamping: row.int64(1))))
            return true
        }
        return counts
    }

    /// Loads each row's token count.
    private static func readLengths(_ database: Database) throws(StoreError) -> RowChunks<UInt32> {
        var lengths = RowChunks<UInt32>()
        let statement = try database.statement("SELECT id, sz FROM memories_fts_docsize")
        defer { statement.reset() }
        while try statement.step() {
            lengths.set(statement.int64(0), UInt32(clamping: MatchedRow.length(ofSizes: statement.bytes(1))))
        }
        for row in try database.rows("SELECT row FROM memories_fts_tail", [], { $0.int64(0) }) {
            lengths.set(row, .vacant)
        }
        return lengths
    }

    private mutating func open(_ path: String, _ model: VectorModel) -> ExistingIndex? {
        do throws(VectorIndexError) {
            let opened = try VectorIndexFile.open(path, parameters: RowVectors.parameters(model))
            return ExistingIndex(index: opened.index, coveredIndex: opened.coveredIndex)
        } catch {
            warning = "\(path): \(error.description); rebuilding it"
            // The rebuild may need the space. If this fails, the next save replaces the files.
            for file in [path, VectorIndexFile.vectorsPath(beside: path)] { unlink(file) }
            return nil
        }
    }

    /// Removes the vectors that the database no longer has from an existing index, and returns the rows whose vectors
    /// must be read. It scans only the SQL indexes of the vector tables.
    private func outdatedRows(
        _ found: inout ModelVectors, _ database: Database, coveredIndex: UInt64
    ) throws(StoreError) -> [Int64] {
        var wanted: [Int64] = []
        var known = SlotBitmap(slots: found.vectors.slotCount)
        func adopt(_ all: Statement, isDoubted: Bool) throws(StoreError) {
            defer { all.reset() }
            while try all.step() {
                let row = all.int64(0)
                guard state.directory.packed(row) != nil else { continue }
                found.vectors.slots.eachSlot(row) { known.insert($0) }
                let hasChanged = UInt64(bitPattern: all.int64(1)) > coveredIndex
                if isDoubted || hasChanged || !found.vectors.has(row) { wanted.append(row) }
            }
        }
        // This SQL index does not record the model. If a model's vectors were dropped after `coveredIndex`, a row's
        // remaining vector may belong to another model, so every row is reread.
        try adopt(
            database.statement("SELECT row, changed_index FROM vectors INDEXED BY vectors_changed"),
            isDoubted: try ModelState(database).droppedIndex > coveredIndex)
        let all = try database.statement("SELECT row, changed_index FROM passages WHERE model = ?1 AND row > 0")
        try all.bind(1, found.model.tag)
        try adopt(all, isDoubted: false)
        for (slot, key) in found.vectors.index.keysBySlot() where !known.contains(slot) {
            found.unsavedCount += 1
            found.vectors.remove(PassageKey(key).row, from: PassageKey(key).passage)
        }
        return wanted.sorted()
    }

    private func read(_ row: Int64, into found: inout ModelVectors, _ database: Database) throws(StoreError) {
        var stored: [[Float]] = []
        try database.eachVectors(of: found.model.tag, in: row...row) { stored = $1 }
        guard !stored.isEmpty else { return found.remove(row) }
        // An unchanged vector keeps its slot, and thus its links.
        let prepared = stored.map { Array(found.vectors.prepared($0)?.prefix(found.model.dimension) ?? []) }
        if found.vectors.passages(row) != prepared { found.set(row, stored) }
    }
}
