import Logging
import Operations
import Raft
import Synchronization

/// The port of the HTTP listener, which is zero until it listens.
final class BoundPort: Sendable {
    let value = Atomic(0)
}

/// Keeps this node's site current in the log. On the leader, it also removes the sites of former members.
struct SiteJob: Sendable {
    /// The priority of a node in the preferred region. An operator can still rank single nodes above it.
    static let preferredPriority: UInt8 = 150
    private static let pause = Duration.milliseconds(250)
    private static let timeoutMilliseconds = 2_000

    let configuration: ServeConfiguration
    let port: BoundPort
    let node: RaftNode
    let service: ReplicatedMemoryService
    let logger: Logger

    /// Runs until the task is cancelled.
    func run() async {
        let listener = service.context.activity.makeListener()
        var hasSite = false
        while await listener.wait(atLeast: Self.pause, atMost: hasSite ? .zero : nil) {
            let sites = service.sites()
            hasSite = configuration.site.hasSiteFlags || !sites.nodes.isEmpty || service.fleet() != nil
            if hasSite { await report(changesTo: sites) }
        }
    }

    private func report(changesTo sites: Sites) async {
        // Read after the sites, so that it has every member that they name.
        let status = node.status
        let members = status.configuration
        let id = NodeID(configuration.nodeID)
        let boundPort = port.value.load(ordering: .relaxed)
        guard boundPort > 0, members.isMember(id) else { return }
        let site = configuration.ownSite(boundPort: boundPort, isVoter: members.voters.contains(id))
        let departed = status.role == .leader ? sites.nodes.map(\.node).filter { !members.isMember(NodeID($0)) } : []
        guard site != sites[site.node] || !departed.isEmpty else { return }
        // Only a change of the preference sets the priority, so `mneme cluster priority` can override it.
        if site.isPreferredLeader != (sites[site.node]?.isPreferredLeader ?? false) {
            let priority = site.isPreferredLeader ? Self.preferredPriority : MembershipPlan.priorityDefault
            guard await setPriority(priority, of: id) else { return }
        }
        let command = Command.fleet(.reportSite(ReportSiteCommand(site, departed: departed)))
        do throws(ServiceError) {
            _ = try await service.submit(
                CommandEnvelope(timeNanoseconds: service.context.clock.wallNanoseconds(), command: command),
                timeoutMilliseconds: Self.timeoutMilliseconds)
        } catch {
            logger.debug("cannot report this node's region and address to the cluster yet: \(error)")
        }
    }

    private func setPriority(_ priority: UInt8, of id: NodeID) async -> Bool {
        let change = MembershipChange(prioritise: [MembershipChange.Priority(id: id, priority: priority)])
        let result = await withCheckedContinuation { continuation in
            node.changeMembership(change, timeoutNanoseconds: UInt64(Self.timeoutMilliseconds) * 1_000_000) {
                continuation.resume(returning: $0)
            }
        }
        if case .applied = result { return true }
        // An earlier attempt may have taken effect.
        return node.status.configuration.member(id)?.priority == priority
    }
}
