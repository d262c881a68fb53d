/// Tracks the rows that have no vector yet, so that a query can embed them on demand while there are few.
///
/// The set either contains all such rows or is marked incomplete. It differs from `EmbeddingQueue`, which feeds the
/// background embedding job and forgets rows as they are dequeued.
struct UnembeddedRows {
    /// Maximum number of rows that a query embeds. Each text takes milliseconds, and the caller waits for all of them.
    static let countMax = 32
    /// Maximum number of rows tracked. An import temporarily leaves many more without a vector.
    static let trackedMax = 1_024

    private var rows: Set<Int64> = []
    /// Whether the set contains every row without a vector. It is false after startup, until all rows have been
    /// scanned.
    private(set) var isComplete = false

    mutating func add(_ row: Int64) {
        if rows.count < UnembeddedRows.trackedMax {
            rows.insert(row)
        } else if !rows.contains(row) {
            isComplete = false
        }
    }

    mutating func remove(_ row: Int64) { rows.remove(row) }

    /// Replaces the set with the result of a full scan.
    mutating func replace(by all: Set<Int64>) {
        rows = all
        isComplete = true
    }

    var sorted: [Int64] { rows.sorted() }
}

/// The most recent rows that were written individually, not in bulk. An agent that writes quickly outpaces the
/// background embedding job, but should still find what it has just stored, even during another client's import.
struct SinglyWrittenRows {
    /// Maximum number of these rows that a query embeds.
    static let countMax = 256
    /// If more than `countMax` rows are waiting, writes are persistently outpacing the model. A query then embeds only
    /// this many, to stay fast.
    static let newestCount = 4

    private var rows: [Int64] = []
    private var last: (row: Int64, version: UInt64)?

    /// - Parameter version: the row's version, which is equal for all rows written by one command.
    mutating func add(_ row: Int64, version: UInt64) {
        defer { last = (row, version) }
        if let last, last.version == version {
            if last.row != row, rows.last == last.row { rows.removeLast() }
            return
        }
        if rows.count == 4 * Self.countMax { rows.removeFirst(2 * Self.countMax) }
        rows.append(row)
    }

    /// Returns the rows that a query should embed, oldest first. It forgets the rows that have their vector, so that
    /// the next query need not test them.
    mutating func awaiting(_ lacksVector: (Int64) -> Bool) -> [Int64] {
        rows.removeAll { !lacksVector($0) }
        var seen = Set<Int64>(minimumCapacity: rows.count)
        let newestFirst = rows.reversed().filter { seen.insert($0).inserted }
        return newestFirst.prefix(newestFirst.count <= Self.countMax ? Self.countMax : Self.newestCount).reversed()
    }
}
