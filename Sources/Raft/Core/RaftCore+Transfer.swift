// Leadership transfer (thesis §3.10): on request, to a voter with higher priority, or because this node can no longer
// lead effectively.
//
// **If any voter can work and reaches a majority, writes resume without an operator.** A leader that cannot work hands
// over to any such voter, and one that can work only to a voter that cuts off no other. A named voter must reach a
// majority. The simulator's scenario `handover` checks this.
//
// Every transfer has a deadline, so that a failed one cannot block writes forever (bug 40 in
// Tests/bug-catalogue.md), and automatic attempts are rate limited. The leader must not accept proposals
// during a transfer, or serve reads under the leader lease in a term in which it started one (bug 47).

/// A leadership transfer in progress.
package struct Transfer: Hashable, Sendable {
    package var target: NodeID
    var deadlineTicks: UInt64
    /// Whether the target has the complete log and has been sent TimeoutNow.
    package var sentTimeoutNow = false
}

extension RaftCore {
    mutating func transferLeadership(to target: NodeID?) {
        if role == .leader {
            startTransfer(to: target, because: .requested)
        } else if let leader {
            send(to: leader, .transferRequest(target: target))
        }
    }

    mutating func receiveTransferRequest(_ message: Message, target: NodeID?) {
        guard role == .leader, message.term == term, configuration.isMember(message.from) else { return }
        startTransfer(to: target, because: .requested)
    }

    mutating func beginStopping() {
        isStopping = true
        if role == .leader { startTransfer(to: nil, because: .stopping) }
    }

    /// Starts a transfer. Returns false if there is no suitable target or a transfer is already in progress.
    @discardableResult
    mutating func startTransfer(to wanted: NodeID?, because reason: StepDownReason) -> Bool {
        guard transfer == nil, let target = wanted ?? bestTransferTarget(), target != nodeID,
            configuration.voters.contains(target), let peerIndex = indexOfPeer(target),
            peers[peerIndex].work.stall == nil, canBeElected(peerAt: peerIndex)
        else { return false }
        let timeoutTicks = options.electionTimeoutTicks + diskAllowanceTicks
        transfer = Transfer(target: target, deadlineTicks: nowTicks + UInt64(timeoutTicks))
        stepDownReason = reason
        leaderLease.isForfeit = true
        dropLeaderLease()
        return true
    }

    /// Whether this leader stores and applies writes, and will go on doing so.
    private var canWork: Bool { ownStatus.isVoter && !isStopping && !storageIsLow && !applyIsOverdue }

    /// Voters with low disk space would decline, so they are considered only if this node is no longer a voter.
    private func bestTransferTarget(where isSuitable: (Int) -> Bool = { _ in true }) -> NodeID? {
        let candidates = peers.indices.filter { peerIndex in
            configuration.voters.contains(peers[peerIndex].peer) && isWorking(peerAt: peerIndex)
                && (!peers[peerIndex].storageIsLow || !ownStatus.isVoter)
                && canBeElected(peerAt: peerIndex)
                && (cutOffCount(peerAt: peerIndex) == 0 || !canWork)
                && isSuitable(peerIndex)
        }
        return candidates.min(by: isBetterTarget).map { peers[$0].peer }
    }

    /// Among equal targets, the one with the lowest id is chosen.
    private func isBetterTarget(_ one: Int, than other: Int) -> Bool {
        if canCommit(peerAt: one) != canCommit(peerAt: other) { return canCommit(peerAt: one) }
        if peers[one].work.hasResigned != peers[other].work.hasResigned { return peers[other].work.hasResigned }
        if peers[one].failedTransfers != peers[other].failedTransfers {
            return peers[one].failedTransfers < peers[other].failedTransfers
        }
        if cutOffCount(peerAt: one) != cutOffCount(peerAt: other) {
            return cutOffCount(peerAt: one) < cutOffCount(peerAt: other)
        }
        if peers[one].match != peers[other].match { return peers[one].match > peers[other].match }
        return configuration.priority(of: peers[one].peer) > configuration.priority(of: peers[other].peer)
    }

    func canBeElected(peerAt peerIndex: Int) -> Bool {
        configuration.canElect(peers[peerIndex].peer, despite: disconnectedPairs, silent: silentMembers)
    }

    /// Whether the peer reaches a quorum of voters that will store its commands. A vote needs less.
    private func canCommit(peerAt peerIndex: Int) -> Bool {
        configuration.hasQuorum { voter in
            guard let voterIndex = indexOfPeer(voter) else { return !isStopping && !storageIsLow }
            return isWorking(peerAt: voterIndex) && !peers[voterIndex].storageIsLow
                && !disconnectedPairs.contains(NodePair(voter, peers[peerIndex].peer))
        }
    }

    /// The number of responding voters that would have no leader if this peer led.
    private func cutOffCount(peerAt peerIndex: Int) -> Int {
        disconnectedPairs.count { $0.contains(peers[peerIndex].peer) }
    }

    /// Sends TimeoutNow once the target has the complete log, which does not grow during a transfer. Called once per
    /// `step`.
    mutating func advanceTransfer() {
        guard let current = transfer, !current.sentTimeoutNow, let peerIndex = indexOfPeer(current.target),
            peers[peerIndex].match == log.lastIndex
        else { return }
        transfer?.sentTimeoutNow = true
        send(to: current.target, .timeoutNow)
    }

    /// Resends TimeoutNow with every heartbeat, because it may have been lost.
    mutating func resendTimeoutNow() {
        guard let current = transfer, current.sentTimeoutNow else { return }
        send(to: current.target, .timeoutNow)
    }

    /// Aborts the transfer at its deadline and resumes accepting proposals. A delayed TimeoutNow may still make the
    /// target campaign, so the leader lease stays disabled for the rest of the term.
    mutating func tickTransfer() {
        guard let current = transfer, nowTicks >= current.deadlineTicks else { return }
        transfer = nil
        handoverFailures = min(handoverFailures + 1, 6)
        if let peerIndex = indexOfPeer(current.target) { peers[peerIndex].failedTransfers += 1 }
        if ownStatus.isVoter { stepDownReason = .higherTerm } else { stepDown(because: .removed) }
    }

    // MARK: Automatic transfer

    /// Starts a transfer if this node cannot work, or a preferred voter is ready. Each attempt can block
    /// proposals for an election timeout and the target may decline, so attempts back off exponentially.
    mutating func tickHandover() {
        if nowTicks % UInt64(options.heartbeatTicks) == 0 {
            lastIndexAtPreviousHeartbeat = lastIndexAtLastHeartbeat
            lastIndexAtLastHeartbeat = log.lastIndex
        }
        if ownStatus.hasLowerPriority { for peerIndex in peers.indices { observeSteadiness(at: peerIndex) } }
        guard transfer == nil, nowTicks >= nextHandoverTicks else { return }
        guard let (target, reason) = automaticTransfer(), startTransfer(to: target, because: reason) else { return }
        nextHandoverTicks = nowTicks + UInt64(4 * options.electionTimeoutTicks) << UInt64(handoverFailures)
    }

    private func automaticTransfer() -> (target: NodeID, reason: StepDownReason)? {
        if isStopping { return bestTransferTarget().map { ($0, .stopping) } }
        if storageIsLow { return bestTransferTarget().map { ($0, .lowDiskSpace) } }
        guard applyIsOverdue else { return preferredVoter().map { ($0, .preferredVoter) } }
        let faster = bestTransferTarget { isFasterVoter(peerAt: $0, in: \.delayTicks, than: work.backlog.waitedTicks) }
        return faster.map { ($0, .slowApply) }
    }

    /// Counts the ticks for which the peer has been within one heartbeat of the end of the log. Under load, no peer
    /// ever matches the very last entry.
    private mutating func observeSteadiness(at peerIndex: Int) {
        let isLevel = peers[peerIndex].match >= lastIndexAtPreviousHeartbeat && isWorking(peerAt: peerIndex)
        // Between two writes, even a node that would have to step down again is level.
        let report = peers[peerIndex].work
        let isQuick = report.delayTicks < options.electionTimeoutTicks && !report.hasResigned
        peers[peerIndex].steadyTicks = isLevel && isQuick ? peers[peerIndex].steadyTicks + 1 : 0
    }

    /// Returns the highest-priority voter that outranks this node and has kept up for an election timeout.
    private func preferredVoter() -> NodeID? {
        guard ownStatus.hasLowerPriority, !configuration.isJoint else { return nil }
        var best: NodeID?
        var bestPriority = configuration.priority(of: nodeID)
        for peerIndex in peers.indices where peers[peerIndex].steadyTicks >= options.electionTimeoutTicks {
            guard configuration.voters.contains(peers[peerIndex].peer), cutOffCount(peerAt: peerIndex) == 0 else {
                continue
            }
            let priority = configuration.priority(of: peers[peerIndex].peer)
            if priority > bestPriority {
                best = peers[peerIndex].peer
                bestPriority = priority
            }
        }
        return best
    }

    // MARK: The target

    /// Campaigns immediately, skipping PreVote because the leader requested the election. A node that is stopping or
    /// has low disk space declines, because it would not serve.
    mutating func receiveTimeoutNow(_ message: Message) {
        guard message.term == term, role == .follower, leader == message.from else { return }
        guard isPromotable, !storageIsLow, !isStopping else { return }
        campaign(isTransfer: true)
    }
}
