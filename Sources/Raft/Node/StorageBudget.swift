/// Divides a node's room among what it keeps beside its data.
///
/// Each part has a limit in bytes and a share of the room, and the smaller one counts. The shares add up to less than a
/// fifth, so that a disk of 2.5 times the data holds all of them, the data, and one snapshot.
public struct StorageBudget: Hashable, Sendable {
    /// What the node's files take, plus what is free beside them.
    public let roomBytes: UInt64
    /// The shares are multiples of this: a 64th of the room, but enough for the largest entry.
    public let unitBytes: Int
    private let segmentBytesMax: Int
    private let entryBytesMax: Int

    public init(
        roomBytes: UInt64, segmentBytesMax: Int = LogOptions().segmentBytes,
        entryBytesMax: Int = CoreOptions().entryBytesMax
    ) {
        let page = SegmentHeader.pageBytes
        self.roomBytes = roomBytes
        self.unitBytes = max(Int(min(roomBytes / 64, 1 << 40)), entryBytesMax + 4 * page) / page * page
        self.segmentBytesMax = segmentBytesMax
        self.entryBytesMax = entryBytesMax
    }

    public var segmentBytes: Int { min(segmentBytesMax, unitBytes) }
    /// With less free than this, new writes are refused.
    public var lowMarkBytes: Int { max(0, min(4 * segmentBytes, 2 * unitBytes)) }
    /// A snapshot leaves this much free, so that the log's next segment does not cross the low mark.
    public var snapshotMarginBytes: Int { lowMarkBytes + max(0, segmentBytes) }

    public func fit(_ options: LogOptions) -> LogOptions {
        var options = options
        options.segmentBytes = segmentBytes
        options.recordBytesMax = min(options.recordBytesMax, entryBytesMax + SegmentHeader.pageBytes)
        options.storageLowBytes = UInt64(lowMarkBytes)
        options.storageCheckBytes = min(options.storageCheckBytes, unitBytes / 8)
        options.keepBytesMax = min(options.keepBytesMax, UInt64(2 * unitBytes))
        return options
    }

    public func fit(_ options: NodeOptions) -> NodeOptions {
        var options = options
        options.checkpointBytes = min(options.checkpointBytes, unitBytes / 2)
        options.applyBatchBytesMax = min(options.applyBatchBytesMax, unitBytes / 8)
        return options
    }

    /// Entries that are accepted and not yet applied cannot be cut from the log.
    public func fit(_ options: CoreOptions) -> CoreOptions {
        var options = options
        options.uncommittedBytesMax = min(options.uncommittedBytesMax, 2 * unitBytes)
        options.unappliedBytesMax = min(options.unappliedBytesMax, 2 * unitBytes)
        options.graceEntriesMax = 32
        return options
    }
}
