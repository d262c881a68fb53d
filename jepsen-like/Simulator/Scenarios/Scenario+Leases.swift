import Raft

/// Scenarios that provoke stale reads under the leader lease through precisely delayed replies.
extension Scenario {
    static let leases = [lateLease, leaseInTransfer]

    private static func enableLeaderLease(_ options: inout SimulatedCluster.Options) {
        options.core.leaderLeaseReads = true
        options.core.checkQuorum = false
        options.network.isOrdered = true
        options.network.clogMessagesMax = 1_000
    }

    /// The replies to a heartbeat round arrive just before the followers' promise not to vote expires (thesis §6.4.1).
    private static let lateLease = Scenario(
        name: "late-lease", purpose: "late heartbeat replies do not extend the leader lease",
        prepare: enableLeaderLease,
        play: { fixture in
            // Repeat, because in about one attempt in fifteen no new leader is elected in time.
            for _ in 0..<5 {
                try fixture.wait("a leader of all", 50) {
                    guard let leader = fixture.cluster.leader else { return false }
                    return fixture.nodes.allSatisfy { fixture.cluster.summary($0)?.leader == leader }
                }
                fixture.advance(timeouts: 2)
                try playLateLease(fixture)
                fixture.heal()
                fixture.advance(timeouts: 12)
            }
        })

    private static func playLateLease(_ fixture: ScenarioFixture) throws {
        guard let old = fixture.cluster.leader, fixture.write(on: old) else {
            throw ScenarioError("the first write has no answer")
        }
        let others = fixture.others(than: old)
        // Delay the current replies until their round is about to expire, and all later messages until after the
        // attempt has ended.
        for other in others {
            fixture.cluster.network.clog(from: other, to: old, forNanoseconds: fixture.electionTimeout * 85 / 100)
        }
        fixture.advance(timeouts: 0.15)
        for other in others {
            fixture.cluster.network.clog(from: other, to: old, forNanoseconds: 10 * fixture.electionTimeout)
            fixture.cut(old, other)
        }
        for _ in 0..<40 {
            fixture.advance(timeouts: 0.05)
            guard let new = others.first(where: { fixture.isLeader($0) }) else { continue }
            fixture.beginWrite(on: new)
            for _ in 0..<20 {
                fixture.advance(timeouts: 0.03)
                fixture.beginRead(on: old, isLeased: true)
            }
            return
        }
    }

    /// A leader that sends TimeoutNow cannot know when the target takes over, so it must stop using its lease
    /// (catalogue bug 47).
    private static let leaseInTransfer = Scenario(
        name: "lease-in-transfer", purpose: "a leader serves no lease reads during a leadership transfer",
        prepare: enableLeaderLease,
        play: { fixture in
            guard let old = fixture.cluster.leader, let target = fixture.others(than: old).first else { return }
            let others = fixture.others(than: old)
            guard fixture.write(on: old) else { throw ScenarioError("the first write has no answer") }
            fixture.advance(timeouts: 1)
            fixture.cluster.raft(old)?.transferLeadership(to: target)
            try fixture.wait("the word to stand", 10) { fixture.sent(.timeoutNow) > 0 }
            // The old leader receives no further messages.
            for other in others { fixture.cut(other, old) }
            try fixture.wait("the new leader", 10) { fixture.isLeader(target) }
            guard fixture.write(on: target, timeouts: 5) else { throw ScenarioError("the new leader takes no writes") }
            for _ in 0..<20 {
                fixture.beginRead(on: old, isLeased: true)
                fixture.advance(timeouts: 0.05)
            }
        })
}
