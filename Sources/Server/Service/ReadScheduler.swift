import Foundation
import StateMachine

/// The threads that read the store, shared so that nobody waits for somebody else's request.
///
/// What a read costs is known only afterwards. One that runs longer than expected, while the places for long reads are
/// taken and short reads wait, is broken off and begun again later. Reads change nothing, so only time is lost.
public final class ReadScheduler: @unchecked Sendable {
    // Sendable: every stored `var` is read and written only while `condition` is locked.

    private struct Job {
        /// Returns false when the read was broken off, and nobody has been answered.
        var attempt: (ReadInterruption) -> Bool
        var refuse: (ServiceError) -> Void
    }
    private typealias Queue = FairQueue<Job>

    private static let threads = 3
    private static let sweepInterval = Duration.milliseconds(100)
    /// A read that waits for the disk uses no processor, and is long all the same.
    private static let shortTimeMax = Duration.milliseconds(40)
    private static let stopping = ServiceError.unavailable(reason: "this node is stopping")
    private static let abandoned = ServiceError.unavailable(reason: "the client has left")

    private let condition = NSCondition()
    private let running = DispatchGroup()
    private var queue = Queue(longPlaces: threads - 1)
    private var nextSweep = ContinuousClock.now
    private var isStopping = false

    /// Starts the threads, which live until `stop`.
    public init() {
        for _ in 0..<Self.threads {
            running.enter()
            Thread.detachNewThread { [self] in
                Self.prepareThread()
                while let entry = next() { run(entry) }
                running.leave()
            }
        }
    }

    private static func prepareThread() {
        Thread.current.name = "mneme-read"
        // On Linux this lowers the priority of this thread alone, so that consensus and the event loop get a core
        // first. Where it is refused, they only wait a little longer.
        _ = nice(5)
    }

    /// Refuses the reads that wait, breaks off those that run, and returns when the threads have ended.
    public func stop() async {
        condition.withLock {
            isStopping = true
            for job in queue.remove(where: { _ in true }) { job.refuse(Self.stopping) }
            condition.broadcast()
        }
        await withCheckedContinuation { done in running.notify(queue: .global()) { done.resume() } }
    }

    /// Runs `read` on one of the threads, and a second time if it had to give way.
    /// - Throws: `ServiceError` when it was refused, or what `read` throws.
    public func run<Value: Sendable>(
        _ turn: ReadTurn, _ read: @escaping @Sendable (ReadInterruption) throws -> Value
    ) async throws -> Value {
        try await withCheckedThrowingContinuation { continuation in
            let job = Job(
                attempt: { interruption in
                    let result = Result { try read(interruption) }
                    // What SQLite makes of a query that was broken off says nothing about the store.
                    if !interruption.hasFired { continuation.resume(with: result) }
                    return !interruption.hasFired
                }, refuse: { continuation.resume(throwing: $0) })
            add(job, turn, isLong: false)
        }
    }

    private func add(_ job: Job, _ turn: ReadTurn, isLong: Bool) {
        condition.withLock {
            if isStopping { job.refuse(Self.stopping) } else { queue.add(job, turn, isLong: isLong) }
        }
        condition.signal()
    }

    private func next() -> Queue.Entry? {
        condition.withLock {
            while !isStopping {
                sweep(now: .now)
                if let entry = queue.take() {
                    // A place for a long read may have come free, which wakes nobody by itself.
                    if queue.count > 0 { condition.signal() }
                    return entry
                }
                condition.wait()
            }
            return nil
        }
    }

    /// Reads wait only while others run, and those call this again and again, so no timer is needed.
    private func sweep(now: ContinuousClock.Instant) {
        guard now >= nextSweep else { return }
        nextSweep = now + Self.sweepInterval
        for job in queue.remove(where: { $0.client?.hasLeft == true }) { job.refuse(Self.abandoned) }
        for job in queue.remove(where: { $0.deadline.map { $0 < now } ?? false }) {
            job.refuse(.overloaded(reason: "too many reads are waiting for the store"))
        }
    }

    private func run(_ entry: Queue.Entry) {
        let start = ContinuousClock.now
        let processorStart = Self.processorTime()
        let client = entry.turn.client
        let slice = entry.slice
        var isLong = entry.isLong
        var nextLook = start + Queue.unknownCost
        let interruption = ReadInterruption { [self] in
            let now = ContinuousClock.now
            guard now >= nextLook else { return false }
            nextLook = now + .microseconds(500)
            if client?.hasLeft == true { return true }
            let isOverdue =
                !isLong && (now - start > Self.shortTimeMax || Self.processorTime() - processorStart > slice)
            return condition.withLock {
                sweep(now: now)
                if isOverdue { isLong = queue.takeLongPlace() }
                return isStopping || (isOverdue && !isLong && queue.hasShort)
            }
        }
        let isDone = client?.hasLeft != true && entry.job.attempt(interruption)
        let cost = Self.processorTime() - processorStart
        condition.withLock {
            if isLong { queue.leaveLongPlace() }
            if isDone { queue.note(cost: cost, of: entry.turn) }
        }
        if isDone { return }
        if client?.hasLeft == true {
            entry.job.refuse(Self.abandoned)
        } else {
            add(entry.job, entry.turn, isLong: true)
        }
    }

    /// A read that was only kept from the processor by other threads must not count as costly.
    private static func processorTime() -> Duration {
        var time = timespec()
        clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time)
        return .seconds(time.tv_sec) + .nanoseconds(time.tv_nsec)
    }
}
