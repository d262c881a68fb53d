/// A FIFO queue, without duplicates, of the rows that need to be embedded.
///
/// The queue is used under a lock, so the cost of an operation must not grow with its length. On most nodes it is never
/// consumed, so it is bounded and releases the memory of rows that are no longer waiting.
struct EmbeddingQueue {
    /// Maximum number of waiting rows. Further rows are dropped, and `isPartial` is set.
    static let countMax = 1 << 20
    private static let stepsMax = 10_000

    private var waiting: Set<Int64> = []
    /// Rows in insertion order, including stale entries that are no longer in `waiting`.
    private var queue: [Int64] = []
    private var head = 0
    /// Whether rows may have been dropped since this was last cleared. It starts as true, because no rows have been
    /// scanned yet.
    var isPartial = true

    /// The number of waiting rows that are records.
    private(set) var recordCount = 0

    var count: Int { waiting.count }

    mutating func add(_ row: Int64) {
        guard waiting.count < EmbeddingQueue.countMax else {
            isPartial = true
            return
        }
        guard waiting.insert(row).inserted else { return }
        if VectorRow.recordVersion(row) != nil { recordCount += 1 }
        queue.append(row)
        if queue.count - head > 2 * waiting.count + 1_000 { dropStaleEntries() }
    }

    mutating func remove(_ row: Int64) {
        guard endWait(of: row), waiting.isEmpty else { return }
        queue = []
        head = 0
    }

    /// - Returns: whether the row was waiting.
    private mutating func endWait(of row: Int64) -> Bool {
        guard waiting.remove(row) != nil else { return false }
        if VectorRow.recordVersion(row) != nil { recordCount -= 1 }
        return true
    }

    /// Removes stale entries. The cost is proportional to the number of additions since the previous call.
    private mutating func dropStaleEntries() {
        var seen = Set<Int64>(minimumCapacity: waiting.count)
        queue = queue[head...].filter { waiting.contains($0) && seen.insert($0).inserted }
        head = 0
    }

    /// Dequeues up to `limit` of the most recently added rows.
    mutating func takeNewest(_ limit: Int) -> [Int64] {
        var rows: [Int64] = []
        for _ in 0..<min(queue.count - head, EmbeddingQueue.stepsMax) where rows.count < limit {
            let row = queue.removeLast()
            if endWait(of: row) { rows.append(row) }
        }
        return rows
    }

    mutating func take(_ limit: Int) -> [Int64] {
        var rows: [Int64] = []
        var steps = 0
        while rows.count < limit, head < queue.count, steps < EmbeddingQueue.stepsMax {
            steps += 1
            let row = queue[head]
            head += 1
            // A row that was removed and added again is in `queue` twice, but is returned only once.
            if endWait(of: row) { rows.append(row) }
        }
        // Compact once half of the array is consumed, so that the cost of moving the rest is amortized.
        if head > 1_000, head * 2 > queue.count {
            queue.removeFirst(head)
            head = 0
        }
        if waiting.isEmpty {
            queue = []
            head = 0
        }
        return rows
    }
}
