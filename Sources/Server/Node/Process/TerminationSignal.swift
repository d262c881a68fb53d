import Foundation

/// SIGINT and SIGTERM, from the first moment of a node to its last.
///
/// The kernel drops a signal for process 1 unless it has a handler (pid_namespaces(7)), so there is one at all times.
/// One handler replaces the other in a single step; a dispatch source would ignore signals until it is registered.
public enum TerminationSignal {
    // Sendable: the pointer never changes, and a semaphore is made for use by several threads.
    nonisolated(unsafe) private static let arrived: UnsafeMutablePointer<sem_t> = {
        let semaphore = UnsafeMutablePointer<sem_t>.allocate(capacity: 1)
        sem_init(semaphore, 0, 0)
        return semaphore
    }()

    /// From now on a signal ends the process with code 0. A node that is starting owes nobody an answer, and its
    /// directory is safe against an end at any point.
    public static func endAtOnce() { install { _ in _exit(0) } }

    /// From now on a signal only ends the stream, so that the node can stop in order. A process calls this once.
    static func stream() -> AsyncStream<Void> {
        // The handler must not be the one that initialises the semaphore; `sem_post` is safe there (signal-safety(7)).
        _ = sem_trywait(arrived)
        install { _ in sem_post(TerminationSignal.arrived) }
        let (stream, continuation) = AsyncStream.makeStream(of: Void.self)
        Thread.detachNewThread {
            unblock()
            while sem_wait(arrived) != 0 {}
            continuation.finish()
        }
        return stream
    }

    private static func install(_ handler: @escaping @convention(c) (Int32) -> Void) {
        for number in [SIGINT, SIGTERM] { signal(number, handler) }
    }

    /// A thread inherits the mask of its maker, and the threads of the concurrency runtime block all signals.
    private static func unblock() {
        var signals = sigset_t()
        sigemptyset(&signals)
        for number in [SIGINT, SIGTERM] { sigaddset(&signals, number) }
        pthread_sigmask(SIG_UNBLOCK, &signals, nil)
    }
}
