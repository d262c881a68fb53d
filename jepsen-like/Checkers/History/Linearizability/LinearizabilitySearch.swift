/// Decides whether a concurrent history of one object is linearizable.
///
/// Wing and Gong's search with Lowe's memory ("Testing for linearizability", 2017): the invocations and ends of the
/// operations not yet placed stand in a linked list; whatever was invoked before the first end in it may come next. The
/// search places one, goes on, and goes back when nothing fits. Configurations that were met are not explored again.
///
/// Three facts keep it small and lose nothing:
/// - A read that fits is placed at once; whatever order exists without it exists with it.
/// - Operations without a known end never have to be placed, so they are tried last, and equal ones are one kind, of
///   which the earliest is spent first. `ConfigurationMemo` says which configurations that makes superfluous.
/// - Such an operation is placed for the sake of the next one. If that leads to the same state without it, it was in
///   vain.
///
/// An unfinished check never reports a history as linearizable.
struct LinearizabilitySearch<Model: SequentialModel> {
    typealias State = Model.State

    let model: Model
    /// Completed operations, ascending by invocation. Everything below speaks of places in it.
    let operations: [Model.Operation]
    /// Of each, its number in what the caller gave.
    let numbers: [Int]
    let kinds: [UnknownKind<Model.Operation>]
    /// Spent operations of each kind.
    var spent: [Int]

    var list: PendingList
    var state: State
    /// What was placed, in order: an operation, or a kind as its complement.
    var trail: [Int32] = []
    /// Completed operations that have their place, as bits.
    private var placed: [UInt64]
    /// The first end in the list.
    private var horizon = 0

    private var frames: [Frame] = []
    private var memo = ConfigurationMemo()
    private var stateNumbers: [State: UInt32] = [:]
    private var key: [UInt32] = []
    private var spentKey: [UInt32] = []
    /// Where to look for the next move: an entry of the list, or the complement of a kind; nil before the first.
    private var cursor: Int?
    private var moveCount = 0
    private var reach = Reach<State>()

    /// Where to go on when what was tried last has failed.
    private struct Frame {
        var cursor: Int
        var state: State
        var horizon: Int
        var trailCount: Int
        var move: Int32
    }

    /// - Parameter history: in any order. Reads without a known end say nothing and are left out.
    init(_ model: Model, _ history: [TimedOperation<Model.Operation>]) {
        self.model = model
        state = model.initialState
        let completed = history.indices.filter { !history[$0].isUnknown }
            .sorted { (history[$0].invoked, $0) < (history[$1].invoked, $1) }
        numbers = completed
        operations = completed.map { history[$0].operation }
        list = PendingList(completed.map { (history[$0].invoked, history[$0].completed) })
        placed = Array(repeating: 0, count: completed.count / 64 + 1)
        kinds = UnknownOperations(model, history).kinds
        spent = Array(repeating: 0, count: kinds.count)
    }

    /// What it has cost, in moves that were tried; eight comparisons take about as long as one.
    var steps: Int { moveCount + memo.comparisonCount / 8 }

    // MARK: search

    /// Goes on until there is an answer or the limits are reached; it may be called again with higher ones.
    mutating func run(stepsMax: Int, cacheBytesMax: Int) -> LinearizabilityResult<State> {
        if cursor == nil {
            settle()
            if !list.isEmpty { _ = isNew() }
            cursor = list.first
        }
        guard var cursor, !list.isEmpty else { return .linearizable(order: order(of: trail)) }
        defer { self.cursor = cursor }
        while steps < stepsMax, !memo.isFull(bytesMax: cacheBytesMax) {
            if let (move, next) = nextMove(&cursor) {
                frames.append(
                    Frame(cursor: cursor, state: state, horizon: horizon, trailCount: trail.count, move: move))
                place(move)
                state = next
                settle()
                if list.isEmpty { return .linearizable(order: order(of: trail)) }
                if isNew() {
                    cursor = list.first
                    continue
                }
            }
            guard let frame = frames.popLast() else { return .stuck(failure) }
            takeBack(to: frame.trailCount)
            (cursor, state, horizon) = (frame.cursor, frame.state, frame.horizon)
        }
        return .tooHard
    }

    /// The next operation that may come now, and the state after it. `cursor` is an entry of the list, then the
    /// complement of a kind.
    private mutating func nextMove(_ cursor: inout Int) -> (move: Int32, state: State)? {
        while cursor >= 0, cursor != horizon {
            let operation = list.operation(of: cursor)
            cursor = list.next(cursor)
            moveCount += 1
            guard let next = model.next(state, operations[operation]), !isInVain(operations[operation], next)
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
            guard let next = model.next(state, kind.operation), next != state, !isInVain(kind.operation, next)
            else { continue }
            return (~Int32(number), next)
        }
        return nil
    }

    /// Whether the operation without a known end that was placed last made no difference to this one.
    private func isInVain(_ operation: Model.Operation, _ next: State) -> Bool {
        guard let last = frames.last, last.move < 0, trail.count == last.trailCount + 1 else { return false }
        return model.next(last.state, operation) == next
    }

    /// Places every read that fits, and finds the horizon.
    private mutating func settle() {
        var entry = list.first
        while !list.isEnd(entry) {
            let operation = list.operation(of: entry)
            guard model.isRead(operations[operation]), model.next(state, operations[operation]) != nil else {
                entry = list.next(entry)
                continue
            }
            let before = list.previous(entry)
            place(Int32(operation))
            entry = list.next(before)
        }
        horizon = entry
    }

    private mutating func place(_ move: Int32) {
        trail.append(move)
        if move < 0 {
            spent[Int(~move)] += 1
        } else {
            list.remove(Int(move))
            placed[Int(move) / 64] |= 1 << UInt64(move % 64)
        }
    }

    private mutating func takeBack(to count: Int) {
        while trail.count > count {
            let move = trail.removeLast()
            if move < 0 {
                spent[Int(~move)] -= 1
            } else {
                list.restore(Int(move))
                placed[Int(move) / 64] &= ~(1 << UInt64(move % 64))
            }
        }
        reach.keep(count)
    }

    /// Remembers the configuration; false when it need not be explored.
    private mutating func isNew() -> Bool {
        let number = stateNumbers[state] ?? UInt32(stateNumbers.count)
        if number == stateNumbers.count { stateNumbers[state] = number }
        // What lies before the first operation in the list is placed, what was invoked after the horizon is not.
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
        reach.note(horizon: horizon, state: state, trail: trail)
        return true
    }

    // MARK: answers

    /// How far it came.
    var failure: LinearizabilityFailure<State> {
        LinearizabilityFailure(
            longestPrefix: order(of: reach.trail), blocked: numbers[list.operation(of: reach.horizon)],
            states: reach.states)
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

/// How far a search came at best.
///
/// It keeps a copy of the longest trail, and copies again only what differs.
private struct Reach<State: Hashable> {
    private static var statesMax: Int { 16 }
    var horizon = -1
    var states: [State] = []
    var trail: [Int32] = []
    /// So much of `trail` is the trail of the search as well.
    private var sharedCount = 0

    mutating func keep(_ count: Int) { sharedCount = min(sharedCount, count) }

    mutating func note(horizon: Int, state: State, trail current: [Int32]) {
        guard horizon >= self.horizon else { return }
        if horizon > self.horizon { states.removeAll(keepingCapacity: true) }
        if states.count < Reach.statesMax, !states.contains(state) { states.append(state) }
        guard horizon > self.horizon || current.count > trail.count else { return }
        self.horizon = horizon
        trail.removeSubrange(sharedCount...)
        trail.append(contentsOf: current[sharedCount...])
        sharedCount = current.count
    }
}
