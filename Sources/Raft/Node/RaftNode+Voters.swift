// What each node knows about how far the voters have applied the log. Followers report in their heartbeat replies, and
// the leader announces the resulting `Pace` in its heartbeats.
//
// **A voter that refuses reads is named.** The follower alone decides that it is too far behind, and both refuses and
// reports by that one decision.
//
// It decides only what is reported and when large writes enter the log. Safety must never depend on it.

/// A caller that waits for the pace to reach an entry.
struct VoterWaiter: Sendable {
    var index: LogIndex
    var complete: @Sendable () -> Void
}

extension RaftNode {
    /// A read on a follower that is this far behind its leader would hardly meet its timeout.
    static let farBehindNanoseconds: UInt64 = 3_000_000_000

    /// `CoreStatus.isFarBehind`, without a copy of the status. Thread-safe.
    public var isFarBehind: Bool { statusCell.withLock { $0.core.isFarBehind } }

    var isFarBehindOnCoreQueue: Bool { core.role == .follower && core.applied < appliedByLeader.value }

    /// What a follower reports while it is far behind. That is expected of a joining one, and a full disk is named anyway.
    var causeOfRefusals: Stall? {
        guard isFarBehindOnCoreQueue, !core.storageIsLow, core.configuration.member(nodeID)?.isJoining == false else {
            return nil
        }
        return core.durableIndex < appliedByLeader.value ? .replication : .apply
    }

    /// Call it with every tick.
    func recordProgress() {
        guard core.configuration.members.count > 1 else { return }
        let now = clock.monotonicNanoseconds()
        appliedByMajority.record(core.role == .leader ? indexAppliedByMajority : .zero, nowNanoseconds: now)
        let heartbeat = core.role == .follower ? lastHeartbeat?.body : nil
        appliedByLeader.record(heartbeat?.state.index ?? .zero, nowNanoseconds: now)
        for voter in core.configuration.voters where core.role == .leader {
            let work = core.work(ofVoter: voter)
            let report = Pace.Report(
                stored: work.stored, applied: appliedIndex(of: voter), takesEntries: work.takesEntries,
                delayNanoseconds: UInt64(work.delayTicks) * options.tickNanoseconds)
            if report.applied > .zero { pace.record(report, of: voter, nowNanoseconds: now) }
        }
    }

    /// Calls `complete` as soon as no lagging voter holds the pace below `index`, which is usually at once. Thread-safe.
    public func waitForLaggingVoters(toApply index: LogIndex, _ complete: @escaping @Sendable () -> Void) {
        let isWaiting = statusCell.withLock { published in
            guard published.core.isLagging(below: index) else { return false }
            voterWaiters.withLock { $0.append(VoterWaiter(index: index, complete: complete)) }
            return true
        }
        if !isWaiting { complete() }
    }

    /// Completes the waiters that a newly published status satisfies.
    func releaseVoterWaiters(by status: CoreStatus) {
        let released = voterWaiters.withLock { waiters in
            let released = waiters.filter { !status.isLagging(below: $0.index) }
            if !released.isEmpty { waiters.removeAll { !status.isLagging(below: $0.index) } }
            return released
        }
        for waiter in released { waiter.complete() }
    }

    /// Leader only: the pace of the voters that lag, or nil if none does. No minority holds it back for over a second.
    var laggingIndex: LogIndex? {
        let lagging = core.configuration.voters.filter { core.work(ofVoter: $0).isLagging }
        return lagging.compactMap(pacedIndex(of:)).min().map { max($0, appliedByMajority.value) }
    }

    /// Leader only: the pace of all voters.
    var pacedIndex: LogIndex? { core.configuration.voters.compactMap(pacedIndex(of:)).min() }

    /// Returns nil for a voter that sets no pace. A working voter of the fastest majority does, however slow it is.
    private func pacedIndex(of voter: NodeID) -> LogIndex? {
        let applied = appliedIndex(of: voter)
        // It has reported no index yet, and a heartbeat cannot announce this one.
        guard applied > .zero else { return nil }
        if let index = pace.index(of: voter) { return max(index, applied) }
        return applied >= indexAppliedByMajority && core.work(ofVoter: voter).isWorking ? applied : nil
    }

    private var indexAppliedByMajority: LogIndex {
        let indexes = core.configuration.voters.map(appliedIndex).sorted(by: >)
        return indexes.isEmpty ? .zero : indexes[indexes.count / 2]
    }

    private func appliedIndex(of voter: NodeID) -> LogIndex {
        voter == nodeID ? machine.appliedPosition().position.index : lastReplies[voter]?.state.index ?? .zero
    }
}

extension CoreStatus {
    fileprivate func isLagging(below index: LogIndex) -> Bool { laggingIndex ?? index < index }
}
