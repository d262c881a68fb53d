/// One state of the store, kept beyond the read that saw it, so that a large answer can be made piece by piece.
///
/// It is an open read transaction on a connection that has left the pool, and ends with its last reference. It costs
/// almost no memory, but SQLite cannot reuse its write-ahead file meanwhile, so number and growth are bounded.
import CSQLite
import Synchronization

public final class PinnedRead: @unchecked Sendable {
    // Sendable: `reader` is touched only under `lastUse`, and a read takes it out, so one thread at a time has the
    // connection. The read that pins hands this object to others only by returning.
    private var reader: StoreReader?
    /// It is nil while a read runs.
    private let lastUse = Mutex<ContinuousClock.Instant?>(.now)
    private let walBytesMax: UInt64

    fileprivate init(_ reader: StoreReader, walBytesMax: UInt64) throws(StoreError) {
        self.reader = reader
        // The file never shrinks, so only further growth counts.
        self.walBytesMax = max(walBytesMax, try Self.walBytes(reader.database))
        // Rows are read once and in order from here on, so a cache would only take memory.
        try reader.database.execute("PRAGMA cache_size = -128")
        sqlite3_db_release_memory(reader.database.handle)
    }

    private static func walBytes(_ database: Database) throws(StoreError) -> UInt64 {
        try database.files.size(database.path + "-wal")
    }

    /// Runs `body` on the kept state. Calls must not overlap.
    /// - Throws: also when the state was given up.
    public func read<Result>(
        until interruption: ReadInterruption? = nil, _ body: (StoreReader) throws(StoreError) -> Result
    ) throws(StoreError) -> Result {
        let taken = Taken()
        lastUse.withLock { use in (taken.reader, reader, use) = (reader, nil, nil) }
        guard let kept = taken.reader, try Self.walBytes(kept.database) <= walBytesMax else {
            throw StoreError(doing: "go on with a large answer", message: "its client read it too slowly")
        }
        defer { lastUse.withLock { use in (reader, use) = (taken.reader, .now) } }
        return try kept.run(until: interruption, body)
    }

    /// Carries the reader past the lock. Sendable: it never leaves the call that made it.
    private final class Taken: @unchecked Sendable {
        var reader: StoreReader?
    }

    fileprivate var idleTime: Duration { lastUse.withLock { $0?.duration(to: .now) ?? .zero } }

    fileprivate func end() { lastUse.withLock { _ in reader = nil } }
}

/// The pinned reads of one store.
final class PinnedReads: Sendable {
    private struct Entry {
        weak var read: PinnedRead?
    }
    /// When all places are taken, a read that was not used for this long gives way to a new one.
    private static let idleTimeMax = Duration.seconds(2)

    private let options: StoreOptions
    private let entries = Mutex<[Entry]>([])

    init(_ options: StoreOptions) { self.options = options }

    fileprivate func pin(_ reader: StoreReader) throws(StoreError) -> PinnedRead? {
        let pinned = try PinnedRead(reader, walBytesMax: options.pinnedWALBytesMax)
        return entries.withLock { entries in
            var reads = entries.compactMap(\.read)
            if reads.count >= options.pinnedReadsMax {
                guard let idlest = reads.max(by: { $0.idleTime < $1.idleTime }), idlest.idleTime > Self.idleTimeMax
                else { return nil }
                idlest.end()
                reads.removeAll { $0 === idlest }
            }
            entries = (reads + [pinned]).map { Entry(read: $0) }
            return pinned
        }
    }

    func endAll() { for entry in entries.withLock({ $0 }) { entry.read?.end() } }
}

extension StoreReader {
    /// Keeps this state for later reads. A read can be pinned once.
    /// - Returns: nil when too many states are kept already.
    public func pin() throws(StoreError) -> PinnedRead? {
        guard let loan, !loan.reader.isPinned else { return nil }
        loan.reader.isPinned = true
        return try loan.pins.pin(self)
    }
}
