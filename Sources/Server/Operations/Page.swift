// Rows of one state of the store. Few are in memory; many are read piece by piece while the client takes them.

public enum Rows<Row: WeighedRow>: Sendable {
    case loaded([Row])
    /// `MemoryOperations.piece` reads these.
    case pinned(PinnedRows<Row>)
}

public struct PinnedRows<Row: WeighedRow>: Sendable {
    var cursor: RowCursor<Row>
    var state: PinnedRead
}

public struct Page<Row: WeighedRow>: Sendable {
    public var count: Int
    public var rows: Rows<Row>
    /// The row behind which the next page begins; nil when this page is not full.
    public var continuation: Row?
}

public enum PageLimits {
    public static let rowsMax = 1_000
    /// A page that weighs more is not held in memory.
    static let loadedBytesMax = 2 << 20
    static let pieceBytes = 192 << 10
}

extension StoreReader {
    /// - Returns: nil when the rows are too many to load, and no further state can be kept.
    func page<Row>(_ selection: Selection<Row>, limit: Int) throws(StoreError) -> Page<Row>? {
        let (rows, rest) = try selection.cursor.next(self, PageLimits.loadedBytesMax)
        let isFull = selection.count == limit
        if rest == nil { return Page(count: rows.count, rows: .loaded(rows), continuation: isFull ? rows.last : nil) }
        let last = isFull ? try selection.last(self) : nil
        return try pin().map {
            Page(
                count: selection.count, rows: .pinned(PinnedRows(cursor: selection.cursor, state: $0)),
                continuation: last)
        }
    }
}

extension MemoryOperations {
    /// A query that may have to pin its state, and returns nil when it cannot. It is then tried again for as long
    /// as a read may wait.
    func pagedQuery<Value: Sendable>(
        _ name: String, _ caller: Caller, _ body: @escaping @Sendable (StoreReader, Moment) throws(StoreError) -> Value?
    ) async throws(OperationError) -> Stamped<Value> {
        let deadline = ContinuousClock.now + .milliseconds(caller.milliseconds(atMost: options.readTimeoutMilliseconds))
        let refusal = OperationError(.service(.overloaded(reason: "too many large answers are under way")))
        var pause = Duration.milliseconds(100)
        while true {
            let found = try await query(name, caller, body)
            if let value = found.value { return found.with(value) }
            guard ContinuousClock.now + pause < deadline else { throw refusal }
            do { try await Task.sleep(for: pause) } catch { throw refusal }
            pause = min(pause * 2, .milliseconds(600))
        }
    }

    /// Reads the next rows, and encodes them on the thread that read them.
    /// - Returns: `rest` is nil behind the last row.
    public func piece<Row>(
        of rows: PinnedRows<Row>, _ caller: Caller, encode: @escaping @Sendable ([Row]) -> [UInt8]
    ) async throws(OperationError) -> (bytes: [UInt8], rest: PinnedRows<Row>?) {
        try readmit(caller)
        do throws(ServiceError) {
            // There is no deadline, because an answer that has begun can no longer be refused.
            return try await service.read(ReadTurn(client: caller.client, name: "piece"), in: rows.state) {
                (reader) throws(StoreError) in
                let (found, rest) = try rows.cursor.next(reader, PageLimits.pieceBytes)
                let bytes = encode(found)
                caller.ticket?.spend(bytes: bytes.count)
                return (bytes, rest.map { PinnedRows(cursor: $0, state: rows.state) })
            }
        } catch {
            throw OperationError(.service(error))
        }
    }

    /// Encodes a large result on a reading thread, so that the surface's own thread stays free for other clients.
    public func encodeAside(
        _ caller: Caller, _ encode: @escaping @Sendable () -> [UInt8]
    ) async throws(OperationError) -> [UInt8] {
        var turn = ReadTurn(client: caller.client)
        turn.isFinishing = true
        do { return try await service.read(turn, in: nil) { _ in encode() } } catch {
            throw failure(error, during: "encoding")
        }
    }
}
