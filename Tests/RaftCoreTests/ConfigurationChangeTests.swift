import Testing

@testable import RaftCore

/// Tests configuration transitions without a log, exhaustively for up to four voters.
@Suite struct ConfigurationChangeTests {
    private func subsets(_ count: Int) -> [[NodeID]] {
        (0..<(1 << count)).map { bits in
            (0..<count).filter { bits >> $0 & 1 == 1 }.map { NodeID(UInt64($0) + 1) }
        }
    }

    /// Searches for a pair of disjoint quorums by brute force, without the shortcut in `everyQuorumIntersects`.
    private func quorumsIntersect(_ first: Configuration, _ second: Configuration) -> Bool {
        let all = Set(first.memberIDs + second.memberIDs).sorted()
        for subset in 0..<(1 << all.count) {
            func isInside(_ node: NodeID) -> Bool { all.firstIndex(of: node).map { subset >> $0 & 1 == 1 } ?? false }
            if first.hasQuorum(of: isInside) && second.hasQuorum(of: { !isInside($0) }) { return false }
        }
        return true
    }

    @Test func `invariant 11: over all changes of up to four voters, consecutive quorums intersect`() throws {
        var steps = 0
        for voterSet in subsets(4) where !voterSet.isEmpty {
            let before = Configuration(members: (1...5).map { Member(id: NodeID($0)) }, voters: voterSet)
            for removed in subsets(5) {
                for promoted in subsets(5) {
                    let change = MembershipChange(
                        promote: promoted.filter { !voterSet.contains($0) && !removed.contains($0) }, remove: removed)
                    let next: Configuration
                    do {
                        next = try before.applying(change)
                    } catch {
                        #expect([.nothingToDo, .noVoterLeft].contains(error), "\(error)")
                        continue
                    }
                    steps += 1
                    let wanted = (voterSet + change.promote).filter { !removed.contains($0) }.sorted()
                    var final = next
                    if next.isJoint {
                        #expect(next.outgoing == voterSet)
                        final = next.leavingJoint()
                        if !quorumsIntersect(next, final) { Issue.record("\(next) to \(final)") }
                        #expect(next.everyQuorumIntersects(final))
                    }
                    if !quorumsIntersect(before, next) { Issue.record("\(before) to \(next)") }
                    #expect(final.voters == wanted && !final.isJoint)
                    for node in removed { #expect(final.wasRemoved(node) && !final.isMember(node)) }
                }
            }
        }
        #expect(steps > 1000)
    }

    @Test func `relocation changes only the address, and other changes keep the old encoding`() throws {
        let before = Configuration(
            members: [Member(id: NodeID(1), address: "a:1"), Member(id: NodeID(2), address: "b:1", incarnation: 7)],
            voters: [NodeID(1), NodeID(2)])
        let change = MembershipChange(relocate: [.init(id: NodeID(2), address: "c:9")])
        let next = try before.applying(change)
        #expect(next.member(NodeID(2)) == Member(id: NodeID(2), address: "c:9", incarnation: 7))
        #expect(next.voters == before.voters && !next.isJoint && next.member(NodeID(1)) == before.member(NodeID(1)))
        #expect(try MembershipChange.decode(change.encode()) == change && change.encode().first == 2)
        #expect(MembershipChange(remove: [NodeID(2)]).encode().first == 1)
        #expect(throws: MembershipProblem.nothingToDo) { try next.applying(change) }
        #expect(throws: MembershipProblem.unknownMember(NodeID(3))) {
            try next.applying(MembershipChange(relocate: [.init(id: NodeID(3), address: "c:9")]))
        }
        let long = String(repeating: "x", count: Member.addressBytesMax + 1)
        #expect(throws: MembershipProblem.addressTooLong(NodeID(2), long.count)) {
            try next.applying(MembershipChange(relocate: [.init(id: NodeID(2), address: long)]))
        }
    }

    @Test func `the checker's quorum intersection shortcut agrees with brute force`() {
        for first in subsets(4) where !first.isEmpty {
            for second in subsets(4) where !second.isEmpty {
                for outgoing in subsets(4) {
                    let left = Configuration(voters: first)
                    let right = Configuration(voters: second, outgoing: outgoing)
                    if left.everyQuorumIntersects(right) != quorumsIntersect(left, right) {
                        Issue.record("\(first) and \(second), outgoing \(outgoing)")
                    }
                }
            }
        }
        #expect(!voters(1).everyQuorumIntersects(voters(2)))
        #expect(!voters(1, 2, 3, 4, 5).everyQuorumIntersects(voters(1, 2)))
        #expect(voters(1, 2, 3).everyQuorumIntersects(voters(1, 2, 3, 4)))
    }

    @Test func `a promoted learner replaces its voter in one joint step`() throws {
        var change = MembershipChange(add: [Member(id: NodeID(4), isJoining: true, replaces: NodeID(2))])
        let learning = try voters(1, 2, 3).applying(change)
        #expect(!learning.isJoint && learning.learners == [NodeID(4)])
        change = MembershipChange(promote: [NodeID(4)])
        let joint = try learning.applying(change)
        #expect(joint.voters == [NodeID(1), NodeID(3), NodeID(4)] && joint.outgoing == learning.voters)
        #expect(joint.member(NodeID(4))?.isJoining == false && joint.isMember(NodeID(2)))
        #expect(joint.leavingJoint().wasRemoved(NodeID(2)))
    }

    @Test func `each invalid change is rejected with a specific problem`() {
        let before = voters(1, 2, 3)
        func problem(_ change: MembershipChange) -> MembershipProblem? {
            do { _ = try before.applying(change) } catch { return error }
            return nil
        }
        #expect(problem(MembershipChange()) == .nothingToDo)
        #expect(problem(MembershipChange(add: [Member(id: NodeID(3))])) == .idUsedBefore(NodeID(3), next: NodeID(4)))
        #expect(problem(MembershipChange(add: [Member(id: NodeID(.max))])) == .idTooLarge(NodeID(.max)))
        #expect(problem(MembershipChange(promote: [NodeID(3)])) == .notALearner(NodeID(3)))
        #expect(problem(MembershipChange(remove: [NodeID(9)])) == .unknownMember(NodeID(9)))
        #expect(problem(MembershipChange(remove: [NodeID(1), NodeID(2), NodeID(3)])) == .noVoterLeft)
        #expect(problem(MembershipChange(promote: [NodeID(2)], remove: [NodeID(2)])) == .namedTwice(NodeID(2)))
        let long = String(repeating: "a", count: 301)
        #expect(
            problem(MembershipChange(add: [Member(id: NodeID(4), address: long)])) == .addressTooLong(NodeID(4), 301))
        #expect(throws: MembershipProblem.changeUnderWay) {
            try voters(1, 2, outgoing: [1]).applying(MembershipChange(remove: [NodeID(2)]))
        }
    }

    @Test func `bug 36: refining keeps roles, sets incarnations once, never lowers the feature level`() throws {
        let before = try voters(1, 2).applying(MembershipChange(add: [Member(id: NodeID(3), isJoining: true)]))
        let refined = before.refining(incarnations: [(NodeID(1), 7), (NodeID(3), 9)], featureLevel: 4)
        #expect(refined.learners == [NodeID(3)] && refined.member(NodeID(3))?.isJoining == true)
        let again = refined.refining(incarnations: [(NodeID(1), 8)], featureLevel: 2)
        #expect(again == refined && again.featureLevel == 4 && again.member(NodeID(1))?.incarnation == 7)
        #expect(try Configuration.decode(again.encode()) == again)
    }

    private func adding(_ ids: [UInt64], to configuration: Configuration) throws(MembershipProblem) -> Configuration {
        try configuration.applying(MembershipChange(add: ids.map { Member(id: NodeID($0)) }))
    }

    @Test(arguments: [[[6], [5], [4]], [[9], [6], [4, 8], [5], [7]], [[7, 5], [9], [6]]] as [[[UInt64]]])
    func `unused ids can be added in any order, but only once`(steps: [[UInt64]]) throws {
        var configuration = voters(1, 2, 3).refining(incarnations: [], featureLevel: Configuration.skippedIDsLevel)
        var used: Set<UInt64> = [1, 2, 3]
        for ids in steps {
            configuration = try adding(ids, to: configuration)
            used.formUnion(ids)
            // A joint change and a refinement must keep the skipped ids.
            configuration = try configuration.applying(MembershipChange(promote: [NodeID(ids[0])])).leavingJoint()
                .applying(MembershipChange(remove: [NodeID(ids[0])])).leavingJoint()
                .refining(incarnations: [], featureLevel: 0)
            #expect(try Configuration.decode(configuration.encode()) == configuration)
            #expect(configuration.wasRemoved(NodeID(ids[0])))
            #expect(throws: MembershipProblem.self) { try adding([ids[0]], to: configuration) }
            for id in 1...10 as ClosedRange<UInt64> { #expect(configuration.isFree(NodeID(id)) != used.contains(id)) }
        }
    }

    @Test func `below the required feature level, skipping an id keeps the released encoding`() throws {
        let before = voters(1, 2, 3).refining(incarnations: [], featureLevel: Configuration.skippedIDsLevel - 1)
        let after = try adding([6], to: before)
        #expect(after.encode()[0] == 2 && !after.isFree(NodeID(5)))
    }

    @Test func `skipped ids are bounded, and malformed ranges do not decode`() throws {
        var configuration = voters(1).refining(incarnations: [], featureLevel: Configuration.skippedIDsLevel)
        for id in stride(from: 3 as UInt64, to: 200, by: 2) {
            configuration = try adding([id], to: configuration).applying(MembershipChange(remove: [NodeID(id)]))
        }
        #expect(try Configuration.decode(configuration.encode()).skipped.count == Configuration.membersMax)
        let malformed: [[ClosedRange<UInt64>]] = [[0...0], [1...2], [8...9], [4...5, 2...2], [2...3, 4...5]]
        for ranges in malformed {
            let bytes = Configuration(
                members: [Member(id: NodeID(1))], voters: [NodeID(1)], usedThrough: NodeID(9),
                skipped: ranges.map { NodeID($0.lowerBound)...NodeID($0.upperBound) }
            ).encode()
            #expect(throws: ConfigurationDecodingError.self) { try Configuration.decode(bytes) }
        }
    }
}
