/// The limits and timeouts of a `RaftNode`. Every queue is bounded in bytes or count, and no default is "unlimited".
public struct NodeOptions: Sendable {
    /// Length of one tick of the core.
    public var tickNanoseconds: UInt64 = 10_000_000
    /// Proposals and reads of local clients that may wait at the same time; more are refused as overloaded.
    public var waitersMax = 65_536
    /// Bytes of proposals that may wait; more are refused as overloaded, but one always fits.
    public var waitersBytesMax = 256 << 20
    /// The largest command that fits into any log segment.
    public static let ordinaryCommandBytesMax = 4 << 20
    /// Largest command before compression.
    public var commandBytesMax = 25 << 20
    /// Commands applied in one state-machine transaction.
    public var applyBatchCountMax = 1_024
    /// A batch ends once it has this many bytes, because a read that needs its first entry waits for its last.
    public var applyBatchBytesMax = 1 << 20
    /// A transaction costs several times as much as an entry, so apply lingers for more entries while many local
    /// clients are waiting. It waits this long per client, up to `applyLingerNanosecondsMax`, and stops once it has one
    /// entry per client or `applyLingerCountMax` entries. A single client never waits. Zero disables lingering.
    public var applyLingerNanosecondsPerWaiter: UInt64 = 50_000
    public var applyLingerNanosecondsMax: UInt64 = 4_000_000
    public var applyLingerCountMax = 128
    /// Whether work for which no client waits may be held until the next tick (`UnawaitedWork`), and a busy
    /// leader may gather proposals for as long.
    public var holdsUnawaitedWork = false
    /// A transaction that the state machine leaves open, and that no reader needs, is ended after this long.
    public var openTransactionNanosecondsMax: UInt64 = 100_000_000
    /// A transaction stays open for another `openTransactionNanosecondsMax` if this many entries were applied in the
    /// last such period. Many writes change the same pages, which a longer transaction writes only once.
    public var busyEntriesMin: UInt64 = 32
    /// The most periods of `openTransactionNanosecondsMax` for which a transaction stays open.
    public var openPeriodsMax = 10
    /// How often the node checks whether it is idle enough for state machine housekeeping. It is also the tick of an
    /// idle sole member.
    public var housekeepingIntervalNanoseconds: UInt64 = 1_000_000_000
    /// The node is idle if at most this many entries were applied in each of three consecutive intervals. The limit
    /// must allow for the nodes' own entries, such as clock comparisons.
    public var idleEntriesMax: UInt64 = 8
    /// After this many bytes of entries have been applied, the node makes a checkpoint and compacts the log.
    public var checkpointBytes = 64 << 20
    /// The number of entries retained below a checkpoint, so that a briefly disconnected follower needs no snapshot.
    public var compactionKeepEntries = 20_000
    /// The largest snapshot chunk in one message. Slow links get smaller ones (`SnapshotWindow`).
    public var snapshotChunkBytes = 2 << 20
    /// After this long without an acknowledgement, the sender asks whether a chunk was lost.
    public var snapshotResendNanoseconds: UInt64 = 1_000_000_000
    /// A transfer is aborted after this long without progress. It must allow for the receiver's verification and
    /// installation.
    public var snapshotTimeoutNanoseconds: UInt64 = 60_000_000_000
    /// Bytes per second that all transfers of snapshots together may send; at least 64 KiB.
    public var snapshotBytesPerSecondMax = 64 << 20
    /// After a refused or failed snapshot the peer gets the next one after this long, doubling with each failure.
    public var snapshotRetryNanosecondsMin: UInt64 = 1_000_000_000
    public var snapshotRetryNanosecondsMax: UInt64 = 60_000_000_000
    /// The snapshot file of an interrupted transfer is retained this long, so that the peer can resume it.
    public var snapshotKeepNanoseconds: UInt64 = 300_000_000_000
    /// How long a follower whose digest differs from the leader's waits for a majority to confirm either, before it
    /// stops.
    public var disputeNanosecondsMax: UInt64 = 5_000_000_000
    public init() {}
}
