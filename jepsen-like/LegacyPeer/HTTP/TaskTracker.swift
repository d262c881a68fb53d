import Synchronization

/// Tracks a node's background tasks: request handlers, deliveries that outlive their request, and the catch-up loop.
///
/// Every task of a node runs here, so that stopping the node loses the same work as a process crash. No task starts
/// after `stop()`.
final class TaskTracker: Sendable {
    private struct State {
        var running: [Int: Task<Void, Never>] = [:]
        var next = 0
        var isClosed = false
    }
    private let state = Mutex(State())

    /// Whether no task is running, so that no response or delivery is still in flight.
    var isIdle: Bool { state.withLock { $0.running.isEmpty } }

    func start(_ work: @escaping @Sendable () async -> Void) {
        state.withLock { state in
            guard !state.isClosed else { return }
            let number = state.next
            state.next += 1
            // The task removes its own entry, which it cannot do until this lock is released.
            state.running[number] = Task {
                await work()
                self.state.withLock { $0.running[number] = nil }
            }
        }
    }

    /// Cancels all tasks and waits for them to finish.
    func stop() async {
        let running = state.withLock { state in
            state.isClosed = true
            return Array(state.running.values)
        }
        for task in running { task.cancel() }
        for task in running { await task.value }
    }
}
