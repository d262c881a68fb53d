/// The leader's side of replication: sending entries, handling responses and advancing the commit index.
///
/// Entries in an append must directly follow `previous`, without gaps (bugs 12 and 13 in
/// Tests/bug-catalogue.md). The leader must never commit an entry of another term by counting replicas (bug
/// 10), or count non-voters (bug 15).
extension RaftCore {
    /// What a slow link carries in an election timeout: 0.5 Mbit/s by default. On a slower one, entries are sent again
    /// while they are still under way, and the copies fill the link. Heartbeats find a lost append much sooner.
    private static let slowLinkBytes = 32 << 10
    /// The most that a probe carries, because it is repeated at every heartbeat until it is answered.
    private static let probeBytesMax = 64 << 10

    // MARK: Time

    mutating func tickPeer(at peerIndex: Int) {
        peers[peerIndex].silentTicks += 1
        peers[peerIndex].storing.tick(position: peers[peerIndex].match.rawValue, next: log.lastIndex.rawValue)
        recordSlowestWork(ofPeerAt: peerIndex)
        if peers[peerIndex].isLearner { tickCatchUp(at: peerIndex) }
        peers[peerIndex].waitedTicks += 1
        let waited = peers[peerIndex].waitedTicks
        let resendTicks = options.timeoutTicks(for: peers[peerIndex].inflight.bytes, stepBytes: Self.slowLinkBytes)
        switch peers[peerIndex].state {
        case .probe:
            if waited >= options.heartbeatTicks { peers[peerIndex].probeOutstanding = false }
        case .replicate:
            if peers[peerIndex].inflight.isEmpty {
                peers[peerIndex].waitedTicks = 0
            } else if waited >= resendTicks {
                peers[peerIndex].becomeProbe(next: peers[peerIndex].match.next)
            }
        case .loading:
            if waited >= options.electionTimeoutTicks { peers[peerIndex].becomeProbe(next: peers[peerIndex].next) }
        case .snapshot:
            break  // `snapshotSent` ends this state. The sender's timeouts guarantee that it arrives.
        }
    }

    mutating func broadcastHeartbeat() {
        heartbeatElapsedTicks = 0
        for peerIndex in peers.indices {
            let known = min(commit, peers[peerIndex].match)
            peers[peerIndex].sentCommit = max(peers[peerIndex].sentCommit, known)
            let sent =
                peers[peerIndex].sentAtPreviousHeartbeat > peers[peerIndex].match
                ? peers[peerIndex].sentAtPreviousHeartbeat : .zero
            send(to: peers[peerIndex].peer, .heartbeat(Heartbeat(commit: known, round: reads.round, sent: sent)))
        }
        startLeaderLeaseRound()
        resendTimeoutNow()
    }

    // MARK: Appending

    mutating func appendAsLeader(kind: EntryKind, proposal: ProposalID, payload: [UInt8]) {
        Invariant.require(
            .electionSafety, role == .leader && leaderTerm == term, "appends in \(leaderTerm), the term is \(term)")
        appendToLog(
            Entry(index: log.lastIndex.next, term: leaderTerm, kind: kind, proposal: proposal, payload: payload))
    }

    /// Commits the highest index that is durable on a quorum, if its entry is from the current term (paper §5.4.2). The
    /// leader counts its own `durableIndex`, not the end of its log, or a sole voter would commit before its sync (bug
    /// 16).
    mutating func advanceLeaderCommit() {
        commitCheckNeeded = false
        let index = configuration.quorumIndex { node in
            if node == nodeID { return durableIndex }
            for peerIndex in peers.indices where peers[peerIndex].peer == node { return peers[peerIndex].match }
            return .zero
        }
        guard index > commit, log.term(at: index) == leaderTerm else { return }
        Invariant.require(
            .leaderCommitsOwnTermOnly, leaderTerm == term && log.term(at: index) == term,
            "commits \(index) by counting, won \(leaderTerm), the term is \(term)")
        raiseCommit(to: index)
    }

    /// Sends as much as the peer's state and in-flight window allow. Called once per `step`.
    mutating func replicate(toPeerAt peerIndex: Int) {
        switch peers[peerIndex].state {
        case .probe: sendProbe(toPeerAt: peerIndex)
        case .replicate: while sendNext(toPeerAt: peerIndex) {}
        case .loading, .snapshot: break
        }
    }

    private mutating func sendProbe(toPeerAt peerIndex: Int) {
        guard !peers[peerIndex].probeOutstanding else { return }
        let next = peers[peerIndex].next
        guard next > log.base.index else {
            // Send a snapshot only to a responsive peer. One made for a dead peer would be stale when the peer returns.
            if peers[peerIndex].silentTicks < options.electionTimeoutTicks { startSnapshot(toPeerAt: peerIndex) }
            return
        }
        // Include entries in the probe if the peer is responsive and they are in memory.
        let carries = next >= log.firstInMemory && peers[peerIndex].silentTicks < options.electionTimeoutTicks
        let entries =
            !carries
            ? []
            : peers[peerIndex].isRejectingEntries
                ? essentialEntries(from: next) : log.entries(from: next, bytesMax: options.appendBytesMax)
        let bytes = entries.reduce(0) { $0 + $1.costBytes }
        sendAppend(toPeerAt: peerIndex, bytes <= Self.probeBytesMax ? entries : [])
        peers[peerIndex].probeOutstanding = true
        peers[peerIndex].waitedTicks = 0
    }

    /// Sends the next pipelined message. Returns false if there is nothing to send or the window is full.
    private mutating func sendNext(toPeerAt peerIndex: Int) -> Bool {
        let next = peers[peerIndex].next
        if next > log.lastIndex {
            // Send the commit index now instead of with the next heartbeat, because the follower's clients may be
            // waiting.
            if peers[peerIndex].sentCommit < commit { sendAppend(toPeerAt: peerIndex, []) }
            return false
        }
        guard next > log.base.index else {
            startSnapshot(toPeerAt: peerIndex)
            return false
        }
        if peers[peerIndex].isRejectingEntries { return sendEssential(toPeerAt: peerIndex) }
        guard let firstCost = log.costBytes(at: next) else {
            let bytesMax = min(options.appendBytesMax, options.inflightBytesMax)
            guard !peers[peerIndex].inflight.isFull(for: bytesMax) else { return false }
            peers[peerIndex].become(waitingFor: .loading)
            outbox.append(.loadEntries(peer: peers[peerIndex].peer, from: next, bytesMax: bytesMax))
            return false
        }
        guard !peers[peerIndex].inflight.isFull(for: firstCost) else { return false }
        let bytesMax = min(options.appendBytesMax, max(firstCost, peers[peerIndex].inflight.availableBytes))
        sendPipelined(toPeerAt: peerIndex, log.entries(from: next, bytesMax: bytesMax))
        return true
    }

    /// Sends only the entries that a new leader must commit (`isEssential`) to a peer that is rejecting all others.
    private mutating func sendEssential(toPeerAt peerIndex: Int) -> Bool {
        let entries = essentialEntries(from: peers[peerIndex].next)
        guard let first = entries.first, !peers[peerIndex].inflight.isFull(for: first.costBytes) else { return false }
        sendPipelined(toPeerAt: peerIndex, entries)
        return true
    }

    private func essentialEntries(from next: LogIndex) -> [Entry] {
        // Uncommitted entries are always in memory.
        guard next > commit, next >= log.firstInMemory, next <= log.lastIndex else { return [] }
        return Array(
            log.entries(from: next, bytesMax: options.appendBytesMax).prefix { isEssential($0, commit: commit) })
    }

    mutating func sendPipelined(toPeerAt peerIndex: Int, _ entries: [Entry]) {
        sendAppend(toPeerAt: peerIndex, entries)
        guard let last = entries.last else { return }
        var bytes = 0
        for entry in entries { bytes += entry.costBytes }
        if peers[peerIndex].inflight.isEmpty { peers[peerIndex].waitedTicks = 0 }
        peers[peerIndex].inflight.add(last: last.index, bytes: bytes)
        peers[peerIndex].next = last.index.next
    }

    private mutating func sendAppend(toPeerAt peerIndex: Int, _ entries: [Entry]) {
        let before = peers[peerIndex].next.previous
        guard let beforeTerm = log.term(at: before) else {
            Invariant.broken(.logIsContiguous, "append after \(before), the log is \(log.base)…\(log.last)")
        }
        let request = AppendRequest(
            previous: LogPosition(index: before, term: beforeTerm), entries: entries, commit: commit)
        Invariant.require(
            .logIsContiguous, RaftCore.isContiguous(request, termMax: term),
            "append of \(entries.count) entries does not follow \(request.previous)")
        peers[peerIndex].sentCommit = commit
        send(to: peers[peerIndex].peer, .append(request))
    }

    // MARK: Responses

    mutating func receiveHeartbeatReply(_ message: Message, _ reply: HeartbeatReply) {
        guard let peerIndex = indexOfPeer(message.from), reply.round <= reads.round,
            acceptResponse(at: peerIndex, message)
        else {
            return
        }
        peers[peerIndex].confirmedRound = max(peers[peerIndex].confirmedRound, reply.round)
        if isLongEnough(promiseNanoseconds: reply.promiseNanoseconds) {
            peers[peerIndex].promisedRound = max(peers[peerIndex].promisedRound, reply.round)
        }
        peers[peerIndex].featureLevelMax = reply.featureLevelMax
        peers[peerIndex].isRejectingEntries = reply.isRejectingEntries
        peers[peerIndex].storageIsLow = reply.storageIsLow
        peers[peerIndex].work = reply.work
        leaderLease.checkNeeded = true
        if reply.matched > peers[peerIndex].match { peerMatched(at: peerIndex, reply.matched) }
    }

    mutating func receiveAppendReply(_ message: Message, _ reply: AppendReply) {
        guard let peerIndex = indexOfPeer(message.from), acceptResponse(at: peerIndex, message) else { return }
        switch reply.result {
        case .matched(let index): peerMatched(at: peerIndex, index)
        case .conflict(let rejected, let hint, let lastIndex):
            // Assume that a peer that asks for entries will accept them. If not, its next heartbeat response says so.
            peers[peerIndex].isRejectingEntries = false
            peerConflicts(at: peerIndex, rejected: rejected, hint: hint, lastIndex: lastIndex)
        }
    }

    private mutating func peerMatched(at peerIndex: Int, _ index: LogIndex) {
        // A follower acknowledges only entries from this leader and committed entries, so the leader must have them.
        guard index <= log.lastIndex else {
            reportRollback(.followerIsAhead(committed: index), shownBy: peers[peerIndex].peer)
            return
        }
        let answersProbe = index.next >= peers[peerIndex].next
        if index > peers[peerIndex].match {
            peers[peerIndex].match = index
            commitCheckNeeded = true
        }
        let overtaken = peers[peerIndex].next <= peers[peerIndex].match
        if overtaken { peers[peerIndex].next = peers[peerIndex].match.next }
        if peers[peerIndex].inflight.free(through: index) { peers[peerIndex].waitedTicks = 0 }
        switch peers[peerIndex].state {
        case .probe:
            if answersProbe { peers[peerIndex].becomeReplicate() }
        case .replicate:
            break
        case .loading:
            // The peer no longer needs the entries that are being loaded.
            if overtaken { peers[peerIndex].becomeReplicate() }
        case .snapshot:
            // The peer has caught up without the snapshot.
            if peers[peerIndex].match >= log.base.index { peers[peerIndex].becomeReplicate() }
        }
    }

    /// Moves `next` back by a whole term per conflict response instead of by one entry (bug 23).
    private mutating func peerConflicts(at peerIndex: Int, rejected: LogIndex, hint: LogPosition, lastIndex: LogIndex) {
        let progress = peers[peerIndex]
        switch progress.state {
        case .snapshot: return
        case .probe:
            // A peer that had no capacity for the probe's entries asks for them when it has. The repeated probe is
            // empty, because each heartbeat after a lost append causes the same response.
            let asksAgain = rejected == progress.next && rejected == progress.match.next
            if asksAgain, progress.probeOutstanding, rejected > log.base.index { sendAppend(toPeerAt: peerIndex, []) }
            guard rejected == progress.next.previous else { return }
        case .replicate, .loading: break
        }
        // Ignore a stale response: the peer has since acknowledged this index.
        guard rejected > progress.match, rejected <= log.lastIndex.next else { return }
        let bound = min(rejected.previous, lastIndex)
        var next = min(hint.index, rejected)
        if let ours = log.lastPosition(notAbove: bound, termAtMost: hint.term) {
            next = ours.term == hint.term ? ours.index.next : min(ours.index.next, next)
        }
        peers[peerIndex].becomeProbe(next: max(next, LogIndex(1)))
    }
}
