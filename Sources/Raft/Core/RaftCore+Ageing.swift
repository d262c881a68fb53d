/// The model checker lets time pass as events instead of ticks. A running node must never call these functions; they stand
/// here so that no other module can write to the state of a core.
///
/// Between two events of an exploration no time passes; every clock stands at "just now" or at "a whole election timeout
/// ago". An event may say that one of them ran out (`age…`), and the next `tick` then does what the real one would.
extension RaftCore {
    /// No time has passed since the last event; chance begins anew, and always draws the longest wait.
    package mutating func forgetElapsedTime() {
        electionElapsedTicks =
            leader != nil && role != .leader && electionElapsedTicks >= options.electionTimeoutTicks
            ? options.electionTimeoutTicks : 0
        electionDeadlineTicks = 4 * options.electionTimeoutTicks
        heartbeatElapsedTicks = 0
        quorumElapsedTicks = 0
        nowTicks = 0
        for place in pendingWrites.indices { pendingWrites[place].issuedTicks = 0 }
        for place in peers.indices {
            peers[place].waitedTicks = 0
            let isSilent = peers[place].silentTicks >= options.electionTimeoutTicks
            peers[place].silentTicks = isSilent ? options.electionTimeoutTicks : 0
            peers[place].steadyTicks = 0
            peers[place].failedTransfers = 0
            peers[place].sentBefore = .zero
            peers[place].sentLately = .zero
            peers[place].catchUp.startedTicks = 0
            peers[place].departure?.deadlineTicks = UInt64(10 * options.electionTimeoutTicks)
        }
        transfer?.deadlineTicks = UInt64(options.electionTimeoutTicks)
        nextHandoverTicks = 0
        handoverFailures = 0
        applyStalledTicks = 0
        lastIndexBefore = .zero
        lastIndexLately = .zero
        reads.askedTicks = 0
        random = SplitMix64(seed: 0)
        ignoredMessages = 0
    }

    /// The leader has been quiet for the shortest election timeout, but this node's own wait is longer.
    package mutating func ageLeaderContact() { electionElapsedTicks = options.electionTimeoutTicks }

    /// The next tick ends this node's wait for a leader or for votes.
    package mutating func ageElectionTimer() { electionElapsedTicks = electionDeadlineTicks - 1 }

    /// The next tick sends heartbeats.
    package mutating func ageHeartbeatTimer() { heartbeatElapsedTicks = options.heartbeatTicks - 1 }

    /// The next tick probes again those that have not answered.
    package mutating func ageProbes() {
        for place in peers.indices where peers[place].probeOutstanding {
            peers[place].waitedTicks = options.heartbeatTicks - 1
        }
    }

    /// The next tick asks which voters answered in the last election timeout.
    package mutating func ageQuorumTimer() { quorumElapsedTicks = options.electionTimeoutTicks - 1 }

    /// The next tick gives up on everything sent and not answered.
    package mutating func ageUnansweredAppends() {
        for place in peers.indices {
            peers[place].waitedTicks = options.electionTimeoutTicks - 1
            if !peers[place].recentActive { peers[place].silentTicks = options.electionTimeoutTicks - 1 }
        }
    }

    /// The next tick ends the transfer of leadership that is under way.
    package mutating func ageTransfer() { transfer?.deadlineTicks = nowTicks + 1 }

    /// Names the read requests of this process, so that no two of an exploration are the same and chance has no part.
    /// - Parameter start: which start of the process this is, below 2¹⁶.
    package mutating func nameReads(start: UInt64) { reads.nextContext = nodeID.rawValue << 32 | start << 16 }
}
