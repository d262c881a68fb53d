// Encodes the state of a Raft core as 64-bit words, so that the model checker can recognize equal states.
//
// This file only reads the core. The functions that advance its timers are in the core's own module, in
// `RaftCore+Ageing.swift`.

import RaftCore

/// The core state that the explorer needs in addition to `ClusterView`.
public struct ExplorationView: Sendable {
    public var leader: NodeID?
    /// Whether the node may campaign when its election timer expires.
    public var mayCampaign: Bool
    /// Whether the node heard from its leader within the minimum election timeout.
    public var hearsLeader: Bool
    /// Whether the node is a leader with unacknowledged entries in flight.
    public var awaitsAcknowledgements: Bool
    /// Whether the node is a leader that is waiting for the reply to a probe.
    public var awaitsProbes: Bool
    public var writesPending: Int
    /// Whether the node is a leader with a leadership transfer in progress.
    public var isTransferring: Bool
    /// The latest numbered heartbeat round.
    public var round: UInt64
}

extension RaftCore {
    public var explorationView: ExplorationView {
        ExplorationView(
            leader: leader, mayCampaign: role != .leader && isPromotable, hearsLeader: hearsLeader,
            awaitsAcknowledgements: peers.contains { $0.state == .replicate && !$0.inflight.isEmpty },
            awaitsProbes: peers.contains { $0.probeOutstanding },
            writesPending: pendingWrites.count, isTransferring: transfer != nil, round: reads.round)
    }

    // MARK: State

    /// Encodes all state that a later step can depend on, except the timers that `resetElapsedTime` resets. Sequence
    /// numbers are relative to the last durable write, lists that represent sets are sorted, and state left over from a
    /// previous role is omitted.
    public func encode(into encoder: inout ExplorationEncoder) {
        encoder.node(nodeID)
        encodeConfigurations(into: &encoder)
        encoder.number(hardState.term.rawValue)
        encoder.node(hardState.vote)
        if encoder.encodesCommitHint { encoder.index(hardState.commit) }
        encodeLog(into: &encoder)
        encoder.number(role.explorationCode)
        encoder.node(leader)
        encoder.index(commit)
        encoder.index(applied)
        encoder.index(applyIssued)
        encoder.index(durableIndex)
        encoder.flag(electionElapsedTicks > 0)
        encodeStorage(into: &encoder)
        encoder.index(verified)
        encoder.index(acknowledged)
        encoder.flag(refusedForSpace)
        encoder.flag(storageIsLow)
        if role == .candidate || role == .preCandidate {
            encoder.nodes(granted)
            encoder.nodes(refused)
        }
        if role == .leader { encodeLeadership(into: &encoder) }
        encodeReads(into: &encoder)
    }

    private func encodeConfigurations(into encoder: inout ExplorationEncoder) {
        encoder.configuration(configuration)
        encoder.count(history.items.count)
        for item in history.items {
            encoder.index(item.index)
            encoder.configuration(item.configuration)
        }
        encoder.index(history.committed.index)
        encoder.flag(ownStatus.wasNotifiedOfRemoval)
    }

    private func encodeLog(into encoder: inout ExplorationEncoder) {
        encoder.position(log.base)
        encoder.index(log.lastIndex)
        encoder.index(log.firstInMemory)
        for entry in log.entriesInMemory { encoder.entry(entry) }
    }

    private func encodeStorage(into encoder: inout ExplorationEncoder) {
        func isAhead(_ sequence: UInt64) -> UInt64 { sequence > durableSequence ? sequence - durableSequence : 0 }
        encoder.number(isAhead(nextSequence))
        encoder.number(isAhead(hardStateSequence))
        encoder.count(pendingWrites.count)
        for write in pendingWrites {
            encoder.number(isAhead(write.sequence))
            encoder.index(write.lastIndex)
        }
        encoder.count(held.count)
        for item in held {
            encoder.number(isAhead(item.sequence))
            encoder.message(item.message)
        }
    }

    private func encodeLeadership(into encoder: inout ExplorationEncoder) {
        encoder.number(leaderTerm.rawValue)
        encoder.flag(commitCheckNeeded)
        encoder.node(transfer?.target)
        encoder.flag(transfer?.sentTimeoutNow ?? false)
        encoder.flag(leaderLease.isForfeit)
        encoder.each(peers, by: \.peer) { encoder, progress in progress.encode(into: &encoder) }
        encoder.each(seenProposals, by: \.origin) { encoder, seen in
            encoder.node(seen.origin)
            encoder.number(seen.explorationBits)
        }
    }

    private func encodeReads(into encoder: inout ExplorationEncoder) {
        func list(_ values: [ReadID]) {
            encoder.count(values.count)
            for value in values { encoder.number(value.rawValue) }
        }
        list(reads.waiting)
        list(reads.confirming)
        list(reads.requested)
        for remote in [reads.remoteWaiting, reads.remoteConfirming] {
            encoder.each(remote, by: \.peer) { encoder, read in
                encoder.node(read.peer)
                encoder.readContext(read.context)
            }
        }
        encoder.flag(reads.confirmingIndex != nil)
        encoder.index(reads.confirmingIndex ?? .zero)
        encoder.number(reads.confirmingRound)
        encoder.number(reads.round)
        encoder.count(reads.sentRequests.count)
        for name in reads.sentRequests {
            encoder.readContext(name.context)
            encoder.count(name.readCount)
        }
        encoder.readContext(reads.nextContext)
    }
}

extension Role {
    fileprivate var explorationCode: UInt64 {
        switch self {
        case .follower: 0
        case .preCandidate: 1
        case .candidate: 2
        case .leader: 3
        }
    }
}

extension Progress {
    fileprivate func encode(into encoder: inout ExplorationEncoder) {
        encoder.node(peer)
        encoder.index(match)
        encoder.index(next)
        encoder.bytes(Array(state.rawValue.utf8))
        if encoder.encodesActivity {
            encoder.flag(recentActive)
            encoder.flag(hasResponded)
            encoder.flag(silentTicks > 0)
        }
        encoder.flag(probeOutstanding)
        encoder.flag(isLearner)
        if isLearner {
            // Catch-up progress is read only for learners.
            encoder.index(catchUp.target)
            encoder.flag(catchUp.isCaughtUp)
        }
        encoder.index(departure?.index ?? .zero)
        encoder.number(departure?.finalRound ?? 0)
        encoder.number(incarnation)
        encoder.number(UInt64(featureLevelMax))
        encoder.index(sentCommit)
        encoder.number(confirmedRound)
        encoder.number(promisedRound)
        encoder.flag(isRejectingEntries)
        encoder.flag(storageIsLow)
        var window = inflight
        var index = LogIndex.zero
        while index < next {
            if window.free(through: index) { encoder.index(index) }
            index = index.next
        }
    }
}

extension SeenProposals {
    /// A bit mask of the nonces from 1 to 15 that have been seen. Explorations use no higher ones.
    fileprivate var explorationBits: UInt64 {
        var bits: UInt64 = 0
        for nonce in 1..<UInt64(16) {
            var copy = self
            if !copy.insert(nonce) { bits |= 1 << nonce }
        }
        return bits
    }
}
