import Retry
import Synchronization

/// Wakes background jobs when something has happened that may give them work.
///
/// A signal says nothing about its cause: each job derives its work from the current state. Jobs pause between rounds,
/// and a signal during a round or a pause only increments a counter, so a stream of writes causes no extra wakeups.
public final class Activity: Sendable {
    /// One job's view of the signals. The first wait does not wait for a signal.
    public final class Listener: Sendable {
        private let activity: Activity
        private let seen = Atomic<UInt64>(0)

        fileprivate init(_ activity: Activity) { self.activity = activity }

        /// Sleeps for `pause`, and then until there has been a signal since the previous wait returned.
        /// - Parameter limit: Ends the wait without a signal, but not before `pause`. A job with a deadline or with
        ///   unfinished work must pass one.
        /// - Returns: False if the task was cancelled.
        public func wait(atLeast pause: Duration, atMost limit: Duration? = nil) async -> Bool {
            await Task.pause(for: pause)
            let rest = limit.map { $0 - pause }
            if rest.map({ $0 > .zero }) ?? true {
                await activity.wait(beyond: seen.load(ordering: .relaxed), atMost: rest)
            }
            seen.store(activity.state.withLock { $0.count }, ordering: .relaxed)
            return !Task.isCancelled
        }
    }

    private struct State {
        var count: UInt64 = 1
        var lastID: UInt64 = 0
        var sleepers: [UInt64: AsyncStream<Never>.Continuation] = [:]
    }

    private let state = Mutex(State())

    public init() {}

    public func makeListener() -> Listener { Listener(self) }

    /// Call it after the change is visible to other threads. It does not block.
    public func signal() {
        let sleepers = state.withLock { state in
            state.count += 1
            return exchange(&state.sleepers, with: [:])
        }
        for sleeper in sleepers.values { sleeper.finish() }
    }

    private func wait(beyond seen: UInt64, atMost limit: Duration?) async {
        let (end, sleeper) = AsyncStream.makeStream(of: Never.self)
        let id = state.withLock { state -> UInt64? in
            guard state.count == seen else { return nil }
            state.lastID += 1
            state.sleepers[state.lastID] = sleeper
            return state.lastID
        }
        guard let id else { return }
        let timer = limit.map { limit in
            Task {
                await Task.pause(for: limit)
                sleeper.finish()
            }
        }
        for await _ in end {}
        timer?.cancel()
        state.withLock { $0.sleepers[id] = nil }
    }
}
