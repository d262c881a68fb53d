// What each node knows about the other voters: which of them cannot connect to each other, and how far the slowest has
// applied the log. Followers report in their heartbeat replies, and the leader sums that up in its heartbeats.
//
// It decides only what is reported and when large writes are admitted. Safety must never depend on it.

/// A caller that waits for the working voters to apply an entry.
struct VoterWaiter: Sendable {
    var index: LogIndex
    var complete: @Sendable () -> Void
}

extension RaftNode {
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

    /// Leader only: the voters that respond, but cannot connect to each other. A report by either side is enough,
    /// because an election needs both directions. A voter that cannot connect to the leader is silent.
    var disconnectedPairs: [NodePair] {
        func isRespondingVoter(_ node: NodeID) -> Bool { core.configuration.isVoter(node) && !core.isSilent(node) }
        var pairs: [NodePair] = []
        for (reporter, reply) in lastReplies where !reply.disconnectedPeers.isEmpty && isRespondingVoter(reporter) {
            for peer in reply.disconnectedPeers where peer != reporter && isRespondingVoter(peer) {
                if !pairs.contains(NodePair(reporter, peer)) { pairs.append(NodePair(reporter, peer)) }
            }
        }
        return pairs.sorted()
    }

    /// Leader only: the applied index of the slowest voter that lags. A voter of an older release may report none.
    var laggingIndex: LogIndex? {
        let indexes = core.laggingVoters.compactMap {
            $0 == nodeID ? machine.appliedPosition().position.index : lastReplies[$0]?.state.index
        }
        return indexes.filter { $0 > .zero }.min()
    }
}

extension CoreStatus {
    fileprivate func isLagging(below index: LogIndex) -> Bool { laggingIndex ?? index < index }
}
