/// A look at the core from outside, for the simulator, which has one thread and may look between events.
extension RaftNode {
    /// Only the core lane may read this.
    public var glanceOnCoreLane: CoreGlance { core.glance() }

    /// Only the core lane may call this. The view shares the log's storage, so it must be gone before the next event.
    public func clusterViewOnCoreLane(incarnation: UInt64) -> ClusterView {
        core.viewInPlace(incarnation: incarnation)
    }
}
