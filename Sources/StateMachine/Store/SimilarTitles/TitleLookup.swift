// The question that every store asks afterwards: which memories share words with this title, and may contradict it?

/// A request for the memories of one namespace that share words with a title, including expired ones.
public struct SimilarTitlesQuery: Sendable {
    var title: String
    var namespace: String
    var limit: Int
    /// The namespace from which the caller views the store, or nil if the memories' scopes are not checked.
    public var viewingNamespace: String?
    /// The namespaces to which the caller's API key is restricted, or nil for all.
    public var namespaces: NamespaceSet?

    public init(title: String, namespace: String, limit: Int = 5) {
        self.title = title
        self.namespace = namespace
        self.limit = limit
    }

    var isReadable: Bool { namespaces?.contains(namespace) ?? true }

    /// The scopes that the caller sees, one bit for each `RowScope`.
    var scopes: UInt8 { viewingNamespace.map { Visibility(from: $0).scopes(in: namespace) } ?? .max }

    /// The namespace whose lookup answers the query, or nil for `SmallStoreLookup`. That one's ranks depend on other
    /// namespaces, which a restricted key must not learn about.
    func lookupNamespace(allocatedRowCount: Int64) -> String? {
        namespaces == nil && allocatedRowCount <= SmallStoreLookup.rowsMax ? nil : namespace
    }
}

/// Answers `SimilarTitlesQuery` from memory. Applying a change that it already contains is harmless, provided that the
/// later changes follow.
protocol TitleLookup: AnyObject {
    var rowCount: Int { get }
    /// Whether removed rows take so much memory that the lookup should be loaded anew.
    var isWasteful: Bool { get }
    func apply(_ change: TitleChange, _ segmenter: TextSegmenter)
    /// Returns the ids of the best matches, best first.
    func ids(for query: SimilarTitlesQuery, _ segmenter: TextSegmenter) -> [String]
}

extension StoreReader {
    /// Answers a query from this reader's state alone. A node uses `MemoryStore.similarTitles`, which keeps the lookup.
    public func similarTitles(_ query: SimilarTitlesQuery) throws(StoreError) -> [String] {
        var query = query
        query.namespace = storedSpelling(query.namespace)
        query.viewingNamespace = query.viewingNamespace.map(storedSpelling)
        guard query.isReadable else { return [] }
        return try titleLookup(of: query.lookupNamespace(allocatedRowCount: allocatedRowCount))
            .ids(for: query, database.segmenter)
    }

    /// Loads the lookup of a namespace, or of a whole small store.
    func titleLookup(of namespace: String?) throws(StoreError) -> any TitleLookup {
        guard let namespace else {
            let lookup = SmallStoreLookup()
            for row in 1...SmallStoreLookup.rowsMax where row <= allocatedRowCount {
                if let change = try titleChange(row: row, hasText: true) { lookup.apply(change, database.segmenter) }
            }
            return lookup
        }
        return try titleLookups(of: [namespace])[0]
    }

    /// Loads the lookups of namespaces. Their rows are read in the order of the table, so each page is read once.
    func titleLookups(of namespaces: [String]) throws(StoreError) -> [NamespaceLookup] {
        var lookups: [NamespaceLookup] = []
        var wanted: [(row: Int64, lookup: Int, hasText: Bool)] = []
        for namespace in namespaces {
            let all = try rows("SELECT row FROM memories WHERE namespace = ?", [.text(namespace)])
            let newest = all.sorted().suffix(NamespaceLookup.loadedRowsMax)
            for (position, row) in newest.enumerated() {
                wanted.append((row, lookups.count, newest.count - position <= NamespaceLookup.textsMax))
            }
            lookups.append(NamespaceLookup(expectedRowCount: newest.count))
        }
        for (row, lookup, hasText) in wanted.sorted(by: { $0.row < $1.row }) {
            guard let text = try titleChange(row: row, hasText: hasText)?.text else { continue }
            lookups[lookup].append(row: row, text, hasText: hasText, database.segmenter)
        }
        return lookups
    }

    /// - Parameter hasText: Whether to read the content and the tags.
    private func titleChange(row: Int64, hasText: Bool) throws(StoreError) -> TitleChange? {
        let sql =
            hasText
            ? "SELECT namespace, id, title, scope, content, tags FROM memories WHERE row = ?1"
            : "SELECT '', id, title, scope, '', '' FROM memories WHERE row = ?1"
        return try database.row(sql, [.integer(row)]) { found -> TitleChange in
            let text = TitleChange.Text(
                id: found.text(1), title: found.text(2), content: found.text(4), tags: found.text(5),
                scope: RowScope.number(found.text(3)))
            return TitleChange(row: row, namespace: found.text(0), text: text)
        }
    }
}
