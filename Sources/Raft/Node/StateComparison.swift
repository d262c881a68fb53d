/// What one node knows about the digests of the others, under one leader in one term.
///
/// Digests are rolling: nodes that agree at an index agree at all earlier ones, and nodes that differ keep differing
/// until one of them installs a snapshot.
struct StateComparison {
    /// Followers under load report different indexes, so several marks are kept to find one that they share.
    private static let differingMarksMax = 16

    private struct Follower {
        var agreed = LogIndex.zero
        var differing: [StateMark] = []
    }

    private var term = Term.zero
    private var followers: [NodeID: Follower] = [:]
    /// On a follower: the mark for its heartbeat replies.
    var reported = StateMark.none
    /// On a follower: a mark of the leader at an index that is not applied here yet.
    var awaited: StateMark?
    /// On a follower: where and when it first differed from the leader.
    var dispute: (index: LogIndex, sinceNanoseconds: UInt64)?

    /// Discards what was learned in earlier terms.
    /// - Returns: false if `term` is over.
    mutating func enter(_ term: Term) -> Bool {
        if term > self.term {
            self = StateComparison()
            self.term = term
        }
        return term == self.term
    }

    /// Records a follower's mark on the leader.
    /// - Parameter own: the leader's mark at the same index.
    /// - Returns: whether a majority of the voters has reported this same mark, which is not the leader's.
    mutating func record(_ mark: StateMark, of node: NodeID, own: StateMark, in configuration: Configuration) -> Bool {
        var follower = followers[node] ?? Follower()
        if mark == own {
            follower.agreed = max(follower.agreed, mark.index)
        } else if follower.differing.last != mark {
            follower.differing = follower.differing.suffix(Self.differingMarksMax - 1) + [mark]
        }
        followers[node] = follower
        return mark != own && configuration.hasQuorum { followers[$0]?.differing.contains(mark) == true }
    }

    /// The highest index at which a majority of the voters is known to have the leader's digest.
    func agreedIndex(leader: NodeID, applied: LogIndex, in configuration: Configuration) -> LogIndex {
        configuration.quorumIndex { $0 == leader ? applied : followers[$0]?.agreed ?? .zero }
    }
}
