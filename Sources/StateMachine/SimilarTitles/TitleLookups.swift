import Synchronization

/// The lookups of similar titles that a node keeps in memory, so that a store's hint needs neither SQLite nor a commit.
///
/// A namespace's lookup is loaded by its first query, and from then on apply keeps it current. A node therefore spends
/// time and memory only on the namespaces into which its own clients store.
final class TitleLookups: @unchecked Sendable {
    // Sendable: the segmenter, the variables and the lookups in them are accessed only while `lock` is held.

    /// A lookup with at most this many rows is quick to load again, so it may be evicted. Larger ones stay.
    private static let evictableRowsMax = 256
    /// The most lookups that are kept before the least recently used half of the evictable ones is dropped.
    private static let lookupsMax = 2_048

    /// The bytes of a namespace, or nil for a whole small store.
    private typealias Key = [UInt8]?

    /// A lookup that is being read from the database, and the changes that its snapshot may lack.
    private struct Load {
        var key: Key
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
                for (number, _) in loads.filter({ $0.value.key == nil || $0.value.key == key }) {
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
            (lookups, loads, uncommitted) = ([:], [:], [])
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
            loads[useCount] = Load(key: key, changes: changes)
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
            return lookup.ids(for: query, segmenter)
        }
    }

    /// Returns the spelling in which the open transaction has stored a namespace, or else `namespace`.
    func uncommittedSpelling(_ namespace: String) -> String {
        if ComposedText.isASCII(namespace) { return namespace }
        return lock.withLock { _ in uncommitted.last { $0.namespace == namespace }?.namespace ?? namespace }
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
        return try titleLookups.ids(for: query) { (namespace) throws(StoreError) in
            try readCommitted(until: interruption) { (reader) throws(StoreError) in
                try reader.titleLookup(of: namespace)
            }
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
