/// Timer controls for the model checker, which treats timeouts as events instead of counting ticks. A running node must
/// never call them. They are defined here so that no other module needs write access to the core's state.
///
/// No time passes between two events of an exploration: each timer reads either zero or a full election timeout. An
/// event can expire one timer (`age…`), and the next `tick` then handles the timeout as it would in production.
extension RaftCore {
    /// Resets the timers and the random generator to canonical values, with the longest election timeout.
    package mutating func resetElapsedTime() {
        electionElapsedTicks =
            leader != nil && role != .leader && electionElapsedTicks >= options.electionTimeoutTicks
            ? options.electionTimeoutTicks : 0
        electionDeadlineTicks = 4 * options.electionTimeoutTicks
        heartbeatElapsedTicks = 0
        quorumElapsedTicks = 0
        nowTicks = 0
        work = OwnWork()
        awaitsElection = false
        for index in peers.indices {
            peers[index].waitedTicks = 0
            let isSilent = peers[index].silentTicks >= options.electionTimeoutTicks
            peers[index].silentTicks = isSilent ? options.electionTimeoutTicks : 0
            peers[index].steadyTicks = 0
            peers[index].storing = WaitTimer()
            peers[index].slowestWork = WorkReport()
            peers[index].failedTransfers = 0
            peers[index].sentAtPreviousHeartbeat = .zero
            peers[index].sentAtLastHeartbeat = .zero
            peers[index].catchUp.startedTicks = 0
            peers[index].departure?.deadlineTicks = UInt64(10 * options.electionTimeoutTicks)
        }
        transfer?.deadlineTicks = UInt64(options.electionTimeoutTicks)
        nextHandoverTicks = 0
        handoverFailures = 0
        lastIndexAtPreviousHeartbeat = .zero
        lastIndexAtLastHeartbeat = .zero
        reads.ticksSinceRequest = 0
        random = SplitMix64(seed: 0)
        ignoredMessages = 0
    }

    /// Simulates leader silence for the minimum election timeout, without expiring this node's own longer timeout.
    package mutating func ageLeaderContact() { electionElapsedTicks = options.electionTimeoutTicks }

    /// Makes the election timer expire on the next tick.
    package mutating func ageElectionTimer() { electionElapsedTicks = electionDeadlineTicks - 1 }

    /// The next tick sends heartbeats.
    package mutating func ageHeartbeatTimer() { heartbeatElapsedTicks = options.heartbeatTicks - 1 }

    /// Makes the next tick resend unanswered probes.
    package mutating func ageProbes() {
        for index in peers.indices where peers[index].probeOutstanding {
            peers[index].waitedTicks = options.heartbeatTicks - 1
        }
    }

    /// Makes the next tick run the CheckQuorum test.
    package mutating func ageQuorumTimer() { quorumElapsedTicks = options.electionTimeoutTicks - 1 }

    /// Makes all unacknowledged appends time out on the next tick.
    package mutating func ageUnansweredAppends() {
        for index in peers.indices {
            peers[index].waitedTicks = options.electionTimeoutTicks - 1
            if !peers[index].recentActive { peers[index].silentTicks = options.electionTimeoutTicks - 1 }
        }
    }

    /// Makes the current leadership transfer time out on the next tick.
    package mutating func ageTransfer() { transfer?.deadlineTicks = nowTicks + 1 }

    /// Makes read request contexts deterministic and unique within an exploration.
    /// - Parameter start: counts this node's process starts. Must be below 2¹⁶.
    package mutating func seedReadContexts(start: UInt64) { reads.nextContext = nodeID.rawValue << 32 | start << 16 }
}
