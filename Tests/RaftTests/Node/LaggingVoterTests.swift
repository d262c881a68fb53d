import Testing

@testable import Raft
@testable import Simulator

/// Every node can wait for the voter that applies entries late, which admission uses to bound that voter's backlog.
@Suite struct LaggingVoterTests {
    private static let second: UInt64 = 1_000_000_000

    private let cluster: ListCluster
    private let leader: NodeID
    private let fast: NodeID
    private let slow: NodeID
    private let released = ResultRecorder<Bool>()

    init() throws {
        var options = ListCluster.Options()
        options.core = CoreOptions(heartbeatTicks: 5, electionTimeoutTicks: 50)
        options.core.stallTicks = 800
        let cluster = try ListCluster(seed: 1, options: options)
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

    /// Sends one large command through each node and two more, and then a small one.
    private func proposeLargeAndSmall() {
        for number in 0..<5 {
            cluster.propose([UInt8](repeating: UInt8(number), count: 600 << 10), on: cluster.ids[number % 3])
        }
        cluster.run(forNanoseconds: Self.second / 2)
        cluster.propose([9], on: fast)
        cluster.run(forNanoseconds: Self.second / 2)
    }

    @Test func `the leader holds large commands until the slow voter has applied the earlier ones`() {
        cluster.stall(slow, .apply, forNanoseconds: 3 * Self.second / 2)
        proposeLargeAndSmall()
        #expect(cluster.machine(leader)?.commands.map(\.count) == [600 << 10, 600 << 10, 1])
        cluster.run(forNanoseconds: Self.second)
        #expect(cluster.machine(slow)?.commands.count == 6)
    }

    @Test func `the leader holds a command for at most three seconds`() {
        cluster.stall(slow, .apply, forNanoseconds: 60 * Self.second)
        proposeLargeAndSmall()
        cluster.run(forNanoseconds: 5 * Self.second / 2)
        #expect(cluster.machine(leader)?.commands.count == 6)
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
