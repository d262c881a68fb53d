import RaftCore

/// A violated cluster invariant, with a description of the violation.
public struct ClusterViolation: Hashable, Sendable, CustomStringConvertible {
    public var invariant: Invariant
    public var detail: String
    public var description: String { "invariant \(invariant.rawValue) (\(invariant.statement)): \(detail)" }
}

/// Checks the Raft invariants that span several nodes.
///
/// Call `check` after every event with a view of every node, including the disks of crashed nodes. The checker
/// remembers all leaders, votes, entries, commits and digests that it has seen. It only reads the views and never
/// affects the nodes. The work per call is proportional to the amount of new state.
///
/// The cross-node invariants (15 to 18, and 1 and 2 across restarts), for tests and the simulator.
public struct ClusterInvariants: Sendable {
    private struct NodeTerm: Hashable { var node: NodeID; var term: Term }
    private struct Fingerprint: Hashable { var entry: Entry; var previous: LogPosition }
    private struct Seen {
        var incarnation: UInt64
        var term: Term
        var commit: LogIndex
        var checked: LogPosition
        var configuration: Configuration
    }

    /// The last committed configuration, or nil until one is known.
    private var committedConfiguration: Configuration?
    // These are only looked up by key and never iterated, so their order cannot affect a run.
    private var leaders: [Term: NodeID] = [:]
    private var votes: [NodeTerm: NodeID] = [:]
    private var entries: [LogPosition: Fingerprint] = [:]
    private var configurations: [LogPosition: Configuration] = [:]
    private var digests: [LogIndex: UInt64] = [:]
    private var seen: [NodeID: Seen] = [:]
    private struct Committed {
        var term: Term
        /// The term in which the entry was committed, which may be later than the entry's own term. Only leaders of
        /// later terms are guaranteed to have it (Raft paper §5.4.3). A leader of a term between the two may still
        /// exist without it.
        var inTerm: Term
    }
    /// One element per committed index, starting at index 1. Nil if the index is known only from a snapshot.
    private var committed: [Committed?] = []
    private var violations: [ClusterViolation] = []

    /// Creates a checker. Without the cluster's initial configuration, the first membership change is not checked.
    public init(initialConfiguration: Configuration? = nil) { committedConfiguration = initialConfiguration }

    /// The highest index that any node has known to be committed.
    public var committedThrough: LogIndex { LogIndex(UInt64(committed.count)) }

    /// Returns the violations that the latest event revealed, or an empty array if there are none.
    public mutating func check(_ views: [ClusterView]) -> [ClusterViolation] {
        violations.removeAll()
        for view in views {
            checkTermAndVote(view)
            checkLog(view)
        }
        for view in views { checkCommit(view, views) }
        for view in views where view.isRunning {
            if view.role == .leader { checkLeader(view) }
            checkDigest(view)
        }
        for view in views {
            seen[view.nodeID] = Seen(
                incarnation: view.incarnation, term: view.term, commit: view.commit, checked: view.log.last,
                configuration: loggedConfiguration(of: view))
        }
        return violations
    }

    private mutating func report(_ invariant: Invariant, _ detail: String) {
        violations.append(ClusterViolation(invariant: invariant, detail: detail))
    }

    private mutating func checkTermAndVote(_ view: ClusterView) {
        if let before = seen[view.nodeID], before.incarnation == view.incarnation {
            if view.term < before.term { report(.termNeverDecreases, "\(view.nodeID): \(before.term) to \(view.term)") }
            if view.commit < before.commit {
                report(.appliedCommitLastOrder, "\(view.nodeID): commit \(before.commit) to \(view.commit)")
            }
        }
        guard let vote = view.vote else { return }
        let key = NodeTerm(node: view.nodeID, term: view.term)
        if let before = votes[key], before != vote {
            report(.oneVotePerTerm, "\(view.nodeID) in \(view.term): \(before), then \(vote)")
        }
        votes[key] = vote
    }

    private mutating func checkLog(_ view: ClusterView) {
        let log = view.log
        var from = log.firstInMemory
        if let before = seen[view.nodeID], log.matches(before.checked) { from = max(from, before.checked.index.next) }
        guard from <= log.lastIndex else { return }
        let offset = log.entriesInMemory.startIndex + from.distance(from: log.firstInMemory)
        for entry in log.entriesInMemory[offset...] {
            let before = entry.index.previous
            let previous = LogPosition(index: before, term: log.term(at: before) ?? .zero)
            let fingerprint = Fingerprint(entry: entry, previous: previous)
            if let known = entries[entry.position] {
                if known != fingerprint {
                    report(.logMatching, "\(view.nodeID) holds another entry at \(entry.position)")
                }
            } else {
                entries[entry.position] = fingerprint
                if entry.kind == .configuration { recordConfiguration(entry) }
            }
        }
    }

    private mutating func recordConfiguration(_ entry: Entry) {
        do { configurations[entry.position] = try Configuration.decode(entry.payload) } catch {
            report(.configurationIsSound, "the configuration at \(entry.position) cannot be read: \(error)")
        }
    }

    /// The configuration logged at `configurationIndex`, which must be in force, or the node's own if that is unknown.
    private func loggedConfiguration(of view: ClusterView) -> Configuration {
        guard let term = view.log.term(at: view.configurationIndex) else { return view.configuration }
        return configurations[LogPosition(index: view.configurationIndex, term: term)] ?? view.configuration
    }

    private mutating func checkCommit(_ view: ClusterView, _ views: [ClusterView]) {
        guard view.commit <= view.log.lastIndex else {
            report(.appliedCommitLastOrder, "\(view.nodeID): commit \(view.commit), last \(view.log.last)")
            return
        }
        // For a node that was seen before, start at its previous commit index, so the commit index itself is rechecked
        // every time.
        var index = max(seen[view.nodeID].map { min($0.commit, view.commit) } ?? LogIndex(1), LogIndex(1))
        while index <= view.commit {
            let term = view.log.term(at: index)
            let offset = Int(index.rawValue) - 1
            while committed.count <= offset { committed.append(nil) }
            if let known = committed[offset] {
                if let term, term != known.term {
                    report(
                        .committedOnceForEver, "\(view.nodeID): \(index) committed as \(known.term), then as \(term)")
                }
            } else if let term {
                committed[offset] = Committed(term: term, inTerm: view.term)
                checkNewCommit(LogPosition(index: index, term: term), view, views)
            }
            index = index.next
        }
    }

    private mutating func checkNewCommit(_ position: LogPosition, _ view: ClusterView, _ views: [ClusterView]) {
        // The quorum is that of the committing node's configuration, including both halves of a joint one. Only voters
        // count.
        func hasEntry(_ node: NodeID) -> Bool {
            views.contains {
                $0.nodeID == node && $0.durableIndex >= position.index
                    && ($0.log.matches(position) || $0.log.base.index >= position.index)
            }
        }
        var isDurable = loggedConfiguration(of: view).hasQuorum(of: hasEntry)
        // A leader can commit an entry and then append a configuration, both since the last check.
        if !isDurable, let before = seen[view.nodeID], before.incarnation == view.incarnation,
            max(position.index, before.checked.index) < view.configurationIndex
        {
            isDurable = before.configuration.hasQuorum(of: hasEntry)
        }
        if !isDurable {
            report(.committedOnceForEver, "\(position), committed at \(view.nodeID), is not on a quorum of disks")
        }
        checkCommittedConfiguration(position)
        for leader in views where leader.isRunning && leader.role == .leader && leader.term > view.term {
            if !leader.log.matches(position) && leader.log.base.index < position.index {
                report(.leaderCompleteness, "\(leader.nodeID), leader of \(leader.term), lacks \(position)")
            }
        }
    }

    /// Checks a committed configuration against the previously committed one (invariant 11).
    private mutating func checkCommittedConfiguration(_ position: LogPosition) {
        guard let next = configurations[position] else { return }
        if let before = committedConfiguration, !before.everyQuorumIntersects(next) {
            report(
                .configurationIsSound,
                "\(next.voters) (outgoing \(next.outgoing)) at \(position) after \(before.voters) "
                    + "(outgoing \(before.outgoing)): not all quorums intersect")
        }
        committedConfiguration = next
    }

    private mutating func checkLeader(_ view: ClusterView) {
        if let known = leaders[view.term] {
            if known != view.nodeID { report(.electionSafety, "\(view.term): \(known) and \(view.nodeID)") }
            return
        }
        leaders[view.term] = view.nodeID
        // A node that is being removed may still have to lead until its removal is committed.
        if !view.configuration.isVoter(view.nodeID) && view.configurationIndex <= view.commit {
            report(.onlyVotersCampaign, "\(view.nodeID) won \(view.term) without a vote of its own")
        }
        for (offset, known) in committed.enumerated() {
            let index = LogIndex(UInt64(offset) + 1)
            guard let known, known.inTerm < view.term, index > view.log.base.index else { continue }
            if view.log.term(at: index) != known.term {
                report(.leaderCompleteness, "\(view.nodeID), leader of \(view.term), lacks \(index) of \(known.term)")
                return
            }
        }
    }

    private mutating func checkDigest(_ view: ClusterView) {
        guard let digest = view.appliedDigest else { return }
        if let known = digests[view.applied], known != digest {
            report(.stateMachineSafety, "\(view.nodeID) differs at \(view.applied)")
        }
        digests[view.applied] = digest
    }
}
