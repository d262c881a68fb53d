// The one definition of a working member: it responds to the leader, and has no `Stall`. Health, readiness, membership
// changes and the choice of a leader all use it. A response alone proves little, because it needs no disk.
//
// Everything here is timing. It decides only what is attempted and reported, and safety must never depend on it.

/// Why a member that responds is not working. Raw values are part of the wire format.
public enum Stall: UInt8, Sendable, CaseIterable {
    /// A write to its log has not completed for `CoreOptions.stallTicks`.
    case log = 1
    /// It has applied no entry for that long although some are waiting, or is a follower that applies them that late.
    /// A follower also reports this or `replication` while it refuses reads (`CoreStatus.isFarBehind`).
    case apply = 2
    /// It needs a snapshot, or stores entries that much later than the leader appends them, and is not still joining.
    case replication = 3
    /// Its disk is too full for commands. This is only reported, because it still stores the entries of elections and
    /// membership changes.
    case space = 4
}

/// A member that responds but is not working.
public struct StalledMember: Hashable, Sendable {
    public var id: NodeID
    public var cause: Stall
    public init(id: NodeID, cause: Stall) {
        self.id = id
        self.cause = cause
    }
}

/// What a follower tells the leader about its own work.
public struct WorkReport: Hashable, Sendable {
    /// How long its log writes have taken lately.
    public var writeTicks: UInt32
    /// How long entries have lately waited to be applied.
    public var applyTicks: UInt32
    public var stall: Stall?
    /// Whether it is stopping or has recently given up leadership for being slow, so that its priority does not count.
    public var hasResigned: Bool
    public init(writeTicks: UInt32 = 0, applyTicks: UInt32 = 0, stall: Stall? = nil, hasResigned: Bool = false) {
        self.writeTicks = writeTicks
        self.applyTicks = applyTicks
        self.stall = stall
        self.hasResigned = hasResigned
    }

    /// The slower of the two.
    var delayTicks: UInt32 { max(writeTicks, applyTicks) }
}

/// The leader's view of one voter, from which it sets the pace of large writes.
package struct VoterWork {
    /// The last index that is durable there.
    package var stored: LogIndex
    /// False while it needs a snapshot or disk space.
    package var takesEntries: Bool
    /// How long it has been silent or its log writes have lately taken, whichever is longer.
    package var delayTicks: Int
    /// Whether entries wait half an election timeout or longer to be stored and applied there.
    package var isLagging: Bool
    package var isWorking: Bool
}

/// The timers of this node's own work.
struct OwnWork: Hashable, Sendable {
    /// The time for one log write, without its wait behind the previous one.
    var write = WaitTimer()
    /// The time for one batch of entries.
    var apply = WaitTimer()
    /// The time for all entries that are waiting to be applied.
    var backlog = WaitTimer()
    /// The length and the end of the pause after this node last gave up leadership for being slow.
    var pauseTicks = 0
    var pauseEndTicks: UInt64 = 0
}

extension RaftCore {
    /// A slow leader leaves only for a voter that is this many times as fast. Equal disks differ by less.
    private static let speedupMin = 4
    /// The first and the longest pause after a resignation, in election timeouts.
    private static let pauseTimeouts = 20...1_280

    // MARK: This node

    mutating func tickOwnWork() {
        let nextWrite = pendingWrites.first?.sequence ?? durableSequence
        work.write.tick(position: durableSequence, next: nextWrite, memoryTicks: options.stallTicks)
        work.apply.tick(position: applied.rawValue, next: min(applied.next, applyIssued).rawValue)
        work.backlog.tick(position: applied.rawValue, next: applyIssued.rawValue, memoryTicks: options.stallTicks)
    }

    /// What keeps this node from working, as far as it can tell itself.
    public var ownStall: Stall? {
        if work.write.waitedTicks >= options.stallTicks { return .log }
        // A backlog alone does not count for the leader, so that load never leaves a cluster without a working member.
        let applyTicks = role == .leader ? work.apply.waitedTicks : work.backlog.lagTicks
        return applyTicks >= options.stallTicks ? .apply : nil
    }

    var workReport: WorkReport {
        WorkReport(
            writeTicks: UInt32(clamping: work.write.recentTicks),
            applyTicks: UInt32(clamping: work.backlog.recentTicks),
            stall: ownStall, hasResigned: hasResigned)
    }

    /// What a timeout must add to T for an exchange of up to three log writes, if other disks are as slow as this one.
    /// It is zero on a fast disk.
    var diskAllowanceTicks: Int {
        min(max(0, 3 * work.write.latestTicks - options.electionTimeoutTicks), options.stallTicks)
    }

    /// Whether the log write in progress has taken a full election timeout, and one more for each 4 MiB. Such a node
    /// must neither campaign nor keep a faster one from leading (bugs 38 and 44 in Tests/bug-catalogue.md).
    var writeIsOverdue: Bool {
        guard let oldest = pendingWrites.first else { return false }
        let bytes = log.bytes(after: durableIndex, through: oldest.lastIndex)
        return work.write.waitedTicks >= options.timeoutTicks(for: bytes, stepBytes: 4 << 20)
    }

    /// Whether entries have waited four times as long to be applied as they may take to be written.
    var applyIsOverdue: Bool {
        let bytes = min(log.bytes(after: applied, through: commit), options.entryBytesMax)
        let writeTicks = options.timeoutTicks(for: bytes, stepBytes: 4 << 20) + diskAllowanceTicks
        return work.backlog.waitedTicks >= 4 * writeTicks
    }

    var hasResigned: Bool { isStopping || nowTicks < work.pauseEndTicks }

    /// Starts the pause in which this node leaves leadership to others. It doubles unless the last one is long past.
    mutating func resign() {
        let shortest = Self.pauseTimeouts.lowerBound * options.electionTimeoutTicks
        let longest = Self.pauseTimeouts.upperBound * options.electionTimeoutTicks
        let isRepeated = nowTicks < work.pauseEndTicks + UInt64(longest)
        work.pauseTicks = isRepeated ? min(max(2 * work.pauseTicks, shortest), longest) : shortest
        work.pauseEndTicks = nowTicks + UInt64(work.pauseTicks)
    }

    // MARK: The leader's view

    /// Returns true if the peer has not responded for an election timeout, or never has. A new leader that assumed that
    /// all peers were alive could enter a joint configuration that it can never leave (bug 28).
    func isSilent(peerAt peerIndex: Int) -> Bool {
        !peers[peerIndex].hasResponded || peers[peerIndex].silentTicks >= options.electionTimeoutTicks
    }

    private func stall(ofPeerAt peerIndex: Int) -> Stall? {
        let isBehind = peers[peerIndex].state == .snapshot || peers[peerIndex].storing.lagTicks >= options.stallTicks
        let reported = peers[peerIndex].work.stall
        // Being behind hides a stalled apply, because only the former keeps a voter from helping to commit.
        guard isBehind, reported != .log else { return reported }
        let isJoining = peers[peerIndex].isLearner && configuration.member(peers[peerIndex].peer)?.isJoining == true
        return isJoining ? reported : .replication
    }

    func isWorking(peerAt peerIndex: Int) -> Bool { !isSilent(peerAt: peerIndex) && stall(ofPeerAt: peerIndex) == nil }

    /// A peer that finishes the same slow work just before this node soon reports short times again, but is no faster.
    /// The recorded times never exceed this node's own waits, so they end with those.
    mutating func recordSlowestWork(ofPeerAt peerIndex: Int) {
        let latest = peers[peerIndex].work
        let slowest = peers[peerIndex].slowestWork
        peers[peerIndex].slowestWork = WorkReport(
            writeTicks: min(max(latest.writeTicks, slowest.writeTicks), UInt32(clamping: work.write.waitedTicks)),
            applyTicks: min(max(latest.applyTicks, slowest.applyTicks), UInt32(clamping: work.backlog.waitedTicks)))
    }

    /// Returns true if the peer could lead in place of this node, whose own work has been waiting for `ticks`.
    func isFasterVoter(peerAt peerIndex: Int, in delay: (WorkReport) -> UInt32, than ticks: Int) -> Bool {
        !peers[peerIndex].isLearner && peers[peerIndex].departure == nil && isWorking(peerAt: peerIndex)
            && Self.speedupMin * Int(max(delay(peers[peerIndex].work), delay(peers[peerIndex].slowestWork))) <= ticks
            && peers[peerIndex].storing.waitedTicks < options.electionTimeoutTicks
            && canBeElected(peerAt: peerIndex)
    }

    /// Leader only: the members that have not responded for an election timeout, or not yet in this term.
    public var silentMembers: [NodeID] {
        peers.indices.filter { peers[$0].departure == nil && isSilent(peerAt: $0) }.map { peers[$0].peer }
    }

    /// Leader only: what it knows of the work of a voter, which may be the leader itself.
    package func work(ofVoter voter: NodeID) -> VoterWork {
        let delayTicksMin = options.electionTimeoutTicks / 2
        guard let peerIndex = indexOfPeer(voter) else {
            return VoterWork(
                stored: durableIndex, takesEntries: true, delayTicks: work.write.recentTicks,
                isLagging: work.backlog.recentTicks >= delayTicksMin, isWorking: ownStall == nil)
        }
        let report = peers[peerIndex].work
        return VoterWork(
            stored: peers[peerIndex].match,
            takesEntries: peers[peerIndex].state != .snapshot && !peers[peerIndex].storageIsLow,
            delayTicks: max(peers[peerIndex].silentTicks, Int(report.writeTicks)),
            isLagging: peers[peerIndex].storing.lagTicks + Int(report.applyTicks) >= delayTicksMin,
            isWorking: isWorking(peerAt: peerIndex) && !peers[peerIndex].storageIsLow)
    }

    /// Leader only: the members that respond but are not working, which can include the leader.
    public var stalledMembers: [StalledMember] {
        // A sole voter reports its disk only as a problem of storage.
        let ownShortage: Stall? = storageIsLow && configuration.voters.count > 1 ? .space : nil
        var stalled = (ownStall ?? ownShortage).map { [StalledMember(id: nodeID, cause: $0)] } ?? []
        for peerIndex in peers.indices where peers[peerIndex].departure == nil && !isSilent(peerAt: peerIndex) {
            let shortage: Stall? = peers[peerIndex].storageIsLow ? .space : nil
            guard let cause = stall(ofPeerAt: peerIndex) ?? shortage else { continue }
            stalled.append(StalledMember(id: peers[peerIndex].peer, cause: cause))
        }
        return stalled
    }
}
