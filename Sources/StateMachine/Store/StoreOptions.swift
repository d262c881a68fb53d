/// What can be set about a store.
///
/// An option that decides the content of replicated rows must not differ between nodes. So the `outcome…` values are
/// written into the database when it is made, and checked at every open.
public struct StoreOptions: Hashable, Sendable {
    /// Page cache of the applying connection, bytes. Holds the inner pages of the indexes between batches.
    public var cacheBytes: Int = 64 << 20
    /// Page cache of each reading connection, bytes.
    public var readerCacheBytes: Int = 8 << 20
    /// Reads that run at the same time; further ones wait.
    public var readConnections: Int = 5
    /// Large answers that may keep their state at the same time, each with a connection of its own.
    public var pinnedReadsMax: Int = 64
    /// A kept state is given up when the write-ahead file, which it keeps from being reused, grows beyond this.
    public var pinnedWALBytesMax: Int64 = 256 << 20
    /// Logged seconds for which the outcome under an idempotency key is kept. Equal on every node.
    public var outcomeTTLSeconds: Int64 = 86_400
    /// Outcomes kept at most; the oldest go first. Equal on every node.
    public var outcomeRowsMax: Int64 = 100_000
    /// Bytes of outcomes kept at most; the oldest go first. Equal on every node.
    public var outcomeBytesMax: Int64 = 256 << 20
    /// `apply` itself has the write-ahead file moved into the database when about this many bytes were written since
    /// the last `checkpoint`, so that the file stays bounded (by about four times this) whoever forgets to ask.
    public var walCheckpointBytes: Int64 = 32 << 20
    /// Entries that one transaction may answer before it is committed; 0 commits every batch. A reader that needs them
    /// waits for that commit, which takes some 20 µs an entry.
    public var openEntriesMax = 512
    /// Until a store has had more memories than this, each batch that writes one is committed. The look for similar titles
    /// ranks by the text index there, so a lower number makes it miss the newest rows.
    public var eagerRowsMax = StoreReader.exactRowsMax
    /// A quiet store merges its text index when a fifth of its memories were removed, and at least so many.
    public var tidyRowsMin: Int64 = 1_000
    /// A quiet store writes its database anew when this share of it is free.
    public var compactionFreeShare = 0.5
    /// For that, at least the lower number of bytes must be free, and at most the upper number in use: writes wait for the
    /// copy, and it is made in memory.
    public var compactionBytes: ClosedRange<Int64> = (16 << 20)...(128 << 20)
    /// An incoming snapshot is made durable after every so many bytes; so much at most is sent again after a restart.
    public var incomingSyncBytes: UInt64 = 16 << 20
    /// A snapshot is made or taken in only while it leaves this much of the disk free.
    public var snapshotMarginBytes: UInt64 = 0
    /// The file of vectors is written only if it leaves this much of the disk free.
    public var vectorMarginBytes: Int {
        get { vectorKeeper.freeBytesMin }
        set { vectorKeeper.freeBytesMin = newValue }
    }
    /// Whose vectors are kept in memory for recall; nil: none. What is replicated does not depend on it.
    public var vectorModel: VectorModel?
    /// When they are linked, and written to their file.
    var vectorKeeper = VectorKeeper.Options()

    public init() {}
}

/// A model whose vectors can be compared with each other.
public struct VectorModel: Hashable, Sendable {
    /// As it stands with each vector.
    public var tag: String
    /// Floats of one vector.
    public var dimension: Int
    public init(tag: String, dimension: Int) {
        self.tag = tag
        self.dimension = dimension
    }
}
