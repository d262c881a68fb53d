import Testing

@testable import Raft
@testable import Simulator

/// Tests what a node reports to its callers about membership, leadership and leader leases.
@Suite struct NodeMembershipTests {
    private static func ids(_ numbers: UInt64...) -> [NodeID] { numbers.map { NodeID($0) } }
    private static let three = Configuration(voters: ids(1, 2, 3))

    private func isApplied(_ result: ProposalResult?) -> Bool {
        if case .applied = result { return true }
        return false
    }

    private func threeNodes(_ prepare: (NodeFixture) -> Void = { _ in }) throws -> (NodeFixture, leader: UInt64) {
        let fixture = NodeFixture(initialConfiguration: Self.three)
        prepare(fixture)
        for id in UInt64(1)...3 { try fixture.start(id) }
        return (fixture, try fixture.runUntilSettled())
    }

    @Test func `a change is reported as effective and as committed, and survives a restart`() throws {
        let fixture = NodeFixture(initialConfiguration: Configuration(voters: Self.ids(1)))
        try fixture.start(1)
        _ = try fixture.runUntilSettled()
        let host = try fixture.host(1)
        #expect(
            host.committed.first == fixture.initialConfiguration, "the initial configuration is reported at startup")
        let learner = Member(id: NodeID(2), address: "b:7001")
        let result = try fixture.change(MembershipChange(add: [learner]), on: 1)
        guard case .applied(let index, _) = result else {
            Issue.record("\(String(describing: result))")
            return
        }
        let configuration = try #require(host.effective.last)
        #expect(configuration.learners == Self.ids(2) && configuration.member(NodeID(2))?.address == "b:7001")
        #expect(host.committed.last == configuration)
        fixture.run(500)
        let settled = try #require(host.committed.last)
        fixture.stop(1)
        host.effective = []
        host.committed = []
        try fixture.start(1)
        fixture.run(500)
        #expect(host.committed.first == settled)
        #expect(host.effective.first == settled)
        #expect(host.machine?.appliedPosition().configuration.map { $0.index >= index } == true)
        #expect(host.failures == [])
    }

    @Test func `a follower forwards a change to the leader and completes it once it is applied`() throws {
        let (fixture, leader) = try threeNodes()
        let follower: UInt64 = leader == 1 ? 2 : 1
        #expect(isApplied(try fixture.change(MembershipChange(add: [Member(id: NodeID(4))]), on: follower)))
        #expect(try fixture.host(follower).effective.last?.isMember(NodeID(4)) == true)
        #expect(try fixture.change(MembershipChange(promote: Self.ids(9)), on: follower) == .refused(.invalidChange))
    }

    @Test func `a change that cannot be encoded is refused before it is sent`() throws {
        let (fixture, leader) = try threeNodes()
        let sent = fixture.sentCount
        let results = ResultRecorder<ProposalResult>()
        let long = Member(id: NodeID(4), address: String(repeating: "a", count: Member.addressBytesMax + 1))
        let many = MembershipChange(remove: (10...80).map { NodeID($0) })
        for change in [MembershipChange(add: [long]), many] {
            try fixture.node(leader).changeMembership(change, timeoutNanoseconds: 1_000, results.callback("change"))
        }
        #expect(results.all.map(\.value) == [.refused(.invalidChange), .refused(.invalidChange)])
        #expect(fixture.sentCount == sent)
    }

    @Test func `a node that joins with no configuration learns it and becomes a voter`() throws {
        let (fixture, leader) = try threeNodes()
        try fixture.start(4, initialConfiguration: Configuration.none)
        fixture.run(1_000)
        #expect(try fixture.node(4).statusOnCoreQueue.term == .zero, "it has not campaigned")
        let joiner = Member(id: NodeID(4), address: "d:7001", isJoining: true)
        #expect(isApplied(try fixture.change(MembershipChange(add: [joiner]), on: leader)))
        let joined = fixture.run(20_000) {
            fixture.hosts[NodeID(4)]?.committed.last.map { $0.voters.contains(NodeID(4)) && !$0.isJoint } ?? false
        }
        #expect(joined)
        #expect(fixture.hosts.values.allSatisfy { $0.failures.isEmpty })
    }

    @Test func `bug 34: a removed node is notified once and does not disrupt the leader`() throws {
        let (fixture, leader) = try threeNodes()
        let gone: UInt64 = leader == 3 ? 2 : 3
        #expect(isApplied(try fixture.change(MembershipChange(remove: [NodeID(gone)]), on: leader)))
        #expect(fixture.run(20_000) { fixture.hosts[NodeID(gone)]?.removedCount == 1 })
        let term = try fixture.node(leader).statusOnCoreQueue.term
        fixture.run(5_000)
        #expect(try fixture.host(gone).removedCount == 1)
        #expect(try fixture.node(leader).statusOnCoreQueue.term == term)
        #expect(try fixture.host(leader).committed.last?.voters.count == 2)
    }

    @Test func `leadership moves to the requested node, even when a follower requests it`() throws {
        let (fixture, leader) = try threeNodes()
        let target = try #require([1, 2, 3].first { $0 != leader })
        try fixture.node(target).transferLeadership(to: NodeID(target))
        #expect(fixture.run(3_000) { fixture.leader == target })
    }

    @Test func `a leader serves lease reads without sending messages, until the lease expires`() throws {
        let (fixture, leader) = try threeNodes {
            $0.core.leaderLeaseReads = true
        }
        fixture.run(1_000)
        let results = ResultRecorder<ReadResult>()
        let sent = fixture.sentCount
        try fixture.node(leader).leaderLeaseRead(timeoutNanoseconds: 1_000_000_000, results.callback("leased"))
        fixture.run(1) { !results.all.isEmpty }
        #expect(results.all.count == 1 && fixture.sentCount == sent)
        guard case .ready = results.all.first?.value else {
            Issue.record("\(results.all)")
            return
        }
        // Wait until the lease has expired but check-quorum may not have fired. The read then needs a round, which
        // fails.
        fixture.cut = [NodeID(leader)]
        fixture.run(100)
        try fixture.node(leader).leaderLeaseRead(timeoutNanoseconds: 400_000_000, results.callback("too late"))
        #expect(fixture.run(2_000) { results.all.count == 2 })
        if case .ready = results.all.last?.value { Issue.record("a read was served after the lease expired") }
    }

    // MARK: Leader contact

    @Test func `staleness is the time since the last contact with the leader or with a quorum`() throws {
        let (fixture, leader) = try threeNodes()
        let follower = try #require([1, 2, 3].first { $0 != leader })
        let tick = NodeOptions().tickNanoseconds
        fixture.run(1_000)
        // Two ticks between heartbeats, one for publishing the status and one for message delay.
        #expect(try fixture.node(follower).leaderContactAgeNanoseconds <= 4 * tick)
        #expect(try fixture.node(leader).leaderContactAgeNanoseconds <= 4 * tick)
        fixture.cut = [NodeID(leader)]
        for step in UInt64(1)...6 {
            fixture.run(50)
            let age = try fixture.node(leader).leaderContactAgeNanoseconds
            #expect(age + 3 * tick >= step * 50_000_000, "the contact age of an isolated leader grows")
        }
    }
}
