import CSQLite

/// Breaks a read off in the middle of a query, by SQLite's progress handler.
///
/// It is used by the one thread that reads.
public final class ReadInterruption {
    private let isDue: () -> Bool
    /// The read was broken off. Whatever it returned or threw must be dropped.
    public private(set) var hasFired = false

    /// - Parameter isDue: is asked every few microseconds while SQLite works; true ends the read.
    public init(isDue: @escaping () -> Bool) { self.isDue = isDue }

    fileprivate func ask() -> Int32 {
        hasFired = hasFired || isDue()
        return hasFired ? 1 : 0
    }
}

extension StoreReader {
    /// SQLite counts these over all runs of a statement, so a loop of small queries is broken off too.
    private static let instructionsPerAsk: Int32 = 400

    /// A reading statement that is interrupted leaves its transaction open, so the state can be read again.
    func run<Result>(
        until interruption: ReadInterruption?, _ body: (StoreReader) throws(StoreError) -> Result
    ) throws(StoreError) -> Result {
        guard let interruption else { return try body(self) }
        let retained = Unmanaged.passRetained(interruption)
        sqlite3_progress_handler(
            database.handle, Self.instructionsPerAsk,
            { $0.map { Unmanaged<ReadInterruption>.fromOpaque($0).takeUnretainedValue().ask() } ?? 0 },
            retained.toOpaque())
        defer {
            sqlite3_progress_handler(database.handle, 0, nil, nil)
            retained.release()
        }
        return try body(self)
    }
}
