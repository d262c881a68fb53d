import Raft
import Service
import StateMachine

/// Keeps the backlog of apply near a second of work, by making the larger writes wait on the node that receives them.
///
/// Work is counted in uncompressed bytes, and converted to time by the speed that apply last had. A write is admitted
/// until this node has applied it, so the writers slow down with the node.
struct WriteAdmission: Sendable {
    /// Less work never waits. That covers leases, and most single memories.
    private static let mediumBytes = 4 << 10
    /// Large writes have their own queue, so that a long memory does not wait behind an import.
    private static let largeBytes = 128 << 10
    /// A forget or purge may remove many rows or none. It waits for a backlog, but several can share one sync.
    private static let removalBytes = 16 << 10
    /// Bounds the backlog if the last speed came from commands that are cheap for their size.
    private static let queueBytes = (256 << 10)...(4 << 20)
    private static let lagMillisecondsMax = 1_000

    private let medium: WriteQueue
    private let large: WriteQueue
    private let node: RaftNode
    private let lagTicksMax: Int

    init(node: RaftNode, tickMilliseconds: UInt64) {
        // Any member may receive writes, so each gets its share of the second.
        let share: @Sendable () -> Int = {
            let bytes = node.gauges.current.applyBytesPerSecond / max(1, node.status.configuration.members.count)
            return min(max(bytes, Self.queueBytes.lowerBound), Self.queueBytes.upperBound)
        }
        medium = WriteQueue(workMax: share)
        large = WriteQueue(workMax: share)
        self.node = node
        lagTicksMax = Self.lagMillisecondsMax / Int(tickMilliseconds)
    }

    var waitingCount: Int { medium.waitingCount + large.waitingCount }

    /// Runs `write` in its turn, or throws without running it if that has not come by the deadline.
    func admit(
        _ command: Command, bytes: Int, until deadline: ContinuousClock.Instant, for client: (any WaitingClient)?,
        _ write: () async throws(ServiceError) -> Committed
    ) async throws(ServiceError) -> Committed {
        let (queue, work) =
            switch command {
            case .forget, .purge: (large, Self.removalBytes)
            default: (bytes < Self.largeBytes ? medium : large, bytes)
            }
        guard work >= Self.mediumBytes else { return try await write() }
        var hasWaited = try await queue.enter(work: work, until: deadline)
        defer { queue.leave(work: work) }
        while true {
            let status = node.status
            // Each waiting write would otherwise enter the log in turn, and end with an unknown outcome.
            guard !status.isApplyHung, status.stall != .log else {
                throw .unavailable(reason: "this node's disk is stalled, and nothing was written; try another node")
            }
            // The log may also hold writes of other nodes that exceed their shares, or ones whose clients gave up.
            guard queue === large, status.applyLagTicks > lagTicksMax else { break }
            hasWaited = true
            guard ContinuousClock.now < deadline else { throw WriteQueue.timeoutError }
            do { try await Task.sleep(for: .milliseconds(10)) } catch { throw WriteQueue.timeoutError }
        }
        // A client that gave up has retried or moved on. Its write would delay the retry, or replace a newer one.
        if hasWaited, client?.hasLeft == true { throw WriteQueue.timeoutError }
        return try await write()
    }

    /// Refuses the waiting writes, each of which would otherwise find out in turn that the cluster is unavailable.
    func refuseWaiting(_ error: ServiceError) {
        medium.refuseAll(error)
        large.refuseAll(error)
    }
}
