// Automatic configuration changes by the leader: tracking how far learners lag, promoting joining learners, and
// recording the members' incarnations (data directory ids) and the cluster's feature level.
//
// A node that is far behind or unresponsive must never be promoted, because it would stall commits (bug 36 in
// Tests/bug-catalogue.md). None of this is urgent, so it runs on ticks.

/// Tracks a learner's catch-up rounds (thesis §4.2.1). A round ends when the peer has every entry that the log had when
/// the round started. A peer that finishes a round within an election timeout would not delay commits for longer than
/// that as a voter.
package struct CatchUp: Hashable, Sendable {
    package var target: LogIndex
    var startedTicks: UInt64
    /// Whether the last round finished within an election timeout and the current round has not exceeded one.
    package private(set) var isCaughtUp = false

    init(target: LogIndex, startedTicks: UInt64) {
        self.target = target
        self.startedTicks = startedTicks
    }

    mutating func observe(match: LogIndex, lastIndex: LogIndex, nowTicks: UInt64, timeoutTicks: Int, isWorking: Bool) {
        let isShort = nowTicks - startedTicks <= UInt64(timeoutTicks) && isWorking
        if !isShort { isCaughtUp = false }
        // A match of zero proves nothing, because a node that has never responded also matches an empty log.
        guard match >= target, match > .zero else { return }
        isCaughtUp = isShort
        target = lastIndex
        startedTicks = nowTicks
    }
}

extension RaftCore {
    mutating func tickCatchUp(at peerIndex: Int) {
        peers[peerIndex].catchUp.observe(
            match: peers[peerIndex].match, lastIndex: log.lastIndex, nowTicks: nowTicks,
            timeoutTicks: options.electionTimeoutTicks + diskAllowanceTicks, isWorking: isWorking(peerAt: peerIndex))
    }

    /// Makes at most one automatic configuration change per tick. Promotions take precedence over metadata updates.
    mutating func tickConfiguration() {
        guard isChangeAllowed, voterProbe == nil else { return }
        if !promoteJoiners() { refineConfiguration() }
    }

    /// Promotes all joining learners that have caught up in a single change. Returns true if it appended one.
    private mutating func promoteJoiners() -> Bool {
        var ready: [NodeID] = []
        for peerIndex in peers.indices where peers[peerIndex].isLearner && peers[peerIndex].catchUp.isCaughtUp {
            if configuration.member(peers[peerIndex].peer)?.isJoining == true { ready.append(peers[peerIndex].peer) }
        }
        guard !ready.isEmpty else { return false }
        do {
            let next = recordingIncarnations(in: try configuration.applying(MembershipChange(promote: ready)))
            guard hasWorkingQuorum(next) else { return false }
            appendConfiguration(next, proposal: .none)
            return true
        } catch {
            // Only the limits could reject this change, and they were checked when the learner was added.
            return false
        }
    }

    /// Returns `next` with the incarnations that this leader has seen filled in. The entry that makes a node a voter
    /// must also record its incarnation. Otherwise the node could vote, lose its data directory and vote again
    /// undetected.
    func recordingIncarnations(in next: Configuration) -> Configuration {
        var incarnations: [(id: NodeID, incarnation: UInt64)] = []
        for member in next.members where member.incarnation == 0 {
            let heard =
                member.id == nodeID
                ? options.incarnation : indexOfPeer(member.id).map { peers[$0].incarnation } ?? 0
            if heard != 0 { incarnations.append((member.id, heard)) }
        }
        return next.refining(incarnations: incarnations, featureLevel: next.featureLevel)
    }

    /// The highest feature level that all members support. Zero while any member is unresponsive, because it may
    /// restart with a different build.
    private var commonFeatureLevel: UInt16 {
        var level = options.featureLevelMax
        for member in configuration.members where member.id != nodeID {
            guard let peerIndex = indexOfPeer(member.id), !isSilent(peerAt: peerIndex) else { return 0 }
            level = min(level, peers[peerIndex].featureLevelMax)
        }
        return level
    }

    /// Whether a quorum supports `featureLevelMin`, and every other member has been silent for a whole election timeout
    /// of this leadership. `isSilent` is not enough: it also holds for an older build whose first reply is on its way.
    private var mayRaiseToMinimumLevel: Bool {
        var supporters = [nodeID]
        for peer in peers where peer.departure == nil && peer.silentTicks < options.electionTimeoutTicks {
            guard peer.featureLevelMax >= options.featureLevelMin else { return false }
            supporters.append(peer.peer)
        }
        return configuration.hasQuorum(of: supporters.contains)
    }

    private mutating func refineConfiguration() {
        var level = commonFeatureLevel
        // Nothing is served below the minimum, so a dead member must not keep the cluster there.
        if configuration.featureLevel < options.featureLevelMin, mayRaiseToMinimumLevel {
            level = max(level, options.featureLevelMin)
        }
        // If the cluster has no random identity yet, derive one from the incarnation, which is random and unique to
        // this data directory and therefore to this cluster.
        let next = recordingIncarnations(in: configuration).refining(incarnations: [], featureLevel: level)
            .identified(seed: options.incarnation)
        if next != configuration { appendConfiguration(next, proposal: .none) }
    }
}
