/// Tracks how the state digests of the other nodes compare with this node's during one term.
///
/// Digests are rolling: nodes that agree at an index agree at all earlier ones, and nodes that differ keep differing
/// until one of them installs a snapshot.
struct StateComparison {
    /// Followers under load report different indexes, so several checksums are kept to find one that they share.
    private static let differingChecksumsMax = 16

    private struct Follower {
        var matchingIndex = LogIndex.zero
        var differing: [StateChecksum] = []
    }

    private var term = Term.zero
    private var followers: [NodeID: Follower] = [:]
    /// On a follower: the checksum to send in heartbeat replies.
    var reported = StateChecksum.none
    /// On a follower: a checksum from the leader for an index that has not been applied here yet.
    var awaited: StateChecksum?
    /// On a follower: the index and time at which it first differed from the leader.
    var dispute: (index: LogIndex, sinceNanoseconds: UInt64)?

    /// Discards the information from earlier terms.
    /// - Returns: false if `term` is stale.
    mutating func enter(_ term: Term) -> Bool {
        if term > self.term {
            self = StateComparison()
            self.term = term
        }
        return term == self.term
    }

    /// Records a follower's checksum on the leader.
    /// - Parameter own: the leader's checksum at the same index.
    /// - Returns: whether a majority of the voters has reported this checksum and it differs from the leader's.
    mutating func record(
        _ checksum: StateChecksum, of node: NodeID, own: StateChecksum, in configuration: Configuration
    ) -> Bool {
        var follower = followers[node] ?? Follower()
        if checksum == own {
            follower.matchingIndex = max(follower.matchingIndex, checksum.index)
        } else if follower.differing.last != checksum {
            follower.differing = follower.differing.suffix(Self.differingChecksumsMax - 1) + [checksum]
        }
        followers[node] = follower
        return checksum != own && configuration.hasQuorum { followers[$0]?.differing.contains(checksum) == true }
    }

    /// The highest index at which a majority of the voters is known to have the leader's digest.
    func majorityDigestIndex(leader: NodeID, applied: LogIndex, in configuration: Configuration) -> LogIndex {
        configuration.quorumIndex { $0 == leader ? applied : followers[$0]?.matchingIndex ?? .zero }
    }
}
