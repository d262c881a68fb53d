import CSQLite
import Synchronization

/// One state of the store, kept beyond the read that saw it, so that a large answer can be made piece by piece.
///
/// It is an open read transaction on a connection that has left the pool, and ends with its last reference. It costs
/// almost no memory, but SQLite cannot reuse its write-ahead file meanwhile, so number and growth are bounded.
public final class PinnedRead: Sendable {
    private final class Kept: @unchecked Sendable {
        // Sendable: a read sets `State.lastUse` to nil while it has the connection, so no second one can begin. The
        // read that pins hands the `PinnedRead` to others only by returning.
        let reader: StoreReader
        init(_ reader: StoreReader) { self.reader = reader }
    }
    private struct State {
        /// The failure says why the state was given up.
        var kept: Result<Kept, StoreError>
        /// It is nil while a read runs.
        var lastUse: ContinuousClock.Instant? = .now
    }
    private let state: Mutex<State>
    fileprivate let agentID: String?

    fileprivate init(_ reader: StoreReader) {
        state = Mutex(State(kept: .success(Kept(reader))))
        agentID = reader.agentID
    }

    /// Runs `body` on the kept state. Calls must not overlap.
    /// - Throws: also when the state was given up.
    public func read<Value>(
        until interruption: ReadInterruption? = nil, _ body: (StoreReader) throws(StoreError) -> Value
    ) throws(StoreError) -> Value {
        let kept = state.withLock { state in
            precondition(state.lastUse != nil, "a pinned state is read by one thread at a time")
            state.lastUse = nil
            return state.kept
        }
        defer { state.withLock { $0.lastUse = .now } }
        return try kept.get().reader.run(until: interruption, body)
    }

    fileprivate var idleTime: Duration { state.withLock { $0.lastUse?.duration(to: .now) ?? .zero } }

    fileprivate func end(because reason: String) {
        state.withLock { $0.kept = .failure(StoreError(doing: "go on with a large answer", message: reason)) }
    }
}

/// The pinned reads of one store.
///
/// Short reads that overlap keep the write-ahead file growing just as one long read does. So at half of its bound the
/// pins drain: no new one is made until the last has ended, and a checkpoint has let the file begin again.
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
    /// A read that was not used for this long gives way when it keeps a new one waiting.
    private static let idleTimeMax = Duration.seconds(3)
    /// The checkpoint comes with the next write. Where none comes for this long, nothing grows either.
    private static let checkpointWait = Duration.milliseconds(500)

    private let options: StoreOptions
    private let state = Mutex(State())

    init(_ options: StoreOptions) { self.options = options }

    var isEmpty: Bool { state.withLock { $0.reads.isEmpty } }
    var isDrained: Bool { state.withLock { $0.isDraining && $0.reads.isEmpty } }

    func noteCheckpoint(walBytes: Int64) {
        let isPinned = state.withLock { state in
            state.isDraining = walBytes > options.pinnedWALBytesMax / 2 && !state.reads.isEmpty
            state.drainedAt = nil
            return state.isDraining
        }
        if isPinned, walBytes > options.pinnedWALBytesMax { endAll(because: "too much was written while it was sent") }
    }

    func endAll(because reason: String) {
        for entry in state.withLock({ exchange(&$0.entries, with: []) }) { entry.read?.end(because: reason) }
    }

    /// The idlest read of an agent that has more than half of them, and at least two more than the newcomer.
    private static func overShare(in reads: [PinnedRead], for newcomer: String?) -> PinnedRead? {
        let byAgent = Dictionary(grouping: reads, by: \.agentID)
        let least = max(reads.count / 2, (byAgent[newcomer]?.count ?? 0) + 1)
        return byAgent.first { $0.key != nil && $0.value.count > least }?.value.max { $0.idleTime < $1.idleTime }
    }

    fileprivate func admit(_ pinned: PinnedRead) -> Bool {
        state.withLock { state in
            var reads = state.reads
            defer { state.entries = reads.map { Entry(read: $0) } }
            if !state.isDraining, reads.count >= options.pinnedReadsMax,
                let excess = Self.overShare(in: reads, for: pinned.agentID)
            {
                excess.end(because: "its agent had more than half of the large answers, and another one waited")
                reads.removeAll { $0 === excess }
            }
            while reads.count >= (state.isDraining ? 1 : options.pinnedReadsMax) {
                guard let idlest = reads.max(by: { $0.idleTime < $1.idleTime }), idlest.idleTime > Self.idleTimeMax
                else { return false }
                idlest.end(because: "its client had stopped reading, and another one waited")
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
    /// Keeps this state for later reads. A read can be pinned once.
    /// - Returns: nil when no further state can be kept now.
    public func pin() throws(StoreError) -> PinnedRead? {
        let pinned = PinnedRead(self)
        guard let loan, !loan.reader.isPinned, loan.pins.admit(pinned) else { return nil }
        loan.reader.isPinned = true
        // Rows are read once and in order from here on, so a cache would only take memory.
        try database.execute("PRAGMA cache_size = -128")
        sqlite3_db_release_memory(database.handle)
        return pinned
    }
}
