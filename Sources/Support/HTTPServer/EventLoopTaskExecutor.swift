import NIOCore
import Synchronization

/// Runs Swift tasks on one event loop, so that a request's handler runs on the same thread as its connection's I/O.
///
/// A hop to the default executor and back costs more than most handlers. One commit wakes many requests, so their jobs
/// are passed to the loop in one batch. A job must never block; store reads have their own threads.
final class EventLoopTaskExecutor: TaskExecutor {
    private let eventLoop: any EventLoop
    private let waiting = Mutex<[UnownedJob]>([])

    init(_ eventLoop: any EventLoop) { self.eventLoop = eventLoop }

    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        let isFirst = waiting.withLock { jobs in
            jobs.append(job)
            return jobs.count == 1
        }
        guard isFirst else { return }
        eventLoop.execute {
            let jobs = self.waiting.withLock { exchange(&$0, with: []) }
            for job in jobs { job.runSynchronously(on: self.asUnownedTaskExecutor()) }
        }
    }
}
