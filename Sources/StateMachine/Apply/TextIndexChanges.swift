/// Buffers a batch's changes to the full-text index per row, and writes them once in row order.
///
/// FTS5 keeps a transaction's terms in memory and writes them as one segment, but only while row ids ascend: a lower
/// row id forces a flush. Upserts arrive in any order, so without this buffer each would cost its own segment and a
/// later merge. The buffer never outlives the transaction. The index is derived from the rows, so nothing here may
/// influence a row, an outcome or the digest.
struct TextIndexChanges {
    /// The buffer is flushed when it reaches this size, because one command can remove any number of rows.
    static let gatheredBytesMax = 16 << 20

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
    }

    // Iterated only by sorted keys.
    private var changes: [Int64: Change] = [:]
    private var gatheredBytes = 0

    /// The row no longer has `text`.
    mutating func remove(row: Int64, _ text: Text) {
        gatheredBytes += text.byteCount
        if changes[row] == nil { changes[row] = Change(indexed: text, wanted: nil) }
        changes[row]?.wanted = nil
    }

    /// The row has `text` from now on.
    mutating func add(row: Int64, _ text: Text) {
        gatheredBytes += text.byteCount
        changes[row, default: Change(indexed: nil, wanted: nil)].wanted = text
    }

    /// Writes all buffered changes. It must run in the transaction that changed the rows. The table has external
    /// content, so a deletion must give FTS5 exactly the text that it indexed.
    /// - Parameters:
    ///   - next: the replacement index, while a migration is building it.
    ///   - cutter: the connection's text segmenter, which counts the words.
    /// - Returns: the word counts of the new texts.
    mutating func write(
        _ statements: ApplyStatements, next: NextTextIndex?, _ cutter: TextSegmenter
    ) throws(StoreError) -> [RowChange] {
        guard !changes.isEmpty else { return [] }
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
        changes.removeAll(keepingCapacity: true)
        gatheredBytes = 0
        return lengths
    }

    var isLarge: Bool { gatheredBytes >= Self.gatheredBytesMax }

    private func run(_ statement: Statement, _ row: Int64, _ text: Text) throws(StoreError) {
        try statement.bind(1, row)
        try statement.bind(2, text.title)
        try statement.bind(3, text.content)
        try statement.bind(4, text.tags)
        try statement.run()
    }
}
