import CSQLite

/// Cancels a read in the middle of a query, using SQLite's progress handler.
///
/// Only the reading thread may use it.
public final class ReadInterruption {
    private let isDue: () -> Bool
    /// Whether the read was interrupted. If so, its result or error must be discarded.
    public private(set) var hasFired = false

    /// - Parameter isDue: polled every few microseconds while SQLite is running. Returning true interrupts the read.
    public init(isDue: @escaping () -> Bool) { self.isDue = isDue }

    fileprivate func poll() -> Int32 {
        hasFired = hasFired || isDue()
        return hasFired ? 1 : 0
    }
}

extension StoreReader {
    /// Virtual machine instructions between polls. SQLite counts them across all runs of a statement, so a loop of
    /// small queries is interrupted too.
    private static let instructionsPerPoll: Int32 = 400

    /// Runs `body` with the interruption installed. An interrupted read statement leaves its transaction open, so the
    /// same state can be read again.
    func run<Result>(
        until interruption: ReadInterruption?, _ body: (StoreReader) throws(StoreError) -> Result
    ) throws(StoreError) -> Result {
        guard let interruption else { return try body(self) }
        let retained = Unmanaged.passRetained(interruption)
        sqlite3_progress_handler(
            database.handle, Self.instructionsPerPoll,
            { $0.map { Unmanaged<ReadInterruption>.fromOpaque($0).takeUnretainedValue().poll() } ?? 0 },
            retained.toOpaque())
        defer {
            sqlite3_progress_handler(database.handle, 0, nil, nil)
            retained.release()
        }
        return try body(self)
    }
}
