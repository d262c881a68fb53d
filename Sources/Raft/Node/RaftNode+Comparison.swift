/// Replica divergence detection. Every heartbeat carries the leader's state digest, and every reply the follower's. A
/// node that differs from a majority of the voters stops, whether it is the leader or a follower. If no majority
/// confirms either side in time, the follower stops, so that two different states are not served for long.
///
/// Terms alone do not reveal every divergence: a disk can corrupt a row, and nodes that were all restored from older
/// copies reuse terms for different entries. Digests are compared only at the same index, and any difference counts.
extension RaftNode {
    /// Adds this node's digest to a heartbeat or to its reply, and what it knows about the other members.
    func addingStateChecksum(_ message: RaftMessage) -> RaftMessage {
        var message = message
        switch message.body {
        case .heartbeat(var heartbeat):
            heartbeat.state = appliedChecksum
            let connectivity = connectivity
            heartbeat.silentMembers = connectivity.silent
            heartbeat.stalledMembers = core.stalledMembers
            heartbeat.disconnectedPairs = connectivity.disconnected
            heartbeat.laggingIndex = laggingIndex
            if comparison.enter(message.term) {
                heartbeat.majorityDigestIndex = comparison.majorityDigestIndex(
                    leader: nodeID, applied: heartbeat.state.index, in: core.configuration)
            }
            message.body = .heartbeat(heartbeat)
        case .heartbeatReply(var reply):
            reply.state = comparison.reported
            reply.work.stall = reply.work.stall ?? causeOfRefusals
            reply.disconnectedPeers = transport.disconnectedPeers
            message.body = .heartbeatReply(reply)
        default:
            break
        }
        return message
    }

    /// Compares the leader's checksum with this follower's state, and stops the node on a confirmed or lasting
    /// difference.
    func compare(_ heartbeat: Heartbeat, of message: RaftMessage) {
        guard heartbeat.state.index > .zero, core.acceptsSender(of: message), comparison.enter(message.term) else {
            return
        }
        let applied = machine.appliedPosition()
        // Under load a follower lags behind every heartbeat, so it saves one checksum and compares it after applying
        // that index.
        if let awaited = comparison.awaited, awaited.index <= applied.position.index {
            comparison.awaited = nil
            compare(awaited)
        }
        if heartbeat.state.index <= applied.position.index {
            compare(heartbeat.state)
        } else {
            comparison.awaited = comparison.awaited ?? heartbeat.state
            comparison.reported = StateChecksum(index: applied.position.index, digest: applied.digest)
        }
        guard let dispute = comparison.dispute else { return }
        if dispute.index < applied.installed.index {
            // A snapshot has replaced the state that differed.
            comparison.dispute = nil
        } else if heartbeat.majorityDigestIndex >= dispute.index {
            halt(.majorityDiffers(dispute.index), shownBy: message.from)
        } else if clock.monotonicNanoseconds() - dispute.sinceNanoseconds >= options.disputeNanosecondsMax {
            halt(.stateDiffers(dispute.index), shownBy: message.from)
        }
    }

    /// Records a follower's checksum on the leader, and stops the leader if a majority agrees on a different one.
    func compare(_ reply: HeartbeatReply, of message: RaftMessage) {
        guard message.term == core.currentTerm, core.acceptsSender(of: message), comparison.enter(message.term),
            let own = checksum(at: reply.state.index),
            comparison.record(reply.state, of: message.from, own: own, in: core.configuration)
        else { return }
        halt(.majorityDiffers(own.index), shownBy: message.from)
    }

    private func compare(_ leaders: StateChecksum) {
        guard let own = checksum(at: leaders.index) else { return }
        comparison.reported = own
        guard own != leaders, comparison.dispute == nil else { return }
        comparison.dispute = (own.index, clock.monotonicNanoseconds())
    }

    private var appliedChecksum: StateChecksum {
        let applied = machine.appliedPosition()
        return StateChecksum(index: applied.position.index, digest: applied.digest)
    }

    private func checksum(at index: LogIndex) -> StateChecksum? {
        guard index > .zero, let digest = machine.digest(at: index) else { return nil }
        return StateChecksum(index: index, digest: digest)
    }

    private func halt(_ finding: RollbackEvidence.Finding, shownBy peer: NodeID) {
        halt(because: core.rollbackEvidence(finding, shownBy: peer))
    }

    func halt(because evidence: RollbackEvidence) {
        if let observer = observers.rollbackDetected {
            observer(evidence)
        } else {
            fail("\(evidence)")
        }
    }
}
