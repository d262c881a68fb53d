import Foundation
import MnemeStore
import MnemeThreads

/// The thread pool for store reads, scheduled so that one client's expensive read does not block other clients.
///
/// The cost of a read is not known in advance. A read that runs longer than expected is preempted and restarted later
/// if no slot for long reads is available and short reads are waiting. Reads have no side effects, so a restart only
/// costs time.
public final class ReadScheduler: @unchecked Sendable {
    // Sendable: every stored `var` is read and written only while `condition` is locked.

    private struct Job {
        /// Runs the read. Returns false if it was interrupted, in which case the caller has not been resumed.
        var attempt: (ReadInterruption) -> Bool
        var refuse: (ServiceError) -> Void
    }
    private typealias Queue = FairQueue<Job>

    /// Three let a short read pass two long ones. The event loop that serves clients cannot keep more than sixteen busy.
    public static let threadCounts = 3...16
    private static let sweepInterval = Duration.milliseconds(100)
    /// The wall-clock limit of a short read. A read that waits for the disk uses no CPU time, but is still long.
    private static let shortTimeMax = Duration.milliseconds(40)
    /// The CPU time after which a read on the event loop is interrupted. It starts there if the last one took half.
    private static let inlineCostMax = Duration.milliseconds(4)
    private static let stopping = ServiceError.unavailable(reason: "this node is stopping")
    private static let abandoned = ServiceError.unavailable(reason: "the client has disconnected")

    private let condition = NSCondition()
    private let running = DispatchGroup()
    private var queue: Queue
    private var nextSweep = ContinuousClock.now
    private var eventLoopLoad = ThreadLoad(at: .now)
    private var isStopping = false

    public static func threadCount(forCores cores: Int) -> Int {
        min(max(cores, threadCounts.lowerBound), threadCounts.upperBound)
    }

    /// Starts the threads, which run until `stop` is called.
    public convenience init(threads: Int = threadCounts.lowerBound) throws(ThreadStartError) {
        try self.init(threads: threads, startThread: SystemThread.start)
    }

    package init(threads: Int, startThread: SystemThread.Start) throws(ThreadStartError) {
        queue = Queue(longSlots: threads - 1)
        for _ in 0..<threads {
            running.enter()
            do throws(ThreadStartError) { try startThread("mneme-read") { self.work() } } catch {
                running.leave()
                beginStopping()
                throw error
            }
        }
    }

    private func work() {
        // On Linux this lowers the priority of this thread only, so that Raft and the event loop get a core first. A
        // failure is harmless: they just wait slightly longer.
        _ = nice(5)
        while let entry = next() { run(entry) }
        running.leave()
    }

    /// Rejects queued reads, interrupts running reads, and returns once all threads have exited.
    public func stop() async {
        beginStopping()
        await withCheckedContinuation { done in running.notify(queue: .global()) { done.resume() } }
    }

    private func beginStopping() {
        condition.withLock {
            isStopping = true
            for job in queue.remove(where: { _ in true }) { job.refuse(Self.stopping) }
            condition.broadcast()
        }
    }

    /// Runs `read` on a pool thread, and runs it again if it was preempted.
    /// - Throws: `ServiceError` if the read was rejected, or the error that `read` throws.
    public func run<Value: Sendable>(
        _ context: ReadContext, _ read: @escaping @Sendable (ReadInterruption) throws -> Value
    ) async throws -> Value {
        try await withCheckedThrowingContinuation { continuation in
            let job = Job(
                attempt: { interruption in
                    let result = Result { try read(interruption) }
                    // Discard the result of an interrupted query, because SQLite's error then does not indicate a fault
                    // in the store.
                    if !interruption.hasFired { continuation.resume(with: result) }
                    return !interruption.hasFired
                }, refuse: { continuation.resume(throwing: $0) })
            add(job, context, isLong: false)
        }
    }

    /// Runs `read` on the calling event loop, because for a small read two thread switches are much of the cost.
    ///
    /// It does so only if the client's previous read was cheap and the loop is idle half of the time. A busy node
    /// therefore uses its other cores, and a client whose reads turn out expensive cannot occupy the loop.
    /// - Parameter read: returns nil instead of blocking.
    /// - Returns: nil if the caller must use `run`.
    public func runInline<Value>(_ context: ReadContext, _ read: (ReadInterruption) throws -> Value?) throws -> Value? {
        let start = ContinuousClock.now
        let processorStart = Self.processorTime()
        let isAllowed = condition.withLock {
            guard !isStopping, let cost = queue.lastCost(of: context), cost <= Self.inlineCostMax / 2 else {
                return false
            }
            return eventLoopLoad.isLow(at: start, processorTime: processorStart)
        }
        guard isAllowed else { return nil }
        let interruption = ReadInterruption {
            let elapsed = ContinuousClock.now - start
            guard elapsed > Self.inlineCostMax else { return false }
            return elapsed > Self.shortTimeMax || Self.processorTime() - processorStart > Self.inlineCostMax
        }
        let result = Result { try read(interruption) }
        let cost = Self.processorTime() - processorStart
        condition.withLock { queue.record(cost: cost, of: context) }
        return interruption.hasFired ? nil : try result.get()
    }

    private func add(_ job: Job, _ context: ReadContext, isLong: Bool) {
        condition.withLock {
            if isStopping { job.refuse(Self.stopping) } else { queue.add(job, context, isLong: isLong) }
        }
        condition.signal()
    }

    private func next() -> Queue.Entry? {
        condition.withLock {
            while !isStopping {
                sweep(now: .now)
                if let entry = queue.take() {
                    // A slot for long reads may have been released, and releasing one does not wake any thread.
                    if queue.count > 0 { condition.signal() }
                    return entry
                }
                condition.wait()
            }
            return nil
        }
    }

    /// Rejects queued reads whose client has disconnected or whose deadline has passed. No timer is needed: reads are
    /// queued only while others run, and running reads call this repeatedly.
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
        let client = entry.context.client
        let slice = entry.slice
        var isLong = entry.isLong
        var nextCheck = start + Queue.unknownCost
        let interruption = ReadInterruption { [self] in
            let now = ContinuousClock.now
            guard now >= nextCheck else { return false }
            nextCheck = now + .microseconds(500)
            if client?.hasLeft == true { return true }
            let isOverdue =
                !isLong && (now - start > Self.shortTimeMax || Self.processorTime() - processorStart > slice)
            return condition.withLock {
                sweep(now: now)
                if isOverdue { isLong = queue.acquireLongSlot() }
                return isStopping || (isOverdue && !isLong && queue.hasShort)
            }
        }
        let isDone = client?.hasLeft != true && entry.job.attempt(interruption)
        let cost = Self.processorTime() - processorStart
        condition.withLock {
            if isLong { queue.releaseLongSlot() }
            if isDone { queue.record(cost: cost, of: entry.context) }
        }
        if isDone { return }
        if client?.hasLeft == true {
            entry.job.refuse(Self.abandoned)
        } else {
            add(entry.job, entry.context, isLong: true)
        }
    }

    /// Returns the CPU time of the calling thread. Unlike wall-clock time, it does not make a read look expensive when
    /// other threads held the CPU.
    private static func processorTime() -> Duration {
        var time = timespec()
        clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time)
        return .seconds(time.tv_sec) + .nanoseconds(time.tv_nsec)
    }
}
