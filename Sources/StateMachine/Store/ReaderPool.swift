import Glibc

/// A pool of read-only connections, each used by one thread at a time.
///
/// A connection is handed out together with the recall index. Both must belong to the same generation (the set of
/// database files, which installing a snapshot replaces), and never to one that has been replaced.
final class ReaderPool: @unchecked Sendable {
    // Sendable: every stored `var` is accessed only while `mutex` is locked. A connection is reachable either from `idle`
    // (under the mutex) or from the one caller that borrowed it, never from both.

    /// A borrowed connection and the recall index of its generation.
    struct Loan {
        let connection: ReadConnection
        let index: RecallIndex
        let pins: PinnedReads
        /// A log index that was committed before the loan, and that its reads must therefore see.
        let committedIndex: UInt64
    }

    private let mutex: UnsafeMutablePointer<pthread_mutex_t>
    private let returned: UnsafeMutablePointer<pthread_cond_t>
    let pins: PinnedReads
    private let cacheBytes: Int
    private let connectionsMax: Int
    private var generation: Generation?
    private var currentIndex: RecallIndex
    private var idle: [ReadConnection] = []
    private var lent = 0

    init(generation: Generation, index: RecallIndex, options: StoreOptions) {
        mutex = .allocate(capacity: 1)
        returned = .allocate(capacity: 1)
        pthread_mutex_init(mutex, nil)
        pthread_cond_init(returned, nil)
        pins = PinnedReads(options)
        cacheBytes = options.readerCacheBytes
        connectionsMax = max(1, options.readConnections)
        self.generation = generation
        currentIndex = index
    }

    deinit {
        pthread_cond_destroy(returned)
        pthread_mutex_destroy(mutex)
        returned.deallocate()
        mutex.deallocate()
    }

    var index: RecallIndex {
        pthread_mutex_lock(mutex)
        defer { pthread_mutex_unlock(mutex) }
        return currentIndex
    }

    /// Nil once the pool is closed.
    var currentGeneration: Generation? {
        pthread_mutex_lock(mutex)
        defer { pthread_mutex_unlock(mutex) }
        return generation
    }

    var hasLoans: Bool {
        pthread_mutex_lock(mutex)
        defer { pthread_mutex_unlock(mutex) }
        return lent > 0
    }

    /// Blocks until a connection is free.
    func borrow(after committedIndex: UInt64) throws(StoreError) -> Loan {
        pthread_mutex_lock(mutex)
        while lent >= connectionsMax && generation != nil { pthread_cond_wait(returned, mutex) }
        return try lendAndUnlock(after: committedIndex)
    }

    /// Borrows a connection without blocking. Returns nil if all connections are in use.
    func borrowIdle(after committedIndex: UInt64) throws(StoreError) -> Loan? {
        pthread_mutex_lock(mutex)
        if lent < connectionsMax && generation != nil { return try lendAndUnlock(after: committedIndex) }
        pthread_mutex_unlock(mutex)
        return nil
    }

    private func lendAndUnlock(after committedIndex: UInt64) throws(StoreError) -> Loan {
        guard let generation else {
            pthread_mutex_unlock(mutex)
            throw StoreError(doing: "read", message: "the store is closed")
        }
        lent += 1
        let connection = idle.popLast()
        let index = currentIndex
        pthread_mutex_unlock(mutex)
        if let connection {
            return Loan(connection: connection, index: index, pins: pins, committedIndex: committedIndex)
        }
        do {
            let connection = try ReadConnection(generation, cacheBytes: cacheBytes)
            return Loan(connection: connection, index: index, pins: pins, committedIndex: committedIndex)
        } catch {
            finishLoan(nil)
            throw error
        }
    }

    func checkIn(_ loan: Loan) { finishLoan(loan.connection.isPinned ? nil : loan.connection) }

    private func finishLoan(_ connection: ReadConnection?) {
        pthread_mutex_lock(mutex)
        lent -= 1
        if let connection, connection.generation === generation { idle.append(connection) }
        pthread_cond_signal(returned)
        pthread_mutex_unlock(mutex)
    }

    /// Opens new connections on generation `next` from now on. Running reads finish on their old connections.
    func replace(_ next: Generation, _ index: RecallIndex) { replace(with: next, index) }

    func close() {
        replace(with: nil, index)
        pins.endAll(because: "the store is closed")
    }

    private func replace(with next: Generation?, _ index: RecallIndex) {
        pthread_mutex_lock(mutex)
        generation = next
        currentIndex = index
        let old = idle
        idle = []
        pthread_cond_broadcast(returned)
        pthread_mutex_unlock(mutex)
        // Release the old connections outside the lock, because closing them does file I/O.
        _ = consume old
    }
}
