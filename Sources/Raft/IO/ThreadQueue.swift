import Dispatch
import Glibc
import Synchronization

/// The thread could not be started.
public struct ThreadQueueError: Error, Hashable, Sendable, CustomStringConvertible {
    public var name: String
    /// The error number that `pthread_create` returned.
    public var errorNumber: Int32
    public var description: String { "cannot start the thread \(name): error \(errorNumber) (\(reason))" }
    private var reason: String { String(cString: strerror(errorNumber)) }
}

/// A `SerialQueue` that runs its work on a dedicated thread.
///
/// The thread takes work in batches, with one lock acquisition and at most one wakeup per batch. The queue never runs
/// work inline, blocks in `submit`, or drops work submitted before `stop`. It is unbounded, so callers must limit the
/// bytes they have in flight, as `RaftNode` does.
public final class ThreadQueue: SerialQueue {
    /// A closure that runs on the queue's thread.
    public typealias Work = @Sendable () -> Void

    private struct Queue {
        var waiting: [Work] = []
        /// Whether the thread is idle and waiting on `wake`. The next submitter clears this and signals once.
        var isSleeping = false
        var isStopping = false
    }

    /// A batch buffer that grew beyond this capacity in a burst is freed.
    private static let retainedCapacity = 4_096

    public let name: String
    private let queue = Mutex(Queue())
    private let wake = DispatchSemaphore(value: 0)
    /// The thread's identity, stored by the thread itself before it runs any work. Zero until then.
    private let identity = Atomic<UInt>(0)
    /// The thread to join, taken by the first `stop`. It is stored as a number because `pthread_t` is a non-Sendable
    /// pointer on some platforms.
    private let handle = Mutex<UInt?>(nil)

    /// Starts the thread, which runs and retains this object until `stop`.
    ///
    /// - Parameter name: the name used in error messages.
    /// - Throws: `ThreadQueueError` if the system cannot create a thread.
    public init(name: String) throws(ThreadQueueError) {
        self.name = name
        let box = Unmanaged.passRetained(self)
        var thread = pthread_t()
        let status = pthread_create(&thread, nil, { ThreadQueue.main($0) }, box.toOpaque())
        let created: pthread_t? = thread
        guard status == 0, let created else {
            box.release()
            throw ThreadQueueError(name: name, errorNumber: status)
        }
        let number = ThreadQueue.number(of: created)
        handle.withLock { $0 = number }
    }

    public func submit(_ work: @escaping Work) {
        let mustWake = queue.withLock { queue in
            // Work submitted after `stop` is dropped, which releases its captures.
            guard !queue.isStopping else { return false }
            queue.waiting.append(work)
            guard queue.isSleeping else { return false }
            queue.isSleeping = false
            return true
        }
        if mustWake { wake.signal() }
    }

    public func assertCurrent() {
        precondition(isCurrent, "state confined to the queue \(name) was accessed from another thread")
    }

    /// Whether the caller is running on this queue.
    public var isCurrent: Bool {
        identity.load(ordering: .relaxed) == ThreadQueue.number(of: pthread_self())
    }

    /// Runs all submitted work, then ends the thread and waits for it. Later submissions are dropped. Only the first
    /// call waits. Calling it on the queue itself would deadlock and is not allowed.
    public func stop() {
        precondition(!isCurrent, "the queue \(name) cannot be stopped from its own thread")
        let mustWake = queue.withLock { queue in
            queue.isStopping = true
            guard queue.isSleeping else { return false }
            queue.isSleeping = false
            return true
        }
        if mustWake { wake.signal() }
        let number: UInt? = handle.withLock { handle in
            defer { handle = nil }
            return handle
        }
        if let number, let thread = ThreadQueue.thread(number) { pthread_join(thread, nil) }
    }

    /// The thread's main loop, which runs batches and sleeps when there is no work.
    private func run() {
        identity.store(ThreadQueue.number(of: pthread_self()), ordering: .relaxed)
        var batch: [Work] = []
        while true {
            let isFinished: Bool = queue.withLock { queue in
                swap(&batch, &queue.waiting)
                guard batch.isEmpty else { return false }
                queue.isSleeping = !queue.isStopping
                return queue.isStopping
            }
            if isFinished { break }
            if batch.isEmpty {
                wake.wait()
                continue
            }
            for work in batch { work() }
            batch.removeAll(keepingCapacity: batch.capacity <= ThreadQueue.retainedCapacity)
        }
        // The system may give the same identity to a later thread.
        identity.store(0, ordering: .relaxed)
    }

    private static func main(_ argument: UnsafeMutableRawPointer?) -> UnsafeMutableRawPointer? {
        if let argument { Unmanaged<ThreadQueue>.fromOpaque(argument).takeRetainedValue().run() }
        return nil
    }

    private static func number(of thread: pthread_t) -> UInt { UInt(thread) }
    private static func thread(_ number: UInt) -> pthread_t? { pthread_t(number) }
}
