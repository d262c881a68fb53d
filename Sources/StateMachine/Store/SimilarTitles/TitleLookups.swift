import Dispatch
import Synchronization

/// The lookups of similar titles that a node keeps in memory, so that a store's hint needs neither SQLite nor a commit.
///
/// A namespace's lookup is loaded by its first query, and from then on apply keeps it current. Once clients have stored
/// into many namespaces, the other small ones are preloaded together, which costs less than loading each alone.
///
/// A full-text query would force a commit for each write. Unless the store is small, only a namespace's newest texts
/// match by content, because matching all of them would need the whole text index in memory.
final class TitleLookups: @unchecked Sendable {
    // Sendable: the segmenter, the variables and the lookups in them are accessed only while `lock` is held.

    /// A lookup with at most this many rows is quick to load again, so it may be evicted. Larger ones stay. With a
    /// fixed budget, a few large namespaces would evict each other, and every store would wait for a load.
    private static let evictableRowsMax = 256
    /// The most lookups that are kept before the least recently used half of the evictable ones is dropped.
    private static let lookupsMax = 2_048
    /// The preload starts when this many lookups of `preloadedRows` have been loaded alone.
    private static let loadsBeforePreload = 16
    /// The sizes of the namespaces that are preloaded. Smaller ones cost little to load alone.
    private static let preloadedRows = 16...evictableRowsMax
    /// The preload ends at this many tokens of text, which bounds its time and memory.
    private static let preloadedTokensMax = 8_000_000

    /// The bytes of a namespace, or nil for a whole small store.
    private typealias Key = [UInt8]?

    /// Lookups that are being read from the database, and the changes that their snapshot may lack.
    private struct Load {
        var keys: Set<Key>
        var changes: [TitleChange]
    }

    private let lock = Mutex(())
    private let segmenter = TextSegmenter()
    private var allocatedRowCount: Int64
    private var lookups: [Key: (lookup: any TitleLookup, lastUse: UInt64)] = [:]
    private var loads: [UInt64: Load] = [:]
    /// The changes of the open transaction.
    private var uncommitted: [TitleChange] = []
    /// Counts queries and loads.
    private var useCount: UInt64 = 0
    private var evictionCount = lookupsMax
    /// Nil once the preload has started.
    private var loadsUntilPreload: Int? = loadsBeforePreload

    init(allocatedRowCount: Int64) { self.allocatedRowCount = allocatedRowCount }

    // MARK: The writer

    /// Applies a batch's changes, before the batch is acknowledged.
    func apply(_ changes: [TitleChange], isCommitted: Bool, allocatedRowCount: Int64) {
        guard !changes.isEmpty else { return }
        lock.withLock { _ in
            self.allocatedRowCount = allocatedRowCount
            if allocatedRowCount > SmallStoreLookup.rowsMax { lookups[nil] = nil }
        }
        // The lock is released after each change, because queries run on the event loop.
        for change in changes {
            lock.withLock { _ in
                if !isCommitted { uncommitted.append(change) }
                guard !lookups.isEmpty || !loads.isEmpty else { return }
                let key: Key = Array(change.namespace.utf8)
                for (number, _) in loads.filter({ $0.value.keys.contains(nil) || $0.value.keys.contains(key) }) {
                    loads[number]?.changes.append(change)
                }
                lookups[nil]?.lookup.apply(change, segmenter)
                guard let lookup = lookups[key]?.lookup else { return }
                lookup.apply(change, segmenter)
                if lookup.isWasteful { lookups[key] = nil }
            }
        }
    }

    /// Call it after the open transaction has become visible to readers.
    func recordCommit() { lock.withLock { _ in uncommitted.removeAll(keepingCapacity: true) } }

    /// Forgets everything. Call it after readers have been switched to an installed snapshot.
    func reset(allocatedRowCount: Int64) {
        lock.withLock { _ in
            self.allocatedRowCount = allocatedRowCount
            lookups = [:]
            loads = [:]
            uncommitted = []
            loadsUntilPreload = Self.loadsBeforePreload
        }
    }

    // MARK: Queries

    /// Returns nil if the query's lookup is not in memory.
    func ids(for query: SimilarTitlesQuery) -> [String]? {
        lock.withLock { _ in
            let key = self.key(of: query)
            useCount += 1
            lookups[key]?.lastUse = useCount
            return lookups[key]?.lookup.ids(for: query, segmenter)
        }
    }

    /// Loads the query's lookup, keeps it and answers the query.
    /// - Parameter load: Reads the lookup of a namespace or a small store, from a snapshot that begins during the call.
    func ids(
        for query: SimilarTitlesQuery, load: (String?) throws(StoreError) -> any TitleLookup
    ) throws(StoreError) -> [String] {
        let (number, key) = lock.withLock { _ in
            let key = self.key(of: query)
            useCount += 1
            let changes = uncommitted.filter { key == nil || $0.namespace.hasSameBytes(as: query.namespace) }
            loads[useCount] = Load(keys: [key], changes: changes)
            return (useCount, key)
        }
        defer { lock.withLock { _ in loads[number] = nil } }
        let lookup = try load(key == nil ? nil : query.namespace)
        return lock.withLock { _ in
            // After a reset the lookup may be of the replaced database.
            if let changes = loads[number]?.changes {
                for change in changes { lookup.apply(change, segmenter) }
                if key == self.key(of: query) { keep(lookup, for: key) }
            }
            if Self.preloadedRows.contains(lookup.rowCount) { loadsUntilPreload? -= 1 }
            return lookup.ids(for: query, segmenter)
        }
    }

    /// Whether the caller is to run `preload`. It is true once.
    func takePreload(isForced: Bool = false) -> Bool {
        lock.withLock { _ in (isForced || loadsUntilPreload ?? 1 <= 0) && loadsUntilPreload.take() != nil }
    }

    /// Loads the lookups of the small namespaces with the newest rows.
    /// - Parameter load: Reads them from a snapshot that begins during the call.
    func preload(
        from directory: RowDirectory, load: ([String]) throws(StoreError) -> [NamespaceLookup]
    ) throws(StoreError) {
        var tokens = 0
        let all = (0..<directory.namespaces.count).map { directory.namespaces[UInt32($0 + 1)] }
        let small = all.filter { Self.preloadedRows.contains($0.rows) }.sorted { $0.last > $1.last }
        var names: [String] = []
        for namespace in small.prefix(Self.lookupsMax / 2) {
            directory.eachRow(ofNamespace: namespace.number) { tokens += $1.length ?? 0 }
            guard tokens <= Self.preloadedTokensMax else { break }
            names.append(namespace.name)
        }
        let keys: [Key] = names.map { Array($0.utf8) }
        let number = lock.withLock { _ in
            useCount += 1
            loads[useCount] = Load(keys: Set(keys), changes: uncommitted)
            return useCount
        }
        defer { lock.withLock { _ in loads[number] = nil } }
        let loaded = Dictionary(uniqueKeysWithValues: zip(keys, try load(names)))
        lock.withLock { _ in
            guard let changes = loads[number]?.changes else { return }
            for change in changes { loaded[Array(change.namespace.utf8)]?.apply(change, segmenter) }
            for (key, lookup) in loaded where lookups[key] == nil { keep(lookup, for: key) }
        }
    }

    /// Returns the spelling in which the open transaction has stored a namespace, or else `namespace`.
    func uncommittedSpelling(_ namespace: String) -> String {
        if ComposedText.isASCII(namespace) { return namespace }
        return lock.withLock { _ in uncommitted.last { $0.namespace == namespace }?.namespace ?? namespace }
    }

    /// Whether the open transaction has written a row whose title begins like this.
    func hasUncommittedTitle(_ start: TitleStart) -> Bool {
        lock.withLock { _ in
            uncommitted.contains { $0.namespace == start.namespace && $0.text.map { start.begins($0.title) } == true }
        }
    }

    private func key(of query: SimilarTitlesQuery) -> Key {
        query.lookupNamespace(allocatedRowCount: allocatedRowCount).map { Array($0.utf8) }
    }

    private func keep(_ lookup: any TitleLookup, for key: Key) {
        if lookups.count >= evictionCount {
            let evictable = lookups.filter { $0.value.lookup.rowCount <= Self.evictableRowsMax }
                .sorted { $0.value.lastUse > $1.value.lastUse }
            for (key, _) in evictable.dropFirst(Self.lookupsMax / 2) { lookups[key] = nil }
            evictionCount = lookups.count + Self.lookupsMax / 2
        }
        lookups[key] = (lookup, useCount)
    }
}

extension MemoryStore {
    /// Answers a query from memory, or returns nil if `loadSimilarTitles` has to. Thread-safe, and does not block.
    public func similarTitles(_ query: SimilarTitlesQuery) -> [String]? {
        let query = inStoredSpelling(query)
        return query.isReadable ? titleLookups.ids(for: query) : []
    }

    /// Answers a query, reading its namespace from the database if necessary. It sees every acknowledged entry without
    /// forcing a commit. Call it on a thread that may block.
    public func loadSimilarTitles(
        _ query: SimilarTitlesQuery, until interruption: ReadInterruption? = nil
    ) throws(StoreError) -> [String] {
        if let ids = similarTitles(query) { return ids }
        let query = inStoredSpelling(query)
        guard query.isReadable else { return [] }
        preloadSimilarTitles(isForced: false)
        return try titleLookups.ids(for: query) { (namespace) throws(StoreError) in
            try readCommitted(until: interruption) { (reader) throws(StoreError) in
                try reader.titleLookup(of: namespace)
            }
        }
    }

    func preloadSimilarTitles(isForced: Bool) {
        guard options.loadsTextsInBackground, titleLookups.takePreload(isForced: isForced) else { return }
        DispatchQueue.global().async { [self] in loadSmallNamespaces() }
    }

    private func loadSmallNamespaces() {
        do {
            try titleLookups.preload(from: pool.index.state.withLock { $0.directory }) { (names) throws(StoreError) in
                try readCommitted { (reader) throws(StoreError) in try reader.titleLookups(of: names) }
            }
        } catch {
            // Unless the store was closed, a query loads its own lookup and reports the error.
        }
    }

    private func inStoredSpelling(_ query: SimilarTitlesQuery) -> SimilarTitlesQuery {
        func stored(_ name: String) -> String { index.storedSpelling(titleLookups.uncommittedSpelling(name)) }
        var query = query
        query.namespace = stored(query.namespace)
        query.viewingNamespace = query.viewingNamespace.map(stored)
        return query
    }
}
