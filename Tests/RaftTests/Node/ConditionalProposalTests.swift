import Testing

@testable import Raft
@testable import Simulator

/// A conditional proposal never follows a conflicting command in the log, even one that is not applied yet.
@Suite struct ConditionalProposalTests {
    private static let conflicting: [UInt8] = [9]
    private static let conditional: [UInt8] = [1, 2, 3]
    private static let second: UInt64 = 1_000_000_000

    private let cluster: ListCluster
    private let leader: NodeID

    init() throws {
        cluster = try ListCluster(seed: 1)
        leader = try #require(cluster.runUntilLeader())
        cluster.run(forNanoseconds: Self.second)
    }

    private func propose(on id: NodeID, basedOn basis: LogIndex) throws -> ProposalResult? {
        let results = ResultRecorder<ProposalResult>()
        try #require(cluster.raft(id)).propose(
            Self.conditional, basedOn: basis, unless: { $0 == Self.conflicting }, timeoutNanoseconds: 5 * Self.second,
            results.callback("conditional"))
        cluster.run(forNanoseconds: 3 * Self.second)
        return results.all.first?.1
    }

    @Test(arguments: [false, true]) func `it is refused after a conflict`(isApplied: Bool) throws {
        let basis = try #require(cluster.status(leader)).applied
        if !isApplied { cluster.stall(leader, .apply, forNanoseconds: Self.second / 2) }
        cluster.propose(Self.conflicting, on: try #require(cluster.ids.first { $0 != leader }))
        cluster.run(forNanoseconds: Self.second / 5)
        #expect((cluster.status(leader)?.applied != basis) == isApplied)
        #expect(try propose(on: leader, basedOn: basis) == .refused(.changeUnderWay))
        #expect(cluster.machine(leader)?.commands == [Self.conflicting])
    }

    @Test func `it is appended after other commands, and after a conflict that its basis includes`() throws {
        cluster.propose(Self.conflicting, on: leader)
        cluster.run(forNanoseconds: Self.second)
        let basis = try #require(cluster.status(leader)).applied
        cluster.propose([4], on: leader)
        cluster.run(forNanoseconds: Self.second)
        _ = try propose(on: leader, basedOn: basis)
        #expect(cluster.machine(leader)?.commands == [Self.conflicting, [4], Self.conditional])
    }

    @Test func `a follower does not forward it`() throws {
        let follower = try #require(cluster.ids.first { $0 != leader })
        let basis = try #require(cluster.status(follower)).applied
        #expect(try propose(on: follower, basedOn: basis) == .refused(.notLeader))
        #expect(cluster.machine(leader)?.commands == [])
    }
}
