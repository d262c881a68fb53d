import Glibc
import NIOCore
import Raft

/// The system's monotonic and wall clocks. Wall time must never be used for ordering.
///
/// The monotonic clock keeps running while the machine is suspended. After resuming, a leader must see that its leader
/// lease has expired, and a follower must not treat old data as fresh.
public final class SystemClock: Raft.Clock {
    private let timerLoop: any EventLoop

    /// Creates a clock that uses `timerLoop` to run the timers of queues that are not event loops.
    public init(timerLoop: any EventLoop) { self.timerLoop = timerLoop }

    public func monotonicNanoseconds() -> UInt64 {
        var time = timespec()
        let status = clock_gettime(SystemClock.monotonic, &time)
        precondition(status == 0, "cannot read the monotonic clock")
        return UInt64(time.tv_sec) * 1_000_000_000 + UInt64(time.tv_nsec)
    }

    /// On Linux, `CLOCK_MONOTONIC` stops during suspend but `CLOCK_BOOTTIME` does not (clock_gettime(2)).
    private static let monotonic = CLOCK_BOOTTIME

    public func wallNanoseconds() -> Int64 {
        var time = timespec()
        let status = clock_gettime(CLOCK_REALTIME, &time)
        precondition(status == 0, "cannot read the wall clock")
        return Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec)
    }

    /// Schedules `work` directly if `queue` is an event loop. Otherwise the timer loop submits it after the delay.
    public func after(nanoseconds: UInt64, on queue: any SerialQueue, _ work: @escaping @Sendable () -> Void) {
        let delay = TimeAmount.nanoseconds(Int64(clamping: nanoseconds))
        if let queue = queue as? EventLoopQueue {
            queue.eventLoop.scheduleTask(in: delay, work)
        } else {
            timerLoop.scheduleTask(in: delay) { queue.submit(work) }
        }
    }
}
