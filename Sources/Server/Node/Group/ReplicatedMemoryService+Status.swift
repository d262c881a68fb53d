import MnemeStore
import Raft
import RaftTCP
import Service

/// The node's readiness, status and metrics. None of them needs a leader.
extension ReplicatedMemoryService {
    /// A ready node has every write that was acknowledged longer ago than this. Probes therefore cause at most about
    /// one quorum check in this time, however many there are.
    private static let readyAgeMillisecondsMax: UInt64 = 1_000
    /// A busy node has confirmed its state at least this recently. It spans the usual interval between two probes.
    private static let busyAgeMillisecondsMax: UInt64 = 20_000
    /// Below one second, which is the default timeout of a Kubernetes probe.
    private static let readyWaitMilliseconds = 800

    /// Returns nil if the node is ready: it is a working member of an available cluster, and has caught up recently.
    func unreadiness() async -> Unreadiness? {
        if context.stopSignal.isStopping { return .stopping }
        if let reason = membership.unreadiness { return reason }
        guard store.isReadable() else { return unfinishedUpgrade == nil ? .catchingUp : .upgrading }
        do throws(ServiceError) {
            _ = try await readBarrier(
                .stale(ageMillisecondsMax: Self.readyAgeMillisecondsMax),
                timeoutMilliseconds: Self.readyWaitMilliseconds)
            return nil
        } catch {
            let membership = membership
            let isRecent = refreshedAgeMilliseconds() ?? .max <= Self.busyAgeMillisecondsMax
            let isBusy = isRecent && membership.isWorking(NodeID(context.nodeID)) == true
            return membership.unreadiness ?? (isBusy ? .busy : .catchingUp)
        }
    }

    private var membership: MembershipState {
        MembershipState(node.status, tickMilliseconds: context.tickMilliseconds)
    }

    var health: ClusterHealth { health(of: membership) }

    private func health(of membership: MembershipState) -> ClusterHealth {
        var health = membership.health
        guard health.state != .unavailable, let unfinishedUpgrade else { return health }
        health.state = .unavailable
        health.margin = nil
        health.unfinishedUpgrade = unfinishedUpgrade
        return health
    }

    func status() async -> NodeStatus {
        // Read the applied index first, so that the commit index read afterwards is never lower.
        let applied = store.applied()
        let core = await node.currentStatus()
        let membership = MembershipState(core, tickMilliseconds: context.tickMilliseconds, sites: store.sites())
        let view = membership.view(clusterName: context.clusterName, nodeID: context.nodeID)
        let own = NodeID(context.nodeID)
        let ownRole = view.member(context.nodeID)?.role.rawValue
        var status = NodeStatus(
            nodeID: context.nodeID, clusterID: context.clusterName, role: core.role.rawValue, term: core.term.rawValue,
            leaderID: core.leader?.rawValue, commitIndex: core.commit.rawValue, appliedIndex: applied.index,
            lastIndex: core.lastIndex.rawValue, firstIndex: core.base.index.rawValue + 1,
            digest: hexadecimal(applied.digest), logBytes: node.gauges.current.logBytes,
            uptimeMilliseconds: (context.clock.monotonicNanoseconds() - context.startedNanoseconds) / 1_000_000,
            membership: ownRole ?? (core.configuration.wasRemoved(own) ? "removed" : "unknown"), members: view.members)
        status.clusterIdentity = view.identity
        status.health = health(of: membership)
        status.health.failedDials = await failedDials(explaining: status.health, of: core)
        status.webhookAttempts = context.webhooks.current
        status.storage = await context.storage.report(node.gauges, shortage: reserve.shortage)
        status.resources = ResourceLimits().report
        status.queuedWrites = mediumWrites.waitingCount + largeWrites.waitingCount
        status.droppedTouches = touches.droppedCount
        status.transport = await context.certificates.report(context.transport, core.configuration)
        status.leaders = context.leaders.report(leaderID: status.leaderID, digests: store.recentDigests())
        status.models = store.modelState()
        status.vectors = vectorReport(of: status.models.current)
        status.nextVectors = status.models.next.flatMap(vectorReport(of:))
        status.clock = NodeStatus.Clock(
            errorMilliseconds: context.clock.errorNanoseconds / 1_000_000,
            agreedSecondsAgo: context.clock.agreementAgeNanoseconds.map { $0 / 1_000_000_000 },
            isDisputed: store.agreedTime().isDisputed)
        return status
    }

    /// Leaves out a peer that is simply down, which the health names already.
    private func failedDials(explaining health: ClusterHealth, of core: CoreStatus) async -> [ClusterHealth.FailedDial]
    {
        guard health.state != .healthy else { return [] }
        // This fails only if the transport has stopped, and then it dials no one.
        let peers = (try? await context.transport.statistics) ?? []
        return peers.compactMap { peer in
            let isRunning = peer.isInboundConnected || health.disconnected.contains(NodePair(core.nodeID, peer.node))
            guard isRunning || core.leader == nil, !core.configuration.wasRemoved(peer.node),
                let reason = peer.dialProblem, let address = peer.failedAddress
            else { return nil }
            return ClusterHealth.FailedDial(id: peer.node.rawValue, address: "\(address)", reason: reason)
        }
    }

    func metricsText() async -> String {
        let storage = await context.storage.report(node.gauges, shortage: reserve.shortage)
        let tls = await context.certificates.metricsText(context.transport, node.status.configuration)
        let oldest = await readIfPossible { (reader) throws(StoreError) in try reader.oldestRetained() }
        let retention = HealthMetrics.text(
            oldest, store.evictions(), nowNanoseconds: context.clock.wallNanoseconds(), nodeID: context.nodeID)
        return ClusterMetrics.text(
            core: node.status, applied: store.applied(), gauges: node.gauges.current,
            vectors: vectorReport(of: store.modelState().current),
            pendingVectors: store.vectorReport(of: store.modelState().current).pending, nodeID: context.nodeID)
            + ClusterMetrics.text(storage, problems: node.gauges.problems.current, nodeID: context.nodeID)
            + NodeOutput.metricsText(nodeID: context.nodeID) + tls + retention
            + HealthMetrics.text(await status(), featureLevel: node.featureLevel, logSyncs: context.logSyncs.current)
    }

    private func vectorReport(of model: String?) -> VectorReport? {
        store.hasVectors(of: model) ? store.vectorReport(of: model) : nil
    }
}
