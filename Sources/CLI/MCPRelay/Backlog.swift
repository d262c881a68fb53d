import Dispatch
import JSON
import MCP
import Synchronization

/// The messages that were read and not yet answered.
///
/// They are answered one at a time in their order, as by v0.6.3, so a script's recall sees its store. Reading goes ahead of
/// that, within a bound, so that a cancellation reaches the call that it is about.
final class Backlog: Sendable {
    struct Entry: Sendable {
        var number: Int
        var message: Result<RPCMessage, RPCError>
        var bytes: [UInt8]
    }

    private struct State {
        var lastNumber = 0
        /// A cancelled entry is no longer here.
        var wanted: [Int: JSONValue] = [:]
        var running: (number: Int, task: Task<Void, Never>)?
    }

    /// Reading waits while so many units are held: one for each message, and one more for each `unitBytes` of it.
    private static let unitsMax = 512
    private static let unitBytes = 64 << 10

    private let room = DispatchSemaphore(value: unitsMax)
    private let state = Mutex(State())
    private let queue = AsyncStream.makeStream(of: Entry.self)

    /// Blocks while the backlog is full.
    /// - Returns: the number of the entry.
    @discardableResult
    func add(_ message: Result<RPCMessage, RPCError>, bytes: [UInt8]) -> Int {
        var id = JSONValue.null
        if case .success(let message) = message {
            id = message.id ?? .null
            if let cancelled = message.cancelledID { cancel(cancelled) }
        }
        for _ in 0...bytes.count / Self.unitBytes { room.wait() }
        let number = state.withLock { state in
            state.lastNumber += 1
            state.wanted[state.lastNumber] = id
            return state.lastNumber
        }
        queue.continuation.yield(Entry(number: number, message: message, bytes: bytes))
        return number
    }

    /// - Returns: false when the entry's turn has come already, or it was cancelled.
    func withdraw(_ number: Int) -> Bool {
        state.withLock { $0.running?.number != number && $0.wanted.removeValue(forKey: number) != nil }
    }

    func finish() { queue.continuation.finish() }

    /// Returns when the input has ended and all of it was handled. The task of `handle` is cancelled with its request.
    func drain(_ handle: @escaping @Sendable (Entry) async -> Void) async {
        for await entry in queue.stream {
            let task = state.withLock { state in
                state.running = state.wanted[entry.number] == nil ? nil : (entry.number, Task { await handle(entry) })
                return state.running?.task
            }
            await task?.value
            state.withLock { $0.wanted[entry.number] = nil }
            for _ in 0...entry.bytes.count / Self.unitBytes { room.signal() }
        }
    }

    private func cancel(_ id: JSONValue) {
        let task = state.withLock { state in
            state.wanted = state.wanted.filter { $0.value != id }
            return state.running.flatMap { state.wanted[$0.number] == nil ? $0.task : nil }
        }
        task?.cancel()
    }
}

extension RPCMessage {
    var cancelledID: JSONValue? {
        method == "notifications/cancelled" ? parameters["requestId"].flatMap { $0.isNull ? nil : $0 } : nil
    }
}
