import MnemeStore
import Raft

/// The store's limits, derived from the node's storage budget.
extension StorageBudget {
    /// The approximate number of bytes that one command of a large removal writes. It is at most half the default
    /// low-space threshold, and small enough that other writes wait only briefly for a step.
    public var removalStepBytes: Int { min(unitBytes, 8 << 20) }

    /// Returns `options` with its size limits adjusted to this budget.
    public func fit(_ options: StoreOptions) -> StoreOptions {
        var options = options
        options.walCheckpointBytes = min(options.walCheckpointBytes, Int64(unitBytes / 2))
        options.pinnedWALBytesMax = min(options.pinnedWALBytesMax, Int64(4 * unitBytes))
        options.lowMarkBytes = Int64(lowMarkBytes)
        options.snapshotMarginBytes = UInt64(snapshotMarginBytes)
        options.vectorMarginBytes = min(options.vectorMarginBytes, 8 * unitBytes)
        return options
    }
}
