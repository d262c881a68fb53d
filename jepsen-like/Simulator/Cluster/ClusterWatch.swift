import InvariantCheckers
import Raft

/// Observes each node after every step of its Raft core and checks the cluster-wide invariants.
///
/// It also reports each `ProtocolEvent`, and never changes a node. Only nodes whose state changed are inspected, which
/// keeps long runs fast.
public final class ClusterWatch: @unchecked Sendable {
    // Sendable: only used on the simulation thread.
    public private(set) var violations: [String] = []
    public private(set) var leaderCount = 0
    public private(set) var highestTerm: Term = .zero
    public private(set) var highestCommit: LogIndex = .zero
    private var invariants = ClusterInvariants()
    /// The digest at each applied index, from the first node that applied that index.
    private var digests: [LogIndex: (digest: [UInt8], node: NodeID)] = [:]
    private unowned let cluster: SimulatedCluster
    var onMoment: (NodeMoment, SimulatedNode) -> Void = { _, _ in }
    var onChange: ((SimulatedNode, CoreGlance?, CoreGlance) -> Void)?

    init(cluster: SimulatedCluster) { self.cluster = cluster }

    func report(_ text: String) {
        if violations.count < 20 { violations.append(text) }
    }

    func moment(_ moment: NodeMoment, on node: SimulatedNode) { onMoment(moment, node) }

    func coreRan(on node: SimulatedNode) {
        guard let running = node.running else { return }
        let summary = running.node.glanceOnCoreLane
        let before = node.lastGlance
        guard summary != before else { return }
        node.lastGlance = summary
        noteConfiguration(node, running.node, summary, before)
        check(node, running.node, summary, before)
        highestTerm = max(highestTerm, summary.term)
        highestCommit = max(highestCommit, summary.commit)
        onChange?(node, before, summary)
        tellMoments(node, summary, before)
    }

    private func check(_ node: SimulatedNode, _ raft: RaftNode, _ summary: CoreGlance, _ before: CoreGlance?) {
        let own = node.view(of: raft)
        // The other nodes need checking only after a new commit or when this node has just become leader.
        let concernsAll =
            summary.commit > invariants.committedThrough || (summary.role == .leader && before?.role != .leader)
        let views = concernsAll ? cluster.views() : [own]
        for violation in invariants.check(views) { report("\(violation)") }
    }

    private func noteConfiguration(
        _ node: SimulatedNode, _ raft: RaftNode, _ summary: CoreGlance, _ before: CoreGlance?
    ) {
        if node.configurationIsStale || summary.configurationIndex != before?.configurationIndex {
            node.configurationIsStale = false
            let own = LoggedConfiguration(
                index: summary.configurationIndex, configuration: raft.statusOnCoreLane.configuration)
            if own != node.configuration { node.configurationAtNanoseconds = cluster.time.nowNanoseconds }
            node.configuration = own
        }
        guard let own = node.configuration, own.index <= summary.commit, !own.configuration.isNone else { return }
        if node.committedConfiguration.map({ $0.index < own.index }) ?? true { node.committedConfiguration = own }
    }

    private func tellMoments(_ node: SimulatedNode, _ summary: CoreGlance, _ before: CoreGlance?) {
        guard let before else { return }
        if summary.role == .leader, before.role != .leader {
            leaderCount += 1
            onMoment(.becameLeader, node)
        }
        if summary.role != .leader, before.role == .leader { onMoment(.lostLeadership, node) }
        if summary.last != before.last {
            let cut = summary.last.index < before.last.index || (summary.last.index == before.last.index)
            onMoment(cut ? .truncated : .appended, node)
            if summary.role != .leader, summary.last.term == summary.term, node.firstAppendTerm < summary.term {
                node.firstAppendTerm = summary.term
                onMoment(.firstAppendOfTerm, node)
            }
        }
        if summary.commit > before.commit { onMoment(.committed, node) }
        if summary.base > before.base { onMoment(.logCut, node) }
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
