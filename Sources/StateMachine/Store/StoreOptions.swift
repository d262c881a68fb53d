/// The configuration of a store.
public struct StoreOptions: Hashable, Sendable {
    public var apply = ApplyOptions()
    /// Page cache size of the write connection, in bytes. It keeps the interior index pages cached between batches.
    public var cacheBytes: Int = 64 << 20
    /// Page cache size of each read connection, in bytes.
    public var readerCacheBytes: Int = 8 << 20
    /// Maximum number of concurrent reads. Further reads wait.
    public var readConnections: Int = 5
    /// Maximum number of concurrent pinned reads (streamed responses). Each has its own connection.
    public var pinnedReadsMax: Int = 64
    /// Pinned reads are aborted when the WAL, which they prevent from being reused, grows beyond this size.
    public var pinnedWALBytesMax: Int64 = 256 << 20
    /// `apply` starts a checkpoint after about this many bytes have been written since the last one. This bounds the
    /// WAL to about four times this size, even if `checkpoint` is never called.
    public var walCheckpointBytes: Int64 = 32 << 20
    /// Maximum number of entries acknowledged in one transaction before it is committed; 0 commits every batch. A
    /// reader that needs those entries waits for the commit, which takes about 20 µs per entry.
    public var openEntriesMax = 2_048
    /// Maximum memory for the tokens of scanned rows (half), posting lists (a third) and word counts; 0 keeps none.
    public var textCacheBytes = 96 << 20
    /// Maximum memory for the images of namespaces; 0 keeps none.
    public var imageBytes = 64 << 20
    /// Whether a thread fills the text caches. Otherwise only recalls do, which is slow but deterministic.
    public var loadsTextsInBackground = false
    /// From this many memories on, `preloadCaches` starts that thread before a recall has missed them.
    var preloadRowsMin = 20_000
    /// `countCommonWords` counts the words that are in this many memories.
    var commonWordRowsMin = 200_000
    /// An idle store merges its full-text index once a fifth of its memories, and at least this many, have been
    /// removed.
    public var mergeRowsMin: Int64 = 1_000
    /// An idle store runs `VACUUM` when at least this fraction of the database file is free.
    public var vacuumFreeFraction = 0.5
    /// `VACUUM` runs only if at least the lower bound of bytes is free and at most the upper bound is in use, because
    /// it blocks writes and builds its copy in memory. A larger store is rewritten in the background instead.
    public var vacuumBytes: ClosedRange<Int64> = (4 << 20)...(128 << 20)
    /// A rewrite of the database after an erasure is abandoned once it is this many bytes of commands behind.
    public var rewriteBacklogBytesMax = 256 << 20
    /// An incoming snapshot is synced each time this many bytes have arrived, so at most this much is resent after a
    /// restart.
    public var incomingSyncBytes: UInt64 = 16 << 20
    /// With less free disk space, the store releases space without waiting until it is idle.
    public var lowMarkBytes: Int64 = 0
    /// A snapshot is created or received only if it leaves this much disk space free.
    public var snapshotMarginBytes: UInt64 = 0
    /// The vector index file is written only if it leaves this much disk space free.
    public var vectorMarginBytes: Int {
        get { vectorIndexing.freeBytesMin }
        set { vectorIndexing.freeBytesMin = newValue }
    }
    /// The model whose vectors are kept in memory for recall, or nil for none. It does not affect replicated state.
    public var vectorModel: VectorModel?
    /// Controls when vectors are linked into the HNSW graph and when the index is saved.
    var vectorIndexing = VectorIndexingJob.Options()

    public init() {}
}
