/// Buffers the changes to the full-text index per row, and writes them once in row order.
///
/// FTS5 writes a segment at every commit, and whenever a row id is lower than the previous one, and must later merge
/// them all. From feature level 11 on the buffer therefore outlives transactions, until it is worth a segment. Each
/// commit appends the numbers of its changed rows to a journal, `memories_fts_tail`, from which readers learn what the
/// index lacks (`TextTail`) and a new writer restores the buffer. A row's first entry also has the text that the index
/// holds for it, which FTS5 needs for the deletion.
///
/// The index and the journal are derived from the rows, and differ between nodes. Nothing here may influence a row, an
/// outcome or the digest, so a command that queries the index writes the buffer first.
package struct TextIndexChanges {
    /// The buffer is flushed when it reaches this size, because one command can remove any number of rows.
    static let gatheredBytesMax = 16 << 20
    /// A commit flushes the buffer at this size, so that a flush delays writes by tens of milliseconds at most.
    private static let tailBytesMax = 1 << 20
    package static let journalDefinition = """
        CREATE TABLE memories_fts_tail (
            entry INTEGER PRIMARY KEY, log_index INTEGER NOT NULL, row INTEGER NOT NULL,
            title TEXT, content TEXT, tags TEXT)
        """

    struct Text {
        var title: String
        var content: String
        var tags: String

        var byteCount: Int { title.utf8.count + content.utf8.count + tags.utf8.count }

        func isSame(as other: Text) -> Bool {
            title.hasSameBytes(as: other.title) && content.hasSameBytes(as: other.content)
                && tags.hasSameBytes(as: other.tags)
        }
    }
    private struct Change {
        /// The text that the index currently holds for the row, if any.
        var indexed: Text?
        /// The text that the index should hold after the flush, if any.
        var wanted: Text?
        var isJournaled = false
    }

    // Iterated only by sorted keys.
    private var changes: [Int64: Change] = [:]
    private var gatheredBytes = 0
    /// The rows that have changed in the open transaction.
    private var unjournaledRows: Set<Int64> = []
    package private(set) var journalCount = 0

    init() {}

    /// Restores the buffer from the journal.
    package init(_ database: Database) throws(StoreError) {
        guard database.has(.externalVectors) else { return }
        func text(_ columns: Statement, from first: Int32) -> Text? {
            guard !columns.isNull(first) else { return nil }
            return Text(title: columns.text(first), content: columns.text(first + 1), tags: columns.text(first + 2))
        }
        let entries = try database.rows("SELECT row, title, content, tags FROM memories_fts_tail ORDER BY entry", []) {
            (row: $0.int64(0), indexed: text($0, from: 1))
        }
        for (row, indexed) in entries where changes[row] == nil {
            let wanted = try database.rows("SELECT title, content, tags FROM memories WHERE row = ?1", [.integer(row)])
            {
                text($0, from: 0)
            }.first.flatMap { $0 }
            changes[row] = Change(indexed: indexed, wanted: wanted, isJournaled: true)
            gatheredBytes += (indexed?.byteCount ?? 0) + (wanted?.byteCount ?? 0)
        }
        journalCount = entries.count
    }

    /// The row no longer has `text`.
    mutating func remove(row: Int64, _ text: Text) {
        gatheredBytes += text.byteCount
        unjournaledRows.insert(row)
        if changes[row] == nil { changes[row] = Change(indexed: text, wanted: nil) }
        changes[row]?.wanted = nil
    }

    /// The row has `text` from now on.
    mutating func add(row: Int64, _ text: Text) {
        gatheredBytes += text.byteCount
        unjournaledRows.insert(row)
        changes[row, default: Change(indexed: nil, wanted: nil)].wanted = text
    }

    /// Whether the buffer may outlive the open transaction.
    func fitsInTail(entriesMax: Int) -> Bool {
        gatheredBytes < Self.tailBytesMax && journalCount + unjournaledRows.count < entriesMax
    }

    /// Appends the rows that the open transaction has changed to the journal.
    /// - Returns: changes that reset the word counts of the replaced texts.
    mutating func journal(in database: Database, logIndex: UInt64) throws(StoreError) -> [RowChange] {
        guard !unjournaledRows.isEmpty else { return [] }
        let insert = try database.statement("INSERT INTO memories_fts_tail VALUES (NULL, ?5, ?1, ?2, ?3, ?4)")
        try insert.bind(5, Int64(bitPattern: logIndex))
        let rows = unjournaledRows.sorted()
        for row in rows {
            try run(insert, row, changes[row].flatMap { $0.isJournaled ? nil : $0.indexed })
            changes[row]?.isJournaled = true
        }
        journalCount += rows.count
        unjournaledRows.removeAll(keepingCapacity: true)
        return rows.map { .measured(row: $0, words: 0) }
    }

    /// Writes all buffered changes to the index and empties the journal. The table has external content, so a deletion
    /// must give FTS5 exactly the text that it indexed.
    /// - Parameter next: the replacement index, while a migration is building it.
    /// - Returns: the word counts of the new texts.
    package mutating func write(
        to database: Database, _ statements: ApplyStatements, next: NextTextIndex?
    ) throws(StoreError) -> [RowChange] {
        guard !changes.isEmpty else { return [] }
        if journalCount > 0 { try database.statement("DELETE FROM memories_fts_tail").run() }
        let cutter = database.segmenter
        var lengths: [RowChange] = []
        for row in changes.keys.sorted() {
            guard let change = changes[row] else { continue }
            if let old = change.indexed, let new = change.wanted, old.isSame(as: new) { continue }
            if let old = change.indexed { try run(statements.deleteText, row, old) }
            if let new = change.wanted {
                let before = cutter.positionCount
                try run(statements.insertText, row, new)
                lengths.append(.measured(row: row, words: cutter.positionCount &- before))
            }
            guard let next, row <= next.through else { continue }
            if let old = change.indexed { try run(next.deleteText, row, old) }
            if let new = change.wanted { try run(next.insertText, row, new) }
        }
        self = TextIndexChanges()
        return lengths
    }

    var isLarge: Bool { gatheredBytes >= Self.gatheredBytesMax }

    private func run(_ statement: Statement, _ row: Int64, _ text: Text?) throws(StoreError) {
        try statement.bind(1, row)
        try statement.bind(2, text?.title)
        try statement.bind(3, text?.content)
        try statement.bind(4, text?.tags)
        try statement.run()
    }
}

extension ApplyContext {
    /// Writes the buffered text changes to the full-text index. A command must call it before it queries the index.
    package func flushTextIndex() throws(StoreError) {
        changes += try textChanges.write(to: database, statements, next: nextTextIndex)
    }

    /// Records the open transaction's text changes in the journal, or else in the index. A store below feature level 11
    /// keeps its index complete, because older builds may open it.
    func saveTextChanges() throws(StoreError) {
        guard meta.has(.externalVectors), meta.hasWordIndex, textChanges.fitsInTail(entriesMax: textTailEntriesMax)
        else {
            return try flushTextIndex()
        }
        changes += try textChanges.journal(in: database, logIndex: meta.applied.index)
    }
}
