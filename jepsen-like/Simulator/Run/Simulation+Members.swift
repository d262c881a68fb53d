import Raft

/// Operator actions during the safety phase: adding, removing and replacing members, and wiping or restoring
/// directories.
extension Simulation {
    private static let membersMax = 9
    private static let changeTimeoutNanoseconds: UInt64 = 10_000_000_000

    func injectOperatorAction(_ fault: PlannedFault, _ node: NodeID, _ rng: inout SplitMix64) {
        switch fault.kind {
        case .transfer:
            outcome.counters.count(.transferAsked)
            let target = rng.next(below: 2) == 0 ? nil : rng.pick(members)
            cluster.raft(rng.pick(members))?.transferLeadership(to: target)
        case .addMember: add(replacing: nil, &rng)
        case .replaceMember: add(replacing: node, &rng)
        case .removeMember:
            guard let current = newestCommitted, current.voters.count > 3 || !current.isVoter(node) else { return }
            change(MembershipChange(remove: [node]), "remove \(node)", &rng)
        case .restored: takeCopy(fault, node, &rng)
        default: wipe(node, &rng)
        }
    }

    private func add(replacing old: NodeID?, _ rng: inout SplitMix64) {
        guard let current = newestCommitted, nextNodeID.rawValue <= VirtualNetwork.nodeIDMax,
            current.members.count < Self.membersMax
        else { return }
        let id = nextNodeID
        nextNodeID = NodeID(id.rawValue + 1)
        cluster.addNode(id)
        clientNodes.append(id)
        start(id)
        let isJoining = rng.next(below: 4) > 0
        let member = Member(id: id, isJoining: isJoining, replaces: isJoining ? old : nil)
        change(MembershipChange(add: [member]), "add \(id)" + (old.map { " for \($0)" } ?? ""), &rng)
        if !isJoining {
            later(5_000_000_000) { [self] in
                var later = SplitMix64(seed: id.rawValue)
                change(MembershipChange(promote: [id]), "promote \(id)", &later)
            }
        }
    }

    private func change(_ change: MembershipChange, _ label: String, _ rng: inout SplitMix64) {
        let running = members.filter { cluster.isRunning($0) }
        guard !running.isEmpty else { return }
        let recipient = rng.next(below: 2) == 0 ? cluster.leader ?? rng.pick(running) : rng.pick(running)
        trace?("\(timestamp) \(label), asked of \(recipient)")
        let retrySeed = rng.next()
        cluster.raft(recipient)?.changeMembership(change, timeoutNanoseconds: Self.changeTimeoutNanoseconds) {
            [self] result in
            trace?("\(timestamp) \(label): \(result)")
            guard case .refused(let reason) = result else { return }
            var retryRNG = SplitMix64(seed: retrySeed)
            guard reason != .invalidChange, retryRNG.next(below: 4) > 0 else { return giveUp(change) }
            let next = retryRNG.next()
            later(500_000_000) { [self] in
                var rng = SplitMix64(seed: next)
                self.change(change, label, &rng)
            }
        }
    }

    /// Shuts down the nodes that were started for a membership change that has been abandoned.
    private func giveUp(_ change: MembershipChange) {
        for member in change.add where cluster.isRunning(member.id) {
            cluster.crash(member.id, .kill)
            clientNodes.removeAll { $0 == member.id }
        }
    }

    /// Wipes a node's directory, but only if every other node has durably recorded its incarnation. A node that has not
    /// would mistake the new directory for the old one, and the two could form a quorum of an obsolete configuration.
    private func wipe(_ id: NodeID, _ rng: inout SplitMix64) {
        // Skip learners, because a learner may be promoted at the same instant.
        guard newestCommitted?.learners.contains(id) != true,
            cluster.ids.filter({ cluster.summary($0) != nil }).count * 2 > members.count, mayDamage(id),
            cluster.ids.allSatisfy({ $0 == id || knows($0, directoryOf: id) })
        else { return }
        if cluster.isRunning(id) { cluster.crash(id, .kill) }
        cluster.node(id).wipe()
        lastWipeNanoseconds = now
        trace?("\(timestamp) \(id) lost its directory")
        later(rng.between(50_000_000, 3_000_000_000)) { [self] in start(id) }
        let seed = rng.next()
        later(4_000_000_000) { [self] in
            var again = SplitMix64(seed: seed)
            add(replacing: id, &again)
        }
    }

    /// Takes a cold copy of a node's directory now, and restores the node from it later.
    private func takeCopy(_ fault: PlannedFault, _ id: NodeID, _ rng: inout SplitMix64) {
        guard cluster.isRunning(id) else { return }
        cluster.crash(id, .kill)
        guard let copy = cluster.node(id).copyDirectory() else { return start(id) }
        later(rng.between(10_000_000, 500_000_000)) { [self] in start(id) }
        let seed = rng.next()
        later(1_000_000_000 + fault.durationNanoseconds) { [self] in restore(id, copy, seed) }
    }

    /// Restores a node from a copy, but only if every other node has seen a later run of it. Otherwise that node and
    /// the copy could form a quorum that is indistinguishable from an old, legitimate one
    /// (docs/reference/consistency.md).
    private func restore(_ id: NodeID, _ copy: DirectoryCopy, _ seed: UInt64) {
        let node = cluster.node(id)
        guard newestCommitted?.learners.contains(id) != true,
            cluster.ids.filter({ cluster.summary($0) != nil }).count * 2 > members.count, mayDamage(id),
            configurationsInForce.flatMap(\.memberIDs).allSatisfy({
                $0 == id || cluster.node($0).remembers(node, after: copy.run)
            })
        else { return }
        if node.isRunning { cluster.crash(id, .kill) }
        node.restore(copy)
        // A real message ends with its connection, so the copy cannot receive a vote that was given to the original.
        cluster.network.dropInFlightMessages(to: id)
        lastWipeNanoseconds = now
        trace?("\(timestamp) \(id) is put back from its copy of run \(copy.run.number)")
        var rng = SplitMix64(seed: seed)
        later(rng.between(50_000_000, 3_000_000_000)) { [self] in start(id) }
        later(4_000_000_000) { [self] in
            var again = SplitMix64(seed: seed &+ 1)
            add(replacing: id, &again)
        }
    }

    private func knows(_ id: NodeID, directoryOf other: NodeID) -> Bool {
        let node = cluster.node(id)
        if node.isDamaged || node.configuration?.configuration.isNone ?? true { return true }
        guard let own = node.configuration,
            let durable = cluster.summary(id)?.durableIndex ?? node.lastView?.durableIndex, own.index <= durable
        else { return false }
        return own.configuration.member(other).map { $0.incarnation != 0 } ?? own.configuration.wasRemoved(other)
    }

    /// Schedules a rolling upgrade of the nodes with an older build, regardless of their state at that time.
    func scheduleUpgrade() {
        guard plan.upgradeAtNanoseconds > 0 else { return }
        var rng = cluster.streams.stream(.topology, 2)
        var at = plan.upgradeAtNanoseconds
        for id in plan.cluster.olderBuilds {
            at += rng.between(0, 3_000_000_000)
            let down = rng.between(10_000_000, 2_000_000_000)
            cluster.time.schedule(afterNanoseconds: at) { [self] in
                guard phase == .safety else { return }
                trace?("\(timestamp) \(id) gets the newer build")
                outcome.counters.count(.buildUpgraded)
                crash(id, .kill, forNanoseconds: down)
                cluster.node(id).isOlderBuild = false
            }
        }
    }

    // MARK: Known configurations

    /// The newest configuration that any node knows to be committed.
    var newestCommitted: Configuration? { newestCommittedEntry?.configuration }

    private var newestCommittedEntry: LoggedConfiguration? {
        cluster.ids.compactMap { cluster.node($0).committedConfiguration }.max { $0.index < $1.index }
    }

    /// The newest committed configuration, and every later one that a node uses or may use after a restart.
    var configurationsInForce: [Configuration] {
        guard let committed = newestCommittedEntry else { return [] }
        var found = [committed.configuration]
        for id in cluster.ids {
            guard let own = cluster.node(id).configuration, own.index > committed.index,
                !found.contains(own.configuration)
            else { continue }
            found.append(own.configuration)
        }
        return found
    }
}
