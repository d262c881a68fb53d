import VectorIndex

/// What a start reads into memory: the facts of all rows, and their vectors, from the file that an earlier run left as
/// far as it goes and from the database for the rest.
///
/// The result must be what the database says, whatever the file holds. A file that is ahead of the database is not
/// trusted, because it shows effects that are not there yet.
struct RecallContents {
    var state = RecallIndex.State()
    /// What became of the file, for people.
    private(set) var note: String?

    /// An index that knows the effects of the log up to some entry.
    struct Kept {
        let index: VectorIndex
        let coveredIndex: UInt64
    }

    /// A model whose vectors are to be in memory, and what there is of them beside the database.
    struct Source {
        var model: VectorModel
        /// Where they are kept between starts.
        var path: String?
        var hasFile = false
        /// An index of vectors of this model, from this cluster; it is brought up to date and used.
        var kept: Kept?
    }

    init(_ database: Database, _ sources: [Source], appliedIndex: UInt64) throws(StoreError) {
        state.appliedIndex = appliedIndex
        try readRows(database)
        try readLengths(database)
        for source in sources {
            var kept = source.kept
            if source.hasFile, let path = source.path { kept = open(path, source.model, appliedIndex: appliedIndex) }
            var found = try ModelVectors(source.model, path: source.path, index: kept?.index)
            // None of it is in a file of this generation.
            found.unsavedCount = source.kept?.index.liveCount ?? 0
            if let kept {
                try catchUp(&found, database, coveredIndex: kept.coveredIndex)
            } else {
                try database.eachVectors(of: source.model.tag, in: 0 ... .max) { row, passages in
                    if state.directory.packed(row) != nil { found.set(row, passages) }
                }
            }
            state.models.append(found)
        }
    }

    private mutating func readRows(_ database: Database) throws(StoreError) {
        let statement = try database.statement(
            """
            SELECT row, namespace, tier, scope, created_at, expires_at, tags, version, priority, access_count, confidence,
                updated_at
            FROM memories ORDER BY row
            """)
        defer { statement.reset() }
        while try statement.step() {
            let standing = RowStanding(
                priority: statement.int64(8), accessCount: statement.int64(9), confidence: statement.double(10),
                updatedAt: statement.text(11))
            let facts = RowFacts(
                namespace: statement.text(1),
                tier: Tier(rawValue: UInt8(truncatingIfNeeded: statement.int64(2))) ?? .mid, scope: statement.text(3),
                createdAt: statement.text(4), expiresAt: statement.optionalText(5),
                tags: TagsText.decode(statement.text(6)), version: UInt64(bitPattern: statement.int64(7)),
                standing: standing)
            state.directory.write(statement.int64(0), facts)
        }
    }

    /// Those of the former index are left out, because they would be wrong once it is replaced.
    private mutating func readLengths(_ database: Database) throws(StoreError) {
        guard try Meta.read(database).hasWords else { return }
        let statement = try database.statement("SELECT id, sz FROM memories_fts_docsize")
        defer { statement.reset() }
        while try statement.step() {
            state.directory.measure(statement.int64(0), words: statement.withBytes(1, MatchedRow.length(ofSizes:)))
        }
    }

    private mutating func open(_ path: String, _ model: VectorModel, appliedIndex: UInt64) -> Kept? {
        do throws(VectorIndexError) {
            let opened = try VectorIndexFile.open(path, parameters: RowVectors.parameters(model))
            guard opened.coveredIndex <= appliedIndex else {
                note = "\(path) covers index \(opened.coveredIndex), the store is at \(appliedIndex): made anew"
                return nil
            }
            // Before that entry nothing has to be read again.
            state.durableIndex = max(state.durableIndex, opened.coveredIndex)
            return Kept(index: opened.index, coveredIndex: opened.coveredIndex)
        } catch {
            note = "\(path): \(error.description): made anew"
            return nil
        }
    }

    /// Reads narrow indexes of all vectors, and of the vectors themselves those that changed since.
    private func catchUp(_ found: inout ModelVectors, _ database: Database, coveredIndex: UInt64) throws(StoreError) {
        var wanted: Set<Int64> = []
        func adopt(_ all: Statement, isDoubted: Bool) throws(StoreError) {
            defer { all.reset() }
            while try all.step() {
                let row = all.int64(0)
                guard state.directory.packed(row) != nil else { continue }
                found.vectors.adopt(row)
                let hasChanged = UInt64(bitPattern: all.int64(1)) > coveredIndex
                if isDoubted || hasChanged || !found.vectors.has(row) { wanted.insert(row) }
            }
        }
        // This names an index, which the stand-in for an absent table does not have.
        if !database.hasStandIn(for: .vectors) {
            // That index does not say whose vector a row has, and after a drop it may be another model's only.
            try adopt(
                database.statement("SELECT row, changed_index FROM vectors INDEXED BY vectors_changed"),
                isDoubted: try ModelStanding(database).droppedIndex > coveredIndex)
        }
        if database.hasModelTables {
            let all = try database.statement("SELECT row, changed_index FROM passages WHERE model = ?1")
            try all.bind(1, found.model.tag)
            try adopt(all, isDoubted: false)
        }
        removeUnknown(&found)
        for row in wanted.sorted() { try read(row, into: &found, database) }
    }

    private func read(_ row: Int64, into found: inout ModelVectors, _ database: Database) throws(StoreError) {
        var stored: [[Float]] = []
        try database.eachVectors(of: found.model.tag, in: row...row) { stored = $1 }
        guard !stored.isEmpty else { return found.remove(row) }
        // Often the file has them: what it covers is told by the last entry that was durable.
        let prepared = stored.map { Array(found.vectors.prepared($0)?.prefix(found.model.dimension) ?? []) }
        if found.vectors.passages(row) != prepared { found.set(row, stored) }
    }

    /// Vectors of rows that are gone, or have none any more.
    private func removeUnknown(_ found: inout ModelVectors) {
        for (_, value) in found.vectors.index.keysBySlot() {
            let key = PassageKey(value)
            guard found.vectors.slots.slot(key.row, passage: key.passage) == nil else { continue }
            found.unsavedCount += 1
            found.vectors.index.remove(key: value)
        }
    }
}
