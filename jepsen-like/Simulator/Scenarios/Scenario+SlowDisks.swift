import Raft

/// Scenarios with disks that stay slow or hang. They check that the cluster makes progress, and reports what it does.
extension Scenario {
    static let slowDisks =
        [3, 5].flatMap { [allSlow(nodes: $0), slowElection(nodes: $0), slowVoters(nodes: $0)] } + [
            impatientVoter, slowApply, hungMembers, hungSpare, slowSpare, fullSpare, slowFavourite, relapsingFavourite,
        ]

    /// Gives a cluster the timeouts of a real one, and a log that is not compacted meanwhile.
    static func realTimeouts(nodes: Int = 3) -> @Sendable (inout SimulatedCluster.Options) -> Void {
        { options in
            options.nodeCount = nodes
            options.core.heartbeatTicks = 5
            options.core.electionTimeoutTicks = 50
            options.core.probesVoters = true
            options.node.checkpointBytes = 1 << 20
            options.log.segmentBytes = 256 << 10
            options.network.isOrdered = true
        }
    }

    static func name(_ base: String, nodes: Int) -> String { nodes == 3 ? base : "\(base)-\(nodes)" }

    private static func allSlow(nodes: Int) -> Scenario {
        Scenario(
            name: name("slow-disks", nodes: nodes),
            purpose: "with slow syncs on all nodes, the leader stays and serves",
            prepare: realTimeouts(nodes: nodes)
        ) { fixture in
            for milliseconds: UInt64 in [400, 1_100] {
                fixture.slowDisks(of: fixture.nodes, milliseconds: milliseconds)
                fixture.expectElections(atMost: 1) { fixture.expectProgress(on: fixture.nodes, seconds: 10) }
            }
        }
    }

    private static func slowElection(nodes: Int) -> Scenario {
        Scenario(
            name: name("slow-election", nodes: nodes), purpose: "nodes that know their disks are slow wait for votes",
            prepare: realTimeouts(nodes: nodes)
        ) { fixture in
            fixture.slowDisks(of: fixture.nodes, milliseconds: 1_100)
            fixture.writeSteadily(on: fixture.nodes, seconds: 4)
            let leader = try fixture.leader()
            fixture.expectElections(atMost: 2) {
                fixture.cluster.crash(leader, .kill)
                fixture.advance(timeouts: 30)
                fixture.expectProgress(on: fixture.others(than: leader), seconds: 3)
            }
        }
    }

    private static func slowVoters(nodes: Int) -> Scenario {
        Scenario(
            name: name("slow-voters", nodes: nodes), purpose: "a fast candidate learns to wait for slow voters",
            prepare: realTimeouts(nodes: nodes)
        ) { fixture in
            let leader = try fixture.leader()
            let others = fixture.others(than: leader)
            let slow = Array(others.suffix(nodes / 2))
            // The slow voters miss a write, so that only a fast node can win.
            for node in slow { fixture.cluster.crash(node, .kill) }
            fixture.write(on: leader)
            fixture.cluster.crash(leader, .kill)
            fixture.advance(timeouts: 1)
            for node in slow { try fixture.cluster.start(node) }
            fixture.slowDisks(of: slow, milliseconds: 2_000)
            fixture.expectElections(atMost: 4) {
                fixture.advance(timeouts: 60)
                fixture.expectProgress(on: others, seconds: 3)
            }
        }
    }

    private static let impatientVoter = Scenario(
        name: "impatient-voter", purpose: "a fast voter that times out does not depose the winner of a slow election",
        prepare: realTimeouts(nodes: 5)
    ) { fixture in
        let leader = try fixture.leader()
        let others = fixture.others(than: leader)
        let candidate = others[0]
        fixture.slowDisks(of: Array(others.dropLast()), milliseconds: 2_000)
        fixture.writeSteadily(on: [leader], seconds: 6)
        fixture.advance(timeouts: 20)
        // At first, only the candidate reaches a majority.
        for from in others.dropFirst() { for to in others.dropFirst() where to != from { fixture.cut(from, to) } }
        let term = fixture.term(of: leader)
        fixture.cluster.crash(leader, .kill)
        try fixture.wait("all have been asked for votes", 40) { others.allSatisfy { fixture.term(of: $0) > term } }
        fixture.heal()
        // Otherwise the winner's first heartbeat could reach the fast voter before the replies to its pre-vote.
        fixture.cut(candidate, others[3])
        // The votes take four timeouts. A wrong pre-vote would take effect right after them.
        fixture.expectElections(atMost: 0) { fixture.advance(timeouts: 4.6) }
        if !fixture.isLeader(candidate) { fixture.recordFinding(.liveness, "\(candidate) does not win") }
    }

    private static let slowApply = Scenario(
        name: "slow-apply", purpose: "a leader stays while all nodes apply slowly, and leaves when only it does",
        prepare: realTimeouts()
    ) { fixture in
        let leader = try fixture.leader()
        // A follower that had yet to apply the leader's last entry would be behind, and rightly be named.
        fixture.advance(timeouts: 1)
        fixture.expectElections(atMost: 0) {
            for node in fixture.nodes { fixture.cluster.stall(node, .apply, forNanoseconds: 4_000_000_000) }
            fixture.expectProgress(on: fixture.nodes, seconds: 8)
        }
        fixture.cluster.stall(leader, .apply, forNanoseconds: 60_000_000_000)
        fixture.writeSteadily(on: fixture.nodes, seconds: 3)
        if fixture.isLeader(leader) { fixture.recordFinding(.liveness, "\(leader) leads on although its apply hangs") }
    }

    private static let hungMembers = Scenario(
        name: "hung-members",
        purpose: "every node names the followers whose log or apply hangs, and only while it does",
        prepare: realTimeouts(nodes: 5)
    ) { fixture in
        let leader = try fixture.leader()
        let followers = fixture.others(than: leader)
        // With three hung logs nothing is committed, so no apply could be late.
        for causes: [Stall] in [[.log], [.apply, .log, .apply], [.log, .log, .log]] {
            let hung = zip(followers, causes).map(StalledMember.init)
            for member in hung {
                fixture.cluster.stall(member.id, member.cause == .log ? .log : .apply, forNanoseconds: 10_000_000_000)
            }
            fixture.writeSteadily(on: [leader], seconds: 9)
            fixture.expectStalled(hung)
            fixture.writeSteadily(on: [leader], seconds: 2)
            fixture.expectStalled([])
        }
    }

    private static let hungSpare = Scenario(
        name: "hung-spare", purpose: "a voter is not removed if a hung one would be needed, but the hung one is",
        prepare: realTimeouts()
    ) { fixture in
        let leader = try fixture.leader()
        let followers = fixture.others(than: leader)
        let removal = MembershipChange(remove: [followers[1]])
        fixture.cluster.stall(followers[0], .log, forNanoseconds: 600_000_000_000)
        for timeouts in [1.0, 2] {
            fixture.advance(timeouts: timeouts)
            guard fixture.result(of: removal, on: followers[1]) == .refused(.quorumUnreachable) else {
                return fixture.recordFinding(.liveness, "the removal of the only sound follower is not refused in time")
            }
        }
        if fixture.change(MembershipChange(remove: [followers[0]]), on: leader)?.members.count != 2 {
            fixture.recordFinding(.liveness, "the hung follower is not removed")
        }
        fixture.expectProgress(on: [leader], seconds: 1)
    }

    private static let slowSpare = Scenario(
        name: "slow-spare", purpose: "slow disks delay a removal, but do not prevent it",
        prepare: realTimeouts(nodes: 5)
    ) { fixture in
        let leader = try fixture.leader()
        let followers = fixture.others(than: leader)
        for (slow, removed) in [(followers, followers[0]), ([leader], followers[1])] {
            fixture.slowDisks(of: slow, milliseconds: 1_100)
            fixture.writeSteadily(on: [leader], seconds: 6)
            guard case .applied = fixture.result(of: MembershipChange(remove: [removed]), on: leader) else {
                return fixture.recordFinding(.liveness, "\(removed) is not removed")
            }
        }
    }

    private static let fullSpare = Scenario(
        name: "full-spare", purpose: "a voter with a full disk is reported, and no removal makes writes depend on it",
        prepare: {
            realTimeouts()(&$0)
            $0.log.storageLowBytes = 1 << 20
        },
        play: { fixture in
            let leader = try fixture.leader()
            let followers = fixture.others(than: leader)
            fixture.cluster.node(followers[0]).disk.fill(leavingBytes: 512 << 10)
            fixture.advance(timeouts: 5)
            fixture.expectStalled([StalledMember(id: followers[0], cause: .space)])
            if fixture.change(MembershipChange(remove: [followers[1]]), on: leader)?.voters.count != 3 {
                fixture.recordFinding(.liveness, "\(leader) accepts the removal of the only follower with disk space")
            }
        })

    private static let slowFavourite = Scenario(
        name: "slow-favourite", purpose: "the preferred voter leads again only when its disk is fast again",
        prepare: realTimeouts()
    ) { fixture in
        let favourite = try fixture.preferLeader()
        fixture.slowDisks(of: [favourite], milliseconds: 700)
        fixture.expectElections(atMost: 2) {
            for _ in 0..<40 {
                fixture.beginProbe(on: favourite)
                fixture.advance(timeouts: 3)
            }
        }
        fixture.slowDisks(of: [favourite], milliseconds: 1)
        fixture.writeSteadily(on: fixture.nodes, seconds: 3)
        if !fixture.isLeader(favourite) { fixture.recordFinding(.liveness, "\(favourite) does not lead again") }
    }

    private static let relapsingFavourite = Scenario(
        name: "relapsing-favourite", purpose: "a preferred voter that stalls whenever it leads waits longer each time",
        prepare: realTimeouts()
    ) { fixture in
        let favourite = try fixture.preferLeader()
        // It leaves three times and returns twice, after 10 and 20 s. Two more elections allow for split votes.
        fixture.expectElections(atMost: 7) {
            for _ in 0..<60 {
                if fixture.isLeader(favourite) { fixture.cluster.stall(favourite, .log, forNanoseconds: 900_000_000) }
                fixture.writeSteadily(on: fixture.nodes, seconds: 1)
            }
        }
    }
}
