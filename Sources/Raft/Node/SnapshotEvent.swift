/// Snapshot progress reported to the core queue by the other queues.
enum SnapshotEvent: Sendable {
    case tick(nowNanoseconds: UInt64)
    /// The state machine has pinned its current state for a snapshot, and `work` copies it on the background queue.
    case pinned(peer: NodeID, work: @Sendable () -> Result<SnapshotFile, StateMachineError>)
    /// The copy for `peer` is finished, or failed.
    case copied(peer: NodeID, result: Result<SnapshotFile, StateMachineError>)
    /// A chunk has been read for sending.
    case chunkRead(peer: NodeID, identifier: UInt64, offsetBytes: UInt64, result: Result<[UInt8], StateMachineError>)
    /// A received chunk has been stored.
    case chunkStored(identifier: UInt64, nextOffsetBytes: UInt64, problem: String?)
    /// An installation has ended. If `position` is nil, the snapshot was not installed: it failed or, if `problem` is
    /// nil, was not newer than the applied state. `configuration` is the installed state's configuration, if it has
    /// one.
    case installFinished(
        identifier: UInt64, position: LogPosition?, configuration: LoggedConfiguration? = nil, problem: String?)
}
