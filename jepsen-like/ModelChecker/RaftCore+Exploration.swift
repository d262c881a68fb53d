// The model checker reads the state of a core as words, so that equal states are known as equal.
//
// This file only reads. What sets the clocks of a core is in its own module, in `RaftCore+Ageing.swift`.

import RaftCore

/// What an explorer looks at beside `ClusterView`.
public struct ExplorationView: Sendable {
    public var leader: NodeID?
    /// May stand when its time is over.
    public var mayCampaign: Bool
    /// Heard its leader within the shortest election timeout.
    public var hearsLeader: Bool
    /// A leader that sent entries nobody has acknowledged.
    public var awaitsAnswers: Bool
    /// A leader that probes somebody and waits for the answer.
    public var awaitsProbes: Bool
    public var writesPending: Int
    /// A leader that is handing over.
    public var isTransferring: Bool
    /// The last round of heartbeats that was numbered.
    public var round: UInt64
}

extension RaftCore {
    public var explorationView: ExplorationView {
        ExplorationView(
            leader: leader, mayCampaign: role != .leader && isPromotable, hearsLeader: hearsLeader,
            awaitsAnswers: peers.contains { $0.state == .replicate && !$0.inflight.isEmpty },
            awaitsProbes: peers.contains { $0.probeOutstanding },
            writesPending: pendingWrites.count, isTransferring: transfer != nil, round: reads.round)
    }

    // MARK: State

    /// Everything that a later step can depend on, except what `forgetElapsedTime` fixed. Sequence numbers count from
    /// the last durable write, lists that are sets are sorted, and what a role leaves behind unused is left out.
    public func encode(into encoder: inout ExplorationEncoder) {
        encoder.node(nodeID)
        encodeConfigurations(into: &encoder)
        encoder.number(hardState.term.rawValue)
        encoder.node(hardState.vote)
        if encoder.tellsCommitHint { encoder.index(hardState.commit) }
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
        encoder.flag(standing.wasTold)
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
        encoder.flag(transfer?.isTold ?? false)
        encoder.flag(lease.isForfeit)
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
        list(reads.asked)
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
        encoder.count(reads.askedNames.count)
        for name in reads.askedNames {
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
        if encoder.tellsActivity {
            encoder.flag(recentActive)
            encoder.flag(hasAnswered)
            encoder.flag(silentTicks > 0)
        }
        encoder.flag(probeOutstanding)
        encoder.flag(isLearner)
        if isLearner {
            // Nobody but a learner is asked how far it has caught up.
            encoder.index(catchUp.target)
            encoder.flag(catchUp.isCaughtUp)
        }
        encoder.index(departure?.index ?? .zero)
        encoder.number(departure?.farewellRound ?? 0)
        encoder.number(incarnation)
        encoder.number(UInt64(featureLevelMax))
        encoder.index(toldCommit)
        encoder.number(confirmedRound)
        encoder.number(promisedRound)
        encoder.flag(hasNoRoom)
        encoder.flag(storageIsLow)
        var window = inflight
        var place = LogIndex.zero
        while place < next {
            if window.free(through: place) { encoder.index(place) }
            place = place.next
        }
    }
}

extension SeenProposals {
    /// One bit for each of the first nonces, set when it was seen; explorations have no more.
    fileprivate var explorationBits: UInt64 {
        var bits: UInt64 = 0
        for nonce in 1..<UInt64(16) {
            var copy = self
            if !copy.insert(nonce) { bits |= 1 << nonce }
        }
        return bits
    }
}
