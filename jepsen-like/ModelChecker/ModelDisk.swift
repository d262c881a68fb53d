import RaftCore

/// A node's durable state, and the writes to it that are still in flight.
///
/// A `PersistRequest` is executed exactly as given. An invalid one is reported, not repaired.
struct ModelDisk {
    var hardState = HardState()
    /// The whole log from index 1. Explorations are too short to need snapshots.
    var entries: [Entry] = []
    var waiting: [PersistRequest] = []

    var lastIndex: LogIndex { LogIndex(UInt64(entries.count)) }

    /// Executes the oldest waiting request. Returns a violation if the request is invalid.
    mutating func writeOldest() -> Violation? {
        apply(waiting.removeFirst())
    }

    mutating func apply(_ request: PersistRequest) -> Violation? {
        if request.resetTo != nil { return Violation(.snapshotMatchesOrReplaces, "a log reset without a snapshot") }
        if let from = request.truncateFrom {
            while let last = entries.last, last.index >= from { entries.removeLast() }
        }
        for entry in request.entries {
            let before = entries.last?.position ?? .zero
            if entry.index != before.index.next || entry.term < before.term {
                return Violation(.logIsContiguous, "write of \(entry.position) after \(before)")
            }
            entries.append(entry)
        }
        guard let new = request.hardState else { return nil }
        if new.term < hardState.term {
            return Violation(.termNeverDecreases, "term \(hardState.term) on disk becomes \(new.term)")
        }
        if new.term == hardState.term, let vote = hardState.vote, new.vote != vote {
            let then = new.vote.map(\.description) ?? "none"
            return Violation(.oneVotePerTerm, "the vote of \(new.term) on disk, \(vote), becomes \(then)")
        }
        hardState = new
        return nil
    }

    /// The state that a process recovers from this disk. Its state machine starts empty, so the commit hint is its only
    /// source for the commit index.
    var recovered: RecoveredState {
        var runs: [TermRun] = []
        for entry in entries where runs.last?.term != entry.term {
            runs.append(TermRun(term: entry.term, first: entry.index))
        }
        return RecoveredState(hardState: hardState, termRuns: runs, lastIndex: lastIndex, tail: entries)
    }

    func encode(into encoder: inout ExplorationEncoder) {
        encoder.hardState(hardState)
        encoder.entries(entries)
        encoder.count(waiting.count)
        for request in waiting {
            encoder.flag(request.hardState != nil)
            if let state = request.hardState { encoder.hardState(state) }
            encoder.index(request.truncateFrom ?? .zero)
            encoder.entries(request.entries)
        }
    }
}
