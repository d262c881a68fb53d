import Glibc

/// A value protected by a mutex.
///
/// This uses a pthread mutex, because the thread sanitizer does not recognize the futex in `Synchronization.Mutex` and
/// would report every use. The state must not escape from `withLock`.
final class Guarded<State>: @unchecked Sendable {
    // Sendable: `state` is accessed only while the mutex is locked, and `mutex` is immutable.
    private let mutex: UnsafeMutablePointer<pthread_mutex_t>
    private var state: State

    init(_ state: consuming State) {
        mutex = .allocate(capacity: 1)
        pthread_mutex_init(mutex, nil)
        self.state = state
    }

    deinit {
        pthread_mutex_destroy(mutex)
        mutex.deallocate()
    }

    func withLock<Value, Failure: Error>(_ body: (inout State) throws(Failure) -> Value) throws(Failure) -> Value {
        pthread_mutex_lock(mutex)
        defer { pthread_mutex_unlock(mutex) }
        return try body(&state)
    }
}
