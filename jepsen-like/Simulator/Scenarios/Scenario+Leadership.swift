import Raft

/// Leadership scenarios. They check for needless elections and stale leaders, which no safety invariant covers.
extension Scenario {
    static let leadership = [rejoin, isolatedLeader, removedNode, hangingDisk]

    /// PreVote keeps a rejoining node from disrupting the cluster (thesis §9.6).
    private static let rejoin = Scenario(
        name: "rejoin", purpose: "an isolated follower rejoins without a change of term"
    ) { fixture in
        guard let leader = fixture.cluster.leader, let follower = fixture.others(than: leader).first else { return }
        let before = fixture.term(of: leader)
        fixture.isolate(follower)
        fixture.advance(timeouts: 30)
        fixture.heal()
        fixture.advance(timeouts: 20)
        let after = fixture.nodes.map { fixture.term(of: $0) }.max() ?? before
        if after > before {
            fixture.recordFinding(
                .liveness, "terms went from \(before) to \(after) because \(follower) was cut off and came back")
        }
    }

    /// An isolated leader must step down, so that its clients learn that it no longer leads (thesis §6.2).
    private static let isolatedLeader = Scenario(
        name: "isolated-leader",
        purpose: "an isolated leader steps down within five election timeouts"
    ) { fixture in
        guard let leader = fixture.cluster.leader else { return }
        fixture.isolate(leader)
        fixture.advance(timeouts: 5)
        if fixture.isLeader(leader) {
            fixture.recordFinding(
                .liveness, "\(leader) still leads five election timeouts after it heard the last of the others")
        }
    }

    /// PreVote and CheckQuorum are off, so the removed node does campaign, and the other nodes must ignore it based on
    /// their configuration.
    private static let removedNode = Scenario(
        name: "removed-node", purpose: "a node that was removed while isolated does not disrupt the cluster",
        prepare: {
            $0.nodeCount = 5
            $0.core.preVote = false
            $0.core.checkQuorum = false
        },
        play: { fixture in
            guard let leader = fixture.cluster.leader, let follower = fixture.others(than: leader).first else { return }
            fixture.isolate(follower)
            let raft = fixture.cluster.raft(leader)
            raft?.changeMembership(
                MembershipChange(remove: [follower]), timeoutNanoseconds: 20 * fixture.electionTimeout
            ) { _ in }
            try fixture.wait("the removal", 40) {
                guard let status = fixture.cluster.status(leader) else { return false }
                return !status.configuration.isJoint && !status.configuration.isMember(follower)
                    && status.configurationIndex <= status.commit
            }
            fixture.advance(timeouts: 3)
            let before = fixture.term(of: leader)
            fixture.heal()
            fixture.advance(timeouts: 30)
            let rest = fixture.others(than: follower)
            let after = rest.map { fixture.term(of: $0) }.max() ?? before
            if after > before {
                fixture.recordFinding(
                    .liveness, "terms went from \(before) to \(after) because of \(follower), which was removed")
            }
        })

    /// A hung disk is worse than a failed one, because the node stays up. The leader must step down so that another
    /// node can lead.
    private static let hangingDisk = Scenario(
        name: "hanging-disk", purpose: "a leader whose disk hangs steps down within three election timeouts"
    ) { fixture in
        guard let leader = fixture.cluster.leader else { return }
        fixture.cluster.stall(leader, .log, forNanoseconds: 100 * fixture.electionTimeout)
        // The write's result does not matter. It adds a log entry that the leader cannot persist.
        fixture.write(on: leader, timeouts: 1)
        fixture.advance(timeouts: 1)
        if fixture.isLeader(leader) {
            fixture.recordFinding(
                .liveness, "\(leader) leads on although its disk has hung for three election timeouts")
        }
    }
}
