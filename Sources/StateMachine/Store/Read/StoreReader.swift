/// Reads from one consistent state of the store.
///
/// Basic lookups are in this file; lists and ranking are in extensions. A reader never writes and never reads a clock.
/// It must not outlive the `MemoryStore.read` call that created it.
public struct StoreReader {
    let connection: ReadConnection
    var database: Database { connection.database }
    /// The index of the last log entry that this reader sees.
    public let appliedIndex: UInt64
    /// The index of the last entry that the read's result reflects. It is beyond `appliedIndex` if the entries between
    /// them are uncommitted and outside a recall's reach.
    public internal(set) var reflectedIndex: UInt64
    /// The number of row numbers ever allocated, which is an upper bound on the row count.
    let allocatedRowCount: Int64
    /// What this shard knows about its fleet in this state, or nil outside a fleet.
    public let fleet: FleetState?
    /// How far the version clock is ahead of `appliedIndex`.
    let versionOffset: UInt64
    /// The namespace from which the caller views the store, or nil if the memories' visibility scopes are not checked.
    /// See `viewed(from:)`.
    var viewingNamespace: String?
    /// The namespaces to which the caller's API key is restricted, or nil for all. See `restricted(to:agentID:)`.
    var namespaces: NamespaceSet?
    /// The agent of the caller's API key. It is used to stop one agent from holding most of the store's pinned reads
    /// (streamed responses).
    var agentID: String?
    /// The standards that other shards of a fleet own. See `including(_:)`.
    var foreignStandards: ForeignStandards?
    /// The tokenizer of the full-text index.
    var segmenter: TextSegmenter { database.segmenter }
    let index: RecallIndex
    /// What the ranking must know about the other shards of a fleet, or nil. See `ranking(by:)`.
    var basis: RankingBasis?
    /// The edits after the snapshot that word counts include. See `countingEntries(through:)`.
    var uncommittedEdits: [TextEdits] = []
    /// The images of all namespaces that the running recall may match, or nil. See `withImages(for:)`.
    var images: [NamespaceImage]?
    /// Tests turn this off to compare the plans for few rows with the general ones.
    var plansForFewRows = true
    /// nil when this state cannot be pinned.
    var loan: ReaderPool.Loan?

    /// Maximum number of ids listed for an ambiguous prefix.
    public static let ambiguousIDsMax = 100
    /// Maximum number of rows in one result, regardless of the requested limit.
    public static let limitMax = 10_000

    init(_ connection: ReadConnection, meta: Meta, index: RecallIndex, published: PublishedFleet) throws(StoreError) {
        let database = connection.database
        self.connection = connection
        self.index = index
        self.appliedIndex = meta.applied.index
        self.reflectedIndex = meta.applied.index
        self.allocatedRowCount = meta.nextRow - 1
        database.schemaVersion = meta.schemaVersion
        connection.expireTextTail()
        let saved = try published.row(in: database, at: meta.applied.index)
        self.fleet = saved.state
        self.versionOffset = saved.index > 0 ? try database.versionOffset() : 0
        if let hidingFleet { database.ownership.fleet = hidingFleet }
    }

    /// The memory with exactly this id.
    public func memory(id: String) throws(StoreError) -> Memory? {
        let sql = "SELECT \(MemoryRow.columns) FROM memories WHERE \(ApplyStatements.exactID)"
        return try database.row(sql, [.text(id)]) { MemoryRow($0).memory }
    }

    /// Looks up a memory by exact id, then by id prefix, ignoring ASCII case and without wildcards. A string that was
    /// once a complete id is not used as a prefix; otherwise deleting `note-1` twice would delete `note-10`. Rows that
    /// the API key may not read are ignored.
    public func lookup(_ idOrPrefix: String) throws(StoreError) -> MemoryLookup {
        if let exact = try memory(id: idOrPrefix), canRead(exact.namespace) {
            return canSee(exact) ? .found(exact) : .notFound
        }
        guard !idOrPrefix.isEmpty else { return .notFound }
        let ids = try ids(withPrefix: idOrPrefix)
        guard let first = ids.first, try !wasID(idOrPrefix) else { return .notFound }
        if ids.count > 1 { return .ambiguous(ids) }
        return try memory(id: first).map { .found($0) } ?? .notFound
    }

    func wasID(_ id: String) throws(StoreError) -> Bool {
        func namespaces(in table: Table, where condition: String = "1") throws(StoreError) -> [String] {
            let sql = "SELECT namespace FROM \(table.name) WHERE id = ?1 AND \(condition)"
            return try database.rows(sql, [.text(id)]) { $0.text(0) }
        }
        let previousNamespaces = try namespaces(in: .removedIDNamespaces)
        if try (previousNamespaces + namespaces(in: .archive)).contains(where: canRead) { return true }
        // A move below feature level 13 handed over only the history of a removed memory.
        if fleet != nil, try namespaces(in: .changes, where: Change.isCopiedRemovalSQL).contains(where: canRead) {
            return true
        }
        // These tables do not record the memory's namespace, so they apply to every API key.
        let tables: [Table] = previousNamespaces.isEmpty ? [.removedIDs, .tombstones] : [.removedIDs]
        for table in tables where try !rows(table.existsSQL, [.text(id)]).isEmpty { return true }
        return false
    }

    /// Scans the case-insensitive id index, starting at `prefix`, until an id no longer has that prefix.
    private func ids(withPrefix prefix: String) throws(StoreError) -> [String] {
        let sql = "SELECT id FROM memories WHERE id COLLATE NOCASE >= ?1 ORDER BY id COLLATE NOCASE, id"
        var ids: [String] = []
        try database.scan(sql, [.text(prefix)]) { row throws(StoreError) in
            let id = row.text(0)
            guard StoreReader.begins(id, with: prefix) else { return false }
            if visibilityScope.hidesRows, try memory(id: id).map(canSee) != true { return true }
            ids.append(id)
            return ids.count < StoreReader.ambiguousIDsMax
        }
        return ids
    }

    private static func begins(_ text: String, with prefix: String) -> Bool {
        func folded(_ byte: UInt8) -> UInt8 { byte >= 0x41 && byte <= 0x5A ? byte + 0x20 : byte }
        let bytes = text.utf8
        let wanted = prefix.utf8
        guard bytes.count >= wanted.count else { return false }
        return zip(bytes, wanted).allSatisfy { folded($0) == folded($1) }
    }

    /// Returns a register's version and value, or nil if it was never set.
    public func register(_ key: String) throws(StoreError) -> (version: UInt64, value: [UInt8])? {
        let sql = "SELECT version, value FROM registers WHERE key = ?1"
        return try database.row(sql, [.text(key)]) { (version: UInt64(bitPattern: $0.int64(0)), value: $0.blob(1)) }
    }

    /// Returns the number of memories, including expired ones.
    public func count() throws(StoreError) -> Int {
        Int(try database.integer("SELECT count(*) FROM memories"))
    }

    /// Reads one row and runs one full-text query as a health check. Its cost does not depend on the size of the store.
    public func integrityProbe() throws(StoreError) {
        let newestSQL = "SELECT \(MemoryRow.columns) FROM memories ORDER BY row DESC LIMIT 1"
        _ = try database.row(newestSQL, []) { MemoryRow($0) }
        let matchSQL = "SELECT rowid FROM memories_fts WHERE memories_fts MATCH ?1 LIMIT 1"
        _ = try rows(matchSQL, [.text(FullTextQuery.fallback.expression)])
    }

    /// Returns the stored spelling of a namespace that is canonically equivalent in Unicode. `NameKeys.swift` does the
    /// same for commands.
    func storedSpelling(_ namespace: String) -> String { index.storedSpelling(namespace) }

    /// Converts free text to a query for the full-text index.
    func fullTextQuery(_ text: String, join: FullTextQuery.Join, isLoose: Bool = false) -> PhraseQuery {
        WordQuery.make(text, join: join, isLoose: isLoose, segmenter)
    }

    // MARK: helpers

    static func limit(_ requested: Int) -> Int64 { Int64(min(max(0, requested), limitMax)) }

    /// Runs a query and returns its first column as row numbers. Content is loaded afterwards and only for the
    /// selected rows, because sorting with the content would move megabytes.
    func rows(_ sql: String, _ arguments: [QueryParts.Argument]) throws(StoreError) -> [Int64] {
        try database.rows(sql, with: arguments) { $0.int64(0) }
    }

    func memories(_ rows: [Int64]) throws(StoreError) -> [Memory] {
        var result: [Memory] = []
        result.reserveCapacity(rows.count)
        for row in rows { result.append(try memory(row: row)) }
        return result
    }

    func memory(row: Int64) throws(StoreError) -> Memory {
        guard let memory = try memoryIfPresent(row: row) else {
            throw StoreError(doing: "read row \(row)", message: "an index refers to the row, but it does not exist")
        }
        return memory
    }

    func memoryIfPresent(row: Int64) throws(StoreError) -> Memory? {
        if let memory = imagedMemory(row: row) { return memory }
        let sql = "SELECT \(MemoryRow.columns) FROM memories WHERE row = ?1"
        return try database.row(sql, [.integer(row)]) { MemoryRow($0).memory }
    }
}
