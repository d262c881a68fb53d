import Testing

@testable import Raft
@testable import Simulator

/// Every node can wait for the voter that applies entries late, which admission uses to bound that voter's backlog.
@Suite struct LaggingVoterTests {
    private static let second: UInt64 = 1_000_000_000

    private let cluster: SimulatedListCluster
    private let leader: NodeID
    private let fast: NodeID
    private let slow: NodeID
    private let released = ResultRecorder<Bool>()

    init() throws {
        var options = SimulatedListCluster.Options()
        options.core = CoreOptions(heartbeatTicks: 5, electionTimeoutTicks: 50)
        options.core.stallTicks = 800
        let cluster = try SimulatedListCluster(seed: 1, options: options)
        let leader = try #require(cluster.runUntilLeader())
        let followers = cluster.ids.filter { $0 != leader }
        self.cluster = cluster
        self.leader = leader
        fast = followers[0]
        slow = followers[1]
        cluster.run(forNanoseconds: Self.second)
    }

    /// Writes through a node, and begins to wait for the others a second later.
    private func writeAndWait(on id: NodeID) throws {
        cluster.propose([1], on: id)
        cluster.run(forNanoseconds: Self.second)
        let index = try #require(cluster.acknowledged.last).index
        let done = released.callback("voters")
        try #require(cluster.raft(id)).waitForLaggingVoters(toApply: index) { done(true) }
    }

    @Test func `no node waits while all voters keep up`() throws {
        try writeAndWait(on: fast)
        #expect(released.all.count == 1)
    }

    @Test(arguments: [false, true]) func `a node waits until the slow voter has applied the entry`(leads: Bool) throws {
        cluster.stall(slow, .apply, forNanoseconds: 3 * Self.second)
        try writeAndWait(on: leads ? leader : fast)
        cluster.run(forNanoseconds: 3 * Self.second / 2)
        #expect(released.all.isEmpty)
        cluster.run(forNanoseconds: Self.second)
        #expect(released.all.count == 1)
    }

    @Test(arguments: [false, true]) func `no node waits for a voter that has stalled or stopped`(stops: Bool) throws {
        cluster.stall(slow, .apply, forNanoseconds: 60 * Self.second)
        try writeAndWait(on: fast)
        try #require(released.all.isEmpty)
        if stops { cluster.crash(slow) }
        cluster.run(forNanoseconds: (stops ? 1 : 8) * Self.second)
        #expect(released.all.count == 1)
    }
}
