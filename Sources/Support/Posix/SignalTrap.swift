import Foundation
import Synchronization

/// Turns SIGINT and SIGTERM into task cancellation, so that child processes and directories can be cleaned up.
///
/// The handlers stay installed from the first use until the process exits, because reinstalling them would miss
/// signals. A second signal exits the process at once. A signal that no `run` call handles exits it after a short
/// delay.
public enum SignalTrap {
    /// Runs `body`. The first signal calls `onSignal` and cancels the body's task, and a second one exits the process.
    /// A signal that arrived since the previous call counts as the first.
    /// - Returns: The body's result, and the signal that was received, if any.
    public static func run<Result: Sendable>(
        onSignal: @escaping @Sendable (Int32) -> Void,
        _ body: @escaping @Sendable () async -> Result
    ) async -> (result: Result, signal: Int32?) {
        let listener = SignalListener.shared
        let (task, number) = listener.begin(onSignal: onSignal, body)
        let result = await task.value
        return (result, listener.end(number))
    }

    /// Runs `body` and cancels its task on the first signal.
    public static func run<Result: Sendable>(
        _ body: @escaping @Sendable () async -> Result
    ) async -> (result: Result, signal: Int32?) {
        await run(onSignal: { _ in }, body)
    }
}

/// The process-wide signal handler. It is created once and never released.
private final class SignalListener: Sendable {
    private struct State {
        /// The running bodies, by number. There are several only when tests run in parallel.
        var bodies: [Int: @Sendable (Int32) -> Void] = [:]
        var begun = 0
        /// The most recent signal, kept until the next `run` call begins.
        var signal: Int32?
        /// Whether the signal arrived while no body was running, and has not been delivered to one yet.
        var isUndelivered = false
    }
    static let shared = SignalListener()
    /// How long a signal waits for the next body. If none begins, there is nothing to clean up and the process exits.
    private static let graceSeconds = 1
    private static let registrationSecondsMax = 1

    private let state = Mutex(State())

    private init() {
        // A dedicated queue, so that unrelated long-running work cannot delay a signal.
        let queue = DispatchQueue(label: "signals")
        let registered = DispatchSemaphore(value: 0)
        let numbers = [SIGINT, SIGTERM]
        for number in numbers {
            signal(number, SIG_IGN)
            let source = DispatchSource.makeSignalSource(signal: number, queue: queue)
            source.setRegistrationHandler { registered.signal() }
            source.setEventHandler { [self] in
                // Capturing the source here keeps it alive for the lifetime of the process.
                if !source.isCancelled { arrived(number) }
            }
            source.resume()
        }
        // Wait for the sources to be registered, because signals are ignored until then.
        for _ in numbers { _ = registered.wait(timeout: .now() + .seconds(Self.registrationSecondsMax)) }
    }

    private func arrived(_ number: Int32) {
        let (isFirst, bodies) = state.withLock { state -> (Bool, [@Sendable (Int32) -> Void]) in
            guard state.signal == nil else { return (false, []) }
            state.signal = number
            state.isUndelivered = state.bodies.isEmpty
            return (true, Array(state.bodies.values))
        }
        guard isFirst else { _exit(128 + number) }
        for body in bodies { body(number) }
        guard bodies.isEmpty else { return }
        DispatchQueue.global().asyncAfter(deadline: .now() + .seconds(Self.graceSeconds)) { [self] in
            if state.withLock({ $0.isUndelivered }) { _exit(128 + number) }
        }
    }

    /// - Returns: The body's task, and the number to pass to `end`.
    func begin<Result: Sendable>(
        onSignal: @escaping @Sendable (Int32) -> Void, _ body: @escaping @Sendable () async -> Result
    ) -> (Task<Result, Never>, Int) {
        let (task, number, signal) = state.withLock { state -> (Task<Result, Never>, Int, Int32?) in
            // Clear a signal that was already delivered to an earlier body.
            if state.bodies.isEmpty, !state.isUndelivered { state.signal = nil }
            state.isUndelivered = false
            state.begun += 1
            // Start the task under the lock, so that it is registered before any signal that it causes is handled.
            let task = Task { await body() }
            state.bodies[state.begun] = { signal in
                onSignal(signal)
                task.cancel()
            }
            return (task, state.begun, state.signal)
        }
        if let signal {
            onSignal(signal)
            task.cancel()
        }
        return (task, number)
    }

    /// - Returns: The signal that the body received, if any.
    func end(_ number: Int) -> Int32? {
        state.withLock { state in
            state.bodies[number] = nil
            return state.signal
        }
    }
}
