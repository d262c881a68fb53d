// Linearizable reads with ReadIndex (thesis §6.4). The leader confirms its leadership with one heartbeat round for all
// waiting reads, then returns its commit index. No round is needed if a follower's request already confirms it.
//
// A read could be stale if it were served before an entry of the leader's term is committed (bugs 45 and 46 in
// Tests/bug-catalogue.md), or using a round that started before the read arrived (invariant 10 in
// Invariants.swift).

/// A follower's ReadIndex request, which covers all reads waiting on that follower.
package struct RemoteRead: Hashable, Sendable {
    package var peer: NodeID
    package var context: UInt64
}

/// A ReadIndex request that this follower has sent. Its response serves the reads that arrived before it was sent.
package struct SentReadRequest: Hashable, Sendable {
    package var context: UInt64
    /// The number of reads at the front of `requested` that this request covers.
    package var readCount: Int
}

/// The linearizable reads in progress on one node.
package struct ReadQueue: Hashable, Sendable {
    // All roles: local reads for which no round or request has started.
    package var waiting: [ReadID] = []
    // Leader.
    /// Reads served under the leader lease in the current call to `RaftCore.step`.
    var underLeaderLease: [ReadID] = []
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
    package var requested: [ReadID] = []
    /// The outstanding requests, oldest first.
    package var sentRequests: [SentReadRequest] = []
    var ticksSinceRequest = 0
    /// Starts at a random value, so that responses addressed to an earlier process of this node do not match.
    package var nextContext: UInt64

    init(firstContext: UInt64) { nextContext = firstContext }

    var count: Int {
        waiting.count + underLeaderLease.count + confirming.count + requested.count + remoteWaiting.count
            + remoteConfirming.count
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
        guard request.term == term, ownTermIsCommitted, let peerIndex = indexOfPeer(request.from),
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
    mutating func releaseLeaderLeaseReads() {
        guard !reads.underLeaderLease.isEmpty else { return }
        outbox.append(.readReady(reads: reads.underLeaderLease, index: commit))
        reads.underLeaderLease.removeAll(keepingCapacity: true)
    }

    /// Rejects all unconfirmed reads when leadership is lost, because the next leader may commit newer writes (bug 50).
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
    private static let sentRequestsMax = 32

    /// Requests a read index for all waiting reads, unless a request is outstanding. Called once per step.
    mutating func requestReadIndex() {
        guard role == .follower, let leader, reads.sentRequests.isEmpty, !reads.waiting.isEmpty else { return }
        swap(&reads.requested, &reads.waiting)
        sendReadRequest(leader)
    }

    private mutating func sendReadRequest(_ leader: NodeID) {
        if reads.sentRequests.count == Self.sentRequestsMax { reads.sentRequests.removeFirst() }
        reads.sentRequests.append(SentReadRequest(context: reads.nextContext, readCount: reads.requested.count))
        reads.ticksSinceRequest = 0
        send(to: leader, .readRequest(ReadRequest(context: reads.nextContext)))
        reads.nextContext &+= 1
    }

    mutating func receiveReadReply(_ reply: ReadReply) {
        guard let requestIndex = reads.sentRequests.lastIndex(where: { $0.context == reply.context }) else { return }
        guard let index = reply.index else {
            // Ignore the rejection of an earlier request, because its reads have been requested again.
            guard requestIndex == reads.sentRequests.count - 1 else { return }
            refuseReads(reads.requested, .notLeader)
            reads.requested.removeAll(keepingCapacity: true)
            reads.sentRequests.removeAll(keepingCapacity: true)
            return
        }
        let served = reads.sentRequests[requestIndex].readCount
        outbox.append(.readReady(reads: Array(reads.requested.prefix(served)), index: index))
        reads.requested.removeFirst(served)
        reads.sentRequests.removeFirst(requestIndex + 1)
        for later in reads.sentRequests.indices { reads.sentRequests[later].readCount -= served }
        // The later retries covered no additional reads, so nothing is outstanding.
        if reads.requested.isEmpty { reads.sentRequests.removeAll(keepingCapacity: true) }
    }

    /// Retries a request that may have been lost, adding the reads that have arrived since. Earlier requests stay
    /// valid. Otherwise no read would succeed on a link whose round trip exceeds the retry interval.
    mutating func tickReads() {
        guard !reads.sentRequests.isEmpty, let leader else { return }
        reads.ticksSinceRequest += 1
        guard reads.ticksSinceRequest >= 3 * options.heartbeatTicks else { return }
        reads.requested += reads.waiting
        reads.waiting.removeAll(keepingCapacity: true)
        sendReadRequest(leader)
    }

    mutating func updateReadsForLeaderChange() {
        if leader == nil {
            refuseReads(reads.requested + reads.waiting, .noLeader)
            reads.requested.removeAll()
            reads.waiting.removeAll()
            reads.sentRequests.removeAll()
        } else if !reads.sentRequests.isEmpty {
            requeueRequestedReads()
        }
    }

    private mutating func requeueRequestedReads() {
        reads.waiting.insert(contentsOf: reads.requested, at: 0)
        reads.requested.removeAll(keepingCapacity: true)
        reads.sentRequests.removeAll(keepingCapacity: true)
    }

    private mutating func refuseReads(_ refusedReads: [ReadID], _ reason: RefusalReason) {
        if !refusedReads.isEmpty { outbox.append(.readRefused(reads: refusedReads, reason: reason)) }
    }
}
