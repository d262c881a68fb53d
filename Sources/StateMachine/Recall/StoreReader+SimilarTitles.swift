/// Finds rows that share words with a new memory's title and may therefore contradict it.
///
/// This lookup runs whenever a memory is stored, so its cost must not grow with the table.
///
/// While at most `exactRowsMax` rows have ever been stored, the result equals that of ai-memory v0.6.3: best BM25 score
/// first. In a larger store BM25 would have to score every row that has any word of the title, so only the newest
/// `recentMatchesMax` matches are considered. Those in the namespace are ranked by how many title words they share,
/// newest first on a tie. If some of the matches are from other namespaces, the namespace's own rows are also read, so
/// that a busy namespace cannot crowd out another's results. Rows of the open transaction are not in the full-text
/// index yet, and come from `UncommittedTexts`.
extension StoreReader {
    public static let exactRowsMax: Int64 = 1_000
    static let recentMatchesMax = 64
    /// Maximum number of unreadable matches that are skipped for a key restricted to some namespaces.
    private static let passedMatchesMax = 2_000
    /// The number of titles read on each side of the new title, in title order.
    private static let nearTitlesMax = 512

    /// Returns the ids of the namespace's rows whose text shares words with `title`, including expired rows.
    public func similarTitles(title: String, namespace: String, limit: Int = 5) throws(StoreError) -> [String] {
        guard canRead(namespace) else { return [] }
        var own = QueryParts()
        own.require("memories.namespace = ?", .text(storedSpelling(namespace)))
        own.requireVisible(from: VisibilityScope(viewingNamespace: viewingNamespace))
        let match = fullTextQuery(title, join: .any, isLoose: true)
        // The results of `bestByRank` and `bestOfRecent` depend on other namespaces' content, which a restricted API
        // key must not learn about.
        guard namespaces == nil else {
            return try bestInReach(match, title: title, in: storedSpelling(namespace), among: own, limit: limit)
        }
        return allocatedRowCount <= StoreReader.exactRowsMax
            ? try bestByRank(match, among: own, limit: limit)
            : try bestOfRecent(match, title: title, in: storedSpelling(namespace), among: own, limit: limit)
    }

    private func bestByRank(_ match: String, among own: QueryParts, limit: Int) throws(StoreError) -> [String] {
        let statement = try database.statement(
            """
            SELECT memories.id FROM memories_fts CROSS JOIN memories ON memories.row = memories_fts.rowid
            \(own.whereClause) AND memories_fts MATCH ? ORDER BY memories_fts.rank, memories.id LIMIT ?
            """)
        defer { statement.reset() }
        try statement.bind(own.arguments + [.text(match), .integer(StoreReader.limit(limit))])
        var ids: [String] = []
        while try statement.step() { ids.append(statement.text(0)) }
        return ids
    }

    private func bestOfRecent(
        _ match: String, title: String, in namespace: String, among own: QueryParts, limit: Int
    ) throws(StoreError) -> [String] {
        let statement = try database.statement(
            """
            SELECT memories.row, memories.title, \(own.conditions.joined(separator: " AND "))
            FROM (SELECT rowid FROM memories_fts WHERE memories_fts MATCH ? ORDER BY rowid DESC LIMIT ?) AS recent
            CROSS JOIN memories ON memories.row = recent.rowid
            """)
        defer { statement.reset() }
        try statement.bind(own.arguments + [.text(match), .integer(Int64(StoreReader.recentMatchesMax))])
        let wanted = TitleWords(title)
        var shared = [Int64: Int](minimumCapacity: StoreReader.recentMatchesMax)
        var matches = 0
        while try statement.step() {
            matches += 1
            guard statement.int64(2) == 1 else { continue }
            shared[statement.int64(0)] = statement.withBytes(1) { wanted.sharedCount(with: $0) }
        }
        if matches == StoreReader.recentMatchesMax, shared.count < matches,
            shared.values.count(where: { $0 > 0 }) < limit
        {
            try addOwnRows(to: &shared, title: title, in: namespace, among: own, limit: limit)
        }
        return try bestIDs(of: shared, title: title, wanted, in: namespace, limit: limit)
    }

    /// Ranks the newest matches that the API key may read. Other matches are skipped without being read.
    private func bestInReach(
        _ match: String, title: String, in namespace: String, among own: QueryParts, limit: Int
    ) throws(StoreError) -> [String] {
        let directory = index.view().directory
        let matches = try database.statement(
            "SELECT rowid FROM memories_fts WHERE memories_fts MATCH ?1 ORDER BY rowid DESC")
        defer { matches.reset() }
        try matches.bind(1, match)
        let titles = try database.statement("SELECT title FROM memories \(own.whereClause) AND row = ?")
        let wanted = TitleWords(title)
        var shared = [Int64: Int]()
        var read = 0
        var passed = 0
        while read < Self.recentMatchesMax, passed < Self.passedMatchesMax, try matches.step() {
            let row = matches.int64(0)
            guard let packed = directory.packed(row), canRead(directory.namespaces[Int(packed.namespace) - 1].name)
            else {
                passed += 1
                continue
            }
            read += 1
            defer { titles.reset() }
            try titles.bind(own.arguments + [.integer(row)])
            if try titles.step() { shared[row] = titles.withBytes(0) { wanted.sharedCount(with: $0) } }
        }
        let isCrowded = passed == Self.passedMatchesMax || (read == Self.recentMatchesMax && shared.count < read)
        if isCrowded, shared.values.count(where: { $0 > 0 }) < limit {
            try addOwnRows(to: &shared, title: title, in: namespace, among: own, limit: limit)
        }
        return try bestIDs(of: shared, title: title, wanted, in: namespace, limit: limit)
    }

    private func bestIDs(
        of indexed: [Int64: Int], title: String, _ wanted: TitleWords, in namespace: String, limit: Int
    ) throws(StoreError) -> [String] {
        let newest =
            uncommitted?.matches(of: title, in: namespace, limit: Self.recentMatchesMax, database.segmenter) ?? []
        var shared = indexed
        for match in newest { shared[match.row] = wanted.sharedCount(with: match.title) }
        let best = shared.sorted { ($0.value, $0.key) > ($1.value, $1.key) }.prefix(Int(StoreReader.limit(limit)))
        let name = try database.statement("SELECT id FROM memories WHERE row = ?1")
        var ids: [String] = []
        for (row, _) in best {
            if let match = newest.first(where: { $0.row == row }) {
                ids.append(match.id)
                continue
            }
            defer { name.reset() }
            try name.bind(1, row)
            if try name.step() { ids.append(name.text(0)) }
        }
        return ids
    }

    /// Adds matching rows from the namespace itself. Titles are read from the title index alone; content is read only
    /// if too few titles share a word.
    private func addOwnRows(
        to shared: inout [Int64: Int], title: String, in namespace: String, among own: QueryParts, limit: Int
    ) throws(StoreError) {
        let wanted = TitleWords(title)
        func add(_ sql: String, _ more: [QueryParts.Argument], isTitle: Bool) throws(StoreError) {
            let statement = try database.statement(sql)
            defer { statement.reset() }
            try statement.bind(own.arguments + [.text(namespace)] + more)
            var left = StoreReader.recentMatchesMax / 2
            while left > 0, try statement.step() {
                let row = statement.int64(0)
                let count = statement.withBytes(1) { wanted.sharedCount(with: $0) }
                guard count > 0, statement.int64(2) == 1 else { continue }
                shared[row] = shared[row] ?? (isTitle ? count : 0)
                left -= 1
            }
        }
        // Rows hidden from the caller count toward the limits too. Otherwise a caller that can see few rows would cause
        // a scan of the whole namespace.
        let rest = own.conditions.joined(separator: " AND ") + " FROM memories WHERE namespace = ?"
        for side in ["title >= ? ORDER BY title", "title < ? ORDER BY title DESC"] {
            try add(
                "SELECT row, title, \(rest) AND \(side) LIMIT \(StoreReader.nearTitlesMax)",
                [.text(title)], isTitle: true)
        }
        guard shared.count < limit else { return }
        try add(
            """
            SELECT row, tags || substr(content, 1, 2048), \(rest)
            ORDER BY priority DESC, updated_at DESC LIMIT \(StoreReader.recentMatchesMax)
            """, [], isTitle: false)
    }
}
