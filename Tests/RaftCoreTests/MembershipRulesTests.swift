import Testing

@testable import RaftCore

/// Tests the membership rules on a single node: which changes are refused, how a truncation or a snapshot affects the
/// configuration, and which messages are accepted. Covers catalogue bugs 9 and 24 to 36.
@Suite struct MembershipRulesTests {
    private let options = CoreOptions(featureLevelMax: 0)

    private func leader(voters ids: [UInt64] = [1, 2, 3], acknowledged: Bool = true) -> CoreDriver {
        var node = CoreDriver(voters: ids, options: options)
        node.lead()
        if acknowledged { node.receive(.appendReply(AppendReply(result: .matched(LogIndex(1)))), term: 1) }
        return node
    }

    private func propose(_ change: MembershipChange, to node: inout CoreDriver, nonce: UInt64 = 1) -> RefusalReason? {
        let id = ProposalID(origin: CoreDriver.one, nonce: nonce)
        let before = node.proposalsRefused.count
        node.step(.propose([Proposal(id: id, kind: .membershipChange, payload: change.encode())]))
        return node.proposalsRefused.count > before ? node.proposalsRefused.last?.reason : nil
    }

    @Test func `bug 24: a change is refused until an entry of the leader's term is committed`() {
        var node = leader(acknowledged: false)
        let change = MembershipChange(add: [Member(id: NodeID(4))])
        #expect(propose(change, to: &node) == .changeUnderWay)
        node.receive(.appendReply(AppendReply(result: .matched(LogIndex(1)))), term: 1)
        #expect(propose(change, to: &node, nonce: 2) == nil)
        #expect(node.core.configuration.learners == [NodeID(4)])
    }

    @Test func `invariant 11: only one change runs at a time, and none starts during joint consensus`() {
        var node = leader()
        #expect(propose(MembershipChange(remove: [NodeID(3)]), to: &node) == nil)
        #expect(node.core.configuration.isJoint)
        #expect(propose(MembershipChange(add: [Member(id: NodeID(4))]), to: &node, nonce: 2) == .changeUnderWay)
        node.receive(.appendReply(AppendReply(result: .matched(LogIndex(2)))), term: 1)
        // The leader leaves joint consensus automatically. No other change can start until that entry is committed.
        #expect(node.core.configuration == voters(1, 2).usedThrough(3))
        #expect(propose(MembershipChange(add: [Member(id: NodeID(4))]), to: &node, nonce: 3) == .changeUnderWay)
        node.receive(.appendReply(AppendReply(result: .matched(LogIndex(3)))), term: 1)
        #expect(propose(MembershipChange(add: [Member(id: NodeID(4))]), to: &node, nonce: 4) == nil)
    }

    @Test func `bug 25: a configuration takes effect when it is appended, before it is committed`() {
        var node = leader()
        node.receive(.appendReply(AppendReply(result: .matched(LogIndex(1)))), from: 3, term: 1)
        #expect(propose(MembershipChange(remove: [NodeID(2)]), to: &node) == nil)
        #expect(node.core.configuration.voters == [NodeID(1), NodeID(3)])
        // Nodes 1 and 2 are a majority of the three old voters, but not of the two new ones.
        node.receive(.appendReply(AppendReply(result: .matched(LogIndex(2)))), from: 2, term: 1)
        #expect(node.core.commit == LogIndex(1))
        node.receive(.appendReply(AppendReply(result: .matched(LogIndex(2)))), from: 3, term: 1)
        #expect(node.core.commit == LogIndex(2))
    }

    @Test func `bug 26: a new leader stays in an inherited joint configuration until it commits in its term`() {
        var found = disk(terms: [1])
        found.entries.append(entry(2, 1, voters(1, 2, outgoing: [1, 2, 3])))
        var node = CoreDriver(recovering: found, initialConfiguration: voters(1, 2, 3), options: options)
        node.lead()
        #expect(node.core.role == .leader && node.core.log.lastIndex == LogIndex(3))
        // Node 2 has the joint entry, but no entry of the current term yet.
        node.receive(.appendReply(AppendReply(result: .matched(LogIndex(2)))), term: 2)
        #expect(node.core.configuration.isJoint && node.core.log.lastIndex == LogIndex(3))
        node.receive(.appendReply(AppendReply(result: .matched(LogIndex(3)))), term: 2)
        #expect(!node.core.configuration.isJoint && node.core.log.lastIndex == LogIndex(4))
    }

    @Test func `bug 28: a change is refused if a quorum of the new voters is unreachable`() {
        var node = leader()
        for _ in 0..<options.electionTimeoutTicks {
            node.receive(.heartbeatReply(HeartbeatReply(round: 0)), term: 1)
            node.tick()
        }
        #expect(node.core.role == .leader)
        #expect(propose(MembershipChange(remove: [NodeID(2)]), to: &node) == .quorumUnreachable)
        #expect(propose(MembershipChange(remove: [NodeID(3)]), to: &node, nonce: 2) == nil)
    }

    @Test func `bug 28: a voter that has never responded to this leader does not count as reachable`() {
        var node = leader()
        #expect(propose(MembershipChange(remove: [NodeID(2)]), to: &node) == .quorumUnreachable)
        node.receive(.heartbeatReply(HeartbeatReply(round: 0)), from: 3, term: 1)
        #expect(propose(MembershipChange(remove: [NodeID(2)]), to: &node, nonce: 2) == nil)
    }

    /// Returns a leader that holds the removal of node 2, whose probe only node 2 has stored.
    private func probingLeader() -> CoreDriver {
        var options = options
        options.probesVoters = true
        var node = CoreDriver(voters: [1, 2, 3], options: options)
        node.lead()
        for id: UInt64 in [2, 3] {
            node.receive(.appendReply(AppendReply(result: .matched(LogIndex(1)))), from: id, term: 1)
        }
        #expect(propose(MembershipChange(remove: [NodeID(2)]), to: &node) == nil)
        node.receive(.appendReply(AppendReply(result: .matched(LogIndex(2)))), from: 2, term: 1)
        #expect(!node.core.configuration.isJoint)
        return node
    }

    @Test func `voters change only when the new ones have stored an entry after the request`() {
        var node = probingLeader()
        #expect(propose(MembershipChange(remove: [NodeID(3)]), to: &node, nonce: 2) == .changeUnderWay)
        node.receive(.appendReply(AppendReply(result: .matched(LogIndex(2)))), from: 3, term: 1)
        #expect(node.core.configuration.voters == [NodeID(1), NodeID(3)])
    }

    @Test func `a held change is refused for good when a needed voter has stalled`() {
        var node = probingLeader()
        for _ in 0..<options.stallTicks {
            #expect(node.proposalsRefused.isEmpty)
            for id: UInt64 in [2, 3] { node.receive(.heartbeatReply(HeartbeatReply(round: 0)), from: id, term: 1) }
            node.tick()
        }
        #expect(node.proposalsRefused.map(\.reason) == [.quorumUnreachable])
        node.receive(.appendReply(AppendReply(result: .matched(LogIndex(2)))), from: 3, term: 1)
        #expect(node.core.configuration.voters.count == 3)
    }

    @Test func `a held change does not outlast the leadership`() {
        var node = probingLeader()
        node.receive(.heartbeatReply(HeartbeatReply(round: 0)), from: 3, term: 2)
        #expect(node.core.voterProbe == nil)
    }

    @Test func `a voter with a full disk is reported, and a change may not make writes depend on it`() {
        var node = leader()
        node.receive(.heartbeatReply(HeartbeatReply(round: 0, storageIsLow: true)), from: 3, term: 1)
        #expect(node.core.stalledMembers == [StalledMember(id: NodeID(3), cause: .space)])
        #expect(propose(MembershipChange(remove: [NodeID(2)]), to: &node) == .quorumUnreachable)
        node.receive(.heartbeatReply(HeartbeatReply(round: 0, storageIsLow: true)), from: 2, term: 1)
        #expect(propose(MembershipChange(remove: [NodeID(2)]), to: &node, nonce: 2) == nil)
    }

    @Test func `bug 36: a lagging or unresponsive learner is not promoted`() {
        var node = leader()
        #expect(propose(MembershipChange(add: [Member(id: NodeID(4))]), to: &node) == nil)
        node.receive(.appendReply(AppendReply(result: .matched(LogIndex(2)))), term: 1)
        let promotion = MembershipChange(promote: [NodeID(4)])
        #expect(propose(promotion, to: &node, nonce: 2) == .notCaughtUp)
        node.receive(.appendReply(AppendReply(result: .matched(LogIndex(2)))), from: 4, term: 1)
        node.tick()
        var late = node
        for _ in 0..<options.electionTimeoutTicks {
            late.receive(.heartbeatReply(HeartbeatReply(round: 0)), term: 1)
            late.tick()
        }
        #expect(late.core.role == .leader)
        #expect(propose(promotion, to: &late, nonce: 3) == .notCaughtUp)
        #expect(propose(promotion, to: &node, nonce: 3) == nil)
        #expect(node.core.configuration.voters.count == 4)
    }

    @Test func `bug 36: a learner is not caught up if its round took longer than an election timeout`() {
        var rounds = CatchUp(target: LogIndex(100), startedTicks: 0)
        func observe(_ match: UInt64, _ last: UInt64, _ now: UInt64, silent: Bool = false) -> Bool {
            rounds.observe(
                match: LogIndex(match), lastIndex: LogIndex(last), nowTicks: now, timeoutTicks: 10, isWorking: !silent)
            return rounds.isCaughtUp
        }
        #expect(!observe(50, 200, 10))
        #expect(!observe(100, 300, 25))
        #expect(!observe(299, 310, 30))
        #expect(observe(300, 320, 35))
        #expect(observe(310, 330, 45))
        #expect(!observe(310, 330, 46))
        #expect(observe(320, 330, 47) == false && observe(330, 330, 48))
        #expect(!observe(330, 330, 49, silent: true))
    }

    @Test func `an undecodable or invalid change is refused`() {
        var node = leader()
        #expect(propose(MembershipChange(remove: [NodeID(9)]), to: &node) == .invalidChange)
        let id = ProposalID(origin: CoreDriver.one, nonce: 2)
        node.step(.propose([Proposal(id: id, kind: .membershipChange, payload: [9, 9])]))
        #expect(node.proposalsRefused.map(\.reason) == [.invalidChange, .invalidChange])
        #expect(node.core.log.lastIndex == LogIndex(1))
    }

    @Test("bugs 29, 31 and 32: a truncation reverts every configuration that it removes", arguments: [0, 1, 2])
    func truncation(cut: Int) {
        let joint = voters(1, 2, outgoing: [1, 2, 3])
        var node = CoreDriver(options: options)
        let entries = [
            Entry(index: LogIndex(1), term: Term(1), kind: .command), entry(2, 1, joint),
            entry(3, 1, joint.leavingJoint()),
        ]
        node.receive(.append(AppendRequest(previous: .zero, entries: entries, commit: .zero)), term: 1)
        #expect(node.core.configuration == joint.leavingJoint())
        let keep = UInt64(3 - cut)
        node.append(after: (keep, 1), terms: [2], from: 3, term: 2)
        #expect(node.core.configuration == [joint.leavingJoint(), joint, voters(1, 2, 3)][cut])
        #expect(node.core.history.items.count == 3 - cut)
        #expect(node.configurations.last == node.core.configuration)
    }

    @Test func `bug 29: a snapshot's configuration replaces those in the log that the snapshot discards`() {
        let stale = voters(1, 2, outgoing: [1, 2, 3])
        var node = CoreDriver(options: options)
        let entries = [Entry(index: LogIndex(1), term: Term(1), kind: .command), entry(2, 1, stale)]
        node.receive(.append(AppendRequest(previous: .zero, entries: entries, commit: .zero)), term: 1)
        let inside = LoggedConfiguration(index: LogIndex(2), configuration: voters(1, 2, 3, 4))
        var replaced = node
        replaced.step(.snapshotInstalled(position: position(5, 2), configuration: inside))
        #expect(replaced.core.configuration == inside.configuration)
        #expect(replaced.core.history.items == [inside])
        // The snapshot covers no configuration entry, so the bootstrap configuration applies again.
        var founding = node
        founding.step(.snapshotInstalled(position: position(5, 2), configuration: nil))
        #expect(founding.core.configuration == voters(1, 2, 3))
        // The snapshot matches the log, so the entries after it are retained.
        var survivor = node
        survivor.step(.snapshotInstalled(position: position(1, 1), configuration: nil))
        #expect(survivor.core.configuration == stale)
    }

    @Test func `bug 27: the configurations in the log take effect again after a restart`() {
        var found = disk(terms: [1, 1])
        found.entries.append(entry(3, 1, voters(1, 2, outgoing: [1, 2, 3])))
        let node = CoreDriver(
            recovering: found, initialConfiguration: .none,
            configuration: LoggedConfiguration(index: LogIndex(1), configuration: voters(1, 2, 3)), options: options)
        #expect(node.core.configuration.isJoint)
        #expect(node.core.history.items.map(\.index) == [LogIndex(1), LogIndex(3)])
    }

    @Test func `an append with an undecodable configuration is ignored`() {
        var node = CoreDriver(options: options)
        let broken = Entry(index: LogIndex(1), term: Term(1), kind: .configuration, payload: [1, 2, 3])
        node.receive(.append(AppendRequest(previous: .zero, entries: [broken], commit: .zero)), term: 1)
        #expect(node.core.log.lastIndex == .zero && node.core.ignoredMessages == 1)
    }

    @Test func `the configuration is reported only at the first step and when it changes`() {
        var node = leader()
        #expect(node.configurations == [voters(1, 2, 3)])
        #expect(propose(MembershipChange(add: [Member(id: NodeID(4))]), to: &node) == nil)
        node.propose(7)
        #expect(node.configurations.map(\.learners) == [[], [NodeID(4)]])
    }
}

extension Configuration {
    func usedThrough(_ id: UInt64) -> Configuration {
        Configuration(members: members, voters: voters, outgoing: outgoing, usedThrough: NodeID(id))
    }
}
