// A node's write-ahead log, stored in segment files with chained checksums. This file has its state and `open`.
//
// The log must stop after any failed write or sync, because the kernel may have dropped the pages (bug 68 in
// Tests/bug-catalogue.md). It never truncates damage that an interrupted write cannot explain, and must be
// used from a single queue.

/// The state of the log as found by `WriteAheadLog.open`.
public struct LogRecovery: Hashable, Sendable {
    public var hardState: HardState
    public var base: LogPosition
    public var termRuns: [TermRun]
    public var lastIndex: LogIndex
    /// Bytes of an interrupted last write that were dropped; 0 when the log ended cleanly.
    public var tornBytes: UInt64
    /// The file that contained the dropped bytes, or nil if none were dropped.
    public var tornFile: String?
    /// Whether the log ends before `knownDurableIndex`. That is valid only if a snapshot was installed and the log
    /// reset was not yet written. The caller must check this against the state machine before serving.
    public var endsBeforeState: Bool
    /// The directory was empty and the log was created.
    public var wasCreated: Bool
    /// Files whose names disagree with their headers. Recovery used the headers.
    public var misnamedFiles: [String]
    public var segmentCount: Int
}

/// The durable Raft log and hard state of one node.
public final class WriteAheadLog: @unchecked Sendable {
    // Sendable: after `open`, all members are accessed only on the node's serial log queue. Other queues reach only
    // `store` (through `prepareSpare`), which is itself Sendable.
    let disk: any Disk
    let identity: LogIdentity
    let options: LogOptions
    let store: SegmentStore

    /// Oldest first; the last one is written to.
    var segments: [LogSegment]
    /// The durable state of the log.
    var state: LogState
    var extents: LogExtents
    /// The offset of the next batch in the last segment.
    var writeOffset: UInt64
    /// The checksum chain's value (`RecordHeader.chain`) at the last durable record.
    var chain: UInt32
    /// The first error. Once it is set, all operations are rejected.
    var stopReason: String?

    init(
        disk: any Disk, identity: LogIdentity, options: LogOptions, store: SegmentStore, segments: [LogSegment],
        state: LogState, extents: LogExtents, writeOffset: UInt64, chain: UInt32
    ) {
        self.disk = disk
        self.identity = identity
        self.options = options
        self.store = store
        self.segments = segments
        self.state = state
        self.extents = extents
        self.writeOffset = writeOffset
        self.chain = chain
    }

    /// Opens the log in `disk`, or creates one in an empty directory.
    ///
    /// - Parameters:
    ///   - disk: the directory. The caller must have locked it against other processes.
    ///   - identity: the expected identity. A directory of another node, cluster or incarnation is rejected.
    ///   - options: the sizes for new writes. Existing segments keep their own.
    ///   - knownDurableIndex: an index that must have been durable in this log. Pass the state machine's applied index
    ///     if it was reached by applying entries, or `.zero` if it came from a snapshot.
    ///   - mayCreate: pass false if the state machine is not empty. An empty directory then means that the log was
    ///     lost, and a new log would not have the node's votes.
    /// - Returns: the log, ready for appending, and the recovered state.
    /// - Throws: `LogError`; on `.corrupt` nothing was changed.
    public static func open(
        disk: any Disk, identity: LogIdentity, options: LogOptions = LogOptions(), knownDurableIndex: LogIndex = .zero,
        mayCreate: Bool = true
    ) throws(LogError) -> (WriteAheadLog, LogRecovery) {
        try options.validate()
        let opening = LogOpening(
            disk: disk, identity: identity, options: options, knownDurable: knownDurableIndex, mayCreate: mayCreate)
        return try opening.run()
    }

    /// The oldest index that can be read.
    public var firstIndex: LogIndex { state.base.index.next }
    public var lastIndex: LogIndex { state.lastIndex }
    public var base: LogPosition { state.base }
    public var hardState: HardState { state.hardState }
    public var termRuns: [TermRun] { state.termRuns }
    /// The size of all segment files, excluding preallocated ones that are not in use yet.
    public var bytesOnDisk: UInt64 { segments.reduce(0) { $0 + $1.header.segmentBytes } }
    public var segmentCount: Int { segments.count }

    /// Term of the entry at `index`, also for the base; nil outside the log.
    public func term(at index: LogIndex) -> Term? { state.term(at: index) }

    /// Preallocates one segment file. It is slow, because it writes a whole segment of zeros, and may be called on any
    /// queue while the log is in use. A failure is harmless: the next append that needs a file tries again.
    public func prepareSpare() throws(LogError) { try store.prepareSpare() }

    /// Whether a spare or reserve segment is missing. Without a spare, the append that fills a segment must wait for
    /// the next one to be zero-filled. Without a reserve, another process that fills the disk can halt the node.
    /// Thread-safe.
    public var needsSpare: Bool { store.needsSpare }

    /// The number of preallocated segment files. Thread-safe.
    public var spareCount: Int { store.readyCount }
    /// The disk space needed to preallocate the missing segment files.
    public var missingSpareBytes: UInt64 { store.missingBytes }

    /// Returns the free space on the log's file system. Thread-safe.
    public func freeBytes() throws(DiskError) -> UInt64 { try disk.freeBytes() }

    /// Closes the files and rejects further use. Nothing is written, because every append is already durable.
    public func close() {
        if stopReason == nil { stopReason = "it was closed" }
        for segment in segments { segment.file.close() }
    }

    func requireRunning() throws(LogError) {
        if let stopReason { throw .stopped(because: stopReason) }
    }

    /// Stops the log permanently, records the first error and returns `error`.
    func stop(_ error: LogError) -> LogError {
        if stopReason == nil { stopReason = "\(error)" }
        return error
    }
}
