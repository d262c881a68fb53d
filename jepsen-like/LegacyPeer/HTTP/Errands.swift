import Synchronization

/// Work that nobody waits for: answers under way, deliveries that outlive their request, the catch-up loop.
///
/// Every task of a node runs here, so that a stopped node loses what a dying process would. No work starts after the
/// stop.
final class Errands: Sendable {
    private struct State {
        var running: [Int: Task<Void, Never>] = [:]
        var next = 0
        var isClosed = false
    }
    private let state = Mutex(State())

    /// Nothing is under way: no answer, and no delivery that somebody may still get.
    var isIdle: Bool { state.withLock { $0.running.isEmpty } }

    func start(_ work: @escaping @Sendable () async -> Void) {
        state.withLock { state in
            guard !state.isClosed else { return }
            let number = state.next
            state.next += 1
            // The task takes its own entry away, and cannot do so before this lock is free.
            state.running[number] = Task {
                await work()
                self.state.withLock { $0.running[number] = nil }
            }
        }
    }

    /// Ends everything that can be ended, and waits until it has.
    func stop() async {
        let running = state.withLock { state in
            state.isClosed = true
            return Array(state.running.values)
        }
        for task in running { task.cancel() }
        for task in running { await task.value }
    }
}
