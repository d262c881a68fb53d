/// Reads from one consistent state of the store.
///
/// Lookups and lists are here, and ranking is in the extensions. A reader never writes or reads a clock, and must not
/// outlive the call of `MemoryStore.read` that lent it.
public struct StoreReader {
    let database: Database
    /// Everything up to here is in what this reader sees.
    public let appliedIndex: UInt64
    /// Row numbers ever given out; at least the number of rows.
    let rowsEver: Int64
    /// Whether the tables of feature level 3 are there.
    public let hasChanges: Bool
    /// Whether those of feature level 4 are.
    let hasRules: Bool
    let hasKeys: Bool
    /// See `looking(from:)`.
    var position: String?
    /// See `confined(to:)`.
    var namespaces: NamespaceSet?
    /// The agent of the key that reads, whose share a pinned read takes.
    var agentID: String?
    /// Cuts texts as the text index does; nil while that is the former one.
    let cutter: WordCutter?
    let index: RecallIndex
    /// nil when this state cannot be pinned.
    var loan: ReaderPool.Loan?
    /// What was answered beyond this state. Only a read for a hint has it, because all others have it committed.
    var uncommitted: UncommittedTexts?

    /// Ids named in an ambiguous lookup at most.
    public static let ambiguousIDsMax = 100
    /// Rows of one answer at most, whatever is asked.
    public static let limitMax = 10_000

    init(_ database: Database, index: RecallIndex) throws(StoreError) {
        self.database = database
        self.index = index
        let meta = try Meta.read(database)
        self.appliedIndex = meta.applied.index
        self.rowsEver = meta.nextRow - 1
        database.schemaVersion = meta.schemaVersion
        self.hasChanges = meta.hasChanges
        self.hasRules = meta.hasRules
        self.hasKeys = meta.hasKeys
        self.cutter = meta.hasWords ? database.cutter : nil
    }

    /// The memory with exactly this id.
    public func memory(id: String) throws(StoreError) -> Memory? {
        let statement = try database.statement(
            "SELECT \(MemoryRow.columns) FROM memories WHERE \(ApplyStatements.exactID)")
        defer { statement.reset() }
        try statement.bind(1, id)
        return try statement.step() ? MemoryRow(statement).memory : nil
    }

    /// Exact id first, then a prefix, ignoring ASCII case; nothing in it is a wildcard. What was a whole id once is no
    /// prefix, or a repeated deletion of `note-1` would take `note-10`. Rows that the key may not read have no part in this.
    public func lookup(_ idOrPrefix: String) throws(StoreError) -> MemoryLookup {
        if let exact = try memory(id: idOrPrefix), reaches(exact.namespace) {
            return sees(exact) ? .found(exact) : .notFound
        }
        guard !idOrPrefix.isEmpty else { return .notFound }
        let ids = try ids(withPrefix: idOrPrefix)
        guard let first = ids.first, try !wasID(idOrPrefix) else { return .notFound }
        if ids.count > 1 { return .ambiguous(ids) }
        return try memory(id: first).map { .found($0) } ?? .notFound
    }

    private func wasID(_ id: String) throws(StoreError) -> Bool {
        func namespaces(in table: Table) throws(StoreError) -> [String] {
            let statement = try database.statement("SELECT namespace FROM \(table.name) WHERE id = ?1")
            defer { statement.reset() }
            try statement.bind(1, id)
            var found: [String] = []
            while try statement.step() { found.append(statement.text(0)) }
            return found
        }
        let former = database.hasIntegrityTables ? try namespaces(in: .formerIDNamespaces) : []
        if try (former + namespaces(in: .archive)).contains(where: reaches) { return true }
        // These tables do not say where the memory was, so they count for every key.
        var tables: [Table] = hasRules ? [.formerIDs] : []
        if hasChanges, former.isEmpty { tables.append(.tombstones) }
        for table in tables where try !rows(database.statement(table.existsSQL), [.text(id)]).isEmpty { return true }
        return false
    }

    /// Walks the case-insensitive index from the prefix on until ids no longer begin with it.
    private func ids(withPrefix prefix: String) throws(StoreError) -> [String] {
        let statement = try database.statement(
            "SELECT id FROM memories WHERE id COLLATE NOCASE >= ?1 ORDER BY id COLLATE NOCASE, id")
        defer { statement.reset() }
        try statement.bind(1, prefix)
        var ids: [String] = []
        while ids.count < StoreReader.ambiguousIDsMax, try statement.step() {
            let id = statement.text(0)
            guard StoreReader.begins(id, with: prefix) else { break }
            if sight.isNarrow, try memory(id: id).map(sees) != true { continue }
            ids.append(id)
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

    /// The value of a register; nil when it was never set.
    public func register(_ key: String) throws(StoreError) -> (version: UInt64, value: [UInt8])? {
        let statement = try database.statement("SELECT version, value FROM registers WHERE key = ?1")
        defer { statement.reset() }
        try statement.bind(1, key)
        return try statement.step() ? (UInt64(bitPattern: statement.int64(0)), statement.blob(1)) : nil
    }

    /// All rows, expired ones included.
    public func count() throws(StoreError) -> Int {
        Int(try database.integer("SELECT count(*) FROM memories"))
    }

    /// A real read of the tables and of the full-text index, at a cost that does not grow with the store.
    public func integrityProbe() throws(StoreError) {
        let row = try database.statement("SELECT \(MemoryRow.columns) FROM memories ORDER BY row DESC LIMIT 1")
        defer { row.reset() }
        if try row.step() { _ = MemoryRow(row) }
        let text = try database.statement("SELECT rowid FROM memories_fts WHERE memories_fts MATCH ?1 LIMIT 1")
        defer { text.reset() }
        try text.bind(1, FullTextQuery.fallback)
        _ = try text.step()
    }

    /// A namespace as it is called here; `NameKeys` says the same to commands.
    func spelled(_ namespace: String) -> String { index.spelled(namespace) }

    /// Free text in the language of the text index.
    func fullTextQuery(_ text: String, join: FullTextQuery.Join, isLoose: Bool = false) -> String {
        guard let cutter else { return FullTextQuery.make(text, join: join) }
        return WordQuery.make(text, join: join, isLoose: isLoose, cutter)
    }

    // MARK: helpers

    static func limit(_ asked: Int) -> Int64 { Int64(min(max(0, asked), limitMax)) }

    /// Row numbers in the statement's order. Contents are read afterwards, for the rows that are wanted only: a sort
    /// that carries them would move megabytes.
    func rows(_ statement: Statement, _ arguments: [QueryParts.Argument]) throws(StoreError) -> [Int64] {
        defer { statement.reset() }
        try statement.bind(arguments)
        var rows: [Int64] = []
        while try statement.step() { rows.append(statement.int64(0)) }
        return rows
    }

    func memories(_ rows: [Int64]) throws(StoreError) -> [Memory] {
        var result: [Memory] = []
        result.reserveCapacity(rows.count)
        for row in rows { result.append(try memory(row: row)) }
        return result
    }

    func memory(row: Int64) throws(StoreError) -> Memory {
        guard let memory = try memoryIfPresent(row: row) else {
            throw StoreError(doing: "read row \(row)", message: "an index names it, but it is missing")
        }
        return memory
    }

    func memoryIfPresent(row: Int64) throws(StoreError) -> Memory? {
        let statement = try database.statement("SELECT \(MemoryRow.columns) FROM memories WHERE row = ?1")
        defer { statement.reset() }
        try statement.bind(1, row)
        return try statement.step() ? MemoryRow(statement).memory : nil
    }
}
