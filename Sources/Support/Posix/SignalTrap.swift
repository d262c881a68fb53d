import Foundation
import Synchronization

/// Ctrl-C and SIGTERM as events instead of sudden death, so that children and directories can be cleaned up.
///
/// The handlers stay installed from the first use until the process ends, because installing them anew would miss
/// signals in later uses. A second signal ends the process at once, and so does, shortly after, one that nobody
/// handles.
public enum SignalTrap {
    /// Runs `body`; the first signal calls `onSignal` and cancels the body's task, a second one ends the process. One
    /// that came since the last use counts as the first.
    /// - Returns: the body's result and the signal that came, if any.
    public static func run<Result: Sendable>(
        onSignal: @escaping @Sendable (Int32) -> Void,
        _ body: @escaping @Sendable () async -> Result
    ) async -> (result: Result, signal: Int32?) {
        let listener = SignalListener.shared
        let (task, number) = listener.begin(onSignal: onSignal, body)
        let result = await task.value
        return (result, listener.end(number))
    }

    /// The same for bodies that need no more than to be cancelled.
    public static func run<Result: Sendable>(
        _ body: @escaping @Sendable () async -> Result
    ) async -> (result: Result, signal: Int32?) {
        await run(onSignal: { _ in }, body)
    }
}

/// What listens. It is made once and never ends.
private final class SignalListener: Sendable {
    private struct State {
        /// The running bodies, by number. There are several only when tests run in parallel.
        var bodies: [Int: @Sendable (Int32) -> Void] = [:]
        var begun = 0
        /// The last one, until the next use begins.
        var signal: Int32?
        /// It came when no body ran, and none has heard of it.
        var isUnheard = false
    }
    static let shared = SignalListener()
    /// How long a signal waits for the next body. If none begins, there is nothing to clean up and the process exits.
    private static let graceSeconds = 1
    private static let registrationSecondsMax = 1

    private let state = Mutex(State())

    private init() {
        // One of its own, so that nobody's long work keeps a signal waiting.
        let queue = DispatchQueue(label: "signals")
        let registered = DispatchSemaphore(value: 0)
        let numbers = [SIGINT, SIGTERM]
        for number in numbers {
            signal(number, SIG_IGN)
            let source = DispatchSource.makeSignalSource(signal: number, queue: queue)
            source.setRegistrationHandler { registered.signal() }
            source.setEventHandler { [self] in
                // Naming the source here keeps it alive for as long as the process lives.
                if !source.isCancelled { arrived(number) }
            }
            source.resume()
        }
        // Until then a signal would be ignored instead of heard.
        for _ in numbers { _ = registered.wait(timeout: .now() + .seconds(Self.registrationSecondsMax)) }
    }

    private func arrived(_ number: Int32) {
        let (isFirst, bodies) = state.withLock { state -> (Bool, [@Sendable (Int32) -> Void]) in
            guard state.signal == nil else { return (false, []) }
            state.signal = number
            state.isUnheard = state.bodies.isEmpty
            return (true, Array(state.bodies.values))
        }
        guard isFirst else { _exit(128 + number) }
        for body in bodies { body(number) }
        guard bodies.isEmpty else { return }
        DispatchQueue.global().asyncAfter(deadline: .now() + .seconds(Self.graceSeconds)) { [self] in
            if state.withLock({ $0.isUnheard }) { _exit(128 + number) }
        }
    }

    /// - Returns: the task of the body, and its number here.
    func begin<Result: Sendable>(
        onSignal: @escaping @Sendable (Int32) -> Void, _ body: @escaping @Sendable () async -> Result
    ) -> (Task<Result, Never>, Int) {
        let (task, number, signal) = state.withLock { state -> (Task<Result, Never>, Int, Int32?) in
            // That one was heard by an earlier use.
            if state.bodies.isEmpty, !state.isUnheard { state.signal = nil }
            state.isUnheard = false
            state.begun += 1
            // Begun under the lock: a signal that the body brings about finds it in the list.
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

    /// - Returns: the signal that the body heard, if any.
    func end(_ number: Int) -> Int32? {
        state.withLock { state in
            state.bodies[number] = nil
            return state.signal
        }
    }
}
