/// The only access of reads to the full-text index. It combines the index with its tail (`TextTail`), so that callers
/// see the current text of every row, and nothing else.
extension StoreReader {
    /// Calls `body` for each row that matches and passes, from the highest row number down, until it returns false.
    /// - Parameter body: receives the row, and the number of occurrences of each group of the query. It may count
    ///   matches, but must not call this function.
    func eachMatch(
        of query: PhraseQuery, where passes: ((Int64) -> Bool)? = nil,
        _ body: (_ row: Int64, _ occurrences: [Int]) throws(StoreError) -> Bool
    ) throws(StoreError) {
        let tail = try connection.textTail()
        var newer = tail.matches(of: query, where: passes ?? { _ in true }, database.segmenter)
        let counter = connection.phraseCounter
        counter.begin(query)
        let sql: (String) -> String = { "SELECT rowid, count_phrases(memories_fts) \($0) ORDER BY rowid DESC" }
        try queryIndex(sql, query, passes, tail) { (indexed) throws(StoreError) in
            var row = try indexed.step() ? indexed.int64(0) : nil
            while true {
                if let match = newer.last, match.row > row ?? .min {
                    newer.removeLast()
                    guard try body(match.row, match.occurrences) else { return }
                } else {
                    guard let current = row, try body(current, counter.occurrences) else { return }
                    row = try indexed.step() ? indexed.int64(0) : nil
                }
            }
        }
    }

    /// Whether the store is small enough for recalls over all rows to use the caches. In a larger one, they would mostly
    /// evict each other's entries.
    func fitsInCaches() throws(StoreError) -> Bool { index.rowTexts.holdsMost(of: try textTotals()) }

    /// Like `eachMatch`, but from memory if the query asks for any of some rare tokens.
    func eachCachedMatch(
        of query: PhraseQuery, where passes: @escaping (Int64) -> Bool,
        _ body: (_ row: Int64, _ occurrences: [Int]) throws(StoreError) -> Bool
    ) throws(StoreError) {
        guard let groups = try postingLists(of: query) else { return try eachMatch(of: query, where: passes, body) }
        try PostingList.merge(groups) { (row, occurrences) throws(StoreError) in
            passes(row) ? try body(row, occurrences) : true
        }
    }

    private func postingLists(of query: PhraseQuery) throws(StoreError) -> [[PostingList]]? {
        guard query.join == .any, try fitsInCaches() else { return nil }
        var words: [(group: Int, text: String, token: Int)] = []
        var rowsLeft = Bounds.walk
        for (group, forms) in query.groups.enumerated() {
            for form in forms {
                guard let phrase = TokenSequence.phrase(form, segmenter), phrase.count == 1 else { return nil }
                let rows = try matchCount(of: [form])
                rowsLeft -= rows
                guard rows <= PostingList.rowsMax, rowsLeft >= 0 else { return nil }
                words.append((group, form, phrase[0]))
            }
        }
        var groups: [[PostingList]] = query.groups.map { _ in [] }
        for word in words {
            let list = try index.statistics.postings(of: word.token, at: appliedIndex) { () throws(StoreError) in
                var found: [(row: Int64, frequency: Int)] = []
                try eachMatch(of: PhraseQuery(groups: [[word.text]])) { row, occurrences in
                    found.append((row, occurrences[0]))
                    return true
                }
                return PostingList(descending: found)
            }
            groups[word.group].append(list)
        }
        return groups
    }

    /// Counts the rows that contain one of the phrases and pass, including expired rows, and stops at `limit`.
    func matchCount(
        of phrases: [String], where passes: ((Int64) -> Bool)? = nil, limit: Int = .max
    ) throws(StoreError) -> Int {
        guard passes == nil, limit == .max else {
            return try snapshotCount(of: phrases, where: passes, limit: limit)
        }
        let hashed = phrases.compactMap { TokenSequence.phrase($0, segmenter) }
        return try index.statistics.rows(with: hashed, at: statisticsIndex) { () throws(StoreError) in
            try snapshotCount(of: phrases, where: nil, limit: .max) + uncommittedEdits.change(inRowsWith: hashed)
        }
    }

    /// Returns a reader whose store-wide counts and totals include the applied entries that its snapshot lacks.
    /// - Parameter last: the last index of an acknowledged batch.
    /// - Returns: nil if the edits of those entries are not in memory.
    func countingEntries(through last: UInt64) -> StoreReader? {
        guard last > appliedIndex else { return self }
        guard let edits = index.statistics.edits(after: appliedIndex, through: last) else { return nil }
        var reader = self
        reader.uncommittedEdits = edits
        return reader
    }

    private var statisticsIndex: UInt64 { uncommittedEdits.last?.index ?? appliedIndex }

    private func snapshotCount(
        of phrases: [String], where passes: ((Int64) -> Bool)?, limit: Int
    ) throws(StoreError) -> Int {
        let tail = try connection.textTail()
        let newer = tail.count(of: phrases, where: passes ?? { _ in true }, database.segmenter)
        guard newer < limit else { return limit }
        let sql: (String) -> String = {
            limit == .max ? "SELECT count(*) \($0)" : "SELECT count(*) FROM (SELECT 1 \($0) LIMIT ?2)"
        }
        return try queryIndex(sql, PhraseQuery(groups: [phrases]), passes, tail) { (indexed) throws(StoreError) in
            if limit < .max { try indexed.bind(2, Int64(limit - newer)) }
            return try indexed.step() ? newer + Int(indexed.int64(0)) : newer
        }
    }

    /// Prepares a statement on the index's current entries that match and pass, for `body` to step through.
    /// - Parameter sql: builds the statement around its FROM and WHERE clauses.
    private func queryIndex<Result>(
        _ sql: (String) -> String, _ query: PhraseQuery, _ passes: ((Int64) -> Bool)?, _ tail: TextTail,
        _ body: (Statement) throws(StoreError) -> Result
    ) throws(StoreError) -> Result {
        let outdated = tail.outdatedRows
        let condition = passes == nil && outdated.isEmpty ? "" : " AND row_passes(rowid)"
        let statement = try database.statement(sql("FROM memories_fts WHERE memories_fts MATCH ?1\(condition)"))
        defer { statement.reset() }
        try statement.bind(1, query.expression)
        return try database.rowPredicate.with({ passes?($0) != false && !outdated.contains($0) }) {
            () throws(StoreError) in try body(statement)
        }
    }

    /// Returns a row's token count, or nil if the row does not exist.
    func textLength(of row: Int64) throws(StoreError) -> Int? {
        let tail = try connection.textTail()
        if let length = tail.length(of: row) { return length }
        return tail.outdatedRows.contains(row) ? nil : try database.indexedLength(of: row)
    }

    /// Returns the token count of a matched row.
    /// - Parameter known: the count if the caller already has it, which avoids a lookup.
    func textLength(of row: Int64, known: Int?) throws(StoreError) -> Int {
        if let known { return known }
        return try textLength(of: row) ?? 0
    }

    /// Returns the totals of all rows, including expired ones.
    func textTotals() throws(StoreError) -> TextTotals {
        try index.statistics.totals(at: statisticsIndex) { () throws(StoreError) in
            uncommittedEdits.adjusting(try snapshotTotals())
        }
    }

    private func snapshotTotals() throws(StoreError) -> TextTotals {
        var totals = try connection.textTail().totals
        // FTS5's "averages record" holds the number of rows, and then the number of tokens in each column.
        let indexed = try database.row("SELECT block FROM memories_fts_data WHERE id = 1", []) { record in
            record.blob(0).withUnsafeBytes(MatchedRow.numbers)
        }
        totals.rows += indexed?.first ?? 0
        totals.tokens += indexed?.dropFirst().reduce(0, &+) ?? 0
        return totals
    }
}

extension Database {
    /// Returns the token count of the text that the full-text index has for a row, if any.
    func indexedLength(of number: Int64) throws(StoreError) -> Int? {
        try row("SELECT sz FROM memories_fts_docsize WHERE id = ?1", [.integer(number)]) {
            MatchedRow.length(ofSizes: $0.bytes(0))
        }
    }
}
