import Raft
import Testing

@testable import Server
@testable import Service

/// Tests each step of a membership change against a scripted backend, whose clock advances only when the service
/// pauses.
@Suite("Membership service")
struct MembershipServiceTests {
    private func service(_ backend: ScriptedMembershipBackend) -> MembershipService {
        MembershipService(backend: backend, clusterName: "test", nodeID: 1)
    }
    private func promoted(_ configuration: Configuration, _ id: UInt64) throws -> Configuration {
        let next = try configuration.applying(MembershipChange(promote: [NodeID(id)]))
        return next.isJoint ? next.leavingJoint() : next
    }

    @Test func `a new node gets the next free id, and the change finishes when it is a voter`() async throws {
        let backend = ScriptedMembershipBackend(threeVoters())
        backend.onPause { number, state in
            let change = MembershipChange(promote: [NodeID(4)])
            do {
                if number == 2 { state.configuration = try state.configuration.applying(change) }
            } catch {
                Issue.record("\(error)")
            }
            if number == 4 { state.configuration = state.configuration.leavingJoint() }
        }
        let outcome = try await service(backend).change(
            MembershipPlan(add: [.init(address: "10.0.0.4:9177")]), waitMilliseconds: 10_000)
        #expect(outcome.isFinished)
        #expect(outcome.addedIDs == [4])
        #expect(outcome.index == 101)
        #expect(outcome.view.member(4)?.role == .voter)
        #expect(!outcome.view.isJoint)
        #expect(backend.elapsedMilliseconds == 4 * ScriptedMembershipBackend.pauseMilliseconds)
        #expect(backend.proposed.map { $0.add.map(\.isJoining) } == [[true]])
    }

    @Test func `adding a node that does not catch up is unfinished when the wait ends`() async throws {
        let backend = ScriptedMembershipBackend(threeVoters())
        let outcome = try await service(backend).change(
            MembershipPlan(add: [.init(address: "10.0.0.4:9177")]), waitMilliseconds: 300)
        #expect(!outcome.isFinished)
        #expect(outcome.pending == "node 4 is a learner and becomes a voter as soon as it has caught up")
        #expect(outcome.view.member(4)?.role == .joining)
        #expect(backend.elapsedMilliseconds == 300)
        let learner = try await service(backend).change(
            MembershipPlan(add: [.init(address: "10.0.0.5:9177", isLearner: true)]), waitMilliseconds: 300)
        #expect(learner.isFinished)
        #expect(learner.view.member(5)?.role == .learner)
    }

    @Test func `adding an address again before its node connects returns the same id`() async throws {
        let backend = ScriptedMembershipBackend(threeVoters())
        let plan = MembershipPlan(add: [.init(address: "10.0.0.4:9177")])
        for _ in 0..<3 {
            #expect(try await service(backend).change(plan, waitMilliseconds: 0).addedIDs == [4])
        }
        #expect(backend.proposed.count == 1)
        backend.set(backend.configuration.refining(incarnations: [(id: NodeID(4), incarnation: 9)], featureLevel: 0))
        await #expect(
            throws: ClusterRefusal.conflict(
                """
                address: node 4 already uses 10.0.0.4:9177; remove it in the same change, or specify it as the node to \
                replace
                """
            )
        ) { try await service(backend).change(plan, waitMilliseconds: 0) }
    }

    @Test func `a removal finishes when the node is gone and the joint configuration is left`() async throws {
        let backend = ScriptedMembershipBackend(threeVoters())
        backend.onPause { number, state in if number == 3 { state.configuration = state.configuration.leavingJoint() } }
        let outcome = try await service(backend).change(MembershipPlan(remove: [3]), waitMilliseconds: 10_000)
        #expect(outcome.isFinished)
        #expect(outcome.view.members.map(\.id) == [1, 2])
        #expect(backend.elapsedMilliseconds == 60)
        await #expect(throws: ClusterRefusal.notFound("node 3 is no longer a member: it was removed")) {
            try await service(backend).change(MembershipPlan(remove: [3]), waitMilliseconds: 0)
        }
        await #expect(throws: ClusterRefusal.notFound("node 9 is not a member")) {
            try await service(backend).change(MembershipPlan(promote: [9]), waitMilliseconds: 0)
        }
    }

    @Test func `transient refusals are retried, but a change with an unknown outcome is not`() async throws {
        let backend = ScriptedMembershipBackend(threeVoters())
        backend.queueBarrierResults([.refused(.noLeader), .refused(.notLeader)])
        backend.queueChangeResults([.refused(.transferring), .refused(.changeUnderWay), .refused(.notLeader)])
        _ = try await service(backend).change(
            MembershipPlan(priorities: [.init(id: 2, priority: 200)]), waitMilliseconds: 0)
        #expect(backend.proposed.count == 4)

        backend.queueChangeResults([.unknown])
        let unknown = await #expect(throws: ClusterRefusal.self) {
            try await service(backend).change(
                MembershipPlan(priorities: [.init(id: 2, priority: 1)]), waitMilliseconds: 0)
        }
        guard case .outcomeUnknown = unknown else {
            Issue.record("\(String(describing: unknown))")
            return
        }
        #expect(backend.proposed.count == 5)
    }

    static let refusals: [(RefusalReason, Bool)] = [
        (.diskFull, false), (.stopping, false), (.notCaughtUp, true), (.tooLarge, true),
    ]

    @Test(arguments: refusals)
    func `a permanent refusal fails at once with a message`(reason: RefusalReason, isConflict: Bool) async throws {
        let backend = ScriptedMembershipBackend(threeVoters())
        backend.queueChangeResults([.refused(reason)])
        let refusal = await #expect(throws: ClusterRefusal.self) {
            try await service(backend).change(
                MembershipPlan(priorities: [.init(id: 2, priority: 1)]), waitMilliseconds: 0)
        }
        switch refusal {
        case .conflict(let message): #expect(isConflict && message.count > 20)
        case .unavailable(let message): #expect(!isConflict && message.count > 20)
        case .notFound, .outcomeUnknown, .timedOut, nil: Issue.record("\(String(describing: refusal))")
        }
        #expect(backend.elapsedMilliseconds == 0)
    }

    @Test func `a change is retried while no voter is known to be at fault`() async throws {
        let backend = ScriptedMembershipBackend(threeVoters())
        backend.queueChangeResults([.refused(.quorumUnreachable), .refused(.quorumUnreachable)])
        let plan = MembershipPlan(priorities: [.init(id: 2, priority: 1)])
        #expect(try await service(backend).change(plan, waitMilliseconds: 0).isFinished)
    }

    @Test func `a change that is blocked by another change fails after five seconds`() async throws {
        let joint = try threeVoters().applying(MembershipChange(remove: [NodeID(3)]))
        let backend = ScriptedMembershipBackend(joint)
        let refusal = await #expect(throws: ClusterRefusal.self) {
            try await service(backend).change(MembershipPlan(remove: [2]), waitMilliseconds: 0)
        }
        guard case .conflict(let message) = refusal else {
            Issue.record("\(String(describing: refusal))")
            return
        }
        #expect(message.contains("another membership change is in progress"))
        #expect(backend.proposed.isEmpty)
        #expect((5_000...5_100).contains(backend.elapsedMilliseconds))
    }

    @Test func `a node cannot be added to a cluster whose members have no address`() async throws {
        let backend = ScriptedMembershipBackend(Configuration(voters: [NodeID(1)]))
        let refusal = await #expect(throws: ClusterRefusal.self) {
            try await service(backend).change(
                MembershipPlan(add: [.init(address: "10.0.0.4:9177")]), waitMilliseconds: 0)
        }
        guard case .conflict(let message) = refusal else {
            Issue.record("\(String(describing: refusal))")
            return
        }
        #expect(message.contains("bootstrapped without a Raft address"))
    }

    @Test func `a transfer is retried until the target leads in a later term`() async throws {
        let backend = ScriptedMembershipBackend(threeVoters())
        backend.onPause { number, state in
            if number == 100 {
                state.leaderID = nil
                state.term = 4
            }
            if number == 102 { state.leaderID = 2 }
        }
        let outcome = try await service(backend).transfer(to: 2, waitMilliseconds: 10_000)
        #expect(outcome == TransferOutcome(leaderID: 2, term: 4, milliseconds: 2_040))
        #expect(backend.transfers == [NodeID(2), NodeID(2)])
        #expect(try await service(backend).transfer(to: 2, waitMilliseconds: 10_000).milliseconds == 0)
    }

    @Test func `a transfer that times out names the leader, and an impossible one is refused`() async throws {
        let backend = ScriptedMembershipBackend(threeVoters())
        let late = await #expect(throws: ClusterRefusal.self) {
            try await service(backend).transfer(to: nil, waitMilliseconds: 200)
        }
        guard case .timedOut(let message) = late else {
            Issue.record("\(String(describing: late))")
            return
        }
        #expect(message.hasPrefix("leadership did not move within 200 ms; node 1 is the leader"))
        await #expect(throws: ClusterRefusal.notFound("to: node 9 is not a member")) {
            try await service(backend).transfer(to: 9, waitMilliseconds: 200)
        }
        let learner = try threeVoters().applying(MembershipChange(add: [Member(id: NodeID(4), address: "a:1")]))
        await #expect(throws: ClusterRefusal.conflict("to: node 4 is not a voter, so it cannot become the leader")) {
            try await service(ScriptedMembershipBackend(learner)).transfer(to: 4, waitMilliseconds: 200)
        }
        await #expect(throws: ClusterRefusal.conflict("there is no other voter to transfer leadership to")) {
            try await service(ScriptedMembershipBackend(Configuration(voters: [NodeID(1)]))).transfer(
                to: nil, waitMilliseconds: 1)
        }
        await #expect(throws: ClusterRefusal.unavailable("cannot transfer leadership: no leader is known")) {
            try await service(ScriptedMembershipBackend(threeVoters(), leader: nil)).transfer(
                to: nil, waitMilliseconds: 100)
        }
    }
}
