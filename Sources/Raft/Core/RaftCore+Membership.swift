/// Membership changes through the log (thesis §4.1, §4.3): when a change is allowed and which steps follow
/// automatically.
///
/// This extension maintains the configuration history. The leader must not append a configuration until it has
/// committed an entry of its own term (Ongaro's 2015 erratum to the thesis; bug 24 in Tests/bug-catalogue.md)
/// and the active configuration is committed (bug 26). Otherwise two configurations could have quorums that do not
/// intersect.
extension RaftCore {
    // MARK: The log's configurations

    /// Adds the entry's configuration to the history. It takes effect whether or not it is committed (bug 25).
    mutating func enterConfiguration(_ entry: Entry) {
        do {
            let configuration = try Configuration.decode(entry.payload)
            history.append(LoggedConfiguration(index: entry.index, configuration: configuration))
        } catch {
            // This cannot fail: proposals and messages are validated before their entries are appended.
            Invariant.broken(.configurationIsSound, "entry \(entry.position): \(error)")
        }
    }

    /// Returns true if every configuration in `entries` can be decoded. Otherwise the message must be dropped.
    static func configurationsAreReadable(_ entries: ArraySlice<Entry>) -> Bool {
        for entry in entries where entry.kind == .configuration {
            // The message is dropped whatever its fault is.
            do { _ = try Configuration.decode(entry.payload) } catch { return false }
        }
        return true
    }

    /// Activates the newest configuration in the history after an append, truncation or snapshot.
    mutating func configurationChanged() {
        configuration = history.newest.configuration
        configurationNeedsReport = true
        refreshOwnStatus()
        switch role {
        case .leader: followConfigurationAsLeader()
        case .preCandidate, .candidate:
            if !isPromotable { becomeFollower(term: term, leader: nil) }
        case .follower: break
        }
    }

    /// Recomputes `ownStatus` from the configurations. It is cached because every call to `step` reads it.
    mutating func refreshOwnStatus() {
        ownStatus.isVoter = configuration.isVoter(nodeID)
        ownStatus.mayLead = ownStatus.isVoter || history.isVoterSinceCommitted(nodeID)
        ownStatus.isRemoved = ownStatus.wasNotifiedOfRemoval || history.committed.configuration.wasRemoved(nodeID)
        ownStatus.hasLowerPriority = configuration.priority(of: nodeID) < configuration.priorityMax
        let bound = configuration.incarnation(of: nodeID) ?? 0
        ownStatus.isDisplaced = bound != 0 && bound != options.incarnation
    }

    /// Handles a peer's report that this node has been removed. The node missed the entry while it was disconnected. It
    /// stops campaigning for good, so it no longer disturbs the cluster and the process can exit.
    mutating func learnOfRemoval() {
        guard role == .preCandidate || role == .candidate, !ownStatus.wasNotifiedOfRemoval else { return }
        ownStatus.wasNotifiedOfRemoval = true
        refreshOwnStatus()
        becomeFollower(term: term, leader: nil)
    }

    /// Whether this node may campaign. It must be a voter in the active configuration, or in an earlier one whose
    /// replacement is not known to be committed, so a learner never campaigns (bug 35). Its disk must be responsive,
    /// and its data directory must be the one that the configuration records, because a wiped node has lost its votes
    /// (bug 9).
    ///
    /// A node that is not in its own newest configuration must still be able to campaign (thesis §4.2.2):
    ///  1. n1 leads the committed joint configuration {2}/{1}, appends {2} to its own disk only, and restarts.
    ///  2. n2 is in the joint configuration and needs n1's vote, but n1 refuses because its log is longer.
    ///  3. Only n1 can win. n2 votes for it, and n1 commits {2} without counting itself and transfers leadership.
    package var isPromotable: Bool { ownStatus.isEligible && !writeIsOverdue }

    // MARK: Changes

    /// Whether the leader may append a configuration now. The active configuration and an entry of the leader's own
    /// term must both be committed (bug 24). Without the second condition, with voters C₀ = {1,2,3,4}:
    ///  1. n1 leads t1 and appends C₁ to its own log only.
    ///  2. n2 wins t2 with n3 and n4 and, unaware of C₁, appends C₂. C₀ now has two successors, and their quorums
    ///     need not intersect.
    ///  3. n1 returns, wins t3 and commits under C₁, while other nodes commit different entries under C₂.
    /// With the condition, n2 first commits an entry of t2 on a majority of C₀. n1's log ends in t1, so it cannot get a
    /// vote from any of them. Joint steps also need a majority of C₀, but that is a second safeguard and does not
    /// replace this one.
    var isChangeAllowed: Bool {
        let isBarred = !ownTermIsCommitted || history.newestIndex > commit
        return !configuration.isJoint && transfer == nil && !isBarred
    }

    /// Appends the configuration that results from a proposed change, or returns the reason for rejecting it.
    /// - Parameter isProbed: Whether the change has already waited for its `VoterProbe`.
    mutating func appendMembershipChange(_ proposal: Proposal, isProbed: Bool = false) -> RefusalReason? {
        guard isChangeAllowed, voterProbe == nil else { return .changeUnderWay }
        let change: MembershipChange
        let next: Configuration
        do {
            change = try MembershipChange.decode(proposal.payload)
            next = recordingIncarnations(in: try configuration.applying(change))
        } catch {
            return .invalidChange
        }
        for id in change.promote {
            guard let peerIndex = indexOfPeer(id), peers[peerIndex].catchUp.isCaughtUp else { return .notCaughtUp }
        }
        guard hasWorkingQuorum(next) else { return .quorumUnreachable }
        // A cluster that is already out of disk space must remain able to replace its members.
        guard hasStorageQuorum(next) || !hasStorageQuorum(configuration) else { return .quorumUnreachable }
        if next.isJoint, options.probesVoters, !isProbed {
            startVoterProbe(for: proposal, leadingTo: next)
        } else {
            appendConfiguration(next, proposal: proposal.id)
        }
        return nil
    }

    /// Returns true if the working members are a quorum of `next`. A joint configuration cannot be aborted, so the leader
    /// does not enter one that it could not complete (bug 28).
    func hasWorkingQuorum(_ next: Configuration) -> Bool {
        next.hasQuorum { node in
            if node == nodeID { return ownStall != .log }
            return indexOfPeer(node).map { isWorking(peerAt: $0) } ?? false
        }
    }

    mutating func appendConfiguration(_ next: Configuration, proposal: ProposalID) {
        Invariant.require(
            .configurationIsSound,
            ownTermIsCommitted && history.newestIndex <= commit && configuration.sharesHalf(with: next),
            "\(next.voters) (outgoing \(next.outgoing)) after \(history.newest), commit \(commit)")
        appendAsLeader(kind: .configuration, proposal: proposal, payload: next.encode())
    }

    /// Leaves a committed joint configuration, or gives up leadership if this node is no longer a voter. The leader
    /// calls it once per `step`.
    ///
    /// A joint configuration is left only after its own entry is committed (bug 26):
    ///  1. L1 appends joint configuration J and fails. L2 has J in its log but cannot know whether J is committed.
    ///  2. L2's no-op commits with both majorities, because J is active on L2. J is therefore committed too.
    ///  3. Only now does L2 append the configuration without the outgoing half.
    /// The same code handles the case in which L1 does not fail.
    mutating func advanceMembership() {
        let isSettled = history.newestIndex <= commit && ownTermIsCommitted
        guard configuration.isJoint || !ownStatus.isVoter, transfer == nil, isSettled else { return }
        if configuration.isJoint {
            appendConfiguration(configuration.leavingJoint(), proposal: .none)
        } else if !startTransfer(to: nil, because: .removed) {
            // This node is no longer a voter and there is no transfer target, so it steps down.
            stepDown(because: .removed)
        }
    }
}

/// This node's membership status, derived from the configuration history.
package struct OwnStatus: Hashable, Sendable {
    /// Whether it is a voter in the active configuration.
    var isVoter = false
    /// Whether it is a voter in the committed configuration or any later one.
    var mayLead = false
    /// Whether a committed configuration has removed it.
    var isRemoved = false
    /// Whether a peer has reported its removal.
    package var wasNotifiedOfRemoval = false
    /// Whether another voter has a higher leadership priority.
    var hasLowerPriority = false
    /// Whether the configuration binds this node's id to another incarnation (another data directory), for example
    /// after its disk was replaced. Such a node may not lead.
    var isDisplaced = false

    var isEligible: Bool { mayLead && !isRemoved && !isDisplaced }
}
