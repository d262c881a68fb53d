/// Direct access to the core for the simulator, which is single-threaded and inspects it between events.
extension RaftNode {
    /// The core's summary. Read it only on the core queue.
    public var summaryOnCoreQueue: CoreSummary { core.summary() }

    /// Returns the view for invariant checks. Call it only on the core queue, and release the view before the next
    /// event, because it shares the log's storage.
    public func clusterViewOnCoreQueue(incarnation: UInt64) -> ClusterView {
        core.viewInPlace(incarnation: incarnation)
    }
}
