import Testing

@testable import RaftCore

/// Tests when a leader raises the feature level to `featureLevelMin` without hearing from every member.
@Suite struct MinimumLevelTests {
    private static let timeoutTicks = 10
    private let options = CoreOptions(electionTimeoutTicks: timeoutTicks, featureLevelMin: 17, featureLevelMax: 18)

    /// Returns node 1 as the new leader of a cluster at level 7.
    private func leader(voters: [UInt64] = [1, 2, 3], learners: [UInt64] = []) -> CoreDriver {
        let configuration = Configuration(
            members: (voters + learners).map { Member(id: NodeID($0)) }, voters: voters.map { NodeID($0) },
            featureLevel: 7, identity: 1)
        var node = CoreDriver(recovering: SimulatedDisk(), initialConfiguration: configuration, options: options)
        node.lead()
        return node
    }

    /// Lets time pass, in which the given members store every entry and announce their levels.
    private func run(_ node: inout CoreDriver, ticks: Int = 3 * timeoutTicks, announcing levels: [UInt64: UInt16]) {
        for _ in 0..<ticks {
            for (id, level) in levels.sorted(by: <) {
                let reply = HeartbeatReply(round: 0, featureLevelMax: level, matched: node.core.log.lastIndex)
                node.receive(.heartbeatReply(reply), from: id, term: node.core.term.rawValue)
            }
            node.tick()
        }
        #expect(node.core.role == .leader)
    }

    @Test func `two of three raise the level to the minimum after an election timeout, but no higher`() {
        var node = leader()
        run(&node, ticks: Self.timeoutTicks - 1, announcing: [2: 18])
        #expect(node.core.configuration.featureLevel == 7)
        run(&node, ticks: 1, announcing: [2: 18])
        #expect(node.core.configuration.featureLevel == 17)
        run(&node, announcing: [2: 18])
        #expect(node.core.configuration.featureLevel == 17)
        run(&node, announcing: [2: 18, 3: 18])
        #expect(node.core.configuration.featureLevel == 18)
    }

    @Test func `a slow first reply from an older member prevents the rise to the minimum`() {
        var node = leader()
        run(&node, ticks: Self.timeoutTicks - 1, announcing: [2: 18])
        run(&node, announcing: [2: 18, 3: 16])
        #expect(node.core.configuration.featureLevel == 16)
    }

    @Test func `a member that responds but has announced no level yet prevents the rise`() {
        var node = leader()
        for _ in 0..<(3 * Self.timeoutTicks) {
            node.receive(.appendReply(AppendReply(result: .matched(.zero))), from: 3, term: node.core.term.rawValue)
            run(&node, ticks: 1, announcing: [2: 18])
        }
        #expect(node.core.configuration.featureLevel == 7)
    }

    @Test func `with two older members the level stays, also when one of them fails`() {
        var node = leader()
        run(&node, announcing: [2: 16, 3: 16])
        #expect(node.core.configuration.featureLevel == 16)
        run(&node, announcing: [2: 16])
        #expect(node.core.configuration.featureLevel == 16)
    }

    @Test func `an older learner prevents the rise only while it responds`() {
        var node = leader(learners: [4])
        run(&node, announcing: [2: 18, 4: 16])
        #expect(node.core.configuration.featureLevel == 7)
        run(&node, announcing: [2: 18])
        #expect(node.core.configuration.featureLevel == 17)
    }

    @Test func `neither a learner nor a voter that has fallen silent completes the majority`() {
        var node = leader(learners: [4])
        run(&node, ticks: 1, announcing: [2: 18, 4: 18])
        run(&node, ticks: Self.timeoutTicks + 2, announcing: [4: 18])
        #expect(node.core.configuration.featureLevel == 7)
    }

    @Test func `an initial member that fails after its first vote delays nothing, and is recorded when it returns`() {
        var options = options
        options.bootstrapsUnanimously = true
        var cluster = TestCluster(nodes: 3, options: options)
        cluster.assignIncarnations()
        for _ in 0..<(2 * Self.timeoutTicks) where cluster.nodes[0].core.role == .follower { cluster.tick(0) }
        cluster.exchange { message in
            switch message.body {
            case .append, .heartbeat: message.to != NodeID(3)
            default: true
            }
        }
        cluster.isolate(2)
        cluster.crash(2)
        cluster.tickAll(times: 3 * Self.timeoutTicks)
        let without = cluster.nodes[0].core.history.committed.configuration
        #expect(without.featureLevel == 17)
        #expect(without.members.map(\.incarnation) == [1001, 2001, 0])
        #expect(without.isBootstrapping)
        cluster.heal()
        cluster.restart(2)
        cluster.tickAll(times: 3 * Self.timeoutTicks)
        let complete = cluster.nodes[2].core.history.committed.configuration
        #expect(complete.featureLevel == 18)
        #expect(complete.members.map(\.incarnation) == [1001, 2001, 3001])
        #expect(complete.identity == without.identity)
        #expect(!complete.isBootstrapping)
        cluster.expectNoProblems()
    }
}
