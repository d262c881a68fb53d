import RaftCore

/// Which members are working, and how many more voters may fail.
///
/// The leader names the other members in every heartbeat, so all nodes that hear it report the same health.
public struct ClusterHealth: Hashable, Sendable {
    /// The overall condition of the cluster.
    public enum State: String, Sendable, CaseIterable {
        case healthy
        /// A member is silent or stalled, or two voters cannot connect, but the cluster serves.
        case degraded
        /// This node knows no leader that can commit and apply writes.
        case unavailable
        /// The leader has not reported the silent members, because the cluster is starting.
        case unknown
    }

    public var state: State
    public var voters: Int
    /// The ids of the members that do not respond to the leader.
    public var silent: [UInt64] = []
    public var stalled: [Stalled] = []
    /// The voters that respond to the leader, but cannot connect to each other.
    public var disconnected: [NodePair] = []
    /// This node's failed dials to members that are running. Without a leader, it lists those to all members.
    public var failedDials: [FailedDial] = []
    /// The cause, if this node is stalled. It knows that of its own log and database even without a leader.
    public var ownStall: String?
    /// The voters that are working, and how many more of them may fail. Nil unless the state is healthy or degraded.
    public var margin: Margin?
    /// Set if the loss of one zone would leave no majority.
    public var zoneWarning: String?
    /// Why this node serves nothing until an upgrade is complete. The state is then `unavailable`.
    public var unfinishedUpgrade: String?

    /// A member that responds to the leader, but does not store or apply entries in time.
    public struct Stalled: Hashable, Sendable {
        public var id: UInt64
        /// `log`, `apply`, `replication` or `space`.
        public var cause: String
        /// The words that follow the node's name in the summary.
        public var symptom: String

        public init(id: UInt64, cause: String, symptom: String) {
            self.id = id
            self.cause = cause
            self.symptom = symptom
        }
    }

    /// Why this node cannot connect to another member.
    public struct FailedDial: Hashable, Sendable {
        public var id: UInt64
        public var address: String
        public var reason: String

        public init(id: UInt64, address: String, reason: String) {
            self.id = id
            self.address = address
            self.reason = reason
        }
    }

    /// The distance of an available cluster from losing its majority.
    public struct Margin: Hashable, Sendable {
        public var votersAlive: Int
        /// Whichever voters fail, up to this number, a majority remains in which all can reach each other.
        public var failuresTolerated: Int

        public init(votersAlive: Int, failuresTolerated: Int) {
            self.votersAlive = votersAlive
            self.failuresTolerated = failuresTolerated
        }
    }

    public init(_ state: State, voters: Int, silent: [UInt64] = [], margin: Margin? = nil) {
        self.state = state
        self.voters = voters
        self.silent = silent
        self.margin = margin
    }

    /// The two node ids of each pair in `disconnected`.
    public var disconnectedIDs: [[UInt64]] { disconnected.map { [$0.lower.rawValue, $0.higher.rawValue] } }

    /// What is wrong with the members and their connections.
    public var faults: [String] {
        let ids = silent.map(String.init).joined(separator: ", ")
        let silence = "\(silent.count == 1 ? "node \(ids) is" : "nodes \(ids) are") not responding"
        return (silent.isEmpty ? [] : [silence]) + stalled.map { "node \($0.id) \($0.symptom)" }
            + disconnected.map { "nodes \($0.lower.rawValue) and \($0.higher.rawValue) cannot connect to each other" }
    }

    /// One sentence for people, which every tool shows unchanged.
    public var summary: String { (faults + [conclusion]).joined(separator: "; ") }

    private var conclusion: String {
        if let unfinishedUpgrade { return unfinishedUpgrade }
        if state == .unknown {
            return "the leader has not reported which members are alive; it may be starting"
        }
        guard let margin else {
            return stalled.isEmpty
                ? "no leader with a majority is known; a leader needs \(voters / 2 + 1) of \(voters) voters"
                : "no write can succeed until \(voters / 2 + 1) of \(voters) voters are working"
        }
        guard voters > 1 else { return "the cluster has a single voter, so no failure is tolerated" }
        let spare = margin.failuresTolerated > 0 ? "\(margin.failuresTolerated)" : faults.isEmpty ? "none" : "no"
        return
            "\(margin.votersAlive) of \(voters) voters are alive, and \(spare)\(faults.isEmpty ? "" : " more") may fail"
    }
}

/// Why a load balancer should send no requests to a node.
public enum Unreadiness: String, Sendable, CaseIterable {
    case stopping
    case noLeader = "no_leader"
    case catchingUp = "catching_up"
    case upgrading
    case replaced
    case certificateExpired = "certificate_expired"
    /// The node is working, but a backlog keeps it more than a second behind. Load delays all nodes at once, so a
    /// prober may choose to accept this.
    case busy

    /// The name in responses, which report a busy node as one that is catching up.
    public var reason: String { (self == .busy ? .catchingUp : self).rawValue }

    /// The cause and the remedy, for people.
    public var explanation: String {
        switch self {
        case .stopping: "this node is stopping; use another node"
        case .noLeader:
            "this node knows no leader with a working majority; check that the nodes run, and their disks and network"
        case .upgrading: "this node serves once its store is upgraded; `mneme cluster status` shows what it waits for"
        case .replaced: "the fleet no longer lists this cluster as a shard; use a node of the fleet"
        case .certificateExpired:
            "this node's TLS certificate has expired, so new connections to it fail; see `mneme certs renew`"
        case .catchingUp: "this node cannot confirm that it has the latest writes yet; use another node until it has"
        case .busy: "this node is working through a backlog of writes; /readyz?allow_busy=true accepts that"
        }
    }
}
