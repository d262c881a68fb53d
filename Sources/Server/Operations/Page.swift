// Query results from one snapshot of the store. Small results are loaded into memory. Large ones are streamed to the
// client in chunks, from a snapshot that is pinned: its read transaction stays open until the last chunk.

import Retry

/// The rows of a result, either loaded into memory or still to be read from a pinned snapshot.
public enum Rows<Row: SizedRow>: Sendable {
    case loaded([Row])
    /// Read these rows with `MemoryOperations.chunk`.
    case pinned(PinnedRows<Row>)
}

/// A cursor over rows, together with the pinned snapshot that it reads from.
public struct PinnedRows<Row: SizedRow>: Sendable {
    var cursor: RowCursor<Row>
    var state: PinnedRead
}

/// One page of a paginated list.
public struct Page<Row: SizedRow>: Sendable {
    public var count: Int
    public var rows: Rows<Row>
    /// The row after which the next page starts, or nil if this page is not full.
    public var continuation: Row?
    /// Why an empty page may lack rows that the caller expects.
    public var hint: String?
    /// The number of rows on all pages, if it was requested.
    public var total: ListTotal?
}

/// The size limits of pages and of streamed chunks.
public enum PageLimits {
    public static let rowsMax = 1_000
    /// A page of at most this many rows is read ahead of larger ones.
    static let smallRowsMax = 100
    public static let totalMax = 10_000
    /// Pages larger than this are streamed instead of being held in memory.
    static let loadedBytesMax = 2 << 20
    static let chunkBytes = 192 << 10
    /// A page from several shards is held in memory, and each of them sends the rows that its offset skips.
    static let gatheredBytesMax = 32 << 20
    static let gatheredOffsetMax = 1_000
}

extension StoreReader {
    /// Loads the selected rows, or pins the snapshot if they are too large to load. Returns nil if a pin is needed but
    /// the store allows no more at the moment.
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
    /// Runs a query that may need to pin its snapshot. If `body` returns nil because it could not, the query is retried
    /// with backoff until the read timeout.
    /// - Parameter limit: The most rows that the query returns.
    func pagedQuery<Value: Sendable>(
        _ name: String, _ caller: Caller, limit: Int = .max,
        _ body: @escaping @Sendable (StoreReader, Moment) throws(StoreError) -> Value?
    ) async throws(OperationError) -> Stamped<Value> {
        let deadline = ContinuousClock.now + .milliseconds(caller.milliseconds(atMost: options.readTimeoutMilliseconds))
        let refusal = OperationError(.service(.overloaded(reason: "too many large responses are in progress")))
        var backoff = Backoff(milliseconds: 100...600)
        while true {
            let found = try await query(name, caller, isSmall: limit <= PageLimits.smallRowsMax, body)
            if let value = found.value { return found.with(value) }
            let pause = backoff.next()
            guard ContinuousClock.now + pause < deadline else { throw refusal }
            do { try await Task.sleep(for: pause) } catch { throw refusal }
        }
    }

    /// Reads the next chunk of rows and encodes it on the same read thread.
    /// - Returns: The encoded rows, and the remaining rows or nil after the last chunk.
    public func chunk<Row>(
        of rows: PinnedRows<Row>, _ caller: Caller, encode: @escaping @Sendable ([Row]) -> [UInt8]
    ) async throws(OperationError) -> (bytes: [UInt8], rest: PinnedRows<Row>?) {
        try authenticator.reauthenticate(caller)
        do throws(ServiceError) {
            // There is no deadline, because a response that has started streaming can no longer be rejected.
            return try await service.read(ReadContext(client: caller.client, name: "piece"), in: rows.state) {
                (reader) throws(StoreError) in
                let (found, rest) = try rows.cursor.next(reader, PageLimits.chunkBytes)
                let bytes = encode(found)
                caller.ticket?.spend(bytes: bytes.count)
                return (bytes, rest.map { PinnedRows(cursor: $0, state: rows.state) })
            }
        } catch {
            throw OperationError(.service(error))
        }
    }

    /// Encodes a large result on a read thread, so that the event loop stays free for other clients.
    public func encodeOnReadThread(
        _ caller: Caller, _ encode: @escaping @Sendable () -> [UInt8]
    ) async throws(OperationError) -> [UInt8] {
        var context = ReadContext(client: caller.client)
        context.isEncoding = true
        context.skipsOpenTransaction = true
        do { return try await service.read(context, in: nil) { _ in encode() } } catch {
            throw failure(error, during: "encoding")
        }
    }
}

/// The number of memories in a list. Unless it selects only by namespace, counting stops at `PageLimits.totalMax`.
public struct ListTotal: Sendable {
    public var count: Int
    public var isExact: Bool
}

extension ListTotal {
    init(of query: ListQuery, _ reader: StoreReader, now: String) throws(StoreError) {
        if let count = try reader.countOfNamespaces(query, now: now) {
            self.init(count: count, isExact: true)
        } else {
            self.init(bounded: try reader.count(query, now: now, limit: PageLimits.totalMax + 1))
        }
    }

    init(bounded count: Int) {
        self.init(count: min(count, PageLimits.totalMax), isExact: count <= PageLimits.totalMax)
    }
}
