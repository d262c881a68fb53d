// What each node knows about the other voters: which of them cannot connect to each other, and how far the slowest has
// applied the log. Followers report in their heartbeat replies, and the leader sums that up in its heartbeats.
//
// **A minority never makes the majority wait for more than about a second.** A voter sets the pace of large writes only
// while it has applied what a majority had applied a second ago. One that falls further behind, for whatever reason, is
// left to catch up, and soon refuses the reads that would wait for that.
//
// It decides only what is reported and when large writes enter the log. Safety must never depend on it.

/// A caller that waits for the working voters to apply an entry.
struct VoterWaiter: Sendable {
    var index: LogIndex
    var complete: @Sendable () -> Void
}

extension RaftNode {
    /// How long a voter that has returned may take to connect to the others: the longest delay before a dial, and that dial.
    private static let reconnectionNanoseconds: UInt64 = 2_000_000_000

    static let paceDelayNanoseconds: UInt64 = 1_000_000_000
    /// A read on a follower that is this far behind its leader would hardly meet its timeout.
    static let farBehindNanoseconds: UInt64 = 3_000_000_000

    /// `CoreStatus.isFarBehind`, without a copy of the status. Thread-safe.
    public var isFarBehind: Bool { statusCell.withLock { $0.core.isFarBehind } }

    /// Call it with every tick.
    func recordProgress() {
        guard core.configuration.members.count > 1 else { return }
        let now = clock.monotonicNanoseconds()
        appliedByMajority.record(core.role == .leader ? indexAppliedByMajority : .zero, nowNanoseconds: now)
        let heartbeat = core.role == .follower ? lastHeartbeat?.body : nil
        appliedByLeader.record(heartbeat?.state.index ?? .zero, nowNanoseconds: now)
    }

    /// Calls `complete` as soon as no working voter lags below `index`, which is usually at once. Thread-safe.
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

    /// Leader only: the members that do not respond, and the voters that respond but cannot connect to each other.
    ///
    /// A voter that has just returned may reach the leader before it reaches the others. It still counts as silent then,
    /// so that its restart does not look like a fault of the network.
    var connectivity: (silent: [NodeID], disconnected: [NodePair]) {
        let pairs = reportedPairs
        guard !pairs.isEmpty else { return (core.silentMembers, []) }
        let now = clock.monotonicNanoseconds()
        let returning = core.configuration.memberIDs.filter { node in
            lastSilenceNanoseconds[node].map { now < $0 + Self.reconnectionNanoseconds } == true
                && pairs.contains { $0.contains(node) }
        }
        return ((core.silentMembers + returning).sorted(), pairs.filter { !returning.contains(where: $0.contains) })
    }

    func recordSilence(in status: CoreStatus) {
        for peer in status.peers where peer.silentTicks >= core.options.electionTimeoutTicks {
            lastSilenceNanoseconds[peer.peer] = clock.monotonicNanoseconds()
        }
    }

    /// A report by either side is enough, because an election needs both directions.
    var reportedPairs: [NodePair] {
        guard lastReplies.values.contains(where: { !$0.disconnectedPeers.isEmpty }) else { return [] }
        let silent = core.silentMembers
        func isRespondingVoter(_ node: NodeID) -> Bool {
            node != nodeID && core.configuration.isVoter(node) && !silent.contains(node)
        }
        var pairs: [NodePair] = []
        for (reporter, reply) in lastReplies where isRespondingVoter(reporter) {
            for peer in reply.disconnectedPeers where peer != reporter && isRespondingVoter(peer) {
                if !pairs.contains(NodePair(reporter, peer)) { pairs.append(NodePair(reporter, peer)) }
            }
        }
        return pairs.sorted()
    }

    /// Leader only: the applied index of the slowest voter that lags.
    var laggingIndex: LogIndex? { lowestAppliedIndex(of: core.laggingVoters) }

    /// Leader only: the index that all working voters which set the pace have applied.
    var indexAppliedByWorkingVoters: LogIndex? {
        let faulty = core.silentMembers + core.stalledMembers.map(\.id)
        return lowestAppliedIndex(of: core.configuration.voters.filter { !faulty.contains($0) })
    }

    /// Leaves out the voters that no longer set the pace, and those that have reported no index yet.
    private func lowestAppliedIndex(of voters: [NodeID]) -> LogIndex? {
        voters.map(appliedIndex).filter { $0 > .zero && $0 >= appliedByMajority.value }.min()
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
