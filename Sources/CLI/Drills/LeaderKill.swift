import Client
import ClusterTools
import Posix

/// Finds the leader, kills it, restarts it and waits until it has recovered. The demo and the kill-leader drill share
/// these steps.
struct LeaderKill: Sendable {
    /// How long to wait for a leader to be elected, and for a restarted node to catch up.
    static let leaderLimit = Duration.seconds(30)
    static let catchUpLimit = Duration.seconds(120)

    let cluster: LocalCluster
    let poller: ClusterPoller

    init(cluster: LocalCluster) {
        self.cluster = cluster
        poller = ClusterPoller(endpoints: cluster.endpoints)
    }

    struct Leader: Sendable {
        /// The node's index in `ClusterLayout.members`.
        var index: Int
        var nodeID: UInt64
        var term: UInt64
    }

    /// Waits until all nodes respond and one of them is the leader.
    func waitForLeader() async throws(ToolError) -> Leader {
        let cluster = cluster
        let results = try await poller.wait(
            for: "all nodes up with a leader", within: LeaderKill.leaderLimit,
            abort: { cluster.unexpectedExits().first },
            until: ClusterPoller.isHealthy)
        guard let index = ClusterPoller.leader(results), let report = results[index].report else {
            throw ToolError("no node is the leader")
        }
        return Leader(index: index, nodeID: report.nodeID, term: report.term)
    }

    /// Records the current time in the ledger and then sends SIGKILL to the leader.
    func kill(_ leader: Leader, ledger: WriteLedger) async throws(ToolError) {
        ledger.markKill()
        try await cluster.kill(leader.index)
    }

    /// Restarts the killed node and waits until it has applied everything that the current leader has committed.
    /// - Returns: The time from the restart until the node caught up.
    func restart(_ leader: Leader) async throws(ToolError) -> Duration {
        let clock = ContinuousClock()
        let begun = clock.now
        try cluster.start(leader.index)
        let cluster = cluster
        _ = try await poller.wait(
            for: "node \(leader.nodeID) caught up", within: LeaderKill.catchUpLimit,
            abort: { cluster.unexpectedExits().first },
            until: { results in
                guard let index = ClusterPoller.leader(results), let leading = results[index].report,
                    let returned = results[leader.index].report
                else { return false }
                return returned.appliedIndex >= leading.commitIndex
            })
        return clock.now - begun
    }
}
