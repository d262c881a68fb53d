// Linearizable reads with ReadIndex (thesis §6.4). The leader confirms its leadership with one heartbeat round for all
// waiting reads, then returns its commit index. No round is needed if a follower's request already confirms it.
//
// A read must not be served before an entry of the leader's term is committed (catalogue bugs 45, 46), or using a round
// that started before the read arrived (invariant 10).

/// A follower's ReadIndex request, which covers all reads waiting on that follower.
package struct RemoteRead: Hashable, Sendable {
    package var peer: NodeID
    package var context: UInt64
}

/// A ReadIndex request that this follower has sent. Its response serves the reads that arrived before it was sent.
package struct AskedName: Hashable, Sendable {
    package var context: UInt64
    /// The number of reads at the front of `requested` that this request covers.
    package var readCount: Int
}

/// The linearizable reads in progress on one node.
package struct ReadQueue: Hashable, Sendable {
    // All roles: local reads for which no round or request has started.
    package var waiting: [ReadID] = []
    // Leader.
    /// Reads served under the leader lease in the current step.
    var leased: [ReadID] = []
    package var remoteWaiting: [RemoteRead] = []
    package var confirming: [ReadID] = []
    package var remoteConfirming: [RemoteRead] = []
    /// The commit index at the start of the current round, or nil if no round is in progress.
    package var confirmingIndex: LogIndex?
    package var confirmingRound: UInt64 = 0
    /// The last round started. It increases for the lifetime of the process. That is enough, because a node never leads
    /// the same term again after a restart.
    package var round: UInt64 = 0
    // Follower: the reads for which a read index has been requested, in arrival order.
    package var asked: [ReadID] = []
    /// The outstanding requests, oldest first.
    package var askedNames: [AskedName] = []
    var askedTicks = 0
    /// Starts at a random value, so that responses addressed to an earlier process of this node do not match.
    package var nextContext: UInt64

    init(firstContext: UInt64) { nextContext = firstContext }

    var count: Int {
        waiting.count + leased.count + confirming.count + asked.count + remoteWaiting.count + remoteConfirming.count
    }
}

extension RaftCore {
    mutating func enqueueRead(_ read: ReadID) {
        if role != .leader && leader == nil {
            outbox.append(.readRefused(reads: [read], reason: .noLeader))
        } else if reads.count >= options.readsMax {
            outbox.append(.readRefused(reads: [read], reason: .overloaded))
        } else {
            reads.waiting.append(read)
        }
    }

    // MARK: Leader

    var ownTermIsCommitted: Bool { log.term(at: commit) == leaderTerm }

    mutating func receiveReadRequest(_ message: Message, _ request: ReadRequest) {
        guard role == .leader, reads.count < options.readsMax else {
            send(to: message.from, .readReply(ReadReply(context: request.context, index: nil)))
            return
        }
        // A follower has one logical request at a time, so a new request replaces the previous one.
        let read = RemoteRead(peer: message.from, context: request.context)
        if provesLeadership(message) {
            send(to: read.peer, .readReply(ReadReply(context: read.context, index: commit)))
            return
        }
        for index in reads.remoteWaiting.indices where reads.remoteWaiting[index].peer == message.from {
            reads.remoteWaiting[index] = read
            return
        }
        reads.remoteWaiting.append(read)
    }

    /// Returns true if the request itself confirms leadership. A follower sends it after its reads arrived and includes
    /// its term, so it is equivalent to a heartbeat response. If that follower and this node are a quorum, as with
    /// three voters, no later term had a leader when the reads arrived.
    private func provesLeadership(_ request: Message) -> Bool {
        guard request.term == term, ownTermIsCommitted, let peerIndex = placeOfPeer(request.from),
            peers[peerIndex].incarnation == request.incarnation
        else { return false }
        return configuration.hasQuorum { $0 == nodeID || $0 == request.from }
    }

    /// Finishes the current round if a quorum has responded, and starts another if reads are waiting. Called once per
    /// step.
    mutating func confirmReads() {
        finishRound()
        guard reads.confirmingIndex == nil, !reads.waiting.isEmpty || !reads.remoteWaiting.isEmpty, ownTermIsCommitted
        else { return }
        Invariant.require(
            .readsAreConfirmed, role == .leader && leaderTerm == term, "read round of \(leaderTerm) in \(term)")
        reads.round += 1
        reads.confirmingIndex = commit
        reads.confirmingRound = reads.round
        swap(&reads.confirming, &reads.waiting)
        swap(&reads.remoteConfirming, &reads.remoteWaiting)
        broadcastHeartbeat()
        finishRound()  // A sole voter needs no responses.
    }

    private mutating func finishRound() {
        guard let index = reads.confirmingIndex, isConfirmed(round: reads.confirmingRound) else { return }
        if !reads.confirming.isEmpty { outbox.append(.readReady(reads: reads.confirming, index: index)) }
        for read in reads.remoteConfirming {
            send(to: read.peer, .readReply(ReadReply(context: read.context, index: index)))
        }
        reads.confirming.removeAll(keepingCapacity: true)
        reads.remoteConfirming.removeAll(keepingCapacity: true)
        reads.confirmingIndex = nil
    }

    /// Returns true if a quorum has responded to this heartbeat round or a later one.
    func isConfirmed(round: UInt64) -> Bool {
        configuration.hasQuorum { node in
            if node == nodeID { return true }
            for peerIndex in peers.indices where peers[peerIndex].peer == node {
                return peers[peerIndex].confirmedRound >= round
            }
            return false
        }
    }

    /// Releases the reads accepted under the leader lease in one effect. The commit index can only have increased since
    /// they were accepted.
    mutating func answerLeasedReads() {
        guard !reads.leased.isEmpty else { return }
        outbox.append(.readReady(reads: reads.leased, index: commit))
        reads.leased.removeAll(keepingCapacity: true)
    }

    /// Rejects all unconfirmed reads when leadership is lost (catalogue bug 50).
    mutating func refuseLeaderReads() {
        for read in reads.remoteConfirming + reads.remoteWaiting {
            send(to: read.peer, .readReply(ReadReply(context: read.context, index: nil)))
        }
        refuseReads(reads.confirming + reads.waiting, .notLeader)
        reads.confirming.removeAll()
        reads.waiting.removeAll()
        reads.remoteConfirming.removeAll()
        reads.remoteWaiting.removeAll()
        reads.confirmingIndex = nil
    }

    // MARK: Follower

    /// The maximum number of outstanding retries. A response to an older request is ignored.
    private static let askedNamesMax = 32

    /// Requests a read index for all waiting reads, unless a request is outstanding. Called once per step.
    mutating func askForReads() {
        guard role == .follower, let leader, reads.askedNames.isEmpty, !reads.waiting.isEmpty else { return }
        swap(&reads.asked, &reads.waiting)
        ask(leader)
    }

    private mutating func ask(_ leader: NodeID) {
        if reads.askedNames.count == Self.askedNamesMax { reads.askedNames.removeFirst() }
        reads.askedNames.append(AskedName(context: reads.nextContext, readCount: reads.asked.count))
        reads.askedTicks = 0
        send(to: leader, .readRequest(ReadRequest(context: reads.nextContext)))
        reads.nextContext &+= 1
    }

    mutating func receiveReadReply(_ reply: ReadReply) {
        guard let requestIndex = reads.askedNames.lastIndex(where: { $0.context == reply.context }) else { return }
        guard let index = reply.index else {
            // Ignore the rejection of an earlier request, because its reads have been requested again.
            guard requestIndex == reads.askedNames.count - 1 else { return }
            refuseReads(reads.asked, .notLeader)
            reads.asked.removeAll(keepingCapacity: true)
            reads.askedNames.removeAll(keepingCapacity: true)
            return
        }
        let served = reads.askedNames[requestIndex].readCount
        outbox.append(.readReady(reads: Array(reads.asked.prefix(served)), index: index))
        reads.asked.removeFirst(served)
        reads.askedNames.removeFirst(requestIndex + 1)
        for later in reads.askedNames.indices { reads.askedNames[later].readCount -= served }
        // The later retries covered no additional reads, so nothing is outstanding.
        if reads.asked.isEmpty { reads.askedNames.removeAll(keepingCapacity: true) }
    }

    /// Retries a request that may have been lost, adding the reads that have arrived since. Earlier requests stay
    /// valid. Otherwise no read would succeed on a link whose round trip exceeds the retry interval.
    mutating func tickReads() {
        guard !reads.askedNames.isEmpty, let leader else { return }
        reads.askedTicks += 1
        guard reads.askedTicks >= 3 * options.heartbeatTicks else { return }
        reads.asked += reads.waiting
        reads.waiting.removeAll(keepingCapacity: true)
        ask(leader)
    }

    mutating func leaderOfReadsChanged() {
        if leader == nil {
            refuseReads(reads.asked + reads.waiting, .noLeader)
            reads.asked.removeAll()
            reads.waiting.removeAll()
            reads.askedNames.removeAll()
        } else if !reads.askedNames.isEmpty {
            takeBackAskedReads()
        }
    }

    private mutating func takeBackAskedReads() {
        reads.waiting.insert(contentsOf: reads.asked, at: 0)
        reads.asked.removeAll(keepingCapacity: true)
        reads.askedNames.removeAll(keepingCapacity: true)
    }

    private mutating func refuseReads(_ refusedReads: [ReadID], _ reason: RefusalReason) {
        if !refusedReads.isEmpty { outbox.append(.readRefused(reads: refusedReads, reason: reason)) }
    }
}
