import Dispatch
import JSON
import MCP
import Synchronization

/// The queue of messages that have been read but not yet handled.
///
/// Messages are handled one at a time and in order, as in v0.6.3, so a script's recall sees its earlier store. Reading
/// runs ahead by a bounded amount, so that a cancellation can reach the call that it refers to.
final class Backlog: Sendable {
    struct Entry: Sendable {
        var number: Int
        var message: Result<RPCMessage, RPCError>
        var bytes: [UInt8]
    }

    private struct State {
        var lastNumber = 0
        /// The request IDs of the entries that are queued or running, by entry number. Cancelling an entry removes it.
        var pending: [Int: JSONValue] = [:]
        var running: (number: Int, task: Task<Void, Never>)?
    }

    /// Reading blocks while this many units are queued. A message costs one unit, plus one for every `unitBytes` of its
    /// size.
    private static let unitsMax = 512
    private static let unitBytes = 64 << 10

    private let capacity = DispatchSemaphore(value: unitsMax)
    private let state = Mutex(State())
    private let queue = AsyncStream.makeStream(of: Entry.self)

    /// Queues a message, blocking while the backlog is full.
    /// - Returns: The number of the new entry.
    @discardableResult
    func add(_ message: Result<RPCMessage, RPCError>, bytes: [UInt8]) -> Int {
        var id = JSONValue.null
        if case .success(let message) = message {
            id = message.id ?? .null
            if let cancelled = message.cancelledID { cancel(cancelled) }
        }
        for _ in 0...bytes.count / Self.unitBytes { capacity.wait() }
        let number = state.withLock { state in
            state.lastNumber += 1
            state.pending[state.lastNumber] = id
            return state.lastNumber
        }
        queue.continuation.yield(Entry(number: number, message: message, bytes: bytes))
        return number
    }

    /// Removes an entry from the queue so that the caller can handle it out of order.
    /// - Returns: False if the entry has already started or was cancelled.
    func withdraw(_ number: Int) -> Bool {
        state.withLock { $0.running?.number != number && $0.pending.removeValue(forKey: number) != nil }
    }

    func finish() { queue.continuation.finish() }

    /// Handles the entries in order until the input has ended and the queue is empty. Cancelling a request cancels the
    /// task that runs `handle` for it.
    func drain(_ handle: @escaping @Sendable (Entry) async -> Void) async {
        for await entry in queue.stream {
            let task = state.withLock { state in
                state.running = state.pending[entry.number] == nil ? nil : (entry.number, Task { await handle(entry) })
                return state.running?.task
            }
            await task?.value
            state.withLock { $0.pending[entry.number] = nil }
            for _ in 0...entry.bytes.count / Self.unitBytes { capacity.signal() }
        }
    }

    private func cancel(_ id: JSONValue) {
        let task = state.withLock { state in
            state.pending = state.pending.filter { $0.value != id }
            return state.running.flatMap { state.pending[$0.number] == nil ? $0.task : nil }
        }
        task?.cancel()
    }
}

extension RPCMessage {
    var cancelledID: JSONValue? {
        method == "notifications/cancelled" ? parameters["requestId"].flatMap { $0.isNull ? nil : $0 } : nil
    }
}
