import Raft
import Service

/// Handles requests for membership changes and leadership transfers on any node.
///
/// A change has four steps: catch up with the committed log, validate the request, propose it, and wait until it is
/// committed. A proposal is retried only if it was refused before any append; otherwise it could take effect twice.
struct MembershipService: ClusterService {
    let backend: any MembershipBackend
    let clusterName: String
    let nodeID: UInt64

    /// How long the change's first entry may take to commit. It needs a few round trips, but an election may intervene.
    private static let decisionMilliseconds: UInt64 = 10_000
    /// How long a change is retried after a transient refusal, such as during an election or another change.
    private static let retryMilliseconds: UInt64 = 5_000
    /// How often an unsuccessful leadership transfer is requested again. It is longer than a typical election.
    private static let transferRepeatMilliseconds: UInt64 = 1_500

    func membership() async -> MembershipView {
        await backend.membershipState().view(clusterName: clusterName, nodeID: nodeID)
    }

    // MARK: Membership changes

    func change(
        _ plan: MembershipPlan, waitMilliseconds: Int
    ) async throws(ClusterRefusal) -> MembershipOutcome {
        let begun = backend.nowMilliseconds()
        let (resolved, index) = try await commit(plan, begun: begun)
        let deadline = begun + UInt64(max(0, waitMilliseconds))
        while true {
            let state = await backend.membershipState()
            let pending = try Self.pending(resolved, in: state.configuration)
            let isOver = backend.nowMilliseconds() >= deadline || Task.isCancelled
            if pending == nil || isOver {
                return MembershipOutcome(
                    isFinished: pending == nil, pending: pending ?? "", index: index, addedIDs: resolved.addedIDs,
                    view: state.view(clusterName: clusterName, nodeID: nodeID))
            }
            await backend.pause()
        }
    }

    /// Proposes the change until it is committed, and returns it with the index of its entry.
    private func commit(
        _ plan: MembershipPlan, begun: UInt64
    ) async throws(ClusterRefusal) -> (ResolvedPlan, index: UInt64?) {
        // The leader may first wait until a voter counts as stalled (`VoterProbe`).
        let deadline = begun + Self.decisionMilliseconds + 4 * backend.electionTimeoutMilliseconds
        let retryUntil = begun + Self.retryMilliseconds
        while true {
            try await catchUp(deadline: deadline, retryUntil: retryUntil)
            let before = await backend.membershipState()
            if !plan.add.isEmpty, !before.hasCurrentAddresses {
                guard backend.nowMilliseconds() < retryUntil, !Task.isCancelled else {
                    throw .unavailable("the cluster has not recorded this node's new address yet; retry shortly")
                }
                await backend.pause()
                continue
            }
            let configuration = before.configuration
            let resolved = try plan.resolved(in: configuration)
            if resolved.isRepetition { return (resolved, nil) }
            if before.losesConnectedMajority(after: resolved.change) {
                let faults = before.health.faults.joined(separator: "; ")
                throw .unavailable("the change would leave no majority whose voters can reach each other: \(faults)")
            }
            let refusal: RefusalReason
            if let problem = Self.problem(resolved.change, in: configuration) {
                guard problem == .changeUnderWay else { throw .conflict(problem.description) }
                refusal = .changeUnderWay
            } else {
                switch await backend.change(resolved.change, timeoutMilliseconds: remaining(deadline)) {
                case .applied(let index, _): return (resolved, index.rawValue)
                case .refused(let reason): refusal = reason
                case .unknown:
                    throw .outcomeUnknown(
                        """
                        the change was proposed but not confirmed as committed within \(deadline - begun) ms; \
                        check the member list before retrying
                        """
                    )
                }
            }
            // A follower hears only with the next heartbeat which voter is not working.
            let state = await backend.membershipState()
            let isUnexplained = refusal == .quorumUnreachable && state.hasWorkingQuorum(after: resolved.change)
            let end = isUnexplained ? deadline - backend.electionTimeoutMilliseconds : retryUntil
            guard Self.isTransient(refusal) || isUnexplained, backend.nowMilliseconds() < end, !Task.isCancelled else {
                throw Self.clusterRefusal(refusal, faults: state.health.faults)
            }
            await backend.pause()
        }
    }

    private func catchUp(deadline: UInt64, retryUntil: UInt64) async throws(ClusterRefusal) {
        while true {
            switch await backend.barrier(timeoutMilliseconds: remaining(deadline)) {
            case .ready: return
            case .timedOut:
                throw .unavailable("cannot change membership without a majority: too few voters can reach each other")
            case .refused(let reason):
                guard Self.isTransient(reason), backend.nowMilliseconds() < retryUntil, !Task.isCancelled else {
                    throw Self.clusterRefusal(reason)
                }
                await backend.pause()
            }
        }
    }

    /// Repeats the leader's validation locally to get a detailed message. The leader's refusal carries only a reason
    /// code.
    private static func problem(_ change: MembershipChange, in configuration: Configuration) -> MembershipProblem? {
        do throws(MembershipProblem) {
            _ = try configuration.applying(change)
            return nil
        } catch {
            return error
        }
    }

    private func remaining(_ deadline: UInt64) -> Int {
        let now = backend.nowMilliseconds()
        return now < deadline ? Int(deadline - now) : 0
    }

    /// Describes the part of the change that is still pending, or returns nil if the change is complete.
    static func pending(
        _ plan: ResolvedPlan, in configuration: Configuration
    ) throws(ClusterRefusal) -> String? {
        for (member, id) in zip(plan.change.add, plan.change.add.map(\.id.rawValue)) {
            guard !configuration.isFree(member.id) else { return "node \(id) is being added" }
            guard configuration.isMember(member.id) else {
                throw .conflict("node \(id) was added but has since been removed")
            }
            if member.isJoining, !configuration.voters.contains(member.id) {
                return "node \(id) is a learner and becomes a voter as soon as it has caught up"
            }
        }
        for id in plan.addedIDs where plan.isRepetition {
            if let member = configuration.member(NodeID(id)), member.isJoining {
                return "node \(id) is a learner and becomes a voter as soon as it has caught up"
            }
        }
        for id in plan.change.remove where configuration.isMember(id) {
            return "node \(id.rawValue) will be removed in the second step of the change"
        }
        return configuration.isJoint ? "the second step of the change is not committed yet" : nil
    }

    // MARK: Leadership transfer

    func transfer(
        to target: UInt64?, waitMilliseconds: Int
    ) async throws(ClusterRefusal) -> TransferOutcome {
        let begun = backend.nowMilliseconds()
        let deadline = begun + UInt64(max(0, waitMilliseconds))
        var state = await backend.membershipState()
        try Self.check(target, state.configuration)
        while state.leaderID == nil, backend.nowMilliseconds() < deadline, !Task.isCancelled {
            await backend.pause()
            state = await backend.membershipState()
        }
        guard let old = state.leaderID else { throw .unavailable("cannot transfer leadership: no leader is known") }
        let term = state.term
        guard target != old else { return TransferOutcome(leaderID: old, term: term, milliseconds: 0) }
        try Self.checkLinks(of: target.map { NodeID($0) }, leader: NodeID(old), state)
        var askedAt: UInt64?
        while true {
            let now = backend.nowMilliseconds()
            if let leader = state.leaderID, state.term > term, target.map({ $0 == leader }) ?? (leader != old) {
                return TransferOutcome(leaderID: leader, term: state.term, milliseconds: now - begun)
            }
            guard now < deadline, !Task.isCancelled else {
                let leader = state.leaderID.map { "node \($0) is the leader" } ?? "no leader is known"
                let faults = state.health.faults.map { "; " + $0 }.joined()
                throw .timedOut(
                    """
                    leadership did not move\(target.map { " to node \($0)" } ?? "") within \(waitMilliseconds) ms; \
                    \(leader)\(faults). The target must be reachable and caught up; retry, or check the member list
                    """
                )
            }
            if askedAt.map({ now - $0 >= Self.transferRepeatMilliseconds }) ?? true, state.leaderID != nil {
                askedAt = now
                backend.transfer(to: target.map { NodeID($0) })
            }
            await backend.pause()
            state = await backend.membershipState()
        }
    }

    private static func check(_ target: UInt64?, _ configuration: Configuration) throws(ClusterRefusal) {
        guard let target else {
            guard configuration.voters.count > 1 else {
                throw .conflict("there is no other voter to transfer leadership to")
            }
            return
        }
        guard configuration.isMember(NodeID(target)) else { throw .notFound("to: node \(target) is not a member") }
        guard configuration.voters.contains(NodeID(target)) else {
            throw .conflict("to: node \(target) is not a voter, so it cannot become the leader")
        }
    }

    /// Refuses at once what the leader would refuse for the broken links between voters.
    private static func checkLinks(of target: NodeID?, leader: NodeID, _ state: MembershipState) throws(ClusterRefusal)
    {
        if state.disconnected.isEmpty { return }
        let faults = state.health.faults.joined(separator: "; ")
        if let target {
            if state.configuration.canElect(target, despite: state.disconnected, silent: state.silent ?? []) { return }
            throw .conflict(
                "to: node \(target.rawValue) cannot reach a majority, so it cannot become the leader: \(faults)")
        }
        // A leader that is not working hands over to any voter with a majority.
        if state.isWorking(leader) == false { return }
        let candidates = state.configuration.voters.filter { $0 != leader && state.isWorking($0) != false }
        if candidates.contains(where: { voter in !state.disconnected.contains { $0.contains(voter) } }) { return }
        throw .conflict("node \(leader.rawValue) stays the leader, since any other would cut off a voter: \(faults)")
    }

    // MARK: Refusals

    /// Whether the refusal is temporary and happened before anything was appended, so that a retry is safe.
    private static func isTransient(_ reason: RefusalReason) -> Bool {
        switch reason {
        case .noLeader, .notLeader, .transferring, .changeUnderWay, .overloaded, .invalidChange: true
        case .stopping, .tooLarge, .diskFull, .notCaughtUp, .quorumUnreachable, .leasesOff: false
        }
    }

    static func clusterRefusal(_ reason: RefusalReason, faults: [String] = []) -> ClusterRefusal {
        switch reason {
        case .noLeader, .notLeader: .unavailable("no leader is known, so the change cannot be made")
        case .transferring: .unavailable("a leadership transfer is in progress; retry shortly")
        case .overloaded: .unavailable("too many writes are waiting for the log")
        case .stopping: .unavailable("this node is stopping")
        case .diskFull: .unavailable("the leader's disk is nearly full; free up space there first")
        case .quorumUnreachable:
            .unavailable(
                """
                too few voters of the new configuration are responding and storing entries, so the change would make \
                the cluster unavailable; \(faults.map { $0 + "; " }.joined())bring them back first, or make a smaller change
                """
            )
        case .changeUnderWay:
            .conflict("another membership change is in progress; wait until the member list shows it as done")
        case .notCaughtUp:
            .conflict("the learner has not caught up with the leader yet; promote it when its lag is small")
        case .invalidChange:
            .conflict("the leader's configuration does not allow the change; check the member list and retry")
        case .tooLarge: .conflict("the change exceeds the maximum size of a log entry")
        case .leasesOff: .conflict("lease reads are turned off in this cluster")
        }
    }
}
