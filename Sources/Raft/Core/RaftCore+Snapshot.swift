/// Catches up peers that are behind the in-memory tail, using disk reads or snapshots, and updates the local log after
/// a snapshot installation or compaction.
///
/// An old snapshot must never move the state machine backwards (bugs 55 and 56 in Tests/bug-catalogue.md).
/// Entries after a snapshot are kept only if the log matches the snapshot (bug 30; invariant 14 in Invariants.swift).
extension RaftCore {
    // MARK: Leader

    mutating func startSnapshot(toPeerAt peerIndex: Int) {
        // A snapshot is too expensive for a removed peer, which only needs to learn of its removal.
        guard peers[peerIndex].departure == nil else { return }
        peers[peerIndex].become(waitingFor: .snapshot)
        outbox.append(.sendSnapshot(peer: peers[peerIndex].peer))
    }

    mutating func entriesLoaded(peer: NodeID, from: LogIndex, entries: [Entry]?) {
        guard role == .leader, let peerIndex = indexOfPeer(peer), peers[peerIndex].state == .loading,
            peers[peerIndex].next == from
        else { return }
        guard let entries, let last = entries.last else {
            startSnapshot(toPeerAt: peerIndex)
            return
        }
        // The loaded entries may be stale, because of a compaction or because they were requested in an earlier term.
        let before = from.previous
        guard let beforeTerm = log.term(at: before), log.matches(last.position),
            RaftCore.isContiguous(
                AppendRequest(
                    previous: LogPosition(index: before, term: beforeTerm), entries: entries, commit: commit),
                termMax: term)
        else {
            peers[peerIndex].becomeProbe(next: from)
            return
        }
        peers[peerIndex].state = .replicate
        sendPipelined(toPeerAt: peerIndex, entries)
    }

    mutating func snapshotSent(peer: NodeID, position: LogPosition?) {
        guard role == .leader, let peerIndex = indexOfPeer(peer), peers[peerIndex].state == .snapshot else { return }
        guard let position, position.index <= commit else {
            // The probe retries after the next heartbeat interval.
            peers[peerIndex].becomeProbe(next: peers[peerIndex].next)
            peers[peerIndex].probeOutstanding = true
            return
        }
        // The snapshot contains only applied entries, which are committed and therefore match this log.
        if position.index > peers[peerIndex].match {
            peers[peerIndex].match = position.index
            commitCheckNeeded = true
        }
        peers[peerIndex].becomeProbe(next: peers[peerIndex].match.next)
    }

    // MARK: Local log

    mutating func snapshotInstalled(_ position: LogPosition, _ installed: LoggedConfiguration?) {
        guard position.index > applied else { return }
        let survives = log.matches(position)
        if survives {
            raiseCommit(to: position.index)
        } else {
            Invariant.require(
                .snapshotMatchesOrReplaces,
                position.index > commit && role != .leader && !log.matches(position),
                "snapshot at \(position) conflicts with the committed log (\(commit)) on a \(role)")
            // Votes requested with the discarded log must not count for the new one. The snapshot may also have a
            // higher term than this node has seen.
            if role != .follower || position.term > term {
                becomeFollower(term: max(term, position.term), leader: nil)
            }
            resetLog(to: position)
            commit = position.index
            verified = position.index
        }
        history.install(installed, position: position.index, logSurvives: survives)
        _ = history.commit(through: commit)
        configurationChanged()
        applied = position.index
        applyIssued = max(applyIssued, position.index)
        verified = max(verified, position.index)
        log.evict(through: min(applied, durableIndex), bytesMax: options.tailBytesMax)
    }

    mutating func compacted(through: LogPosition) {
        Invariant.require(
            .logIsContiguous, through.index <= applied, "compaction through \(through), applied \(applied)")
        log.compact(through: through)
        // A durable checkpoint covers these entries, even if their log writes never completed.
        durableIndex = max(durableIndex, through.index)
    }
}
