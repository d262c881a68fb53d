/// The API for local clients: proposals, read barriers and status. It is thread-safe.
extension RaftNode {
    /// Proposes `command`. `complete` runs exactly once, on any queue, within `timeoutNanoseconds` plus one tick.
    public func propose(
        _ command: [UInt8], timeoutNanoseconds: UInt64, _ complete: @escaping @Sendable (ProposalResult) -> Void
    ) {
        guard let proposal = register(command, timeoutNanoseconds: timeoutNanoseconds, complete) else { return }
        gather { $0.proposals.append(proposal) }
    }

    func propose(
        _ kind: ProposalKind, _ payload: [UInt8], deadlineNanoseconds: UInt64,
        _ complete: @escaping @Sendable (ProposalResult) -> Void
    ) {
        guard let proposal = register(kind, payload, deadlineNanoseconds: deadlineNanoseconds, complete) else { return }
        gather { $0.proposals.append(proposal) }
    }

    /// Compresses a command and adds its waiter. Returns nil after completing it with a refusal.
    func register(
        _ command: [UInt8], timeoutNanoseconds: UInt64, _ complete: @escaping @Sendable (ProposalResult) -> Void
    ) -> Proposal? {
        guard command.count <= options.commandBytesMax else {
            complete(.refused(.tooLarge))
            return nil
        }
        let payload = EntryCompression.compress(command, usesDictionary: featureLevel >= EntryDictionary.featureLevel)
        let deadline = clock.monotonicNanoseconds() &+ timeoutNanoseconds
        return register(.command, payload, deadlineNanoseconds: deadline, complete)
    }

    private func register(
        _ kind: ProposalKind, _ payload: [UInt8], deadlineNanoseconds: UInt64,
        _ complete: @escaping @Sendable (ProposalResult) -> Void
    ) -> Proposal? {
        waiters.addProposal(costBytes: payload.count, deadlineNanoseconds: deadlineNanoseconds, complete)
            .map { Proposal(id: $0, kind: kind, payload: payload) }
    }

    /// Completes when the local state machine holds everything acknowledged anywhere before this call (thesis §6.4).
    public func readBarrier(timeoutNanoseconds: UInt64, _ complete: @escaping @Sendable (ReadResult) -> Void) {
        let deadline = clock.monotonicNanoseconds() &+ timeoutNanoseconds
        guard let id = waiters.addRead(deadlineNanoseconds: deadline, complete) else { return }
        gather { $0.reads.append(id) }
    }

    /// Like `readBarrier`, but a leader with a valid leader lease skips the quorum round (thesis §6.4.1). It is the
    /// same as `readBarrier` on a follower, after the lease has expired, or if leader lease reads are disabled.
    public func leaderLeaseRead(timeoutNanoseconds: UInt64, _ complete: @escaping @Sendable (ReadResult) -> Void) {
        let deadline = clock.monotonicNanoseconds() &+ timeoutNanoseconds
        guard let id = waiters.addRead(deadlineNanoseconds: deadline, complete) else { return }
        gather { $0.leaderLeaseReads.append(id) }
    }

    /// The highest feature level known to be committed, which every member supports. Thread-safe.
    public var featureLevel: UInt16 { committedLevel.load(ordering: .relaxed) }

    /// The core's status at its last tick or role change. Thread-safe.
    public var status: CoreStatus { statusCell.withLock { $0.core } }

    /// Fetches the core's current status from the core queue.
    public func currentStatus() async -> CoreStatus {
        await withCheckedContinuation { continuation in
            queues.core.submit { [self] in continuation.resume(returning: statusOnCoreQueue) }
        }
    }

    /// The core's current status. Read it only on the core queue, or between events in the single-threaded simulator.
    public var statusOnCoreQueue: CoreStatus {
        var status = core.status
        if status.role == .leader {
            let connectivity = connectivity
            status.silentMembers = connectivity.silent
            status.stalledMembers = core.stalledMembers
            status.disconnectedPairs = connectivity.disconnected
            status.laggingIndex = laggingIndex
        } else if status.leader != nil, let (term, heartbeat) = lastHeartbeat, term == status.term {
            status.silentMembers = heartbeat.silentMembers
            status.stalledMembers = heartbeat.stalledMembers
            status.disconnectedPairs = heartbeat.disconnectedPairs
            status.laggingIndex = heartbeat.laggingIndex
            status.isFarBehind = isFarBehindOnCoreQueue
        }
        return status
    }

    /// Nanoseconds since this node last heard from a leader or, as the leader, from a quorum. Writes acknowledged
    /// before that time are missing here only until they arrive and are applied. If there has been no contact, this is
    /// the machine's uptime. The resolution is one tick, which is long on an idle sole member.
    public var leaderContactAgeNanoseconds: UInt64 {
        let contact = statusCell.withLock { $0.contactNanoseconds }
        let now = clock.monotonicNanoseconds()
        return now > contact ? now - contact : 0
    }

    func publishStatus() {
        let status = statusOnCoreQueue
        if status.role == .leader, let silenceTicks = status.quorumSilenceTicks {
            // Ticks can be late but never early, so this understates the age of the contact by at most one tick.
            let now = clock.monotonicNanoseconds()
            let silence = UInt64(silenceTicks) &* options.tickNanoseconds
            contactNanoseconds = max(contactNanoseconds, now > silence ? now - silence : 0)
        }
        let published = PublishedStatus(core: status, contactNanoseconds: contactNanoseconds)
        let old = statusCell.withLock { exchange(&$0, with: published).core }
        reportChanges(from: old, to: status)
        releaseVoterWaiters(by: status)
        recordSilence(in: status)
        if (old.role, old.term, old.leader, old.configurationIndex) != (
            status.role, status.term, status.leader, status.configurationIndex
        ) {
            observers.leadershipChanged()
        }
    }
}

extension CoreStatus {
    /// Leader only: the smallest number of ticks within which a quorum has responded, or nil if the known peers are not
    /// a quorum.
    var quorumSilenceTicks: Int? {
        func silence(_ voters: [NodeID]) -> Int? {
            let ticks = voters.compactMap { voter in
                voter == nodeID ? 0 : peers.first { $0.peer == voter }?.silentTicks
            }
            return ticks.count > voters.count / 2 ? ticks.sorted()[voters.count / 2] : nil
        }
        guard let newer = silence(configuration.voters) else { return nil }
        guard configuration.isJoint else { return newer }
        return silence(configuration.outgoing).map { max($0, newer) }
    }
}

/// The status that other threads can read without entering the core queue.
struct PublishedStatus: Sendable {
    var core: CoreStatus
    var contactNanoseconds: UInt64
}
