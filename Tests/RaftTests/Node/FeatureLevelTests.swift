import Raft
import Simulator
import Testing

/// Tests mixed-version clusters. Above the minimum, the feature level rises only when every member supports it. A build
/// that does not support the current level stops.
@Suite struct FeatureLevelTests {
    private static func cluster(olderBuilds: [NodeID], levelMin: UInt16 = 0) throws -> ListCluster {
        var options = ListCluster.Options()
        options.core.featureLevelMin = levelMin
        options.olderBuilds = olderBuilds
        options.network.encodesMessages = true
        let cluster = try ListCluster(seed: 7, options: options)
        _ = try #require(cluster.runUntilLeader())
        return cluster
    }

    private static func level(_ cluster: ListCluster) -> UInt16? {
        cluster.leader.flatMap { cluster.status($0)?.configuration.featureLevel }
    }

    @Test func theLevelRisesWhenTheLastMemberIsUpgraded() throws {
        let cluster = try Self.cluster(olderBuilds: [NodeID(1), NodeID(3)])
        for id in [NodeID(1), NodeID(3)] {
            cluster.run(forNanoseconds: 5_000_000_000)
            #expect(Self.level(cluster) == 0)
            cluster.crash(id, .kill)
            // The level must not rise while the node is down, because it could return with either build.
            cluster.run(forNanoseconds: 5_000_000_000)
            #expect(Self.level(cluster) == 0)
            cluster.cluster.node(id).isOlderBuild = false
            try cluster.start(id)
        }
        #expect(cluster.run(forNanoseconds: 10_000_000_000) { Self.level(cluster) == 1 })
        cluster.propose(Array("after".utf8), on: NodeID(1))
        #expect(cluster.run(forNanoseconds: 5_000_000_000) { !cluster.acknowledged.isEmpty })
        #expect(try cluster.healAndConverge())
        #expect(cluster.violations() == [])
    }

    @Test func anOlderNodeThatMissedTheRiseToTheMinimumStopsAndCatchesUpOnceUpgraded() throws {
        let older = NodeID(3)
        let cluster = try Self.cluster(olderBuilds: [older], levelMin: 1)
        cluster.run(forNanoseconds: 5_000_000_000)
        #expect(Self.level(cluster) == 0)
        cluster.crash(older, .kill)
        #expect(cluster.run(forNanoseconds: 10_000_000_000) { Self.level(cluster) == 1 })
        cluster.propose(Array("two of three".utf8), on: try #require(cluster.leader))
        #expect(cluster.run(forNanoseconds: 5_000_000_000) { !cluster.acknowledged.isEmpty })
        try cluster.start(older)
        #expect(cluster.run(forNanoseconds: 5_000_000_000) { !cluster.failures.isEmpty })
        let stop = try #require(cluster.failures.first)
        #expect(stop.node == older)
        #expect(stop.reason.contains("feature level 1, but this build supports at most 0: start a newer build"))
        cluster.cluster.node(older).isOlderBuild = false
        try cluster.start(older)
        #expect(try cluster.healAndConverge())
        #expect(cluster.cluster.monitor.violations == [])
        #expect(cluster.failures.count == 1)
    }

    @Test func aRemovedOlderNodeIgnoresTheLevelThatRisesWithoutIt() throws {
        let fixture = NodeFixture(initialConfiguration: Configuration(voters: [NodeID(1), NodeID(2)]))
        try fixture.start(1)
        fixture.core.featureLevelMax = 0
        try fixture.start(2)
        let leader = try fixture.runUntilSettled()
        if leader == 2 { try fixture.node(2).transferLeadership(to: NodeID(1)) }
        fixture.run(1_000)
        _ = try fixture.change(MembershipChange(remove: [NodeID(2)]), on: 1)
        fixture.run(1_000)
        let removed = try fixture.host(2)
        #expect(removed.committed.last?.featureLevel == 1)
        #expect(removed.failures == [])
    }

    @Test func noEntryUsesTheDictionaryUntilEveryMemberKnowsIt() throws {
        var options = ListCluster.Options()
        options.olderBuilds = [NodeID(3)]
        options.core.featureLevelMax = 7
        let cluster = try ListCluster(seed: 7, options: options)
        let command = Array(String(repeating: "the same words ", count: 20).utf8)
        func codec(after count: Int) throws -> String? {
            cluster.run(forNanoseconds: 10_000_000_000)
            cluster.propose(command + [UInt8(count)], on: NodeID(1))
            #expect(cluster.run(forNanoseconds: 5_000_000_000) { cluster.acknowledged.count > count })
            let report = LogInspector.inspect(disk: try #require(cluster.disk(NodeID(1))))
            return report.segments.flatMap(\.records).flatMap { $0.entries ?? [] }.last?.codec
        }
        #expect(try codec(after: 0) == "lz4")
        cluster.crash(NodeID(3), .kill)
        cluster.cluster.node(NodeID(3)).isOlderBuild = false
        try cluster.start(NodeID(3))
        #expect(try codec(after: 1) == "dictionary")
        #expect(try cluster.healAndConverge())
        #expect(cluster.violations() == [])
    }

    @Test func aDowngradedNodeStopsWithAnErrorAndTheOthersContinue() throws {
        let cluster = try Self.cluster(olderBuilds: [])
        #expect(cluster.run(forNanoseconds: 10_000_000_000) { Self.level(cluster) == 1 })
        let leader = try #require(cluster.leader)
        let follower = try #require(cluster.ids.first { $0 != leader })
        cluster.run(forNanoseconds: 2_000_000_000)
        cluster.crash(follower, .kill)
        cluster.cluster.node(follower).isOlderBuild = true
        try cluster.start(follower)
        #expect(cluster.run(forNanoseconds: 5_000_000_000) { !cluster.failures.isEmpty })
        let stop = try #require(cluster.failures.first)
        #expect(stop.node == follower)
        #expect(stop.reason.contains("feature level 1, but this build supports at most 0: start a newer build"))
        cluster.propose(Array("two of three".utf8), on: leader)
        #expect(cluster.run(forNanoseconds: 5_000_000_000) { !cluster.acknowledged.isEmpty })
        #expect(cluster.cluster.monitor.violations == [])
        #expect(cluster.failures.count == 1)
    }
}
