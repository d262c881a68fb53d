import Synchronization

/// An event sent to the core queue from another thread.
enum NodeEvent: Sendable {
    case input(Input)
    case messages([RaftMessage])
    case snapshot(SnapshotEvent)
    case conditional(ConditionalProposal)

    var isTick: Bool {
        switch self {
        case .input(.tick), .snapshot(.tick): true
        default: false
        }
    }
}

/// Collects events, proposals and reads for the core queue, which is woken once per batch.
///
/// Waking another thread costs microseconds, so everything that arrives while the queue is busy or waking joins the
/// same batch. The mailbox never runs work itself, and preserves the order of each sender's events.
final class Mailbox: Sendable {
    struct Batch {
        var events: [NodeEvent] = []
        var proposals: [Proposal] = []
        var reads: [ReadID] = []
        var leaderLeaseReads: [ReadID] = []
    }
    private struct State {
        var batch = Batch()
        var wakePending = false
        /// Separate from `wakePending`, because ticks and messages must never wait for a client's deferred wakeup.
        var lateWakePending = false
    }
    private let state = Mutex(State())

    /// Adds to the batch using `add`. Returns true if the caller must wake the core queue.
    func put(_ add: (inout Batch) -> Void) -> Bool {
        state.withLock { state in
            add(&state.batch)
            if state.wakePending { return false }
            state.wakePending = true
            return true
        }
    }

    /// Like `put`, for a caller that may defer the wakeup.
    func gather(_ add: (inout Batch) -> Void) -> Bool {
        state.withLock { state in
            add(&state.batch)
            if state.wakePending || state.lateWakePending { return false }
            state.lateWakePending = true
            return true
        }
    }

    /// Adds an event without requesting a wakeup.
    func add(_ event: NodeEvent) { state.withLock { $0.batch.events.append(event) } }

    /// Removes and returns the current batch. The next `put` requests a new wakeup.
    func take() -> Batch {
        state.withLock { state in
            var batch = Batch()
            swap(&batch, &state.batch)
            state.wakePending = false
            state.lateWakePending = false
            return batch
        }
    }
}

/// Batches work items for a consumer on a serial queue, as used by the log writer and the applier. It only coalesces
/// wakeups; the producer bounds its size through the core's byte limits.
final class BatchQueue<Item: Sendable>: Sendable {
    private struct State {
        var items: [Item] = []
        var wakePending = false
    }
    private let state = Mutex(State())
    private let serialQueue: any SerialQueue

    init(serialQueue: any SerialQueue) { self.serialQueue = serialQueue }

    /// Appends `items` and schedules `drain` on the serial queue, unless it is already scheduled.
    func put(_ items: [Item], drain: @escaping @Sendable () -> Void) {
        let wake = state.withLock { state in
            state.items.append(contentsOf: items)
            if state.wakePending { return false }
            state.wakePending = true
            return true
        }
        if wake { serialQueue.submit(drain) }
    }

    func take() -> [Item] {
        state.withLock { state in
            var items: [Item] = []
            swap(&items, &state.items)
            state.wakePending = false
            return items
        }
    }
}
