import NIOCore
import Synchronization

/// Runs Swift tasks on one event loop, so that a request's code runs where its connection's bytes are.
///
/// A hop to the default executor's threads and back costs more than most handlers do. One commit wakes many requests, so
/// their jobs cross to the loop together. A job must never block; reads of the store have threads of their own.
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
