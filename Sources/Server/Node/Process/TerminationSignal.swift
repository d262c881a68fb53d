import Foundation
import MnemeThreads
import Synchronization

/// Handles SIGINT and SIGTERM for the whole lifetime of a node.
///
/// The kernel drops signals for PID 1 unless it has a handler (pid_namespaces(7)), so a handler is installed at all
/// times. One handler replaces the other atomically; a dispatch source would ignore signals until it is registered.
public enum TerminationSignal {
    // Sendable: the pointer never changes, and a semaphore is thread-safe.
    nonisolated(unsafe) private static let arrived: UnsafeMutablePointer<sem_t> = {
        let semaphore = UnsafeMutablePointer<sem_t>.allocate(capacity: 1)
        sem_init(semaphore, 0, 0)
        return semaphore
    }()
    private static let hasArrived = Atomic(false)

    /// Makes either signal exit the process with code 0. This is safe during start-up: the node has no requests in
    /// flight, and its data directory survives an exit at any point. After a shutdown, a signal that arrived during it
    /// counts too.
    public static func exitOnSignal() {
        install { _ in _exit(0) }
        if hasArrived.load(ordering: .sequentiallyConsistent) { _exit(0) }
    }

    /// Makes either signal finish the returned stream, so that the node can shut down gracefully. Call it only once.
    static func stream() throws(ThreadStartError) -> AsyncStream<Void> {
        // Initialise both here, not lazily in the handler, where only their use is safe (signal-safety(7)).
        hasArrived.store(false, ordering: .sequentiallyConsistent)
        _ = sem_trywait(arrived)
        let (stream, continuation) = AsyncStream.makeStream(of: Void.self)
        try SystemThread.start("mneme-signals") {
            unblock()
            while sem_wait(arrived) != 0 {}
            continuation.finish()
        }
        install { _ in
            TerminationSignal.hasArrived.store(true, ordering: .sequentiallyConsistent)
            sem_post(TerminationSignal.arrived)
        }
        return stream
    }

    private static func install(_ handler: @escaping @convention(c) (Int32) -> Void) {
        for number in [SIGINT, SIGTERM] { signal(number, handler) }
    }

    /// Unblocks both signals. A thread inherits its creator's mask, and the concurrency runtime's threads block all
    /// signals.
    private static func unblock() {
        var signals = sigset_t()
        sigemptyset(&signals)
        for number in [SIGINT, SIGTERM] { sigaddset(&signals, number) }
        pthread_sigmask(SIG_UNBLOCK, &signals, nil)
    }
}
