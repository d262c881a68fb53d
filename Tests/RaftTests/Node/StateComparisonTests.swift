import Raft
import Testing

@testable import Simulator

/// Simulated nodes whose digests differ: the majority decides which of them stops.
@Suite struct StateComparisonTests {
    private static let majorityReason = "different data from a majority of the voters"

    /// Commits one write and returns the leader followed by the other nodes.
    private func settle(_ cluster: ListCluster) throws -> [NodeID] {
        cluster.propose([1], on: try #require(cluster.runUntilLeader()))
        cluster.run(forNanoseconds: 1_000_000_000)
        let leader = try #require(cluster.leader)
        return [leader] + cluster.ids.filter { $0 != leader }
    }

    private func corrupt(_ ids: [NodeID], in cluster: ListCluster) throws {
        for (bit, id) in ids.enumerated() { try #require(cluster.machine(id)).corruptDigest(bit: bit) }
        cluster.propose([2], on: try #require(cluster.leader))
        cluster.run(forNanoseconds: 10_000_000_000)
    }

    @Test(arguments: 0...1, 1...3 as ClosedRange<UInt64>)
    func `only the divergent node stops, whether leader or follower`(index: Int, seed: UInt64) throws {
        let cluster = try ListCluster(seed: seed)
        let damaged = try settle(cluster)[index]
        try corrupt([damaged], in: cluster)
        #expect(cluster.failures.map(\.node) == [damaged])
        let reason = try #require(cluster.failures.first?.reason)
        #expect(reason.contains(Self.majorityReason) && reason.contains("mneme recover --from-peers"), "\(reason)")
        let before = cluster.acknowledged.count
        cluster.propose([3], on: try #require(cluster.runUntilLeader()))
        #expect(cluster.run(forNanoseconds: 2_000_000_000) { cluster.acknowledged.count > before })
    }

    @Test func `without a majority the follower stops undecided, and a full restart finds the culprit`() throws {
        let cluster = try ListCluster(seed: 4)
        let ids = try settle(cluster)
        cluster.crash(ids[2], .kill)
        try corrupt([ids[0]], in: cluster)
        #expect(cluster.failures.map(\.node) == [ids[1]])
        let reason = try #require(cluster.failures.first?.reason)
        #expect(reason.contains("Do not rebuild either node") && !reason.contains("mneme recover"), "\(reason)")
        for id in ids.dropFirst() { try cluster.start(id) }
        cluster.run(forNanoseconds: 10_000_000_000)
        #expect(cluster.failures.map(\.node) == [ids[1], ids[0]])
    }

    @Test func `two followers that also differ from each other do not outvote the leader`() throws {
        let cluster = try ListCluster(seed: 5)
        let ids = try settle(cluster)
        try corrupt([ids[1], ids[2]], in: cluster)
        #expect(!cluster.failures.isEmpty)
        #expect(cluster.failures.allSatisfy { $0.node != ids[0] && !$0.reason.contains(Self.majorityReason) })
    }
}
