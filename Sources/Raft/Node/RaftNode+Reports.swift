/// Tells the operator about changes of leader and about stalled work. Runs only on the core queue.
extension RaftNode {
    func reportChanges(from old: CoreStatus, to new: CoreStatus) {
        if new.configuration.members.count > 1 { reportLeadership(from: old, to: new) }
        if old.stall != new.stall { reportOwnStall(new.stall) }
        guard new.role == .leader else { return }
        for pair in new.disconnectedPairs where !old.disconnectedPairs.contains(pair) {
            gauges.problems.log("nodes \(pair.lower.rawValue) and \(pair.higher.rawValue) cannot connect", true)
        }
        for member in new.stalledMembers where member.id != nodeID && !old.stalledMembers.contains(member) {
            gauges.problems.log("node \(member.id.rawValue) \(member.cause.symptom)", true)
        }
    }

    private func reportLeadership(from old: CoreStatus, to new: CoreStatus) {
        if old.role == .leader, new.role != .leader {
            let reason = core.stepDownReason
            let isPlanned = [.requested, .stopping, .preferredVoter, .removed].contains(reason)
            gauges.problems.log("stepped down as leader of term \(old.term.rawValue): \(reason.text)", !isPlanned)
        } else if let leader = old.leader, new.leader == nil, new.term == old.term {
            gauges.problems.log("no heartbeat from node \(leader.rawValue), leader of term \(old.term.rawValue)", true)
        }
        if let leader = new.leader, (leader, new.term) != (old.leader, old.term) {
            gauges.problems.log("node \(leader.rawValue) is the leader of term \(new.term.rawValue)", false)
        }
    }

    private func reportOwnStall(_ stall: Stall?) {
        let limit = "\(UInt64(core.options.stallTicks) * options.tickNanoseconds / 1_000_000_000) s"
        gauges.problems.set(
            .logStalled, stall == .log ? "the log is stalled: a write or sync has taken more than \(limit)" : nil)
        gauges.problems.set(
            .applyStalled,
            stall == .apply ? "the database is stalled: entries have waited more than \(limit) to be applied" : nil)
    }
}

extension Stall {
    /// The words that follow a node's name in messages.
    public var symptom: String {
        switch self {
        case .log: "is not completing writes to its log"
        case .apply: "is not applying entries to its database in time"
        case .replication: "is behind the leader's log"
        case .space: "is out of disk space"
        }
    }
}

extension StepDownReason {
    fileprivate var text: String {
        switch self {
        case .higherTerm: "another node began a later term"
        case .noQuorum: "no majority responded within the election timeout"
        case .slowLog: "writes to this node's log are too slow"
        case .slowApply: "this node applies entries too slowly"
        case .lowDiskSpace: "this node's disk is nearly full"
        case .preferredVoter: "a voter of higher priority is ready"
        case .requested: "a transfer was requested"
        case .stopping: "this node is stopping"
        case .removed: "this node is no longer a voter"
        }
    }
}
