// Leader leases (thesis §6.4.1). A follower that responds to a heartbeat promises not to vote for another node for one
// election timeout. While a quorum's promises last, the leader serves reads without a confirmation round.
//
// Both sides use monotonic time instead of ticks, which can arrive late and in bursts (bug 48 in
// Tests/bug-catalogue.md). The leader measures from when it *sent* the round, and followers from the later
// time at which they handled it. The leader also shortens its lease by the allowed clock drift. The safety of the log
// must never depend on leases.

/// A heartbeat round and the time at which the leader sent it.
struct LeaderLeaseRound: Hashable, Sendable {
    var round: UInt64
    var sentNanoseconds: UInt64
}

/// The leader lease state of one node: its promise as a follower and its lease as a leader.
package struct LeaderLeaseState: Hashable, Sendable {
    static let roundsMax = 64

    var nowNanoseconds: UInt64 = 0
    /// Until this time, the node votes only in elections that the leader requested. The promise survives changes of
    /// term and leader; see `hasActivePromise`.
    var promisedUntilNanoseconds: UInt64 = 0
    /// Leader only: the send time of the newest round that a quorum has acknowledged.
    var startNanoseconds: UInt64?
    /// Rounds that a quorum has not acknowledged yet, in ascending order.
    var rounds: [LeaderLeaseRound] = []
    /// Leader only: whether it started a leadership transfer in this term. The TimeoutNow message may arrive at any
    /// later time, so the lease cannot be used again in this term.
    package var isForfeit = false
    var checkNeeded = false
}

extension RaftCore {
    private var promiseNanoseconds: UInt64 { UInt64(options.electionTimeoutTicks) * options.tickNanoseconds }
    private var leaderLeaseNanoseconds: UInt64 {
        promiseNanoseconds / 1000 * UInt64(1000 - options.clockDriftPerThousand)
    }

    /// The duration of the promise to include in a heartbeat response.
    var promisedNanoseconds: UInt64 {
        options.leaderLeaseReads && leaderLease.nowNanoseconds > 0 ? promiseNanoseconds : 0
    }

    /// Returns true if a follower's promise is long enough to extend the leader lease. It may not be if the follower
    /// was started with a shorter timeout or without leader leases.
    func isLongEnough(promiseNanoseconds promised: UInt64) -> Bool { promised >= promiseNanoseconds }

    mutating func updateClock(_ nanoseconds: UInt64) {
        // The previous process may have made a promise that is still running, so assume a full one at startup.
        if leaderLease.nowNanoseconds == 0 { leaderLease.promisedUntilNanoseconds = nanoseconds &+ promiseNanoseconds }
        leaderLease.nowNanoseconds = max(leaderLease.nowNanoseconds, nanoseconds)
    }

    // MARK: Follower

    mutating func renewPromise() {
        guard options.leaderLeaseReads, leaderLease.nowNanoseconds > 0 else { return }
        leaderLease.promisedUntilNanoseconds = max(
            leaderLease.promisedUntilNanoseconds, leaderLease.nowNanoseconds &+ promiseNanoseconds)
    }

    /// Whether a leader may still hold a lease based on a promise made by this process or the previous one.
    ///
    /// The promise expires only by the clock. A later term or an unknown leader does not end it:
    ///  1. n1 leads t5 and holds a lease based on n2's response.
    ///  2. n3 is alone in t6 after a failed election. It responds to a message, so n2 moves to t6 and has no leader.
    ///  3. n3 requests n2's vote in t7. If n2 granted it, n3 could commit a write that n1's readers do not see.
    var hasActivePromise: Bool {
        guard options.leaderLeaseReads else { return false }
        return nowTicks < UInt64(options.electionTimeoutTicks)
            || leaderLease.nowNanoseconds < leaderLease.promisedUntilNanoseconds
    }

    // MARK: Leader

    var leaderLeaseIsValid: Bool {
        // A leader that is no longer a voter can be replaced at any time, so it holds no lease.
        guard options.leaderLeaseReads, role == .leader, !leaderLease.isForfeit, ownStatus.isVoter, ownTermIsCommitted,
            let start = leaderLease.startNanoseconds
        else { return false }
        return leaderLease.nowNanoseconds < start &+ leaderLeaseNanoseconds
    }

    /// Drops the lease when leadership ends or the configuration changes. The nodes that promised under the old
    /// configuration may not be a quorum of the new one.
    mutating func dropLeaderLease() {
        leaderLease.startNanoseconds = nil
        leaderLease.rounds.removeAll(keepingCapacity: true)
    }

    /// Records the send time of the heartbeat round that is starting.
    mutating func startLeaderLeaseRound() {
        guard options.leaderLeaseReads, leaderLease.nowNanoseconds > 0 else { return }
        let now = leaderLease.nowNanoseconds
        let length = leaderLeaseNanoseconds
        while let oldest = leaderLease.rounds.first, oldest.sentNanoseconds &+ length <= now {
            leaderLease.rounds.removeFirst()
        }
        // If the list is full, skip the new round instead of dropping an old one, whose responses will arrive sooner.
        if leaderLease.rounds.count < LeaderLeaseState.roundsMax {
            leaderLease.rounds.append(LeaderLeaseRound(round: reads.round, sentNanoseconds: now))
        }
        leaderLease.checkNeeded = true
    }

    /// Extends the lease using the newest round that a quorum has acknowledged. Called once per `step`.
    mutating func extendLeaderLease() {
        guard leaderLease.checkNeeded else { return }
        leaderLease.checkNeeded = false
        var index = leaderLease.rounds.count - 1
        while index >= 0 && !isPromised(round: leaderLease.rounds[index].round) { index -= 1 }
        guard index >= 0 else { return }
        let sent = leaderLease.rounds[index].sentNanoseconds
        leaderLease.startNanoseconds = max(leaderLease.startNanoseconds ?? 0, sent)
        leaderLease.rounds.removeSubrange(0...index)
    }

    private func isPromised(round: UInt64) -> Bool {
        configuration.hasQuorum { node in
            if node == nodeID { return true }
            for index in peers.indices where peers[index].peer == node { return peers[index].promisedRound >= round }
            return false
        }
    }

    mutating func enqueueLeaderLeaseRead(_ read: ReadID) {
        if leaderLeaseIsValid && reads.count < options.readsMax {
            Invariant.require(
                .leaderLeaseIsExclusive, leaderTerm == term && transfer == nil,
                "leader lease of \(leaderTerm) used in \(term)")
            reads.underLeaderLease.append(read)
        } else {
            enqueueRead(read)
        }
    }
}
