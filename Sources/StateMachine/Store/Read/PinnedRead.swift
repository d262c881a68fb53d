import CSQLite
import Synchronization

/// A read that keeps one state of the store open, so that a large response can be streamed in chunks.
///
/// It is an open read transaction on a connection taken out of the pool, and ends when its last reference is released.
/// It uses almost no memory, but it stops SQLite from reusing the WAL, so both the number of pinned reads and the WAL's
/// growth are limited.
public final class PinnedRead: Sendable {
    private final class ReaderBox: @unchecked Sendable {
        // Sendable: a read sets `State.lastUse` to nil while it uses the connection, so a second read cannot start. The
        // read that creates the `PinnedRead` shares it only by returning it.
        let reader: StoreReader
        init(_ reader: StoreReader) { self.reader = reader }
    }
    private struct State {
        /// The pinned reader, or the reason why the read was aborted.
        var kept: Result<ReaderBox, StoreError>
        /// When the last read ended; nil while a read is running.
        var lastUse: ContinuousClock.Instant? = .now
    }
    private let state: Mutex<State>
    fileprivate let agentID: String?

    fileprivate init(_ reader: StoreReader) {
        state = Mutex(State(kept: .success(ReaderBox(reader))))
        agentID = reader.agentID
    }

    /// Runs `body` on the pinned state. Calls must not overlap.
    /// - Throws: the error of `body`, or an error if the pinned read was aborted.
    public func read<Value>(
        until interruption: ReadInterruption? = nil, _ body: (StoreReader) throws(StoreError) -> Value
    ) throws(StoreError) -> Value {
        let kept = state.withLock { state in
            precondition(state.lastUse != nil, "concurrent reads of one pinned state")
            state.lastUse = nil
            return state.kept
        }
        defer { state.withLock { $0.lastUse = .now } }
        return try kept.get().reader.run(until: interruption, body)
    }

    fileprivate var idleTime: Duration { state.withLock { $0.lastUse?.duration(to: .now) ?? .zero } }

    fileprivate func end(because reason: String) {
        state.withLock { $0.kept = .failure(StoreError(doing: "continue a streamed response", message: reason)) }
    }
}

/// Tracks and limits the pinned reads of one store.
///
/// Overlapping short pins keep the WAL growing just as one long pin does. When the WAL reaches half of its limit the
/// pins are therefore drained: no new pin is accepted until the last one has ended and a checkpoint has restarted the
/// WAL.
final class PinnedReads: Sendable {
    private struct Entry {
        weak var read: PinnedRead?
    }
    private struct State {
        var entries: [Entry] = []
        var isDraining = false
        var drainedAt: ContinuousClock.Instant?
        var reads: [PinnedRead] { entries.compactMap(\.read) }
    }
    /// A pinned read that has been idle for this long is aborted if it blocks a new one.
    private static let idleTimeMax = Duration.seconds(3)
    /// How long to wait for a checkpoint after draining. The next write triggers one; without writes the WAL does not
    /// grow.
    private static let checkpointWait = Duration.milliseconds(500)

    private let options: StoreOptions
    private let state = Mutex(State())

    init(_ options: StoreOptions) { self.options = options }

    var isEmpty: Bool { state.withLock { $0.reads.isEmpty } }
    var isDrained: Bool { state.withLock { $0.isDraining && $0.reads.isEmpty } }

    func recordCheckpoint(walBytes: Int64) {
        let isPinned = state.withLock { state in
            state.isDraining = walBytes > options.pinnedWALBytesMax / 2 && !state.reads.isEmpty
            state.drainedAt = nil
            return state.isDraining
        }
        if isPinned, walBytes > options.pinnedWALBytesMax {
            endAll(because: "too much data was written while the response was being sent")
        }
    }

    func endAll(because reason: String) {
        for entry in state.withLock({ exchange(&$0.entries, with: []) }) { entry.read?.end(because: reason) }
    }

    /// Returns the longest-idle read of an agent that holds more than half of all pinned reads and at least two more
    /// than `newcomer`.
    private static func evictionCandidate(in reads: [PinnedRead], for newcomer: String?) -> PinnedRead? {
        let byAgent = Dictionary(grouping: reads, by: \.agentID)
        let least = max(reads.count / 2, (byAgent[newcomer]?.count ?? 0) + 1)
        return byAgent.first { $0.key != nil && $0.value.count > least }?.value.max { $0.idleTime < $1.idleTime }
    }

    fileprivate func tryAdd(_ pinned: PinnedRead) -> Bool {
        state.withLock { state in
            var reads = state.reads
            defer { state.entries = reads.map { Entry(read: $0) } }
            if !state.isDraining, reads.count >= options.pinnedReadsMax,
                let excess = Self.evictionCandidate(in: reads, for: pinned.agentID)
            {
                excess.end(
                    because:
                        "its agent held more than half of all streamed responses while another response was waiting")
                reads.removeAll { $0 === excess }
            }
            while reads.count >= (state.isDraining ? 1 : options.pinnedReadsMax) {
                guard let idlest = reads.max(by: { $0.idleTime < $1.idleTime }), idlest.idleTime > Self.idleTimeMax
                else { return false }
                idlest.end(because: "its client stopped reading while another response was waiting")
                reads.removeAll { $0 === idlest }
            }
            if state.isDraining {
                let since = state.drainedAt ?? .now
                state.drainedAt = since
                guard since + Self.checkpointWait < .now else { return false }
                state.isDraining = false
            }
            reads.append(pinned)
            return true
        }
    }
}

extension StoreReader {
    /// Pins this reader's state for later reads. A reader can be pinned only once.
    /// - Returns: nil if no further read can be pinned at the moment.
    public func pin() throws(StoreError) -> PinnedRead? {
        let pinned = PinnedRead(self)
        guard let loan, !loan.connection.isPinned, loan.pins.tryAdd(pinned) else { return nil }
        loan.connection.isPinned = true
        // From here on, rows are read once and in order, so a page cache would only waste memory.
        try database.execute("PRAGMA cache_size = -128")
        connection.discardTextTail()
        sqlite3_db_release_memory(database.handle)
        return pinned
    }
}
