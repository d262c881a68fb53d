import Foundation
import Logging
import Synchronization

/// The reason for a node's graceful shutdown.
public enum StopReason: Hashable, Sendable {
    /// The node was asked to stop.
    case stopped
    /// The cluster removed the node while it was running.
    case removed
    /// The cluster rejects this node, and a restart would not help. The message says how to fix it.
    case refused(String)

    static let removedText =
        """
        this node was removed from the cluster. Node IDs are never reused: to take part again, join as a new node with \
        an empty directory (mneme serve --join)
        """
}

/// Delivers the first reason to stop that arises inside the node.
///
/// The reason is stored, so that it is not lost if it arrives before `value()` is called.
final class StopSignal: Sendable {
    private struct State {
        var end: StopReason?
        var waiter: CheckedContinuation<StopReason?, Never>?
    }
    private let state = Mutex(State())
    private let removed = Atomic<Bool>(false)
    private let stopping = Atomic<Bool>(false)
    /// Held by the first caller of `exitImmediately` until the process ends.
    private let exiting = Mutex(())
    private let logger: Logger

    /// Whether the cluster removed this node. The other members no longer respond to it.
    var isRemoved: Bool { removed.load(ordering: .relaxed) }

    /// Whether a shutdown has begun. The node may still serve clients for a while.
    var isStopping: Bool { stopping.load(ordering: .relaxed) }

    func beginStopping() { stopping.store(true, ordering: .relaxed) }

    init(logger: Logger) { self.logger = logger }

    /// Exits immediately without a graceful shutdown, so that nothing more is served or acknowledged. A restart
    /// recovers from the disk.
    /// - Parameters:
    ///   - isFinal: Whether a restart cannot help. The exit code is then 78 instead of 70, for the supervisor.
    ///   - cleanUp: Runs to its end, even if it gives another thread a reason to exit.
    func exitImmediately(_ reason: String, isFinal: Bool = false, cleanUp: () -> Void = {}) -> Never {
        exiting.withLock { _ -> Never in
            logger.critical("stopping at once: \(reason)")
            // Wait only briefly, because the other queues keep running meanwhile.
            NodeOutput.drain(milliseconds: 500)
            cleanUp()
            _exit(isFinal ? 78 : 70)
        }
    }

    /// Requests a graceful shutdown. It can be called from any thread, and only the first call has an effect.
    func end(_ end: StopReason) {
        let (isFirst, waiter) = state.withLock { state -> (Bool, CheckedContinuation<StopReason?, Never>?) in
            guard state.end == nil else { return (false, nil) }
            state.end = end
            defer { state.waiter = nil }
            return (true, state.waiter)
        }
        guard isFirst else { return }
        if end == .removed { removed.store(true, ordering: .relaxed) }
        if case .refused(let reason) = end { logger.error("the cluster rejects this node: \(reason)") }
        waiter?.resume(returning: end)
    }

    /// Waits for a reason to stop. Only one task may wait at a time.
    /// - Returns: Nil if the task was cancelled.
    func value() async -> StopReason? {
        await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                let result: StopReason?? = state.withLock { state in
                    if let end = state.end { return .some(end) }
                    if Task.isCancelled { return .some(nil) }
                    state.waiter = continuation
                    return nil
                }
                if let result { continuation.resume(returning: result) }
            }
        } onCancel: {
            let waiter = state.withLock { state in
                defer { state.waiter = nil }
                return state.waiter
            }
            waiter?.resume(returning: nil)
        }
    }
}
