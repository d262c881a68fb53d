import Raft
import Testing

@testable import Simulator

/// Tests whole nodes whose disks are restored from older copies. A node that detects the rollback stops with an error
/// message.
@Suite struct RestoredNodesTests {
    /// Commits ten more writes through the current leader.
    private func write(_ cluster: ListCluster, _ prefix: String) throws {
        let leader = try #require(cluster.runUntilLeader())
        let before = cluster.acknowledged.count
        for number in 0..<10 { cluster.propose(Array("\(prefix)\(number)".utf8), on: leader) }
        let isDone = cluster.run(forNanoseconds: 10_000_000_000) { cluster.acknowledged.count == before + 10 }
        #expect(isDone)
        // Let every node apply the writes and exchange messages with its peers.
        cluster.run(forNanoseconds: 1_000_000_000)
    }

    /// Restores a follower's directory from a copy that lacks the latest writes, and returns that follower.
    private func restoreOlderCopy(_ cluster: ListCluster) throws -> NodeID {
        try write(cluster, "first")
        let id = try #require(cluster.ids.first { $0 != cluster.leader })
        cluster.crash(id, .kill)
        let copy = try #require(cluster.cluster.node(id).copyDirectory())
        try cluster.start(id)
        try write(cluster, "second")
        cluster.crash(id, .kill)
        cluster.cluster.node(id).restore(copy)
        return id
    }

    @Test func `a node restored from an older copy stops, and the others lose nothing`() throws {
        let cluster = try ListCluster(seed: 5)
        let id = try restoreOlderCopy(cluster)
        try cluster.start(id)
        cluster.run(forNanoseconds: 5_000_000_000) { !cluster.failures.isEmpty }
        #expect(cluster.failures.map(\.node) == [id])
        let reason = try #require(cluster.failures.first?.reason)
        #expect(reason.contains("older copy") && reason.contains("mneme recover --from-peers"), "\(reason)")
        try write(cluster, "third")
        #expect(cluster.violations { $0.contains("older copy") } == [])
    }

    @Test func `a node that joined later rejects an older copy without having seen the original`() throws {
        let cluster = try ListCluster(seed: 9)
        let id = try restoreOlderCopy(cluster)
        let joined = NodeID(4)
        cluster.cluster.addNode(joined)
        try cluster.start(joined)
        let leader = try #require(cluster.runUntilLeader())
        cluster.cluster.raft(leader)?.changeMembership(
            MembershipChange(add: [Member(id: joined, isJoining: true)]), timeoutNanoseconds: 2_000_000_000
        ) { _ in }
        #expect(
            cluster.run(forNanoseconds: 20_000_000_000) {
                cluster.status(joined)?.configuration.isVoter(joined) == true
            })
        for other in cluster.ids where other != joined && other != id {
            cluster.network.cut(from: id, to: other)
            cluster.network.cut(from: other, to: id)
        }
        try cluster.start(id)
        cluster.run(forNanoseconds: 5_000_000_000) { !cluster.failures.isEmpty }
        #expect(cluster.failures.map(\.node) == [id])
        #expect(cluster.failures.first?.reason.contains("n4 has seen run 2 of this node") == true)
        #expect(cluster.violations { $0.contains("older copy") } == [])
    }

    /// Depending on the seed, either terms are reused for different entries, so that only the states differ, or the
    /// logs differ too.
    @Test(arguments: 1...6 as ClosedRange<UInt64>)
    func `a rollback to copies of different ages is detected even without run histories`(
        seed: UInt64
    ) throws {
        let cluster = try ListCluster(seed: seed)
        var copies: [DirectoryCopy] = []
        for stretch in 0..<3 {
            for id in cluster.ids where !cluster.isRunning(id) { try cluster.start(id) }
            try write(cluster, "stretch \(stretch) ")
            for id in cluster.ids { cluster.crash(id, .kill) }
            copies.append(try #require(cluster.cluster.node(cluster.ids[stretch]).copyDirectory()))
        }
        for (id, copy) in zip(cluster.ids, copies) {
            let node = cluster.cluster.node(id)
            node.restore(copy)
            for name in ["run-marks", "peer-marks"] where try node.disk.exists(name) { try node.disk.remove(name) }
        }
        for id in cluster.ids.prefix(2) { try cluster.start(id) }
        try write(cluster, "other ")
        try cluster.start(cluster.ids[2])
        cluster.run(forNanoseconds: 20_000_000_000) { !cluster.failures.isEmpty }
        let reason = try #require(cluster.failures.first?.reason)
        #expect(reason.contains("This happens only if"), "\(reason)")
    }
}
