/// Decides by depth-first search whether a concurrent history of one object is linearizable.
///
/// This is Wing and Gong's algorithm with Lowe's memoization ("Testing for linearizability", 2017). A linked list holds
/// the invocations and completions of the operations that are not yet linearized. Any operation invoked before the
/// first completion in the list may come next. The search linearizes one, continues, and backtracks when none is legal.
/// Visited configurations are not explored again.
///
/// Three optimizations prune the search without losing any linearization:
/// - A legal read is linearized immediately, because it does not change the state.
/// - Indeterminate operations need not be linearized, so they are tried last. Equal ones form one kind, whose earliest
///   member is spent first. `ConfigurationMemo` prunes the configurations that this makes redundant.
/// - An indeterminate operation is linearized only to enable the next operation. If that one leads to the same state
///   without it, the branch is pruned.
///
/// An unfinished check never reports a history as linearizable.
struct LinearizabilitySearch<Model: SequentialModel> {
    typealias State = Model.State

    let model: Model
    /// The completed operations in invocation order. Operation numbers below are indexes into this array.
    let operations: [Model.Operation]
    /// For each completed operation, its index in the caller's history.
    let numbers: [Int]
    let kinds: [IndeterminateKind<Model.Operation>]
    /// The number of spent (linearized) indeterminate operations of each kind.
    var spent: [Int]

    var list: PendingList
    var state: State
    /// The linearization so far. Each element is an operation's index, or the bitwise complement of a kind's index.
    var trail: [Int32] = []
    /// A bit set of the completed operations that are linearized.
    private var placed: [UInt64]
    /// The list entry of the first completion.
    private var horizon = 0

    private var frames: [Frame] = []
    private var memo = ConfigurationMemo()
    private var stateNumbers: [State: UInt32] = [:]
    private var key: [UInt32] = []
    private var spentKey: [UInt32] = []
    /// The next candidate move: a list entry, or the bitwise complement of a kind's index; nil before the search
    /// starts.
    private var cursor: Int?
    private var moveCount = 0
    private var furthest = FurthestProgress<State>()

    /// The search state to restore when backtracking from a move.
    private struct Frame {
        var cursor: Int
        var state: State
        var horizon: Int
        var trailCount: Int
        var move: Int32
    }

    /// - Parameter history: the operations in any order. Indeterminate reads constrain nothing and are ignored.
    init(_ model: Model, _ history: [TimedOperation<Model.Operation>]) {
        self.model = model
        state = model.initialState
        let completed = history.indices.filter { !history[$0].isUnknown }
            .sorted { (history[$0].invoked, $0) < (history[$1].invoked, $1) }
        numbers = completed
        operations = completed.map { history[$0].operation }
        list = PendingList(completed.map { (history[$0].invoked, history[$0].completed) })
        placed = Array(repeating: 0, count: completed.count / 64 + 1)
        kinds = IndeterminateOperations(model, history).kinds
        spent = Array(repeating: 0, count: kinds.count)
    }

    /// The cost so far, in attempted moves. Eight cache comparisons take about as long as one move.
    var steps: Int { moveCount + memo.comparisonCount / 8 }

    // MARK: search

    /// Searches until the history is decided or a limit is reached. Call it again with higher limits to resume.
    mutating func run(stepsMax: Int, cacheBytesMax: Int) -> LinearizabilityResult<State> {
        if cursor == nil {
            linearizeReads()
            if !list.isEmpty { _ = isNew() }
            cursor = list.first
        }
        guard var cursor, !list.isEmpty else { return .linearizable(order: order(of: trail)) }
        defer { self.cursor = cursor }
        while steps < stepsMax, !memo.isFull(bytesMax: cacheBytesMax) {
            if let (move, next) = nextMove(&cursor) {
                frames.append(
                    Frame(cursor: cursor, state: state, horizon: horizon, trailCount: trail.count, move: move))
                linearize(move)
                state = next
                linearizeReads()
                if list.isEmpty { return .linearizable(order: order(of: trail)) }
                if isNew() {
                    cursor = list.first
                    continue
                }
            }
            guard let frame = frames.popLast() else { return .stuck(failure) }
            backtrack(to: frame.trailCount)
            (cursor, state, horizon) = (frame.cursor, frame.state, frame.horizon)
        }
        return .tooHard
    }

    /// Returns the next legal operation and the resulting state. `cursor` advances through the list entries, then
    /// through the kinds of indeterminate operations (as bitwise complements).
    private mutating func nextMove(_ cursor: inout Int) -> (move: Int32, state: State)? {
        while cursor >= 0, cursor != horizon {
            let operation = list.operation(of: cursor)
            cursor = list.next(cursor)
            moveCount += 1
            guard let next = model.next(state, operations[operation]), !isRedundant(operations[operation], next)
            else { continue }
            return (Int32(operation), next)
        }
        if cursor >= 0 { cursor = -1 }
        while ~cursor < kinds.count {
            let number = ~cursor
            cursor -= 1
            let kind = kinds[number]
            guard spent[number] < kind.invoked.count, kind.invoked[spent[number]] <= list.position(of: horizon)
            else { continue }
            moveCount += 1
            guard let next = model.next(state, kind.operation), next != state, !isRedundant(kind.operation, next)
            else { continue }
            return (~Int32(number), next)
        }
        return nil
    }

    /// Whether the previous move was an indeterminate operation that makes no difference to the result of `operation`.
    private func isRedundant(_ operation: Model.Operation, _ next: State) -> Bool {
        guard let last = frames.last, last.move < 0, trail.count == last.trailCount + 1 else { return false }
        return model.next(last.state, operation) == next
    }

    /// Linearizes every pending read that is legal in the current state, and updates `horizon`.
    private mutating func linearizeReads() {
        var entry = list.first
        while !list.isEnd(entry) {
            let operation = list.operation(of: entry)
            guard model.isRead(operations[operation]), model.next(state, operations[operation]) != nil else {
                entry = list.next(entry)
                continue
            }
            let before = list.previous(entry)
            linearize(Int32(operation))
            entry = list.next(before)
        }
        horizon = entry
    }

    private mutating func linearize(_ move: Int32) {
        trail.append(move)
        if move < 0 {
            spent[Int(~move)] += 1
        } else {
            list.remove(Int(move))
            placed[Int(move) / 64] |= 1 << UInt64(move % 64)
        }
    }

    private mutating func backtrack(to count: Int) {
        while trail.count > count {
            let move = trail.removeLast()
            if move < 0 {
                spent[Int(~move)] -= 1
            } else {
                list.restore(Int(move))
                placed[Int(move) / 64] &= ~(1 << UInt64(move % 64))
            }
        }
        furthest.keep(count)
    }

    /// Caches the current configuration. Returns false if it need not be explored.
    private mutating func isNew() -> Bool {
        let number = stateNumbers[state] ?? UInt32(stateNumbers.count)
        if number == stateNumbers.count { stateNumbers[state] = number }
        // The key needs only a window of the bit set: operations before the first list entry are all linearized, and
        // those invoked after the horizon are not.
        let first = list.operation(of: list.first) / 64
        let last = (list.invokedCount(before: horizon) - 1) / 64
        key.removeAll(keepingCapacity: true)
        key.append(number)
        key.append(UInt32(first))
        for word in placed[first...last] {
            key.append(UInt32(truncatingIfNeeded: word))
            key.append(UInt32(truncatingIfNeeded: word >> 32))
        }
        spentKey.removeAll(keepingCapacity: true)
        if let last = spent.lastIndex(where: { $0 > 0 }) {
            for count in spent[...last] { spentKey.append(UInt32(count)) }
        }
        guard memo.insert(key: key, spent: spentKey) else { return false }
        furthest.record(horizon: horizon, state: state, trail: trail)
        return true
    }

    // MARK: results

    /// The furthest point that the search reached.
    var failure: LinearizabilityFailure<State> {
        LinearizabilityFailure(
            longestPrefix: order(of: furthest.trail), blocked: numbers[list.operation(of: furthest.horizon)],
            states: furthest.states)
    }

    private func order(of trail: [Int32]) -> [Int] {
        var next = Array(repeating: 0, count: kinds.count)
        return trail.map { move in
            guard move < 0 else { return numbers[Int(move)] }
            defer { next[Int(~move)] += 1 }
            return kinds[Int(~move)].numbers[next[Int(~move)]]
        }
    }
}

/// The furthest progress of a search, recorded to explain a failure.
///
/// It keeps a copy of the longest trail and recopies only the suffix that differs.
private struct FurthestProgress<State: Hashable> {
    private static var statesMax: Int { 16 }
    var horizon = -1
    var states: [State] = []
    var trail: [Int32] = []
    /// The length of the prefix that `trail` shares with the search's current trail.
    private var sharedCount = 0

    mutating func keep(_ count: Int) { sharedCount = min(sharedCount, count) }

    mutating func record(horizon: Int, state: State, trail current: [Int32]) {
        guard horizon >= self.horizon else { return }
        if horizon > self.horizon { states.removeAll(keepingCapacity: true) }
        if states.count < FurthestProgress.statesMax, !states.contains(state) { states.append(state) }
        guard horizon > self.horizon || current.count > trail.count else { return }
        self.horizon = horizon
        trail.removeSubrange(sharedCount...)
        trail.append(contentsOf: current[sharedCount...])
        sharedCount = current.count
    }
}
