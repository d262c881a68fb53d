import Raft
import Synchronization

/// Lasting faults, and the checks of progress and of reported health.
extension ScenarioFixture {
    private static let writesPerSecond = 10

    func leader() throws -> NodeID {
        guard let leader = cluster.leader else { throw ScenarioError("there is no leader") }
        return leader
    }

    func slowDisks(of nodes: [NodeID], milliseconds: UInt64) {
        for node in nodes { cluster.node(node).latency.syncNanoseconds = milliseconds * 1_000_000 }
    }

    /// Requests a change, and returns the node's configuration once the change has had time to finish.
    func change(_ change: MembershipChange, on node: NodeID) -> Configuration? {
        cluster.raft(node)?.changeMembership(change, timeoutNanoseconds: electionTimeout) { _ in }
        advance(timeouts: 1)
        return cluster.status(node)?.configuration
    }

    /// Requests a change, and waits for its result for longer than a stall takes.
    func result(of change: MembershipChange, on node: NodeID) -> ProposalResult? {
        let result = Mutex<ProposalResult?>(nil)
        cluster.raft(node)?.changeMembership(change, timeoutNanoseconds: 20 * electionTimeout) { outcome in
            result.withLock { $0 = outcome }
        }
        cluster.run(forNanoseconds: 20 * electionTimeout) { result.withLock { $0 != nil } }
        return result.withLock { $0 }
    }

    /// Gives the leader the highest priority, and returns it.
    func preferLeader() throws -> NodeID {
        let leader = try leader()
        let changed = change(MembershipChange(prioritise: [.init(id: leader, priority: 200)]), on: leader)
        guard changed?.member(leader)?.priority == 200 else { throw ScenarioError("the priority is not set") }
        return leader
    }

    /// Starts ten writes a second through the nodes in turn, and waits for none.
    /// - Parameter between: Called after each write's interval.
    func writeSteadily(on nodes: [NodeID], seconds: Int, between: () -> Void = {}) {
        for number in 0..<(seconds * Self.writesPerSecond) {
            beginProbe(on: nodes[number % nodes.count])
            cluster.run(forNanoseconds: 1_000_000_000 / UInt64(Self.writesPerSecond))
            between()
        }
    }

    /// Requires that all writes succeed, and that no node is reported as stalled meanwhile.
    func expectProgress(on nodes: [NodeID], seconds: Int) {
        let before = servedProbes
        let count = seconds * Self.writesPerSecond
        writeSteadily(on: nodes, seconds: seconds) { expectStalled([], on: nodes) }
        cluster.run(forNanoseconds: 20 * electionTimeout) { servedProbes - before >= count }
        let served = servedProbes - before
        if served < count { recordFinding(.liveness, "only \(served) of \(count) writes succeed") }
    }

    func expectElections(atMost limit: UInt64, during body: () -> Void) {
        let before = highestTerm
        body()
        if highestTerm > before + limit { recordFinding(.liveness, "there are \(highestTerm - before) elections") }
    }

    func expectStalled(_ members: [StalledMember], on asked: [NodeID]? = nil) {
        for node in asked ?? nodes {
            guard let reported = cluster.status(node)?.stalledMembers, reported != members else { continue }
            recordFinding(.liveness, "\(node) reports \(reported) as stalled instead of \(members)")
        }
    }

    private var highestTerm: UInt64 { nodes.map { term(of: $0).rawValue }.max() ?? 0 }
}
