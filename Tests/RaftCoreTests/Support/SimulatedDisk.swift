@testable import RaftCore

/// The disk of one simulated node. Requests are queued in order, and a crash loses those not yet written.
///
/// Each `PersistRequest` is applied literally, so an invalid one (a gap, a truncation below the base) is caught here.
struct SimulatedDisk {
    var hardState = HardState()
    var base = LogPosition.zero
    var entries: [Entry] = []
    var waiting: [PersistRequest] = []
    var problems: [String] = []

    var last: LogPosition { entries.last?.position ?? base }

    mutating func submit(_ request: PersistRequest) {
        waiting.append(request)
    }

    /// Writes the `count` oldest requests with one sync and returns the last sequence number.
    mutating func write(count: Int) -> UInt64? {
        let done = Array(waiting.prefix(count))
        waiting.removeFirst(done.count)
        for request in done { apply(request) }
        return done.last?.sequence
    }

    mutating func apply(_ request: PersistRequest) {
        if let position = request.resetTo {
            base = position
            entries.removeAll()
        }
        if let from = request.truncateFrom {
            if from <= base.index { problems.append("truncation at \(from), base is \(base)") }
            while let last = entries.last, last.index >= from { entries.removeLast() }
        }
        for entry in request.entries {
            if entry.index != last.index.next { problems.append("write of \(entry.position) after \(last)") }
            if entry.term < last.term { problems.append("write of \(entry.position) after \(last)") }
            entries.append(entry)
        }
        if let new = request.hardState {
            if new.term < hardState.term { problems.append("term \(hardState.term) to \(new.term)") }
            if new.term == hardState.term, let vote = hardState.vote, new.vote != vote {
                problems.append("vote of \(new.term): \(vote) to \(new.vote.map(\.description) ?? "none")")
            }
            hardState = new
        }
    }

    mutating func compact(through index: LogIndex) -> LogPosition? {
        guard index > base.index, let offset = entries.firstIndex(where: { $0.index == index }) else { return nil }
        base = entries[offset].position
        entries.removeSubrange(...offset)
        return base
    }

    var termRuns: [TermRun] {
        var runs: [TermRun] = []
        for entry in entries where runs.last?.term != entry.term {
            runs.append(TermRun(term: entry.term, first: entry.index))
        }
        return runs
    }

    var logTail: LogTail { LogTail(base: base, runs: termRuns, lastIndex: last.index, tail: entries) }

    /// Returns the state that a node recovers at startup, given the position of its state machine. As in a real node, a
    /// log that ends before that position (after a crash between snapshot install and log reset) is discarded.
    mutating func recover(applied: LogPosition, configuration: LoggedConfiguration? = nil) -> RecoveredState {
        if last.index < applied.index || (applied.index > base.index && !logTail.matches(applied)) {
            base = applied
            entries.removeAll()
        }
        return RecoveredState(
            hardState: hardState, base: base, termRuns: termRuns, lastIndex: last.index,
            tail: entries.filter { $0.index > applied.index }, applied: applied.index,
            configuration: configuration)
    }
}
