import Raft
import StateMachine

/// The store's part of a node's budget.
extension StorageBudget {
    /// One command of a large removal writes about so much, which is at most half the usual low mark.
    public var removalStepBytes: Int { min(unitBytes, 64 << 20) }

    public func fit(_ options: StoreOptions) -> StoreOptions {
        var options = options
        options.walCheckpointBytes = min(options.walCheckpointBytes, Int64(unitBytes / 2))
        options.pinnedWALBytesMax = min(options.pinnedWALBytesMax, Int64(4 * unitBytes))
        options.snapshotMarginBytes = UInt64(snapshotMarginBytes)
        options.vectorMarginBytes = min(options.vectorMarginBytes, 8 * unitBytes)
        return options
    }
}
