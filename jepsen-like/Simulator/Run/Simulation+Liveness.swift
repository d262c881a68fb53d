import Raft

/// The liveness phase. One quorum (the core) is healed and must make progress alone, while all other nodes stay faulty.
extension Simulation {
    private static let convergenceNanoseconds: UInt64 = 600_000_000_000

    func runLiveness() {
        phase = .liveness
        var rng = cluster.streams.stream(.faults, 1)
        guard var core = chooseCore(&rng) else {
            return recordFinding(.unrecoverable, "no quorum of undamaged voters is left")
        }
        trace?("\(timestamp) the core is \(core)")
        heal(core, &rng)
        clientNodes = core
        let timeout = plan.electionTimeoutNanoseconds
        // A leader needs an election timeout to notice that a node is gone. A membership change that it started earlier
        // may need a node that was just left faulty. An operator would repair that node, so the run does too.
        cluster.run(forNanoseconds: 2 * timeout) { isCheckDue() && !hasNoFindings }
        guard let needed = chooseCore(&rng, beginningWith: core) else {
            return recordFinding(.unrecoverable, "a change under way needs a directory that was lost")
        }
        if needed != core {
            trace?("\(timestamp) a change under way needs more: the core is \(needed)")
            repair(needed.filter { !core.contains($0) }, joining: needed)
            core = needed
            clientNodes = core
        }
        guard waitFor(electionAllowanceNanoseconds, { coreLeader(core) != nil }) else {
            return reportStuck(
                "no leader in the core \(core) after \(electionAllowanceNanoseconds / 1_000_000) ms", core)
        }
        if plan.hasWorkload {
            guard
                waitFor(
                    Self.convergenceNanoseconds,
                    {
                        clientNodes = currentMembers(of: core); return isWorkloadFinished
                    })
            else {
                return reportStuck("still waiting: \(waiting.prefix(4).joined(separator: "; "))", core)
            }
        }
        guard waitFor(Self.convergenceNanoseconds, { isConverged(core) }) else {
            return reportStuck("the core \(core) does not become equal", core)
        }
        checkQuiescence(core)
    }

    /// The time in which a healed core must elect a leader. It depends only on the plan, so that a bug that makes
    /// elections fail cannot extend it.
    ///
    /// After faults, one election can take ten timeouts, and three are allowed. Candidates split the vote if they start
    /// within its injected delay, a tick and a disk write, so a longer delay allows more.
    private var electionAllowanceNanoseconds: UInt64 {
        let voteDelay = plan.cluster.node.tickNanoseconds + plan.cluster.diskNanosecondsMax
        return 30 * plan.electionTimeoutNanoseconds + 300 * voteDelay
    }

    private func waitFor(_ nanoseconds: UInt64, _ holds: () -> Bool) -> Bool {
        func isDone() -> Bool {
            foldStates()
            return !hasNoFindings || holds()
        }
        // An idle sole member has so few events that no check may be due before the deadline.
        return cluster.run(forNanoseconds: nanoseconds) { isCheckDue() && isDone() } || isDone()
    }

    private func reportStuck(_ text: String, _ core: [NodeID]) {
        guard hasNoFindings else { return }
        let states = core.map { id in
            guard let summary = cluster.summary(id) else {
                return "\(id) is down: \(cluster.node(id).startError ?? "-")"
            }
            return "\(id) \(summary.role.rawValue) \(summary.term) leader \(summary.leader.map { "\($0)" } ?? "-") "
                + "commit \(summary.commit) applied \(summary.applied) last \(summary.last)"
        }
        let configurations = configurationsInForce.map { configuration in
            "voters \(configuration.voters)" + (configuration.isJoint ? " leaving \(configuration.outgoing)" : "")
                + " of \(configuration.memberIDs)"
        }
        recordFinding(.liveness, text + " (" + (states + configurations).joined(separator: "; ") + ")")
    }

    /// Picks random undamaged voters until they form a quorum of every configuration in effect on any node.
    private func chooseCore(_ rng: inout SplitMix64, beginningWith first: [NodeID] = []) -> [NodeID]? {
        let configurations = configurationsInForce
        var candidates = cluster.ids.filter { id in
            !cluster.node(id).isDamaged && !first.contains(id) && configurations.contains { $0.isVoter(id) }
        }
        var core = first
        while !candidates.isEmpty, core.isEmpty || !configurations.allSatisfy({ $0.hasQuorum { core.contains($0) } }) {
            core.append(candidates.remove(at: rng.next(below: candidates.count)))
        }
        for configuration in configurations where !configuration.hasQuorum(of: { core.contains($0) }) {
            // A leader needs an election timeout to notice that a node is gone. A change started within that time may
            // need a node that was lost for good, which makes the run unrecoverable. A change started later is the
            // leader's error, and is reported as a liveness failure.
            let began = cluster.ids.compactMap { id -> UInt64? in
                let node = cluster.node(id)
                return node.configuration?.configuration == configuration ? node.configurationAtNanoseconds : nil
            }.min()
            // A late duplicate of a response looks like a live node.
            let lastHeard = lastWipeNanoseconds + plan.cluster.network.lateDuplicateNanosecondsMax
            if (began ?? 0) < lastHeard + 2 * plan.electionTimeoutNanoseconds { return nil }
        }
        return core.sorted()
    }

    private func heal(_ core: [NodeID], _ rng: inout SplitMix64) {
        cluster.network.healAll()
        cluster.network.dropInFlightMessages()
        for id in cluster.ids where !core.contains(id) { leaveBroken(id, core, &rng) }
        repair(core, joining: [])
    }

    /// Clears all faults on `nodes`, starts them, and reconnects them to `core` in both directions.
    private func repair(_ nodes: [NodeID], joining core: [NodeID]) {
        for id in nodes {
            for other in core where other != id {
                cluster.network.reconnect(from: id, to: other)
                cluster.network.reconnect(from: other, to: id)
            }
            let node = cluster.node(id)
            if node.disk.isPowerLost { cluster.crash(id, .powerLoss) }
            node.disk.clearFaults()
            node.disk.setCapacity(bytes: nil)
            node.latency.slowness = 1
            node.resume()
            node.unstall()
            start(id)
        }
    }

    /// Leaves a node outside the core down, isolated, or cut off in one direction.
    private func leaveBroken(_ id: NodeID, _ core: [NodeID], _ rng: inout SplitMix64) {
        guard plan.staysBroken else { return start(id) }
        // Unless both PreVote and CheckQuorum are on, a node with a one-way cut can legitimately disrupt the cluster
        // forever.
        let mayDisturb = plan.cluster.core.preVote && plan.cluster.core.checkQuorum
        switch rng.next(below: mayDisturb ? 4 : 2) {
        case 0: if cluster.isRunning(id) { cluster.crash(id, .kill) }
        case 1: cluster.network.isolate(id, from: cluster.ids)
        case 2: for other in cluster.ids where other != id { cluster.network.cut(from: other, to: id) }
        default: for other in cluster.ids where other != id { cluster.network.cut(from: id, to: other) }
        }
    }

    private func coreLeader(_ core: [NodeID]) -> NodeID? {
        guard let leader = cluster.leader, core.contains(leader) else { return nil }
        return leader
    }

    /// Returns the core nodes that are still members. A membership change in progress may have removed some.
    private func currentMembers(of core: [NodeID]) -> [NodeID] {
        guard let configuration = newestCommitted else { return core }
        return core.filter { configuration.isMember($0) }
    }

    private func isConverged(_ core: [NodeID]) -> Bool {
        guard let leader = coreLeader(core), let leading = cluster.summary(leader) else { return false }
        clientNodes = currentMembers(of: core)
        return clientNodes.allSatisfy { id in
            guard let summary = cluster.summary(id) else { return false }
            return summary.applied == leading.last.index && summary.last == leading.last && summary.leader == leader
        }
    }

    /// Checks that the healed cluster is quiescent: terms are stable, queues are empty and states are equal.
    private func checkQuiescence(_ core: [NodeID]) {
        // Only the core counts, because without PreVote an isolated node keeps raising its own term.
        func highestTerm() -> Term { core.compactMap { cluster.summary($0)?.term }.max() ?? .zero }
        let before = highestTerm()
        cluster.run(forNanoseconds: 100 * plan.electionTimeoutNanoseconds) { isCheckDue() && !hasNoFindings }
        guard hasNoFindings else { return }
        let after = highestTerm()
        if after.rawValue > before.rawValue + 2 {
            reportStuck("terms went from \(before) to \(after) in 100 election timeouts", core)
        }
        guard waitFor(Self.convergenceNanoseconds, { isConverged(core) }) else {
            return reportStuck("the core \(core) became equal and then unequal", core)
        }
        var hashes: [UInt64] = []
        for id in currentMembers(of: core) {
            guard let status = cluster.status(id) else { continue }
            if status.readsWaiting > 0 || status.writesPending > 0 || status.unappliedBytes > 0 {
                reportStuck(
                    "\(id) is not idle: \(status.readsWaiting) reads, \(status.writesPending) writes, "
                        + "\(status.unappliedBytes) bytes to apply", core)
            }
            if let machine = cluster.machine(id) as? RegisterMachine { hashes.append(machine.stateHash()) }
        }
        if Set(hashes).count > 1 {
            recordFinding(.correctness, "invariant 17: states of the core differ at the same index")
        }
    }
}
