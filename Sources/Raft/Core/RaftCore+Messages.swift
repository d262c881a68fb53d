/// Incoming messages: sender validation, term handling and dispatch.
///
/// No message from the network may crash the process. Messages that no correct member would send are dropped and
/// counted, and are reported as `RollbackEvidence` if they prove that a disk was rolled back.
extension RaftCore {
    /// Terms and indexes beyond this cannot be reached in practice; refusing them keeps arithmetic from overflowing.
    static let numberMax: UInt64 = 1 << 62

    mutating func receive(_ message: Message) {
        guard message.to == nodeID, message.from != nodeID, message.from.rawValue != 0,
            RaftCore.isPlausible(message), !hasWrongIncarnation(message)
        else {
            ignoredMessages += 1
            return
        }
        if wasRemoved(message.from) && !isAcceptedDespiteRemoval(message) {
            respondToRemovedNode(message)
            return
        }
        switch message.body {
        case .preVoteRequest(let request):
            receivePreVoteRequest(message, request)
            return
        case .preVoteReply(let reply) where reply.isRemoved, .voteReply(let reply) where reply.isRemoved:
            // Removal is final in every term, and a removed node does not need to adopt the cluster's term.
            learnOfRemoval()
            return
        case .preVoteReply(let reply) where reply.granted:
            // A granted pre-vote carries the proposed term, not the sender's current term.
            receivePreVoteGrant(message)
            return
        case .voteRequest(let request) where message.term > term && !request.isTransfer && protectsLeader:
            // Leader stickiness (thesis §4.2.3): a node that lost contact must not depose a leader that others can
            // reach.
            return
        case .append, .heartbeat, .snapshotChunk, .timeoutNow:
            if message.term > term { becomeFollower(term: message.term, leader: message.from) }
        case .voteRequest, .voteReply, .preVoteReply, .appendReply, .heartbeatReply, .forward, .forwardRefused,
            .readRequest, .readReply, .snapshotReply, .transferRequest:
            if message.term > term { becomeFollower(term: message.term, leader: nil) }
        }
        dispatch(message)
    }

    /// Routes a message whose term is at most the current term. Handlers that require the current term check for it.
    private mutating func dispatch(_ message: Message) {
        let isCurrent = message.term == term
        switch message.body {
        case .preVoteRequest, .snapshotReply:
            break
        case .preVoteReply:
            if isCurrent { receivePreVoteRefusal(message) }
        case .voteRequest(let request):
            if isCurrent {
                receiveVoteRequest(message, request)
            } else {
                // A stale sender must learn the current term, or elections can stall forever (bug 37 in
                // Tests/bug-catalogue.md).
                send(to: message.from, .voteReply(VoteReply(granted: false)))
            }
        case .voteReply(let reply):
            if isCurrent { receiveVoteReply(message, reply) }
        case .append(let request):
            if isCurrent { receiveAppend(message, request) } else { rejectStaleAppend(message, request) }
        case .appendReply(let reply):
            if isCurrent && role == .leader { receiveAppendReply(message, reply) }
        case .heartbeat(let heartbeat):
            if isCurrent {
                receiveHeartbeat(message, heartbeat)
            } else {
                rejectStaleHeartbeat(message)
            }
        case .heartbeatReply(let reply):
            if isCurrent && role == .leader { receiveHeartbeatReply(message, reply) }
        case .snapshotChunk(let chunk):
            guard isCurrent, acceptsLeader(message.from), let own = committedEntry(differingFrom: chunk.position) else {
                return
            }
            reportRollback(.snapshotDiffers(own: own, snapshot: chunk.position), shownBy: message.from)
        case .forward(let request):
            receiveForward(message, request)
        case .forwardRefused(let refusal):
            refuse(refusal.proposals.filter { $0.origin == nodeID }, refusal.reason)
        case .readRequest(let request):
            receiveReadRequest(message, request)
        case .readReply(let reply):
            receiveReadReply(reply)
        case .timeoutNow:
            receiveTimeoutNow(message)
        case .transferRequest(let target):
            receiveTransferRequest(message, target: target)
        }
    }

    /// Responds to a stale leader. Only the higher term matters: the sender steps down and ignores the body (bug 37).
    private mutating func rejectStaleAppend(_ message: Message, _ request: AppendRequest) {
        let result = AppendReply.Result.conflict(
            rejected: request.previous.index, hint: .zero, lastIndex: log.lastIndex)
        send(to: message.from, .appendReply(AppendReply(result: result)))
    }

    private mutating func rejectStaleHeartbeat(_ message: Message) {
        send(to: message.from, .heartbeatReply(HeartbeatReply(round: 0, featureLevelMax: options.featureLevelMax)))
    }

    // MARK: Sender validation

    /// Returns true if the sender is acceptable. `RaftNode` uses this for messages that it handles itself, such as
    /// snapshots.
    public func acceptsSender(of message: Message) -> Bool {
        !hasWrongIncarnation(message) && (!wasRemoved(message.from) || isAcceptedDespiteRemoval(message))
    }

    /// Returns true if the message has a member's id but a different incarnation (data directory id). That member lost
    /// its disk, including its votes and acknowledgements (bug 9). Unknown ids are accepted, because this node's
    /// configuration may be out of date.
    private func hasWrongIncarnation(_ message: Message) -> Bool {
        let bound =
            configuration.incarnation(of: message.from)
            ?? history.committed.configuration.incarnation(of: message.from) ?? 0
        return bound != 0 && bound != message.incarnation
    }

    /// Returns true if a committed configuration removed `node`. Such a removal is final, because ids are never reused.
    /// The initial configuration comes from one node's flags, and removes no one.
    private func wasRemoved(_ node: NodeID) -> Bool {
        guard history.committed.index > .zero else { return false }
        return !configuration.isMember(node) && history.committed.configuration.wasRemoved(node)
    }

    /// Allows two kinds of messages from removed nodes: those of a removed leader until it transfers leadership, and a
    /// removed peer's responses while the leader is still notifying it of its removal.
    private func isAcceptedDespiteRemoval(_ message: Message) -> Bool {
        guard message.term == term else { return false }
        switch message.body {
        case .append, .heartbeat, .timeoutNow, .snapshotChunk, .readReply, .forwardRefused:
            return role == .follower && leader == message.from
        case .appendReply, .heartbeatReply, .snapshotReply:
            return role == .leader && indexOfPeer(message.from) != nil
        case .preVoteRequest, .preVoteReply, .voteRequest, .voteReply, .forward, .readRequest, .transferRequest:
            return false
        }
    }

    /// Tells a removed node that it was removed or that its term is stale. Its messages never change this node's term,
    /// vote or timers, so it cannot depose the leader (bug 34).
    private mutating func respondToRemovedNode(_ message: Message) {
        switch message.body {
        case .preVoteRequest: send(to: message.from, .preVoteReply(VoteReply(granted: false, isRemoved: true)))
        case .voteRequest: send(to: message.from, .voteReply(VoteReply(granted: false, isRemoved: true)))
        case .append(let request) where message.term < term: rejectStaleAppend(message, request)
        case .heartbeat where message.term < term: rejectStaleHeartbeat(message)
        default: break
        }
    }

    /// Accepts `sender` as leader of the current term and resets the election timer. Returns false if the term already
    /// has a different leader.
    mutating func acceptsLeader(_ sender: NodeID) -> Bool {
        if let leader, leader != sender {
            reportRollback(.secondLeader(leader: leader), shownBy: sender)
            return false
        }
        if role != .follower || leader == nil { becomeFollower(term: term, leader: sender) }
        electionElapsedTicks = 0
        renewPromise()
        awaitsElection = false
        return true
    }

    /// Whether this node is the leader or has heard from the leader within the minimum election timeout.
    package var hearsLeader: Bool {
        role == .leader || (leader != nil && electionElapsedTicks < options.electionTimeoutTicks)
    }

    /// Whether this node rejects elections that the leader did not request. Without CheckQuorum an isolated leader
    /// never steps down, so followers must not protect it.
    var protectsLeader: Bool { (options.checkQuorum && hearsLeader) || hasActivePromise }

    /// Checks only that the message is well formed: numbers are in range, and entries are contiguous and in term order
    /// (bugs 12, 13).
    private static func isPlausible(_ message: Message) -> Bool {
        guard message.term.rawValue < numberMax else { return false }
        switch message.body {
        case .append(let request):
            guard request.previous.index.rawValue < numberMax, request.commit.rawValue < numberMax else { return false }
            return isContiguous(request, termMax: message.term)
        case .appendReply(let reply):
            switch reply.result {
            case .matched(let index): return index.rawValue < numberMax
            case .conflict(let rejected, let hint, let lastIndex):
                return max(rejected, hint.index, lastIndex).rawValue < numberMax
            }
        case .readReply(let reply):
            return (reply.index ?? .zero).rawValue < numberMax
        case .preVoteRequest, .preVoteReply, .voteRequest, .voteReply, .heartbeat, .heartbeatReply, .forward,
            .forwardRefused, .readRequest, .snapshotChunk, .snapshotReply, .timeoutNow, .transferRequest:
            return true
        }
    }

    static func isContiguous(_ request: AppendRequest, termMax: Term) -> Bool {
        var previous = request.previous
        guard previous.term <= termMax else { return false }
        for entry in request.entries {
            guard entry.index == previous.index.next, entry.term >= previous.term, entry.term <= termMax else {
                return false
            }
            previous = entry.position
        }
        return true
    }

    // MARK: Sending

    /// Sends in the current term, once that term (and the vote in it) is durable.
    mutating func send(to peer: NodeID, _ body: MessageBody) {
        emit(message(to: peer, term: term, body))
    }

    func message(to peer: NodeID, term: Term, _ body: MessageBody) -> Message {
        Message(from: nodeID, to: peer, term: term, incarnation: options.incarnation, body: body)
    }

    mutating func emit(_ message: Message) {
        if isTermDurable {
            outbox.append(.send(message))
        } else {
            hold(message)
        }
    }
}
