import Foundation
import Logging
import Synchronization

/// Why a node stopped in order.
public enum NodeEnd: Hashable, Sendable {
    /// It was told to.
    case stopped
    /// The cluster removed it while it ran: it has nothing more to do.
    case removed
    /// The cluster does not take this node, and starting it again would not change that; says what would.
    case refused(String)

    static let removedText =
        "this node was removed from the cluster. Ids are never used twice: to take part again, join as a new node "
        + "with an empty directory (mneme serve --join)"
}

/// The first reason to stop that comes from inside the node.
///
/// The reason is kept, so that it is not lost if it comes before anybody asks for it.
final class EndSignal: Sendable {
    private struct State {
        var end: NodeEnd?
        var waiter: CheckedContinuation<NodeEnd?, Never>?
    }
    private let state = Mutex(State())
    private let removed = Atomic<Bool>(false)
    private let logger: Logger

    /// Whether the cluster removed this node: nobody answers it any more.
    var isRemoved: Bool { removed.load(ordering: .relaxed) }

    init(logger: Logger) { self.logger = logger }

    /// Ends the process without an orderly stop: nothing may be answered or acknowledged any more. What is on the
    /// disk is what a restart begins with.
    /// - Parameter isFinal: starting again would not change it, so a supervisor should not.
    func stopAtOnce(_ reason: String, isFinal: Bool = false) -> Never {
        logger.critical("stopping at once: \(reason)")
        // The other lanes run on meanwhile, so the wait is short.
        NodeOutput.drain(milliseconds: 500)
        _exit(isFinal ? 78 : 70)
    }

    /// Any thread; later calls change nothing.
    func end(_ end: NodeEnd) {
        let (isFirst, waiter) = state.withLock { state -> (Bool, CheckedContinuation<NodeEnd?, Never>?) in
            guard state.end == nil else { return (false, nil) }
            state.end = end
            defer { state.waiter = nil }
            return (true, state.waiter)
        }
        guard isFirst else { return }
        if end == .removed { removed.store(true, ordering: .relaxed) }
        if case .refused(let reason) = end { logger.error("the cluster does not take this node: \(reason)") }
        waiter?.resume(returning: end)
    }

    /// Waits for a reason; one waiter only.
    /// - Returns: nil when the task was cancelled.
    func value() async -> NodeEnd? {
        await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                let answer: NodeEnd?? = state.withLock { state in
                    if let end = state.end { return .some(end) }
                    if Task.isCancelled { return .some(nil) }
                    state.waiter = continuation
                    return nil
                }
                if let answer { continuation.resume(returning: answer) }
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
