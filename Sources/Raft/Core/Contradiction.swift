/// Proof that some node's disk holds an older state than it once had.
///
/// A correct cluster never shows what stands here, whatever messages are lost, late, doubled or out of order, and whenever
/// nodes crash: each case rests on what a leader of the same or a later term than the one in which this node learned it
/// must have. So a node that sees one was, or talks to one that was, put back from a copy, or lost what it had synced.
///
/// The list must never hold a case that mere delay could explain; the node that finds one stops.
public struct Contradiction: Hashable, Sendable, CustomStringConvertible {
    public enum Finding: Hashable, Sendable {
        /// The leader's log has another entry where this node's is committed.
        case committedDiffers(own: LogPosition, leaders: LogPosition)
        /// A snapshot of the leader has another entry where this node's is committed.
        case snapshotDiffers(own: LogPosition, snapshot: LogPosition)
        /// The leader counts on an entry that this node acknowledged, and this node does not have it (any more).
        case acknowledgedIsMissing(LogIndex)
        /// The leader's log has changed within its term.
        case leaderChanged(own: LogPosition, leaders: LogPosition)
        /// One place and one term, two entries.
        case entryDiffers(LogPosition)
        /// Another node sends as leader of the term that `leader` leads.
        case secondLeader(leader: NodeID)
        /// After the same entry the leader's state is another one than this node's, and no majority confirms either.
        case stateDiffers(LogIndex)
        /// After the same entry a majority of the voters has one state, and this node has another.
        case majorityDiffers(LogIndex)
        /// Said by a leader: a follower has committed what this leader's log does not have.
        case followerIsAhead(committed: LogIndex)
    }

    public var finding: Finding
    /// Whose message shows it.
    public var peer: NodeID
    public var term: Term
    /// This node's commit index, and the end of its log.
    public var commit: LogIndex
    public var last: LogPosition

    public var description: String {
        let cause = "was damaged or changed, or a data directory was put back from an older copy"
        switch finding {
        case .majorityDiffers:
            return "\(facts). This cannot be unless the data of this node \(cause). Leave the other nodes running and "
                + "rebuild this one from them: mneme recover --from-peers URL --data-dir DIR. That keeps the old "
                + "directory. If it was the others that were put back, this node may hold the only copy of some writes: "
                + "stop them instead, and start a new cluster from this directory with mneme restore --from DIR"
        case .stateDiffers:
            return "\(facts). This cannot be unless the data of one of the two \(cause). Do not rebuild either node "
                + "yet: start all members with this build, this node included, and the one that differs from the "
                + "majority stops. If there can be no such majority, stop the nodes, restore each directory with mneme "
                + "restore --from DIR, and go on with the one whose data is right"
        default:
            return "\(facts). This cannot be unless the data directory of some node was put back from an older copy or "
                + "lost what was on its disk. \(Contradiction.waysOut)"
        }
    }

    private var facts: String {
        let own = "this node's log ends at \(Self.name(last)) and is committed through \(commit.rawValue)"
        let peer = "node \(peer.rawValue)"
        let leads = "\(peer), which leads term \(term.rawValue),"
        switch finding {
        case .committedDiffers(let mine, let theirs):
            return
                "entry \(Self.name(mine)) is committed here, but \(leads) has one of term \(theirs.term.rawValue) there; "
                + own
        case .snapshotDiffers(let mine, let theirs):
            return "entry \(Self.name(mine)) is committed here, but \(leads) sends a snapshot with one of term "
                + "\(theirs.term.rawValue) there; \(own)"
        case .acknowledgedIsMissing(let index):
            return "\(leads) counts on entry \(index.rawValue), which this node acknowledged and does not have: \(own)"
        case .leaderChanged(let mine, let theirs):
            return
                "\(leads) sent entry \(Self.name(mine)) and now has one of term \(theirs.term.rawValue) there; \(own)"
        case .entryDiffers(let position):
            return "\(leads) has another entry \(Self.name(position)) than this node; \(own)"
        case .secondLeader(let leader):
            return
                "both node \(leader.rawValue) and \(peer) lead term \(term.rawValue): some node voted twice in it; \(own)"
        case .stateDiffers(let index):
            return
                "after entry \(index.rawValue) \(leads) holds other rows than this node, and no majority confirms "
                + "either; \(own)"
        case .majorityDiffers(let index):
            return "after entry \(index.rawValue) this node holds other rows than a majority of the voters, who agree "
                + "with each other; \(own)"
        case .followerIsAhead(let committed):
            return "\(peer) has entries committed through \(committed.rawValue) that this node, which leads term "
                + "\(term.rawValue), lacks: \(own)"
        }
    }

    private static func name(_ position: LogPosition) -> String {
        "\(position.index.rawValue) of term \(position.term.rawValue)"
    }

    /// What an operator can do; the same for everybody who finds that a directory is older than it was.
    public static let waysOut =
        "Nothing was changed, and acknowledged writes may be in this directory alone: keep it. To go on with what the "
        + "other nodes have, rebuild this one: mneme recover --from-peers URL --data-dir DIR sets the directory aside. To "
        + "go on with what this one has, stop the others and found a new cluster from it: mneme restore --from DIR"
}

extension RaftCore {
    /// Tells the node around that it has to stop. The message that showed it has no other effect.
    mutating func contradict(_ finding: Contradiction.Finding, shownBy peer: NodeID) {
        ignoredMessages += 1
        outbox.append(.contradiction(contradiction(finding, shownBy: peer)))
    }

    /// Adds what this core knows to `finding`.
    public func contradiction(_ finding: Contradiction.Finding, shownBy peer: NodeID) -> Contradiction {
        Contradiction(finding: finding, peer: peer, term: term, commit: commit, last: log.last)
    }

    /// Whether the entry at `position` of the current leader is another one than what is committed here. A leader has
    /// everything that was committed in its term or before (paper §5.4.3).
    func committedEntry(differingFrom position: LogPosition) -> LogPosition? {
        guard position.index <= commit, let own = log.term(at: position.index), own != position.term else { return nil }
        return LogPosition(index: position.index, term: own)
    }
}
