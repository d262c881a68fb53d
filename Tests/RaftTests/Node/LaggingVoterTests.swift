import Testing

@testable import Raft
@testable import Simulator

/// Every node can wait for the voter that applies entries late, which admission uses to bound that voter's backlog.
@Suite struct LaggingVoterTests {
    private static let second: UInt64 = 1_000_000_000
    private static let tenth = second / 10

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

    /// Writes through a node, and begins to wait for the others once a voter could count as lagging.
    private func writeAndWait(on id: NodeID) throws {
        cluster.propose([1], on: id)
        cluster.run(forNanoseconds: 6 * Self.tenth)
        let index = try #require(cluster.acknowledged.last).index
        let done = released.callback("voters")
        try #require(cluster.raft(id)).waitForLaggingVoters(toApply: index) { done(true) }
    }

    @Test func `no node waits while all voters keep up`() throws {
        try writeAndWait(on: fast)
        #expect(released.all.count == 1)
    }

    @Test(arguments: [false, true]) func `a node waits until the slow voter has applied the entry`(leads: Bool) throws {
        cluster.stall(slow, .apply, forNanoseconds: 7 * Self.tenth)
        try writeAndWait(on: leads ? leader : fast)
        #expect(released.all.isEmpty)
        cluster.run(forNanoseconds: 3 * Self.tenth)
        #expect(released.all.count == 1)
    }

    /// Sends one large command through each node and two more, and then a small one.
    private func proposeLargeAndSmall() {
        for number in 0..<5 {
            cluster.propose([UInt8](repeating: UInt8(number), count: 600 << 10), on: cluster.ids[number % 3])
        }
        cluster.run(forNanoseconds: 3 * Self.tenth)
        cluster.propose([9], on: fast)
        cluster.run(forNanoseconds: 3 * Self.tenth)
    }

    @Test func `the leader holds large commands until the slow voter has applied the earlier ones`() {
        cluster.stall(slow, .apply, forNanoseconds: 7 * Self.tenth)
        proposeLargeAndSmall()
        #expect(cluster.machine(leader)?.commands.map(\.count) == [600 << 10, 600 << 10, 1])
        cluster.run(forNanoseconds: Self.second)
        #expect(cluster.machine(slow)?.commands.count == 6)
    }

    @Test func `the leader holds commands for about a second`() {
        cluster.stall(slow, .apply, forNanoseconds: 60 * Self.second)
        proposeLargeAndSmall()
        cluster.run(forNanoseconds: 9 * Self.tenth)
        #expect(cluster.machine(leader)?.commands.count == 6)
    }

    @Test(arguments: [false, true])
    func `a node waits about a second for a voter that hangs or stops`(stops: Bool) throws {
        cluster.stall(slow, .apply, forNanoseconds: 60 * Self.second)
        try writeAndWait(on: fast)
        try #require(released.all.isEmpty)
        if stops { cluster.crash(slow) }
        cluster.run(forNanoseconds: 7 * Self.tenth)
        #expect(released.all.count == 1)
    }

    @Test func `a follower knows that it is far behind, until it has caught up`() throws {
        cluster.stall(slow, .apply, forNanoseconds: 5 * Self.second)
        cluster.propose([1], on: leader)
        let node = try #require(cluster.raft(slow))
        for (seconds, isFarBehind) in [(2, false), (2, true), (2, false)] {
            cluster.run(forNanoseconds: UInt64(seconds) * Self.second)
            #expect(node.isFarBehind == isFarBehind)
        }
    }
}
