// The numbered Raft safety invariants and the inexpensive checks that run at the end of each `RaftCore.step`.
//
// Messages, tests and documentation use the same numbers. The checks must never be compiled out. A violation stops the
// node, because continuing would spread the damage.

/// A Raft safety invariant. The raw value is the number used in messages, tests and documentation.
public enum Invariant: Int, CaseIterable, Sendable {
    case electionSafety = 1
    case oneVotePerTerm = 2
    case termNeverDecreases = 3
    case logIsContiguous = 4
    case appliedCommitLastOrder = 5
    case leaderCommitsOwnTermOnly = 6
    case committedNeverTruncated = 7
    case progressIsConsistent = 8
    case acknowledgedIsDurable = 9
    case readsAreConfirmed = 10
    case configurationIsSound = 11
    case onlyVotersCampaign = 12
    case everythingIsBounded = 13
    case snapshotMatchesOrReplaces = 14
    case logMatching = 15
    case leaderCompleteness = 16
    case stateMachineSafety = 17
    case committedOnceForEver = 18
    case leaderLeaseIsExclusive = 21

    /// The invariant stated as a sentence.
    public var statement: String {
        switch self {
        case .electionSafety: "a term has at most one leader"
        case .oneVotePerTerm: "a node votes once per term, across restarts"
        case .termNeverDecreases:
            "the term never decreases, is durable before it is sent, and is at least the last entry's term"
        case .logIsContiguous: "log indexes are contiguous, terms never decrease, and a leader only appends"
        case .appliedCommitLastOrder: "applied ≤ commit ≤ last index, and neither of the first two decreases"
        case .leaderCommitsOwnTermOnly: "a leader commits by counting only entries of its own term"
        case .committedNeverTruncated: "entries at or below the commit index are never truncated or changed"
        case .progressIsConsistent: "match < next, match ≤ last index, in-flight bytes within the window"
        case .acknowledgedIsDurable: "acknowledgements and votes are sent only after they are durable"
        case .readsAreConfirmed: "reads wait for an own-term commit and a later confirmation by a quorum"
        case .configurationIsSound: "a configuration has voters and its quorums intersect"
        case .onlyVotersCampaign:
            "only voters campaign, and only under a configuration that no committed one has replaced"
        case .everythingIsBounded: "every queue has a stated bound"
        case .snapshotMatchesOrReplaces: "a snapshot keeps a matching log and replaces any other"
        case .logMatching: "equal index and term mean equal entry and equal predecessors"
        case .leaderCompleteness: "every committed entry is in the log of each later leader"
        case .stateMachineSafety: "equal applied index means equal state"
        case .committedOnceForEver: "a committed entry is durable on a quorum and never replaced"
        case .leaderLeaseIsExclusive:
            "while a leader lease is valid, no other leader is elected and no transfer has started"
        }
    }

    /// Stops the process if `condition` is false. It uses `fatalError` because `precondition` prints nothing in release
    /// builds, and the operator needs the invariant's number.
    @inlinable
    public static func require(
        _ invariant: Invariant, _ condition: @autoclosure () -> Bool, _ detail: @autoclosure () -> String
    ) {
        guard condition() else { broken(invariant, detail()) }
    }

    @usableFromInline
    static func broken(_ invariant: Invariant, _ detail: String) -> Never {
        fatalError("invariant \(invariant.rawValue) (\(invariant.statement)): \(detail)")
    }
}

extension RaftCore {
    /// Runs after every step and checks the invariants that take constant time per peer.
    func checkInvariants() {
        let last = log.last
        Invariant.require(
            .termNeverDecreases, hardState.term >= last.term, "term \(hardState.term) is below the last entry \(last)")
        Invariant.require(
            .logIsContiguous, log.base.index <= applied, "the log starts after \(log.base), applied is only \(applied)")
        Invariant.require(
            .appliedCommitLastOrder, applied <= commit && commit <= last.index,
            "applied \(applied), commit \(commit), last \(last.index)")
        Invariant.require(
            .acknowledgedIsDurable, durableIndex <= last.index, "durable \(durableIndex) beyond last \(last.index)")
        if role == .leader {
            Invariant.require(
                .electionSafety, leaderTerm == hardState.term && leader == nodeID,
                "leads \(leaderTerm), but the term is \(hardState.term)")
            for progress in peers {
                Invariant.require(
                    .progressIsConsistent,
                    progress.match < progress.next && progress.match <= last.index
                        && progress.next.rawValue <= last.index.rawValue + 1 && progress.inflight.isWithinBounds,
                    "peer \(progress.peer): match \(progress.match), next \(progress.next), last \(last.index)")
            }
        }
        checkConfiguration()
        Invariant.require(
            .everythingIsBounded, reads.count <= options.readsMax && held.count <= RaftCore.heldMax,
            "\(reads.count) reads waiting, \(held.count) messages held")
    }

    private func checkConfiguration() {
        Invariant.require(
            .configurationIsSound, history.newestIndex <= log.lastIndex,
            "configuration of \(history.newestIndex), the log ends at \(log.lastIndex)")
        switch role {
        case .follower: break
        case .preCandidate, .candidate:
            Invariant.require(.onlyVotersCampaign, ownStatus.isEligible, "\(nodeID) is campaigning but is not eligible")
        case .leader:
            // A new leader that has not committed an entry yet may not know which inherited configurations are
            // committed.
            Invariant.require(
                .configurationIsSound, history.uncommittedCount <= 1 || !ownTermIsCommitted,
                "\(history.uncommittedCount) changes of membership are not committed")
            Invariant.require(
                .everythingIsBounded, peers.count <= 2 * Configuration.membersMax, "\(peers.count) peers")
        }
    }
}
