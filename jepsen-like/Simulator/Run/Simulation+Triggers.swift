import Raft

/// Triggers crashes after protocol events, and counts coverage probes.
extension Simulation {
    private static let reactionNanosecondsMax: UInt64 = 3_000_000

    func handleEvent(_ event: ProtocolEvent, on node: SimulatedNode) {
        count(event, node)
        let chance = plan.triggersPerThousand[Int(event.rawValue)]
        guard chance > 0, phase == .safety, now < plan.faultsEndNanoseconds,
            triggerRNG.chance(perThousand: chance)
        else { return }
        let delay = triggerRNG.between(0, Self.reactionNanosecondsMax)
        let end: CrashKind = triggerRNG.next(below: 2) == 0 ? .kill : .powerLoss
        let down: UInt64 = triggerRNG.pick([
            50_000_000, 50_000_000, 50_000_000, 1_000_000_000, 1_000_000_000, 30_000_000_000,
        ])
        triggerCount += 1
        let number = triggerCount
        guard !plan.droppedTriggers.contains(number) else { return }
        let id = node.id
        later(delay) { [self] in
            guard cluster.isRunning(id) else { return }
            outcome.counters.count(.trigger)
            trace?("\(timestamp) TRIGGER \(number): \(id) within 3 ms of \(event)")
            crash(id, end, forNanoseconds: down)
        }
    }

    private func count(_ event: ProtocolEvent, _ node: SimulatedNode) {
        switch event {
        case .grantedVote: lastVoter = node.id
        case .becameLeader: outcome.counters.count(.leaderElected)
        case .lostLeadership: outcome.counters.count(.leaderDeposed)
        case .truncated: outcome.counters.count(.followerTruncated)
        case .logCut: outcome.counters.count(.logCut)
        case .snapshotPieceRead, .snapshotPieceStored: snapshotParty = node.id
        case .snapshotInstalling:
            snapshotParty = node.id
            installing = (node.id, now)
        case .snapshotCopied: outcome.counters.count(.snapshotSent)
        case .snapshotInstalled: outcome.counters.count(.snapshotInstalled)
        case .timeoutNowSent: outcome.counters.count(.timeoutNowSent)
        case .configurationAppended, .configurationCommitted, .firstAppendOfTerm, .appended, .committed, .applied,
            .checkpointed, .snapshotPinned:
            break
        }
        if event == .configurationAppended || event == .configurationCommitted {
            probes.configurationChanged(node, in: cluster, &outcome.counters)
        }
    }

    func handleStateChange(_ node: SimulatedNode, from before: CoreSummary?, to after: CoreSummary) {
        probes.stateChanged(node.id, from: before, to: after, &outcome.counters)
        if diagram != nil, before?.role != after.role || before?.commit != after.commit {
            mark(node.id, "\(after.role.rawValue) \(after.term) commit \(after.commit) last \(after.last)")
        }
        guard let trace else { return }
        if let before, before.role == after.role, before.term == after.term, before.leader == after.leader,
            before.commit == after.commit, before.base == after.base
        {
            return
        }
        trace(
            "\(timestamp) \(node.id) \(after.role.rawValue) \(after.term) leader \(after.leader.map { "\($0)" } ?? "-") "
                + "applied \(after.applied) commit \(after.commit) log \(after.base.next)..\(after.last)")
    }
}
