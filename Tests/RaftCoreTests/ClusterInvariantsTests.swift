import InvariantCheckers
import Testing

@testable import RaftCore

/// Tests the invariant checker itself: it must report violations and accept valid states.
@Suite struct ClusterInvariantsTests {
    private func view(
        _ id: UInt64, _ role: Role, term: UInt64, terms: [UInt64], commit: UInt64 = 0,
        configuration: Configuration = voters(1, 2, 3), at index: UInt64 = 0, entries: [Entry] = []
    ) -> ClusterView {
        var found = disk(terms: terms)
        found.entries.append(contentsOf: entries)
        return ClusterView(
            nodeID: NodeID(id), incarnation: 1, isRunning: true, role: role, term: Term(term), vote: nil,
            commit: LogIndex(commit), applied: .zero, appliedDigest: nil, durableIndex: found.last.index,
            log: found.logTail, configuration: configuration, configurationIndex: LogIndex(index))
    }

    @Test func `invariant 16: a leader need not have an entry that was committed in a later term`() {
        var checker = ClusterInvariants()
        // Node 1 leads term 3 but is isolated. Node 2 leads term 4 and commits term 1 entries that node 1 lacks.
        let old = view(1, .leader, term: 3, terms: [1, 3])
        let views = [
            old, view(2, .leader, term: 4, terms: [1, 1, 1, 4], commit: 4),
            view(3, .follower, term: 4, terms: [1, 1, 1, 4]),
        ]
        #expect(checker.check(views).isEmpty)
        // A leader of term 5 must have those entries.
        let late = view(1, .leader, term: 5, terms: [1, 3])
        #expect(checker.check([late, views[1], views[2]]).map(\.invariant) == [.leaderCompleteness])
    }

    @Test func `invariant 18: a commit needs both majorities of a joint configuration, counting only voters`() {
        let joint = voters(1, 2, outgoing: [1, 3, 4])
        func violations(holders: [UInt64]) -> [Invariant] {
            var checker = ClusterInvariants()
            let views = (1...5).map { id in
                view(
                    id, id == 1 ? .leader : .follower, term: 1, terms: holders.contains(id) ? [1] : [],
                    commit: id == 1 ? 1 : 0, configuration: joint)
            }
            return checker.check(views).map(\.invariant)
        }
        #expect(violations(holders: [1, 2]) == [.committedOnceForEver])
        #expect(violations(holders: [1, 3, 5]) == [.committedOnceForEver])
        #expect(violations(holders: [1, 2, 4]).isEmpty)
    }

    @Test func `invariant 18: a configuration does not apply to the commit that precedes it in one step`() {
        let old = voters(1, 2, 3)
        let joint = voters(2, 3, outgoing: [1, 2, 3])
        func violations(before: Configuration, commit: UInt64, holders: [UInt64] = [1, 2]) -> [Invariant] {
            var checker = ClusterInvariants()
            #expect(checker.check([view(1, .leader, term: 1, terms: [1], configuration: before)]).isEmpty)
            let views = holders.map { id in
                view(
                    id, id == 1 ? .leader : .follower, term: 1, terms: [1], commit: id == 1 ? commit : 0,
                    configuration: joint, at: 2, entries: [entry(2, 1, joint)])
            }
            return checker.check(views).map(\.invariant)
        }
        #expect(violations(before: old, commit: 1).isEmpty)
        #expect(violations(before: old, commit: 1, holders: [1]) == [.committedOnceForEver])
        #expect(violations(before: old, commit: 2) == [.committedOnceForEver])
        #expect(violations(before: joint, commit: 1) == [.committedOnceForEver])
    }

    @Test func `invariant 11: committed configurations whose quorums may be disjoint are reported`() {
        func violations(_ next: Configuration) -> [Invariant] {
            var checker = ClusterInvariants(initialConfiguration: voters(1, 2, 3))
            let views = (1...5).map { id in
                view(
                    id, id == 1 ? .leader : .follower, term: 1, terms: [], commit: id == 1 ? 1 : 0,
                    configuration: next, at: 1, entries: [entry(1, 1, next)])
            }
            return checker.check(views).map(\.invariant)
        }
        #expect(violations(voters(1, 4, 5)) == [.configurationIsSound])
        #expect(violations(voters(1, 4, 5, outgoing: [1, 2, 3])).isEmpty)
    }

    @Test func `invariant 12: a leader that is not a voter in the committed configuration is reported`() {
        var checker = ClusterInvariants()
        let views = [view(1, .leader, term: 1, terms: [1], configuration: voters(2, 3))]
        #expect(checker.check(views).map(\.invariant) == [.onlyVotersCampaign])
    }
}
