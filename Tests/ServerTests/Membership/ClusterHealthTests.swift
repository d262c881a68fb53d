import Raft
import Service
import Testing

@testable import Server

/// The health that a node derives from the configuration and the leader's silent members.
struct ClusterHealthTests {
    private func health(
        voters: [UInt64], outgoing: [UInt64] = [], silent: [UInt64]?, leader: UInt64? = 1
    ) -> ClusterHealth {
        let configuration = Configuration(
            members: (1...6).map { RaftCoreMember(id: NodeID($0), address: "") }, voters: voters.map { NodeID($0) },
            outgoing: outgoing.map { NodeID($0) }, usedThrough: NodeID(6), skipped: [], featureLevel: 1, identity: 1)
        return MembershipState(
            configuration: configuration, term: 1, leaderID: leader, lastIndex: 1, progress: [],
            silent: silent?.map { NodeID($0) }
        ).health
    }

    @Test func `only silent voters reduce the failures that are tolerated`() {
        let five: [UInt64] = [1, 2, 3, 4, 5]
        #expect(health(voters: five, silent: []).summary == "5 of 5 voters are alive, and 2 may fail")
        #expect(
            health(voters: five, silent: [2, 6]).summary
                == "nodes 2, 6 are not responding; 4 of 5 voters are alive, and 1 more may fail")
        #expect(health(voters: five, silent: [6]).state == .degraded)
        #expect(health(voters: five, silent: [2, 3, 4]).state == .unavailable)
        #expect(health(voters: [1, 2, 3, 4], silent: [2]).margin?.failuresTolerated == 0)
    }

    private func health(voters: UInt64, disconnected: [NodePair]) -> ClusterHealth {
        MembershipState(
            configuration: Configuration(voters: (1...voters).map { NodeID($0) }), term: 1, leaderID: 1, lastIndex: 1,
            progress: [], silent: [], disconnected: disconnected
        ).health
    }

    @Test func `a pair of voters that cannot connect is named, and is no spare`() {
        let health = health(voters: 3, disconnected: [NodePair(NodeID(3), NodeID(2))])
        #expect(health.state == .degraded)
        #expect(
            health.summary
                == "nodes 2 and 3 cannot connect to each other; 3 of 3 voters are alive, and no more may fail")
    }

    @Test func `for any broken links among four followers, exactly the promised failures leave a connected majority`() {
        let links = (UInt64(2)...4).flatMap { low in (low + 1...5).map { NodePair(NodeID(low), NodeID($0)) } }
        let groups = (0..<32).map { bits in (1...5).filter { bits >> ($0 - 1) & 1 == 1 }.map { NodeID(UInt64($0)) } }
        for bits in 0..<1 << links.count {
            let broken = links.indices.filter { bits >> $0 & 1 == 1 }.map { links[$0] }
            let majorities = groups.filter { group in
                group.count == 3 && !broken.contains { group.contains($0.lower) && group.contains($0.higher) }
            }
            let fatal = groups.filter { failed in majorities.allSatisfy { $0.contains(where: failed.contains) } }
            let tolerated = max(0, (fatal.map(\.count).min() ?? 0) - 1)
            #expect(health(voters: 5, disconnected: broken).margin?.failuresTolerated == tolerated, "\(broken)")
        }
    }

    @Test func `removing the only voter that both others can reach loses the majority`() {
        var state = state(stalled: [:])
        #expect(!state.losesConnectedMajority(after: MembershipChange(remove: [NodeID(1)])))
        state.disconnected = [NodePair(NodeID(2), NodeID(3))]
        #expect(state.losesConnectedMajority(after: MembershipChange(remove: [NodeID(1)])))
        #expect(!state.losesConnectedMajority(after: MembershipChange(remove: [NodeID(3)])))
    }

    @Test func `a cluster promises nothing before its first leader has heard every member`() {
        var state = state(stalled: [:])
        state.isBootstrapping = true
        #expect(state.health == ClusterHealth(.unknown, voters: 3))
    }

    @Test func `a joint change needs both majorities`() {
        #expect(health(voters: [1, 2, 4], outgoing: [1, 2, 3], silent: [3]).margin?.failuresTolerated == 0)
    }

    @Test func `nothing is claimed without a leader, or under one that does not report`() {
        #expect(health(voters: [1, 2, 3], silent: nil, leader: nil) == ClusterHealth(.unavailable, voters: 3))
        #expect(health(voters: [1, 2, 3], silent: nil) == ClusterHealth(.unknown, voters: 3))
    }

    private func state(silent: [UInt64] = [], stalled: [UInt64: Stall]) -> MembershipState {
        MembershipState(
            configuration: Configuration(voters: (1...3).map { NodeID($0) }), term: 1, leaderID: 1, lastIndex: 1,
            progress: [], silent: silent.map { NodeID($0) },
            stalled: stalled.map { StalledMember(id: NodeID($0.key), cause: $0.value) })
    }

    @Test(arguments: Stall.allCases) func `a stalled voter is named and is no spare`(cause: Stall) {
        let health = state(stalled: [3: cause]).health
        #expect(health.state == .degraded)
        #expect(health.summary == "node 3 \(cause.symptom); 2 of 3 voters are alive, and no more may fail")
    }

    @Test func `a cluster that cannot commit is unavailable, and its nodes are not ready`() {
        for state in [state(stalled: [2: .log, 3: .replication]), state(silent: [2], stalled: [3: .log])] {
            #expect(state.health.state == .unavailable)
            #expect(state.unreadiness == .noLeader)
        }
    }

    @Test func `full disks make a cluster unavailable for writes, but leave its nodes ready for reads`() {
        var state = state(stalled: [2: .space, 3: .space])
        state.ownStall = .space
        #expect(state.health.state == .unavailable)
        #expect(state.unreadiness == nil)
    }

    @Test func `followers that store entries without applying them leave the leader serving`() {
        #expect(state(stalled: [2: .apply, 3: .apply]).unreadiness == nil)
        #expect(state(stalled: [1: .apply, 2: .apply, 3: .apply]).health.state == .unavailable)
    }
}
