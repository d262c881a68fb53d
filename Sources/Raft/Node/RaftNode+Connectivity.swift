/// Which voters cannot connect to each other. Followers report that in their heartbeat replies, and the leader sums it up
/// in its heartbeats. It decides only what is reported and who is asked to lead. Safety must never depend on it.
extension RaftNode {
    /// How long a voter that has returned may take to connect to the others: the longest delay before a dial, and that dial.
    private static let reconnectionNanoseconds: UInt64 = 2_000_000_000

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
}
