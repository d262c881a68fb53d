/// The invocations and completions of the operations that are not yet linearized, in time order.
///
/// This is a doubly linked list in flat arrays, so removal and restoration take constant time. Entries must be restored
/// in the reverse order of their removal.
struct PendingList {
    /// Entry 0 is the list head, and the other entries are numbered in time order.
    private var nextEntry: [Int32]
    private var previousEntry: [Int32]
    /// For each entry, the index of its operation, bitwise complemented for a completion.
    private var owner: [Int32]
    /// For each entry, its position in the history.
    private let positions: [Int]
    /// For each entry, the number of operations invoked before it.
    private let invokedCounts: [Int32]
    /// For each operation, the entries of its invocation and its completion.
    private let entries: [(invocation: Int32, end: Int32)]

    /// - Parameter spans: the history positions of each operation, in invocation order.
    init(_ spans: [(invoked: Int, completed: Int)]) {
        // A completion sorts after an invocation at the same position, so the two operations are concurrent.
        var stamps: [(position: Int, owner: Int32)] = []
        stamps.reserveCapacity(spans.count * 2)
        for (number, span) in spans.enumerated() {
            stamps.append((span.invoked, Int32(number)))
            stamps.append((span.completed, ~Int32(number)))
        }
        stamps.sort { left, right in
            if left.position != right.position { return left.position < right.position }
            return left.owner >= 0 && right.owner < 0 || left.owner >= 0 && left.owner < right.owner
        }
        var entries = Array(repeating: (invocation: Int32(0), end: Int32(0)), count: spans.count)
        var invokedCounts: [Int32] = [0]
        var invoked: Int32 = 0
        for (index, stamp) in stamps.enumerated() {
            invokedCounts.append(invoked)
            if stamp.owner >= 0 {
                entries[Int(stamp.owner)].invocation = Int32(index + 1)
                invoked += 1
            } else {
                entries[Int(~stamp.owner)].end = Int32(index + 1)
            }
        }
        self.entries = entries
        self.invokedCounts = invokedCounts
        owner = [0] + stamps.map(\.owner)
        positions = [-1] + stamps.map(\.position)
        nextEntry = (1...Int32(stamps.count + 1)).map { $0 }
        nextEntry[stamps.count] = 0
        previousEntry = (0...Int32(stamps.count)).map { max(0, $0 - 1) }
        previousEntry[0] = Int32(stamps.count)
    }

    var isEmpty: Bool { nextEntry[0] == 0 }
    var first: Int { Int(nextEntry[0]) }
    func next(_ entry: Int) -> Int { Int(nextEntry[entry]) }
    func previous(_ entry: Int) -> Int { Int(previousEntry[entry]) }
    /// Whether the entry is a completion. The head counts as one, so that a traversal stops there.
    func isEnd(_ entry: Int) -> Bool { entry == 0 || owner[entry] < 0 }
    func operation(of entry: Int) -> Int { Int(owner[entry] < 0 ? ~owner[entry] : owner[entry]) }
    func position(of entry: Int) -> Int { positions[entry] }
    func invokedCount(before entry: Int) -> Int { Int(invokedCounts[entry]) }

    mutating func remove(_ operation: Int) {
        unlink(entries[operation].invocation)
        unlink(entries[operation].end)
    }
    /// Reinserts an operation, which must be the one removed most recently.
    mutating func restore(_ operation: Int) {
        relink(entries[operation].end)
        relink(entries[operation].invocation)
    }

    private mutating func unlink(_ entry: Int32) {
        let (before, after) = (previousEntry[Int(entry)], nextEntry[Int(entry)])
        nextEntry[Int(before)] = after
        previousEntry[Int(after)] = before
    }
    private mutating func relink(_ entry: Int32) {
        nextEntry[Int(previousEntry[Int(entry)])] = entry
        previousEntry[Int(nextEntry[Int(entry)])] = entry
    }
}
