// Linearizable reads by ReadIndex (thesis §6.4): the leader proves that it still leads by one heartbeat round shared
// by all reads that wait, then answers with its commit index. Where a follower's question is that proof, no round is made.
//
// This code owns the queues of reads. It must never answer before an entry of the own term is committed (catalogue
// bugs 45, 46), or with a round that began before the read came (invariant 10).

/// A follower's question, standing for all reads that wait there.
package struct RemoteRead: Hashable, Sendable {
    package var peer: NodeID
    package var context: UInt64
}

/// A name under which a follower asked: an answer to it serves the reads that had come by then.
package struct AskedName: Hashable, Sendable {
    package var context: UInt64
    /// The name covers so many of the asked reads, from the first on.
    package var readCount: Int
}

package struct ReadQueue: Hashable, Sendable {
    // Anywhere: reads of this node that nothing was done for yet.
    package var waiting: [ReadID] = []
    // Leader.
    /// Served by lease in the present step.
    var leased: [ReadID] = []
    package var remoteWaiting: [RemoteRead] = []
    package var confirming: [ReadID] = []
    package var remoteConfirming: [RemoteRead] = []
    /// The commit index when the round under way began; nil when none is.
    package var confirmingIndex: LogIndex?
    package var confirmingRound: UInt64 = 0
    /// The last round begun. Grows for the life of the process, which no two leaderships of one term outlive.
    package var round: UInt64 = 0
    // Follower: the reads that the leader was asked for, in the order in which they came.
    package var asked: [ReadID] = []
    /// Oldest first; empty while no question is under way.
    package var askedNames: [AskedName] = []
    var askedTicks = 0
    /// Starts at a random place, so that answers to an earlier process of this node match nothing.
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
        // A follower asks one question at a time: a new one replaces the old.
        let read = RemoteRead(peer: message.from, context: request.context)
        if provesLeadership(message) {
            send(to: read.peer, .readReply(ReadReply(context: read.context, index: commit)))
            return
        }
        for place in reads.remoteWaiting.indices where reads.remoteWaiting[place].peer == message.from {
            reads.remoteWaiting[place] = read
            return
        }
        reads.remoteWaiting.append(read)
    }

    /// A question is sent after its reads came and carries the follower's term, so it says of its sender what an answer
    /// to a round would say. If that follower and this node are a quorum, as among three voters, no later term had a
    /// leader when the reads came.
    private func provesLeadership(_ question: Message) -> Bool {
        guard question.term == term, ownTermIsCommitted, let place = placeOfPeer(question.from),
            peers[place].incarnation == question.incarnation
        else { return false }
        return configuration.hasQuorum { $0 == nodeID || $0 == question.from }
    }

    /// Ends the round under way if a quorum answered it, and begins the next if reads wait; once per step.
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
        finishRound()  // A sole voter needs nobody's answer.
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

    /// A quorum answered this round of heartbeats or a later one.
    func isConfirmed(round: UInt64) -> Bool {
        configuration.hasQuorum { node in
            if node == nodeID { return true }
            for place in peers.indices where peers[place].peer == node { return peers[place].confirmedRound >= round }
            return false
        }
    }

    /// What the lease allowed, in one effect. The commit index has at most grown since.
    mutating func answerLeasedReads() {
        guard !reads.leased.isEmpty else { return }
        outbox.append(.readReady(reads: reads.leased, index: commit))
        reads.leased.removeAll(keepingCapacity: true)
    }

    /// Leadership is lost: what it had not confirmed it cannot answer (catalogue bug 50).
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

    /// Names of one question at most: an answer that takes longer than so many repetitions comes too late.
    private static let askedNamesMax = 32

    /// Asks the leader on behalf of all reads that wait, unless a question is under way; once per step.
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
        guard let place = reads.askedNames.lastIndex(where: { $0.context == reply.context }) else { return }
        guard let index = reply.index else {
            // What was refused earlier has been asked again since.
            guard place == reads.askedNames.count - 1 else { return }
            refuseReads(reads.asked, .notLeader)
            reads.asked.removeAll(keepingCapacity: true)
            reads.askedNames.removeAll(keepingCapacity: true)
            return
        }
        let served = reads.askedNames[place].readCount
        outbox.append(.readReady(reads: Array(reads.asked.prefix(served)), index: index))
        reads.asked.removeFirst(served)
        reads.askedNames.removeFirst(place + 1)
        for later in reads.askedNames.indices { reads.askedNames[later].readCount -= served }
        // Repeated without a further read: nothing is left to ask for.
        if reads.asked.isEmpty { reads.askedNames.removeAll(keepingCapacity: true) }
    }

    /// An unanswered question is asked again, for all that wait by now: it may have been lost. The names of before stay
    /// good: on a long line, where every answer takes longer than this, no read would ever succeed otherwise.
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
