import RaftCore

/// The fields of a history that the explorer reads for every state.
struct HistorySummary {
    var committedCount: Int
    /// The newest committed entry. Only valid if `committedCount` is positive.
    var lastCommitted: UInt32
}

/// Interns histories by number, and memoizes the effect of each step on each history.
struct HistoryTable {
    private let renamings: [[UInt64]]
    private var numbers: [History: UInt32] = [:]
    private(set) var histories: [History] = []
    private(set) var summaries: ContiguousArray<HistorySummary> = []
    private(set) var coverage = ExplorationCoverage()
    /// The key of history `n` under each permutation, starting at index `n × renamings.count`.
    private(set) var keys: ContiguousArray<StateKey> = []
    private var successors: [UInt64: UInt32] = [:]

    init(renamings: [[UInt64]]) { self.renamings = renamings }

    subscript(number: UInt32) -> History { histories[Int(number)] }

    mutating func number(of history: History, _ entries: EntryTable) -> UInt32 {
        if let known = numbers[history] { return known }
        let number = UInt32(histories.count)
        numbers[history] = number
        histories.append(history)
        summaries.append(
            HistorySummary(committedCount: history.committed.count, lastCommitted: history.committed.last?.entry ?? 0))
        coverage.record(history)
        for names in renamings {
            var encoder = ExplorationEncoder(names: names)
            history.encode(into: &encoder, entries: entries)
            keys.append(StateKey(words: encoder.words, salt: 3))
        }
        return number
    }

    /// Returns the number of the history that results from applying step number `step`.
    mutating func after(_ history: UInt32, step: UInt32, _ nodes: borrowing NodeTable) throws(Violation) -> UInt32 {
        let cacheKey = UInt64(history) << 32 | UInt64(step)
        if let known = successors[cacheKey] { return known }
        let stepResult = nodes.steps[Int(step)]
        var next = histories[Int(history)]
        try next.record(nodes.infos[Int(stepResult.node)], stepResult)
        let result = number(of: next, nodes.entries)
        successors[cacheKey] = result
        return result
    }

    /// Returns the number of the history after a new read request. Reads are numbered in request order.
    mutating func addingRead(_ history: UInt32, _ entries: EntryTable) -> UInt32 {
        var next = histories[Int(history)]
        next.readFloors.append(LogIndex(UInt64(next.committed.count)))
        return number(of: next, entries)
    }
}
