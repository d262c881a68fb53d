// Maintains the leader's list of peers as members are added and removed.
//
// A departing (removed) peer must never count in a quorum, and must eventually be dropped from the list.

/// Tracks a removed peer. The leader keeps replicating to it until it learns of its removal, because otherwise it would
/// keep requesting votes (bug 34 in Tests/bug-catalogue.md).
package struct Departure: Hashable, Sendable {
    /// The index of the configuration that removed the peer.
    package var index: LogIndex
    var deadlineTicks: UInt64
    /// The heartbeat round whose response proves that the peer knows its removal is committed. nil until the removal is
    /// committed and replicated to the peer.
    package var finalRound: UInt64?
}

extension RaftCore {
    /// Updates `peers` to match the active configuration. New peers are probed from the end of the log, and removed
    /// peers start departing. Outgoing voters remain members until the second step of a joint change.
    mutating func followConfigurationAsLeader() {
        var next: [Progress] = []
        for member in configuration.members where member.id != nodeID {
            var progress =
                indexOfPeer(member.id).map { peers[$0] }
                ?? Progress(peer: member.id, next: log.lastIndex.next, nowTicks: nowTicks, options: options)
            progress.isLearner = !configuration.isVoter(member.id)
            next.append(progress)
        }
        let deadline = nowTicks + UInt64(10 * options.electionTimeoutTicks)
        for var progress in peers where !configuration.isMember(progress.peer) {
            if progress.departure == nil {
                progress.departure = Departure(index: history.newestIndex, deadlineTicks: deadline)
            }
            // Bound the list in case members are removed faster than they can be notified.
            if next.count < 2 * Configuration.membersMax { next.append(progress) }
        }
        peers = next.sorted { $0.peer < $1.peer }
        seenProposals.removeAll { !configuration.isMember($0.origin) }
        commitCheckNeeded = true
        dropLeaderLease()
    }

    var hasDepartingPeers: Bool {
        for peerIndex in peers.indices where peers[peerIndex].departure != nil { return true }
        return false
    }

    /// Drops departing peers that know of their removal or could not be notified within ten election timeouts.
    mutating func tickDepartures() {
        guard hasDepartingPeers else { return }
        for peerIndex in peers.indices {
            guard let departure = peers[peerIndex].departure, departure.finalRound == nil else { continue }
            // The next heartbeat to this peer carries a commit index that covers its removal.
            if min(peers[peerIndex].match, commit) >= departure.index {
                peers[peerIndex].departure?.finalRound = reads.round + 1
            }
        }
        peers.removeAll { progress in
            guard let departure = progress.departure else { return false }
            if nowTicks >= departure.deadlineTicks { return true }
            return departure.finalRound.map { progress.confirmedRound >= $0 } ?? false
        }
    }

    /// Records a response from a peer, or returns false to ignore it. The first response of the term fixes the peer's
    /// incarnation (data directory id). A different directory may lack the entries that the first acknowledged (bug 9).
    mutating func acceptResponse(at peerIndex: Int, _ message: Message) -> Bool {
        if peers[peerIndex].incarnation == 0 { peers[peerIndex].incarnation = message.incarnation }
        guard peers[peerIndex].incarnation == message.incarnation else {
            ignoredMessages += 1
            return false
        }
        peers[peerIndex].recordResponse()
        return true
    }
}
