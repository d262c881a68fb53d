/// The follower's side of replication: accepting entries, acknowledging durable ones and advancing the commit index.
///
/// This extension maintains `verified` and `acknowledged`. It must never truncate the log without a real conflict, or a
/// delayed append could remove committed entries (bug 11 in Tests/bug-catalogue.md). It must also never
/// truncate at or below the commit index, or acknowledge entries that are not durable (invariants 7 and 9 in
/// Invariants.swift).
extension RaftCore {
    mutating func receiveHeartbeat(_ message: Message, _ heartbeat: Heartbeat) {
        guard acceptsLeader(message.from) else { return }
        if heartbeat.commit <= log.lastIndex {
            // The leader caps this commit index at the last index that this node acknowledged in this term.
            verified = max(verified, heartbeat.commit)
            raiseCommit(to: heartbeat.commit)
        } else if log.lastIndex > .zero {
            reportRollback(.acknowledgedIsMissing(heartbeat.commit), shownBy: message.from)
            return
        } else {
            // The heartbeat was meant for this node's previous data directory. The leader ignores replies from the new
            // one.
            ignoredMessages += 1
        }
        let reply = HeartbeatReply(
            round: heartbeat.round, featureLevelMax: options.featureLevelMax, matched: min(verified, durableIndex),
            isRejectingEntries: refusedForSpace || (storageIsLow && graceEntries == 0), storageIsLow: storageIsLow,
            promiseNanoseconds: promisedNanoseconds, work: workReport)
        send(to: message.from, .heartbeatReply(reply))
        // Entries sent a heartbeat interval ago have not arrived, so they were lost. Report it now, because without a
        // later append the leader would not notice for a long time.
        if heartbeat.sent > verified && !refusedForSpace { sendConflict(rejected: verified.next) }
    }

    mutating func receiveAppend(_ message: Message, _ request: AppendRequest) {
        guard acceptsLeader(message.from) else { return }
        let commitBefore = commit
        // Committed entries already match the leader's log, so skip that part of the message.
        let skipped = request.previous.index < commit ? commit.distance(from: request.previous.index) : 0
        let end = request.entries.last?.position ?? request.previous
        let previous =
            skipped == 0
            ? request.previous : skipped > request.entries.count ? end : request.entries[skipped - 1].position
        if let own = committedEntry(differingFrom: previous) {
            reportRollback(.committedDiffers(own: own, leaders: previous), shownBy: message.from)
            return
        }
        guard skipped <= request.entries.count else {
            acknowledge(through: commit, mayStaySilent: false)
            return
        }
        guard log.matches(previous) else {
            if !refusedForSpace || previous.index <= log.lastIndex { sendConflict(rejected: previous.index) }
            // Otherwise this node caused the gap by rejecting entries. `requestRejectedEntries` asks for them once it
            // has capacity.
            return
        }
        if let finding = findLeaderInconsistency(request.entries, from: skipped) {
            reportRollback(finding, shownBy: message.from)
            return
        }
        guard let taken = acceptEntries(request.entries, from: skipped, after: previous, leaderCommit: request.commit)
        else {
            ignoredMessages += 1
            return
        }
        verified = max(verified, taken.through)
        raiseCommit(to: min(request.commit, taken.through))
        // If no entry was accepted, a response would only make the leader resend them all immediately (bug 72).
        if taken.rejectedAll { return }
        // A commit-only append needs no response if its position has already been acknowledged.
        acknowledge(through: taken.through, mayStaySilent: request.entries.isEmpty && commit > commitBefore)
    }

    /// Detects two things that a correct leader never does: changing an entry it has already sent in this term, and
    /// having two different entries with the same index and term.
    private func findLeaderInconsistency(_ entries: [Entry], from start: Int) -> RollbackEvidence.Finding? {
        for entry in entries[start...] {
            guard entry.index <= log.lastIndex, let own = log.term(at: entry.index) else { return nil }
            if own != entry.term {
                guard entry.index <= verified else { return nil }
                return .leaderChanged(own: LogPosition(index: entry.index, term: own), leaders: entry.position)
            }
            if log.proposal(at: entry.index).map({ $0 != entry.proposal }) ?? false {
                return .entryDiffers(entry.position)
            }
        }
        return nil
    }

    private struct AcceptResult {
        /// The last index in the message that now matches the leader's log.
        var through: LogIndex
        var rejectedAll = false
    }

    /// Appends the new entries in `entries[start...]`, which follow `previous` and must not conflict with verified
    /// entries. Returns nil if a configuration entry cannot be decoded.
    private mutating func acceptEntries(
        _ entries: [Entry], from start: Int, after previous: LogPosition, leaderCommit: LogIndex
    ) -> AcceptResult? {
        var offset = start
        while offset < entries.count && log.matches(entries[offset].position) { offset += 1 }
        guard offset < entries.count else {
            let end = entries.last?.index ?? previous.index
            return AcceptResult(through: end)
        }
        let first = entries[offset].index
        let end = endOfAcceptance(entries, from: offset, leaderCommit: leaderCommit)
        guard end > offset else { return AcceptResult(through: first.previous, rejectedAll: true) }
        guard RaftCore.configurationsAreReadable(entries[offset..<end]) else { return nil }
        if first <= log.lastIndex { truncateLog(from: first) }
        for entry in entries[offset..<end] { appendToLog(entry) }
        return AcceptResult(through: entries[end - 1].index)
    }

    /// Returns the end offset of the entries that can be accepted under backpressure. Only committed, unapplied bytes
    /// count against the limit, because only they are certain to be applied and freed; the leader bounds uncommitted
    /// entries. Essential entries are always accepted. Otherwise full disks or a slow apply would block a new leader.
    private mutating func endOfAcceptance(_ entries: [Entry], from start: Int, leaderCommit: LogIndex) -> Int {
        var capacity = storageIsLow ? 0 : options.unappliedBytesMax - log.bytes(after: applied, through: commit)
        var end = start
        if capacity <= 0 {
            while end < entries.count, isEssential(entries[end], commit: leaderCommit) || spendGrace(on: entries[end]) {
                end += 1
            }
        }
        while end < entries.count && capacity > 0 {
            capacity -= entries[end].costBytes
            end += 1
        }
        refusedForSpace = end < entries.count
        return end
    }

    /// The maximum size of an entry that is still accepted after disk space becomes low
    /// (`CoreOptions.graceEntriesMax`). It fits the entries that the cluster writes itself, such as clock readings.
    private static let graceEntryBytesMax = 512

    private mutating func spendGrace(on entry: Entry) -> Bool {
        guard graceEntries > 0, entry.costBytes <= Self.graceEntryBytesMax else { return false }
        graceEntries -= 1
        return true
    }

    /// Returns true for entries that a new leader must commit before it can serve reads or change membership: its
    /// no-op, configurations, and uncommitted entries of earlier terms. The limit on uncommitted bytes bounds them.
    /// Commands of the current term and entries that are already committed wait until the follower has capacity.
    func isEssential(_ entry: Entry, commit leaderCommit: LogIndex) -> Bool {
        entry.index > leaderCommit && (entry.kind != .command || entry.term < term)
    }

    /// Asks the leader to resume sending once this follower has capacity again, instead of waiting for the leader's
    /// timeout. It runs in every step, because a follower can reject the end of a message and still have capacity.
    mutating func requestRejectedEntries() {
        guard refusedForSpace, !storageIsLow, role == .follower, leader != nil,
            log.bytes(after: applied, through: commit) <= options.unappliedBytesMax / 2
        else { return }
        refusedForSpace = false
        sendConflict(rejected: log.lastIndex.next)
    }

    /// Reports that this log does not match the leader's at `rejected`, with the first index of the conflicting term as
    /// a hint.
    private mutating func sendConflict(rejected: LogIndex) {
        guard let leader else { return }
        let hintIndex = min(rejected, log.lastIndex)
        let hint = LogPosition(
            index: log.firstIndex(ofTermAt: hintIndex), term: log.term(at: hintIndex) ?? log.base.term)
        send(
            to: leader,
            .appendReply(
                AppendReply(result: .conflict(rejected: rejected, hint: hint, lastIndex: log.lastIndex))))
    }

    /// Acknowledges now if the log is durable up to `through`. Otherwise `acknowledgeDurable` does so later.
    private mutating func acknowledge(through: LogIndex, mayStaySilent: Bool) {
        guard durableIndex >= through else { return }
        if mayStaySilent && acknowledged >= through { return }
        sendMatched()
    }

    /// Sends one acknowledgement for all appends covered by a completed write.
    mutating func acknowledgeDurable() {
        guard leader != nil, min(verified, durableIndex) > acknowledged else { return }
        sendMatched()
    }

    private mutating func sendMatched() {
        guard let leader else { return }
        let index = min(verified, durableIndex)
        acknowledged = max(acknowledged, index)
        send(to: leader, .appendReply(AppendReply(result: .matched(index))))
    }
}
