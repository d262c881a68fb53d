import CSQLite
import Glibc
import Synchronization

/// Runs a WAL checkpoint on a background thread, so that apply continues in the meantime and the apply queue only has
/// to checkpoint the frames written since.
///
/// At most one thread runs at a time, with its own connection. The deinit joins the thread, so it cannot outlive this
/// object.
///
/// It must start only while the WAL has frames left to copy, and no other checkpoint may run until it has ended. A commit
/// resets a fully copied WAL. Before SQLite 3.51.3, a checkpoint that starts at that moment marks the new frames as
/// copied, which loses them: the WAL-reset bug (https://sqlite.org/wal.html#walresetbug).
final class BackgroundCheckpoint {
    private final class Work: Sendable {
        let generation: Generation
        let result = Mutex<Result<Void, StoreError>?>(nil)
        init(generation: Generation) { self.generation = generation }

        func run() {
            let outcome: Result<Void, StoreError>
            do throws(StoreError) {
                let database = try Database(
                    path: generation.databasePath, files: generation.directory.files, mode: .readWrite,
                    cacheBytes: 1 << 20, keeping: generation)
                // A connection opens the WAL on its first read.
                _ = try Meta.read(database)
                outcome = .success(try Self.checkpoint(database))
            } catch {
                // A full disk is not reported here: no data was lost, and the apply queue will detect it on its own.
                outcome = error.isDiskFull ? .success(()) : .failure(error)
            }
            result.withLock { $0 = outcome }
        }

        /// Makes one pass. A second one could start on a fully copied WAL, which risks the WAL-reset bug.
        private static func checkpoint(_ database: Database) throws(StoreError) {
            let code = sqlite3_wal_checkpoint_v2(database.handle, "main", SQLITE_CHECKPOINT_PASSIVE, nil, nil)
            // SQLITE_BUSY means that another connection is already running a checkpoint.
            guard code == SQLITE_OK || code & 0xFF == SQLITE_BUSY else {
                throw Database.error(database.handle, doing: "checkpoint \(database.path) in the background")
            }
        }
    }

    private struct Running {
        var work: Work
        /// nil if the checkpoint ran synchronously on the calling thread.
        var thread: pthread_t?
    }

    fileprivate static let startedCount = Atomic<UInt64>(0)

    private var running: Running?

    var isRunning: Bool { running != nil }

    /// Whether the checkpoint has finished, so that `wait` does not block.
    var isFinished: Bool { running?.work.result.withLock { $0 != nil } ?? false }

    func start(_ generation: Generation) throws(StoreError) {
        precondition(running == nil, "a background checkpoint is already running")
        Self.startedCount.add(1, ordering: .relaxed)
        let work = Work(generation: generation)
        guard !generation.directory.files.isSingleThreaded else {
            work.run()
            running = Running(work: work, thread: nil)
            return
        }
        let argument = Unmanaged.passRetained(work).toOpaque()
        var created = pthread_t()
        let code = pthread_create(&created, nil, { BackgroundCheckpoint.main($0) }, argument)
        let thread: pthread_t? = created
        guard code == 0, let thread else {
            Unmanaged<Work>.fromOpaque(argument).release()
            throw PosixStoreFiles.failure("start the checkpoint thread", code)
        }
        running = Running(work: work, thread: thread)
    }

    private static func main(_ argument: UnsafeMutableRawPointer?) -> UnsafeMutableRawPointer? {
        guard let argument else { return nil }
        Unmanaged<Work>.fromOpaque(argument).takeRetainedValue().run()
        return nil
    }

    /// Waits for the checkpoint thread, if one was started.
    /// - Throws: the error with which the background checkpoint failed.
    func wait() throws(StoreError) {
        guard let running else { return }
        self.running = nil
        if let thread = running.thread { pthread_join(thread, nil) }
        try running.work.result.withLock { $0 }?.get()
    }

    deinit {
        // A checkpoint failure is ignored here because there is no caller to report it to. The next open recovers from
        // the files.
        if let thread = running?.thread { pthread_join(thread, nil) }
    }
}

extension MemoryStore {
    /// The number of background checkpoints that this process has started, for metrics.
    public static var backgroundCheckpointCount: UInt64 { BackgroundCheckpoint.startedCount.load(ordering: .relaxed) }
}
