// Asynchronous storage: the write staged by the current step (one call to `RaftCore.step`), pending writes, messages
// held until a write completes, and `durableIndex`.
//
// A completed write must never count for entries that were replaced after it was requested (bug 17 in
// Tests/bug-catalogue.md).

/// The changes that the current step needs to persist. They become one `PersistRequest` at the end of the step.
struct StagedWrite: Hashable, Sendable {
    var hardStateChanged = false
    var resetTo: LogPosition?
    var truncateFrom: LogIndex?
    /// Entries from here to the end of the log are new.
    var firstEntry: LogIndex?

    var isEmpty: Bool { !hardStateChanged && resetTo == nil && truncateFrom == nil && firstEntry == nil }
}

/// A write that has been requested but not yet reported durable.
package struct PendingWrite: Hashable, Sendable {
    package var sequence: UInt64
    /// The index through which the log is durable once this write completes. A truncation lowers it while the write is
    /// pending, so that the write does not count for the replacement entries.
    package var lastIndex: LogIndex
}

/// An outgoing message that is held until the write numbered `sequence` is durable.
package struct HeldMessage: Hashable, Sendable {
    package var sequence: UInt64
    package var message: Message
}

extension RaftCore {
    /// The maximum number of held messages, which exceeds what the members can trigger between two syncs. Further
    /// messages are dropped, which Raft tolerates as packet loss.
    static let heldMax = 1024

    // MARK: Staging

    mutating func stageHardState() {
        staged.hardStateChanged = true
        hardStateSequence = nextSequence
    }

    mutating func appendToLog(_ entry: Entry) {
        log.append(entry)
        if staged.firstEntry == nil { staged.firstEntry = entry.index }
        if entry.kind == .configuration {
            enterConfiguration(entry)
            configurationChanged()
        }
    }

    mutating func truncateLog(from: LogIndex) {
        Invariant.require(.committedNeverTruncated, from > commit, "cut from \(from), commit is \(commit)")
        log.truncate(from: from)
        if history.truncate(from: from) { configurationChanged() }
        lowerDurableIndex(after: from.previous)
        if let first = staged.firstEntry {
            // Entries appended in this step have not been passed to storage, so they need no truncation there.
            if from > first { return }
            staged.firstEntry = nil
            if from == first { return }
        }
        staged.truncateFrom = min(staged.truncateFrom ?? from, from)
    }

    mutating func resetLog(to position: LogPosition) {
        log.reset(to: position)
        lowerDurableIndex(after: position.index)
        durableIndex = position.index
        staged.resetTo = position
        staged.truncateFrom = nil
        staged.firstEntry = nil
    }

    private mutating func lowerDurableIndex(after index: LogIndex) {
        durableIndex = min(durableIndex, index)
        for writeIndex in pendingWrites.indices where pendingWrites[writeIndex].lastIndex > index {
            pendingWrites[writeIndex].lastIndex = index
        }
    }

    /// Combines the writes that the step staged into at most one request.
    mutating func flushWrites() {
        guard !staged.isEmpty else { return }
        let entries = staged.firstEntry.map { log.entries(from: $0) } ?? []
        var newHardState: HardState?
        if staged.hardStateChanged || hardState.commit < commit {
            // The commit index is persisted only as part of another write. It never causes a write by itself.
            hardState.commit = commit
            newHardState = hardState
        }
        let request = PersistRequest(
            sequence: nextSequence, hardState: newHardState, truncateFrom: staged.truncateFrom,
            resetTo: staged.resetTo, entries: entries)
        pendingWrites.append(PendingWrite(sequence: nextSequence, lastIndex: log.lastIndex))
        nextSequence += 1
        staged = StagedWrite()
        outbox.append(.persist(request))
    }

    // MARK: Completion

    mutating func writeCompleted(_ sequence: UInt64) {
        Invariant.require(
            .acknowledgedIsDurable, sequence < nextSequence, "write \(sequence) completed but was never requested")
        guard sequence > durableSequence else { return }
        durableSequence = sequence
        var done = 0
        while done < pendingWrites.count && pendingWrites[done].sequence <= sequence {
            durableIndex = max(durableIndex, pendingWrites[done].lastIndex)
            done += 1
        }
        pendingWrites.removeSubrange(0..<done)
        releaseHeld()
        log.evict(through: min(applied, durableIndex), bytesMax: options.tailBytesMax)
        switch role {
        case .leader: commitCheckNeeded = true
        case .follower: acknowledgeDurable()
        case .candidate: countOwnVote()
        case .preCandidate: break
        }
    }

    // MARK: Held messages

    mutating func hold(_ message: Message) {
        let item = HeldMessage(sequence: hardStateSequence, message: message)
        guard held.count < RaftCore.heldMax, !held.contains(item) else { return }
        held.append(item)
    }

    private mutating func releaseHeld() {
        guard let first = held.first, first.sequence <= durableSequence else { return }
        var kept: [HeldMessage] = []
        for item in held {
            if item.sequence > durableSequence {
                kept.append(item)
            } else if isStillCurrent(item.message) {
                outbox.append(.send(item.message))
            }
        }
        held = kept
    }

    /// Returns false for a held message that is obsolete: one from an earlier term, or a vote request of a finished
    /// campaign.
    private func isStillCurrent(_ message: Message) -> Bool {
        switch message.body {
        case .voteRequest: role == .candidate && message.term == term
        case .preVoteRequest: role == .preCandidate && message.term == term.next
        default: message.term >= term
        }
    }
}
