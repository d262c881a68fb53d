/// Proof that the disk of some node has been rolled back to an older state.
///
/// These findings cannot occur in a correct cluster, even with crashes and lost, delayed, duplicated or reordered
/// messages. For example, a leader must have every entry that was committed in or before its term. A finding therefore
/// means that this node or its peer was restored from a copy, lost data it had synced, or has corrupt state.
///
/// The node that makes a finding stops, so never add a case that a delayed message could explain.
public struct RollbackEvidence: Hashable, Sendable, CustomStringConvertible {
    /// The inconsistency that was observed.
    public enum Finding: Hashable, Sendable {
        /// The leader's log has a different entry at an index that this node has committed.
        case committedDiffers(own: LogPosition, leaders: LogPosition)
        /// The leader's snapshot has a different entry at an index that this node has committed.
        case snapshotDiffers(own: LogPosition, snapshot: LogPosition)
        /// The leader relies on an entry that this node acknowledged but no longer has.
        case acknowledgedIsMissing(LogIndex)
        /// The leader's log has changed within its term.
        case leaderChanged(own: LogPosition, leaders: LogPosition)
        /// Two different entries have the same index and term.
        case entryDiffers(LogPosition)
        /// A second node acts as leader in the term that `leader` leads.
        case secondLeader(leader: NodeID)
        /// The leader's state differs from this node's at the same index, and no majority confirms either state.
        case stateDiffers(LogIndex)
        /// This node's state differs from the state of a majority of the voters at the same index.
        case majorityDiffers(LogIndex)
        /// Found by the leader: a follower has committed entries that the leader's log lacks.
        case followerIsAhead(committed: LogIndex)
    }

    public var finding: Finding
    /// The node whose message revealed the inconsistency.
    public var peer: NodeID
    public var term: Term
    /// This node's commit index. `last` is the end of its log.
    public var commit: LogIndex
    public var last: LogPosition

    public var description: String {
        let cause = "was corrupted or modified, or a data directory was restored from an older copy"
        switch finding {
        case .majorityDiffers:
            return """
                \(observation). This happens only if this node's data \(cause). Leave the other nodes running and \
                rebuild this one from them: mneme recover --from-peers URL --data-dir DIR. That command keeps the old \
                directory. If the other nodes were restored instead, this node may have the only copy of some writes. \
                In that case, stop them and start a new cluster from this directory: mneme restore --from DIR
                """
        case .stateDiffers:
            return """
                \(observation). This happens only if the data of one of the two nodes \(cause). Do not rebuild either \
                node yet. Start all members with this build, including this node: the node that differs from the \
                majority will stop. If no such majority is possible, stop the nodes, restore each directory with mneme \
                restore --from DIR, and continue with the one that has the correct data
                """
        default:
            return """
                \(observation). This happens only if some node's data directory was restored from an older copy or \
                lost data. \(RollbackEvidence.recoveryAdvice)
                """
        }
    }

    private var observation: String {
        let own = "this node's log ends at entry \(Self.name(last)) and is committed through \(commit.rawValue)"
        let peer = "node \(peer.rawValue)"
        let leader = "\(peer), the leader of term \(term.rawValue),"
        switch finding {
        case .committedDiffers(let mine, let theirs):
            return "entry \(Self.name(mine)) is committed here, but \(leader) has an entry of term "
                + "\(theirs.term.rawValue) at that index; \(own)"
        case .snapshotDiffers(let mine, let theirs):
            return "entry \(Self.name(mine)) is committed here, but \(leader) sent a snapshot with an entry of term "
                + "\(theirs.term.rawValue) at that index; \(own)"
        case .acknowledgedIsMissing(let index):
            return "\(leader) relies on entry \(index.rawValue), which this node acknowledged but no longer has; \(own)"
        case .leaderChanged(let mine, let theirs):
            return "\(leader) sent entry \(Self.name(mine)) but now has an entry of term \(theirs.term.rawValue) at "
                + "that index; \(own)"
        case .entryDiffers(let position):
            return "\(leader) and this node have different contents for entry \(Self.name(position)); \(own)"
        case .secondLeader(let first):
            return "node \(first.rawValue) and \(peer) are both leaders of term \(term.rawValue), so some node voted "
                + "twice in that term; \(own)"
        case .stateDiffers(let index):
            return
                "after entry \(index.rawValue), \(leader) has different data from this node, and no majority confirms "
                + "either state; \(own)"
        case .majorityDiffers(let index):
            return "after entry \(index.rawValue), this node has different data from a majority of the voters, which "
                + "agree with each other; \(own)"
        case .followerIsAhead(let committed):
            return "\(peer) has committed entries through \(committed.rawValue) that are missing on this node, the "
                + "leader of term \(term.rawValue); \(own)"
        }
    }

    private static func name(_ position: LogPosition) -> String {
        "\(position.index.rawValue) of term \(position.term.rawValue)"
    }

    /// Recovery instructions for the operator, shared by all errors that report a rolled-back data directory.
    public static let recoveryAdvice = """
        Nothing was changed. Keep this directory, because it may have the only copy of some acknowledged writes. To \
        continue with the other nodes' data, rebuild this node, which moves the directory aside: mneme recover \
        --from-peers URL --data-dir DIR. To continue with this node's data, stop the other nodes and start a new \
        cluster from it: mneme restore --from DIR
        """
}

extension RaftCore {
    /// Emits the effect that stops the node. The message that revealed the rollback is otherwise ignored.
    mutating func reportRollback(_ finding: RollbackEvidence.Finding, shownBy peer: NodeID) {
        ignoredMessages += 1
        outbox.append(.rollbackDetected(rollbackEvidence(finding, shownBy: peer)))
    }

    /// Combines `finding` with this core's term, commit index and last log position.
    public func rollbackEvidence(_ finding: RollbackEvidence.Finding, shownBy peer: NodeID) -> RollbackEvidence {
        RollbackEvidence(finding: finding, peer: peer, term: term, commit: commit, last: log.last)
    }

    /// Returns this node's committed entry at the index of `position` if it differs from the current leader's entry. A
    /// leader must have every entry committed in or before its term (paper §5.4.3).
    func committedEntry(differingFrom position: LogPosition) -> LogPosition? {
        guard position.index <= commit, let own = log.term(at: position.index), own != position.term else { return nil }
        return LogPosition(index: position.index, term: own)
    }
}
