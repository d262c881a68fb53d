import MnemeStore
import Raft
import Service
import Synchronization

/// Keeps the log's backlog near a second of work, by making the larger writes wait on the node that receives them.
extension ReplicatedMemoryService {
    /// Large writes have their own queue, so that a long memory does not wait behind an import.
    private static let largeBytes = 128 << 10
    /// A removal waits behind large writes, but several can share one sync.
    private static let removalBytes = 16 << 10
    /// How long a write that has timed out keeps its room at most. A lost message must not block the others for good.
    private static let backlogWaitNanoseconds: UInt64 = 20_000_000_000

    func admit(
        _ size: WriteSize, until deadline: ContinuousClock.Instant, for client: (any WaitingClient)?
    ) async throws(ServiceError) -> WriteTurn? {
        let (queue, bytes) =
            switch size {
            case .removal: (largeWrites, Self.removalBytes)
            case .body(let bytes): (bytes < Self.largeBytes ? mediumWrites : largeWrites, bytes)
            }
        let lastAvailable = Mutex(ContinuousClock.now)
        return try await queue.enter(bytes: bytes, until: deadline) { [self] in
            // A client that gave up has retried or moved on. Its write would delay the retry, or replace a newer one.
            if client?.hasLeft == true { return WriteQueue.timeoutError }
            // Each write would otherwise find out in its own turn that the cluster is unavailable.
            let health = health
            if health.state != .unavailable { lastAvailable.withLock { $0 = .now } }
            let outage = ContinuousClock.now - lastAvailable.withLock { $0 }
            return outage > .nanoseconds(Self.leaderWaitNanoseconds) ? .unavailable(reason: health.summary) : stallError
        }
    }

    /// Set while a write would only enter the log, and end with an unknown outcome.
    var stallError: ServiceError? {
        let status = node.status
        guard status.isApplyHung || status.stall == .log else { return nil }
        return .unavailable(reason: "this node's disk is stalled, and nothing was written; try another node")
    }

    /// Ends the turn of a write that this node has applied, once the pace of the voters that lag has reached it. The
    /// faster nodes would otherwise keep admitting writes, and the reads of the slowest would wait behind all of them.
    func end(_ turn: WriteTurn, appliedAt index: LogIndex) {
        guard let kept = turn.detach() else { return }
        let applied = ContinuousClock.now
        node.waitForLaggingVoters(toApply: index) {
            // The queue admits what completes in a second, and a minority holds a write for at most that long. The wait
            // therefore counts twice, or the queue would never admit less for a slow voter.
            let wait = ContinuousClock.now - applied
            kept.end(appliedAt: applied + wait * 2)
        }
    }

    /// Keeps the room of a write that has timed out until it has been applied or lost. A command without effect follows
    /// it through the log, and so tells when that is.
    func keepRoom(of turn: WriteTurn) {
        let kept = turn.endAfterTimeout()
        let empty = RecallCaller().touch([], atNanoseconds: context.clock.wallNanoseconds())
        node.propose(CommandCodec.encode(empty), timeoutNanoseconds: Self.backlogWaitNanoseconds) { _ in kept.end() }
    }
}
