import InvariantCheckers
import Raft

/// Observes each node after every step of its Raft core and checks the cluster-wide invariants.
///
/// It also reports each `ProtocolEvent`, and never changes a node. Only nodes whose state changed are inspected, which
/// keeps long runs fast.
public final class ClusterMonitor: @unchecked Sendable {
    // Sendable: only used on the simulation thread.
    public private(set) var violations: [String] = []
    public private(set) var leaderCount = 0
    public private(set) var highestTerm: Term = .zero
    public private(set) var highestCommit: LogIndex = .zero
    private var invariants = ClusterInvariants()
    /// The digest at each applied index, from the first node that applied that index.
    private var digests: [LogIndex: (digest: [UInt8], node: NodeID)] = [:]
    private unowned let cluster: SimulatedCluster
    var onEvent: (ProtocolEvent, SimulatedNode) -> Void = { _, _ in }
    var onChange: ((SimulatedNode, CoreSummary?, CoreSummary) -> Void)?

    init(cluster: SimulatedCluster) { self.cluster = cluster }

    func report(_ text: String) {
        if violations.count < 20 { violations.append(text) }
    }

    func report(_ moment: ProtocolEvent, on node: SimulatedNode) { onEvent(moment, node) }

    func coreDidRun(on node: SimulatedNode) {
        guard let running = node.running else { return }
        let summary = running.node.summaryOnCoreQueue
        let before = node.lastSummary
        guard summary != before else { return }
        node.lastSummary = summary
        recordConfiguration(node, running.node, summary, before)
        check(node, running.node, summary, before)
        highestTerm = max(highestTerm, summary.term)
        highestCommit = max(highestCommit, summary.commit)
        onChange?(node, before, summary)
        reportEvents(node, summary, before)
    }

    private func check(_ node: SimulatedNode, _ raft: RaftNode, _ summary: CoreSummary, _ before: CoreSummary?) {
        let own = node.view(of: raft)
        // The other nodes need checking only after a new commit or when this node has just become leader.
        let concernsAll =
            summary.commit > invariants.committedThrough || (summary.role == .leader && before?.role != .leader)
        let views = concernsAll ? cluster.views() : [own]
        for violation in invariants.check(views) { report("\(violation)") }
    }

    private func recordConfiguration(
        _ node: SimulatedNode, _ raft: RaftNode, _ summary: CoreSummary, _ before: CoreSummary?
    ) {
        if node.configurationIsStale || summary.configurationIndex != before?.configurationIndex {
            node.configurationIsStale = false
            let own = LoggedConfiguration(
                index: summary.configurationIndex, configuration: raft.statusOnCoreQueue.configuration)
            if own != node.configuration { node.configurationAtNanoseconds = cluster.time.nowNanoseconds }
            node.configuration = own
        }
        guard let own = node.configuration, own.index <= summary.commit, !own.configuration.isNone else { return }
        if node.committedConfiguration.map({ $0.index < own.index }) ?? true { node.committedConfiguration = own }
    }

    private func reportEvents(_ node: SimulatedNode, _ summary: CoreSummary, _ before: CoreSummary?) {
        guard let before else { return }
        if summary.role == .leader, before.role != .leader {
            leaderCount += 1
            onEvent(.becameLeader, node)
        }
        if summary.role != .leader, before.role == .leader { onEvent(.lostLeadership, node) }
        if summary.last != before.last {
            let cut = summary.last.index < before.last.index || (summary.last.index == before.last.index)
            onEvent(cut ? .truncated : .appended, node)
            if summary.role != .leader, summary.last.term == summary.term, node.firstAppendTerm < summary.term {
                node.firstAppendTerm = summary.term
                onEvent(.firstAppendOfTerm, node)
            }
        }
        if summary.commit > before.commit { onEvent(.committed, node) }
        if summary.base > before.base { onEvent(.logCut, node) }
    }

    /// Checks that nodes with the same applied index have the same digest (invariant 17).
    func applied(_ position: AppliedPosition, on node: SimulatedNode) {
        let index = position.position.index
        if let known = digests[index] {
            if known.digest != position.digest {
                report("invariant 17 (equal applied index means equal state): \(known.node) and \(node.id) at \(index)")
            }
        } else {
            digests[index] = (position.digest, node.id)
        }
    }
}
