// Quorum arithmetic for elections, commits and read rounds, including joint configurations (thesis §4.3).
//
// This is the only definition of a majority, so no caller can miscount one (bug 14 in Tests/bug-catalogue.md).
// It must not depend on the log, the role or a clock.

/// The result of an election so far.
public enum VoteOutcome: Hashable, Sendable {
    case pending, won, lost
}

extension Configuration {
    /// True when a majority of the voters satisfies `predicate` and, during a joint change, a majority of the outgoing
    /// voters as well.
    public func hasQuorum(of predicate: (NodeID) -> Bool) -> Bool {
        guard !isNone, Configuration.hasMajority(of: voters, predicate) else { return false }
        return outgoing.isEmpty || Configuration.hasMajority(of: outgoing, predicate)
    }

    /// Returns the highest index that a quorum has reached. `matchOf` is called only for voters, so learners can never
    /// commit an entry (bug 15).
    public func quorumIndex(matchOf: (NodeID) -> LogIndex) -> LogIndex {
        guard !isNone else { return .zero }
        let incoming = Configuration.majorityIndex(of: voters, matchOf)
        guard !outgoing.isEmpty else { return incoming }
        return min(incoming, Configuration.majorityIndex(of: outgoing, matchOf))
    }

    /// Counts the votes. The election is won when a quorum has granted, and lost when the rejections make a quorum
    /// impossible.
    public func tally(granted: (NodeID) -> Bool, refused: (NodeID) -> Bool) -> VoteOutcome {
        if hasQuorum(of: granted) { return .won }
        return hasQuorum(of: { !refused($0) }) ? .pending : .lost
    }

    private static func hasMajority(of nodes: [NodeID], _ predicate: (NodeID) -> Bool) -> Bool {
        var count = 0
        for node in nodes where predicate(node) { count += 1 }
        return count >= nodes.count / 2 + 1
    }

    /// Sorts the match indexes on the stack, because this runs for every acknowledgement that the leader receives.
    private static func majorityIndex(of nodes: [NodeID], _ matchOf: (NodeID) -> LogIndex) -> LogIndex {
        withUnsafeTemporaryAllocation(of: LogIndex.self, capacity: nodes.count) { matches in
            var count = 0
            for node in nodes {
                let match = matchOf(node)
                var slot = count
                while slot > 0 && matches[slot - 1] > match {
                    matches.initializeElement(at: slot, to: matches[slot - 1])
                    slot -= 1
                }
                matches.initializeElement(at: slot, to: match)
                count += 1
            }
            // The array is ascending, so the voters from this element to the end are a majority that has reached this
            // index.
            return matches[(count - 1) / 2]
        }
    }
}

// MARK: Quorum intersection

extension Configuration {
    /// Returns true if the two configurations have an identical voter set (incoming or outgoing), so that their quorums
    /// intersect. Every valid transition has this property, and the leader checks it before appending a configuration.
    func sharesHalf(with other: Configuration) -> Bool {
        for half in [voters, outgoing] where !half.isEmpty {
            if half == other.voters || half == other.outgoing { return true }
        }
        return false
    }

    /// Returns true if every quorum of this configuration intersects every quorum of `other`. Intended for checkers: it
    /// tries all subsets of voters. With more than `votersMax` voters it uses `sharesHalf`, which can give false
    /// negatives but no false positives.
    public func everyQuorumIntersects(_ other: Configuration, votersMax: Int = 16) -> Bool {
        if sharesHalf(with: other) { return true }
        let all = Set(voters + outgoing + other.voters + other.outgoing).sorted()
        guard all.count <= votersMax else { return false }
        for subset in 0..<(1 << all.count) {
            func isInside(_ node: NodeID) -> Bool {
                for slot in all.indices where all[slot] == node { return subset >> slot & 1 == 1 }
                return false
            }
            if hasQuorum(of: isInside) && other.hasQuorum(of: { !isInside($0) }) { return false }
        }
        return true
    }
}
