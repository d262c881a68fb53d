/// An in-memory inverted index of the tail: the rows whose text has changed since the full-text index was last written.
///
/// Each read connection has its own, and extends it from the journal in its snapshot (`TextIndexChanges`) when a read
/// first searches. It therefore agrees with that snapshot exactly, needs no lock, and costs writes nothing. It holds
/// hashes of tokens, and no text.
///
/// The cost is that a search after a burst of writes first reads up to a whole tail. With one shared tail, every node
/// would pay for every write. Writing the tail before each search, keeping it in a temporary FTS5 table, or deleting
/// replaced texts at once would each bring back a segment per commit.
final class TextTail {
    /// A row that matches a query.
    struct Match {
        var row: Int64
        /// The number of occurrences of each group of the query.
        var occurrences: [Int]
    }
    /// One version of a row's text.
    private struct Document {
        var row: Int64
        var length: Int
        var isCurrent = true
    }

    /// The log index of the journal's first entry, which tells one journal from the next; nil for an empty journal.
    private let firstIndex: Int64?
    private var lastEntry: Int64 = 0
    private var documents: [Document] = []
    private var currentDocuments: [Int64: Int] = [:]
    /// The ascending positions of each token. A position has the document's number in its upper 32 bits.
    private var postings: [Int: [Int]] = [:]
    /// The rows whose entry in the full-text index must be ignored.
    private(set) var outdatedRows: Set<Int64> = []
    /// What the tail adds to the totals of the full-text index. Deletions can make it negative.
    private(set) var totals = TextTotals()

    private init(firstIndex: Int64?) { self.firstIndex = firstIndex }

    /// Returns the tail of the connection's open read transaction.
    /// - Parameter known: the tail of an earlier transaction of the connection, which must not be used again.
    static func read(_ database: Database, extending known: TextTail?) throws(StoreError) -> TextTail {
        let first = try database.row("SELECT log_index FROM memories_fts_tail WHERE entry = 1", []) { $0.int64(0) }
        let tail = known.flatMap { $0.firstIndex == first ? $0 : nil } ?? TextTail(firstIndex: first)
        guard first != nil else { return tail }
        let entries = try database.rows(
            "SELECT entry, row, title NOT NULL FROM memories_fts_tail WHERE entry > ?1", [.integer(tail.lastEntry)]
        ) { (number: $0.int64(0), row: $0.int64(1), wasIndexed: $0.int64(2) == 1) }
        var seen: Set<Int64> = []
        for entry in entries {
            if entry.wasIndexed {
                tail.outdatedRows.insert(entry.row)
                tail.totals.remove(length: try database.indexedLength(of: entry.row) ?? 0)
            }
            if seen.insert(entry.row).inserted { try tail.reread(entry.row, database) }
            tail.lastEntry = entry.number
        }
        return tail
    }

    private func reread(_ row: Int64, _ database: Database) throws(StoreError) {
        if let old = currentDocuments.removeValue(forKey: row) {
            documents[old].isCurrent = false
            totals.remove(length: documents[old].length)
        }
        _ = try database.row("SELECT title, content, tags FROM memories WHERE row = ?1", [.integer(row)]) { columns in
            var length = 0
            for column in 0..<3 {
                // Leave a gap between columns, because a phrase cannot span two of them.
                let start = documents.count << 32 + column
                let text = columns.bytes(Int32(column))
                _ = database.segmenter.tokenize(text, for: .document) { token, isColocated in
                    if !isColocated { length += 1 }
                    postings[TokenSequence.hash(token), default: []].append(start + length)
                    return 0
                }
            }
            currentDocuments[row] = documents.count
            documents.append(Document(row: row, length: length))
            totals.add(length: length)
        }
    }

    /// Returns a row's token count, or nil if its text is not in the tail.
    func length(of row: Int64) -> Int? { currentDocuments[row].map { documents[$0].length } }

    /// Returns the rows that match and pass, in ascending order.
    func matches(of query: PhraseQuery, where passes: (Int64) -> Bool, _ segmenter: TextSegmenter) -> [Match] {
        guard !currentDocuments.isEmpty else { return [] }
        var found: [Int64: [Int]] = [:]
        let none = [Int](repeating: 0, count: query.groups.count)
        for (group, phrases) in query.groups.enumerated() {
            for phrase in phrases {
                eachOccurrence(of: phrase, segmenter) { row in
                    if passes(row) { found[row, default: none][group] += 1 }
                }
            }
        }
        let matching = found.lazy.filter { query.join == .any || !$0.value.contains(0) }
        return matching.map { Match(row: $0.key, occurrences: $0.value) }.sorted { $0.row < $1.row }
    }

    /// Counts the rows that contain one of the phrases and pass.
    func count(of phrases: [String], where passes: (Int64) -> Bool, _ segmenter: TextSegmenter) -> Int {
        guard !currentDocuments.isEmpty else { return 0 }
        var found: Set<Int64> = []
        for phrase in phrases { eachOccurrence(of: phrase, segmenter) { if passes($0) { found.insert($0) } } }
        return found.count
    }

    private func eachOccurrence(of phrase: String, _ segmenter: TextSegmenter, _ body: (_ row: Int64) -> Void) {
        let lists = segmenter.words(of: phrase).map { postings[$0.withUnsafeBytes(TokenSequence.hash)] ?? [] }
        guard var ends = lists.first else { return }
        for list in lists.dropFirst() where !ends.isEmpty {
            var next = 0
            ends = ends.compactMap { end in
                while next < list.count, list[next] <= end { next += 1 }
                return next < list.count && list[next] == end + 1 ? end + 1 : nil
            }
        }
        for end in ends where documents[end >> 32].isCurrent { body(documents[end >> 32].row) }
    }
}
