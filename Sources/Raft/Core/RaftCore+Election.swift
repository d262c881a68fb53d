/// Elections: PreVote (thesis §9.6), voting, leader stickiness (§4.2.3), CheckQuorum (§6.2) and role changes.
///
/// This extension manages the role, the known leader, the vote and the election timers. A vote or term is never sent
/// before it is durable, and only voters may campaign.
extension RaftCore {
    // MARK: Time

    mutating func tickElection() {
        electionElapsedTicks += 1
        guard isPromotable else {
            clearUnresponsiveLeader()
            return
        }
        let isDue = electionElapsedTicks >= electionDeadlineTicks + extraElectionTicks
        if isSoleVoter {
            // A sole voter needs no votes. It waits only if a removed leader is about to transfer leadership to it.
            if role == .follower && (leader == nil || isDue) { campaign(isTransfer: false) }
        } else if isDue && !hasActivePromise {
            if options.preVote { preCampaign() } else { campaign(isTransfer: false) }
        }
    }

    /// What this node adds to its random election timeout. It is zero among fast nodes, unless elections keep failing.
    private var extraElectionTicks: Int {
        let timeout = options.electionTimeoutTicks
        // A slow node lets the others campaign first, also those of lower priority.
        let isUnfit = hasResigned || ownStall != nil
        guard awaitsElection else { return isUnfit ? 2 * timeout : min(diskAllowanceTicks, 2 * timeout) }
        // Votes wait for disks, which may be slower than this one. A winner appends an entry, so the terms between the
        // last entry and the current term had no winner. Each of them doubles the timeout, up to eight times.
        let failures = min(term.rawValue - min(term, log.last.term.next).rawValue, 3)
        return diskAllowanceTicks + (timeout << failures) - timeout
    }

    /// Clears an unresponsive leader after the election timeout on a node that cannot campaign. Otherwise its reads and
    /// proposals would wait indefinitely.
    private mutating func clearUnresponsiveLeader() {
        guard leader != nil, electionElapsedTicks >= electionDeadlineTicks else { return }
        leader = nil
        updateReadsForLeaderChange()
    }

    mutating func tickLeader() {
        heartbeatElapsedTicks += 1
        quorumElapsedTicks += 1
        for peerIndex in peers.indices { tickPeer(at: peerIndex) }
        if quorumElapsedTicks >= options.electionTimeoutTicks {
            quorumElapsedTicks = 0
            if !hasActiveQuorum() && options.checkQuorum {
                stepDown(because: .noQuorum)
                return
            }
        }
        if isTooSlowToLead {
            stepDown(because: .slowLog)
            return
        }
        tickTransfer()
        guard role == .leader else { return }
        tickDepartures()
        tickHandover()
        tickConfiguration()
        if heartbeatElapsedTicks >= options.heartbeatTicks {
            if options.leaderLeaseReads || hasDepartingPeers { reads.round += 1 }
            for peerIndex in peers.indices { peers[peerIndex].recordSentAtHeartbeat() }
            broadcastHeartbeat()
        }
    }

    /// Whether another node would serve the cluster better. If all disks are slow, an election would only add to the wait.
    private var isTooSlowToLead: Bool {
        guard writeIsOverdue, !isSoleVoter else { return false }
        return ownStall == .log
            || peers.indices.contains { isFasterVoter(peerAt: $0, in: \.writeTicks, than: work.write.waitedTicks) }
    }

    private mutating func hasActiveQuorum() -> Bool {
        let active = configuration.hasQuorum { node in
            node == nodeID || peers.contains { $0.peer == node && $0.recentActive }
        }
        for peerIndex in peers.indices { peers[peerIndex].recentActive = false }
        return active
    }

    private var isSoleVoter: Bool { configuration.hasQuorum { $0 == nodeID } }

    // MARK: Roles

    mutating func stepDown(because reason: StepDownReason) {
        stepDownReason = reason
        becomeFollower(term: term, leader: nil)
    }

    /// Becomes a follower of `leader` (nil if unknown) in `term`, which may be the current term. It never changes the
    /// log, and never changes the vote within a term (bugs 20 and 2 in Tests/bug-catalogue.md).
    mutating func becomeFollower(term newTerm: Term, leader newLeader: NodeID?) {
        Invariant.require(.termNeverDecreases, newTerm >= term, "term \(term) to \(newTerm)")
        let termChanged = newTerm > term
        let roleChanged = role != .follower
        if termChanged {
            hardState.term = newTerm
            hardState.vote = nil
            held.removeAll()
            stageHardState()
        }
        if role == .leader {
            if stepDownReason == .slowLog || stepDownReason == .slowApply { resign() }
            refuseLeaderReads()
            peers.removeAll()
            transfer = nil
            voterProbe = nil
            dropLeaderLease()
        }
        role = .follower
        if termChanged || roleChanged || newLeader != leader {
            verified = commit
            acknowledged = .zero
            refusedForSpace = false
            randomizeElectionDeadline()
        }
        if roleChanged || newLeader != nil { electionElapsedTicks = 0 }
        let leaderChanged = newLeader != leader
        leader = newLeader
        if leaderChanged { updateReadsForLeaderChange() }
    }

    /// Starts a PreVote round, which tests whether an election could be won without changing any node's term.
    private mutating func preCampaign() {
        requireMayCampaign()
        role = .preCandidate
        startBallot()
        granted = [nodeID]
        let request = VoteRequest(last: log.last)
        for member in configuration.members where member.id != nodeID && configuration.isVoter(member.id) {
            emit(message(to: member.id, term: term.next, .preVoteRequest(request)))
        }
    }

    /// Starts an election in a new term. The node counts its own vote and sends its requests only after the term and
    /// vote are durable.
    /// - Parameter isTransfer: whether the current leader requested the election.
    mutating func campaign(isTransfer: Bool) {
        requireMayCampaign()
        isFresh = false
        role = .candidate
        hardState.term = term.next
        hardState.vote = nodeID
        held.removeAll()
        stageHardState()
        startBallot()
        let request = VoteRequest(last: log.last, isTransfer: isTransfer)
        for member in configuration.members where member.id != nodeID && configuration.isVoter(member.id) {
            send(to: member.id, .voteRequest(request))
        }
    }

    private func requireMayCampaign() {
        Invariant.require(
            .onlyVotersCampaign, ownStatus.isEligible,
            "\(nodeID) is not eligible to campaign among \(configuration.memberIDs)")
    }

    private mutating func startBallot() {
        granted.removeAll()
        refused.removeAll()
        awaitsElection = role == .candidate
        electionElapsedTicks = 0
        randomizeElectionDeadline()
        let hadLeader = leader != nil
        leader = nil
        if hadLeader { updateReadsForLeaderChange() }
    }

    private mutating func becomeLeader() {
        Invariant.require(
            .acknowledgedIsDurable,
            role == .candidate && hardStateSequence <= durableSequence && hardState.vote == nodeID,
            "won \(term) as \(role) before its own vote was durable")
        role = .leader
        leader = nodeID
        leaderTerm = term
        heartbeatElapsedTicks = 0
        quorumElapsedTicks = 0
        peers.removeAll()
        seenProposals.removeAll()
        followConfigurationAsLeader()
        transfer = nil
        handoverFailures = 0
        awaitsElection = false
        stepDownReason = .higherTerm
        leaderLease.isForfeit = false
        lastIndexAtPreviousHeartbeat = log.lastIndex
        lastIndexAtLastHeartbeat = log.lastIndex
        // Until this no-op is committed, the leader cannot commit entries of earlier terms or serve reads (§6.4).
        appendAsLeader(kind: .noop, proposal: .none, payload: [])
    }

    // MARK: Pre-votes

    mutating func receivePreVoteRequest(_ message: Message, _ request: VoteRequest) {
        if message.term <= term || !mayVote(for: request) {
            send(to: message.from, .preVoteReply(VoteReply(granted: false)))
            return
        }
        if protectsLeader { return }
        // The reply would leave together with the vote that is being written, and depose the leader that it elects.
        if !isTermDurable { return }
        let grant = isUpToDate(request.last)
        if grant { awaitsElection = true }
        let reply = MessageBody.preVoteReply(VoteReply(granted: grant))
        emit(self.message(to: message.from, term: grant ? message.term : term, reply))
    }

    mutating func receivePreVoteGrant(_ message: Message) {
        guard role == .preCandidate, message.term == term.next else { return }
        record(message.from, in: \.granted)
        if outcome() == .won { campaign(isTransfer: false) }
    }

    mutating func receivePreVoteRefusal(_ message: Message) {
        guard role == .preCandidate else { return }
        record(message.from, in: \.refused)
        if outcome() == .lost { becomeFollower(term: term, leader: nil) }
    }

    // MARK: Votes

    /// Returns whether this node may vote. Learners vote, because the candidate may have a newer configuration in which
    /// they are voters. A node without a configuration does not vote. A node always has a configuration before it
    /// becomes a voter, so the candidate must be mistaking it for a lost data directory with the same node id:
    ///  1. n2 and n4 of five lose their directories and restart with no configuration and new incarnations
    ///     (directory ids).
    ///  2. n5 lags. Its log ends before the entry that records the old incarnations, so it accepts the new ones.
    ///  3. With their two votes and its own, n5 would lead without the entries that n1, n3 and the lost disks
    ///     committed.
    ///
    /// Likewise, an empty node started with the initial member list votes only for candidates with an empty log. A
    /// candidate that has entries is mistaking it for a lost directory.
    private func mayVote(for request: VoteRequest) -> Bool {
        guard !ownStatus.isRemoved, !ownStatus.isDisplaced, !configuration.isNone else { return false }
        return !isFresh || log.lastIndex > .zero || request.last.index == .zero
    }

    /// The election restriction (paper §5.4.1): a candidate's log must be at least as up to date as the voter's.
    private func isUpToDate(_ last: LogPosition) -> Bool {
        last.isAtLeastAsUpToDate(as: log.last)
    }

    /// Handles RequestVote (paper figure 2). The same candidate may be granted the vote again, because the first reply
    /// may have been lost (bug 8).
    mutating func receiveVoteRequest(_ message: Message, _ request: VoteRequest) {
        let free =
            hardState.vote == message.from
            || (hardState.vote == nil && leader == nil && mayVote(for: request)
                && (request.isTransfer || !hasActivePromise))
        let grant = free && isUpToDate(request.last)
        if grant {
            isFresh = false
            awaitsElection = true
            electionElapsedTicks = 0
            if hardState.vote == nil {
                hardState.vote = message.from
                stageHardState()
            }
        }
        send(to: message.from, .voteReply(VoteReply(granted: grant)))
    }

    mutating func receiveVoteReply(_ message: Message, _ reply: VoteReply) {
        guard role == .candidate else { return }
        record(message.from, in: reply.granted ? \.granted : \.refused)
        settleElection()
    }

    mutating func countOwnVote() {
        guard hardStateSequence <= durableSequence, hardState.vote == nodeID else { return }
        record(nodeID, in: \.granted)
        settleElection()
    }

    private mutating func settleElection() {
        switch outcome() {
        case .pending: break
        case .won: becomeLeader()
        case .lost: becomeFollower(term: term, leader: nil)
        }
    }

    private mutating func record(_ node: NodeID, in list: WritableKeyPath<RaftCore, [NodeID]>) {
        guard !granted.contains(node) && !refused.contains(node) else { return }
        self[keyPath: list].append(node)
    }

    private func outcome() -> VoteOutcome {
        let outcome = configuration.tally(granted: { granted.contains($0) }, refused: { refused.contains($0) })
        return outcome == .won && !isWonByKnownIncarnations ? .pending : outcome
    }

    /// Whether the election is won even if some votes came from data directories that replaced lost ones. Only an
    /// incarnation recorded in this log is known to remember its earlier votes and acknowledgements. Other votes count
    /// only if all voters have granted, as at bootstrap:
    ///  1. n2 of three is partitioned before it learns the incarnations of n1 and n3, which continue to commit.
    ///  2. n3 loses its directory and restarts empty with the initial member list. n1 fails.
    ///  3. n2 returns. With only the new n3's vote, it would lead without the entries that n1 and the lost disk
    ///  committed.
    private var isWonByKnownIncarnations: Bool {
        guard options.bootstrapsUnanimously else { return true }
        let isKnown =
            log.lastIndex > .zero
            && configuration.hasQuorum { node in
                granted.contains(node) && (node == nodeID || (configuration.incarnation(of: node) ?? 0) != 0)
            }
        if isKnown { return true }
        for member in configuration.members where configuration.isVoter(member.id) && !granted.contains(member.id) {
            return false
        }
        return true
    }
}
