// Lazily loaded query results. A page of large memories can far exceed the memory budget of one request, so selecting
// rows is separate from loading them. A selection is valid only for the state in which it was made.

/// A row that can estimate its size in memory.
public protocol SizedRow: Sendable {
    var estimatedBytes: Int { get }
}

/// A position in a sequence of rows. It is immutable, so an interrupted read can be retried.
public struct RowCursor<Row: Sendable>: Sendable {
    /// Reads rows until their estimated size reaches `bytesMax`. `rest` is nil after the last row.
    public let next: @Sendable (StoreReader, _ bytesMax: Int) throws(StoreError) -> (rows: [Row], rest: RowCursor?)
}

/// The row numbers that a query selected, with a function that loads each row on demand.
public struct Selection<Row: SizedRow>: Sendable {
    fileprivate var numbers: ArraySlice<Int64>
    fileprivate let load: @Sendable (StoreReader, Int64) throws(StoreError) -> Row

    public var count: Int { numbers.count }

    public var cursor: RowCursor<Row> {
        RowCursor { (reader, bytesMax) throws(StoreError) in
            var rows = [Row]()
            var bytes = 0
            var rest = self
            while bytes < bytesMax, let number = rest.numbers.popFirst() {
                let row = try load(reader, number)
                bytes += row.estimatedBytes
                rows.append(row)
            }
            return (rows, rest.numbers.isEmpty ? nil : rest.cursor)
        }
    }

    /// Loads the last selected row, or returns nil if the selection is empty.
    public func last(_ reader: StoreReader) throws(StoreError) -> Row? {
        guard let number = numbers.last else { return nil }
        return try load(reader, number)
    }

    /// Filters the selection by loading one row at a time, without retaining any of them.
    public func filter(_ reader: StoreReader, _ isKept: (Row) -> Bool) throws(StoreError) -> Selection {
        var kept = Selection(numbers: [], load: load)
        for number in numbers where isKept(try load(reader, number)) { kept.numbers.append(number) }
        return kept
    }

    /// Returns a selection that applies `change` to each row as it is loaded.
    public func map(_ change: @escaping @Sendable (Row) -> Row) -> Selection {
        Selection(numbers: numbers) { [load] (reader, number) throws(StoreError) in change(try load(reader, number)) }
    }

    func all(_ reader: StoreReader) throws(StoreError) -> [Row] { try cursor.next(reader, .max).rows }
}

extension StoreReader {
    /// Selects the rows that `list` would return, without loading them.
    public func select(_ query: ListQuery, now: String) throws(StoreError) -> Selection<Memory> {
        selection(try rowNumbers(query, now: now))
    }

    /// Selects the rows that `search` would return, without loading them.
    public func select(_ query: SearchQuery, now: String) throws(StoreError) -> Selection<Memory> {
        selection(try rowNumbers(query, now: now))
    }

    /// Selects all unexpired memories in creation order.
    public func selectLive(now: String) throws(StoreError) -> Selection<Memory> { selection(try exportOrder(now: now)) }

    /// Selects the rows that `archived` would return, without loading them.
    public func select(_ query: ArchiveQuery) throws(StoreError) -> Selection<ArchivedMemory> {
        let numbers = try rowNumbers(query)
        return Self.selection(numbers, "SELECT \(ArchivedMemory.columns) FROM archive WHERE rowid = ?1") {
            (statement, _) in ArchivedMemory(statement)
        }
    }

    /// Selects the rows that `pendingActions` would return, without loading them.
    /// - Parameter now: if given, each undecided action is loaded with the memory that it would replace at this time.
    public func selectPending(
        status: String?, limit: Int, before: Int64? = nil, after: TimePosition? = nil, now: String? = nil
    ) throws(StoreError) -> Selection<PendingAction> {
        let numbers = try pendingNumbers(status: status, limit: limit, before: before, after: after)
        let sql = "SELECT \(PendingRow.columns) FROM pending WHERE number = ?1"
        return Self.selection(numbers, sql) { [namespaces, viewingNamespace] (statement, reader) throws(StoreError) in
            let row = try PendingRow(statement)
            let viewer = reader.restricted(to: namespaces).viewed(from: viewingNamespace)
            var action = PendingAction(row)
            action.payload = try viewer.visiblePayload(of: row)
            if let now, row.status == PendingRow.pending {
                let (request, options) = try row.request()
                if let id = options.variant?.correctedID {
                    action.replaced = try viewer.memory(id: id).flatMap { viewer.canSee($0) ? $0 : nil }
                } else {
                    action.replaced = try viewer.memory(replacedBy: request.action, now: now)
                }
            }
            return action
        }
    }

    private func selection(_ numbers: [Int64]) -> Selection<Memory> {
        Self.selection(numbers, "SELECT \(MemoryRow.columns) FROM memories WHERE row = ?1") { (statement, _) in
            MemoryRow(statement).memory
        }
    }

    private static func selection<Row>(
        _ numbers: [Int64], _ sql: String,
        _ make: @escaping @Sendable (Statement, StoreReader) throws(StoreError) -> Row
    ) -> Selection<Row> {
        Selection(numbers: numbers[...]) { (reader, number) throws(StoreError) in
            let statement = try reader.database.statement(sql)
            defer { statement.reset() }
            try statement.bind(1, number)
            guard try statement.step() else {
                throw StoreError(
                    doing: "read row \(number)", message: "an index refers to the row, but it does not exist")
            }
            return try make(statement, reader)
        }
    }
}

extension Memory: SizedRow {
    public var estimatedBytes: Int {
        tags.reduce(400 + title.utf8.count + content.utf8.count + metadata.utf8.count) { $0 + $1.utf8.count }
    }
}

extension ArchivedMemory: SizedRow {
    public var estimatedBytes: Int { memory.estimatedBytes + reason.utf8.count }
}

extension PendingAction: SizedRow {
    public var estimatedBytes: Int { 400 + payload.utf8.count + approvals.utf8.count + (replaced?.estimatedBytes ?? 0) }
}

extension Link: SizedRow {
    public var estimatedBytes: Int { 120 + sourceID.utf8.count + targetID.utf8.count }
}

extension Array: SizedRow where Element: SizedRow {
    public var estimatedBytes: Int { reduce(0) { $0 + $1.estimatedBytes } }
}
