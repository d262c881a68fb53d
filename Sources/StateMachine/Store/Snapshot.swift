// Snapshots: copying a pinned state to a file, and installing a received file as a new generation, the subdirectory
// that holds the store's database. The file `CURRENT` names the active generation.
//
// A snapshot is never merged into existing data, and the store switches to it only after it is fully durable.

import CSQLite
import Failpoint
import Synchronization

/// A finished snapshot file, which is a complete SQLite database.
public struct StoreSnapshot: Hashable, Sendable {
    public var index: UInt64
    public var term: UInt64
    public var path: String
    public var sizeBytes: UInt64
    /// SHA-256 of the file.
    public var sha256: [UInt8]
    /// The snapshot format version, which determines the releases that can install it.
    public var format: UInt16
    public init(index: UInt64, term: UInt64, path: String, sizeBytes: UInt64, sha256: [UInt8], format: UInt16) {
        self.index = index
        self.term = term
        self.path = path
        self.sizeBytes = sizeBytes
        self.sha256 = sha256
        self.format = format
    }
}

/// An open read transaction that pins one state until it is copied to a snapshot file.
final class PinnedState: @unchecked Sendable {
    // Sendable: the connection is protected by a mutex, and is taken out of it by the single call that copies the
    // state. No other code can reach it.
    private let held: Mutex<Database?>
    private let isReleased = Atomic<Bool>(false)
    private let sourcePath: String
    private let path: String
    private let files: any StoreFiles
    private let applied: AppliedState
    private let format: UInt16
    private let isClean: Bool
    private let isCancelled: @Sendable () -> Bool

    /// - Parameters:
    ///   - isClean: whether to copy rows (`CleanCopy`) instead of pages.
    ///   - isCancelled: polled during the copy, which fails once it returns true.
    init(
        generation: Generation, path: String, applied: AppliedState, isClean: Bool,
        isCancelled: @escaping @Sendable () -> Bool
    ) throws(StoreError) {
        self.isClean = isClean
        self.isCancelled = isCancelled
        let database = try Database(
            path: generation.databasePath, files: generation.directory.files, mode: .readOnly, cacheBytes: 1 << 20,
            keeping: generation)
        try database.execute("BEGIN")
        // SQLite fixes a transaction's view of the database at its first read.
        let pinned = try Meta.read(database)
        guard pinned.applied == applied else {
            throw StoreError(
                doing: "prepare a snapshot",
                message: "the pinned state is at index \(pinned.applied.index), expected \(applied.index)")
        }
        self.sourcePath = generation.databasePath
        self.path = path
        self.files = generation.directory.files
        self.applied = applied
        self.format = MemoryStore.snapshotFormat(schemaVersion: pinned.schemaVersion)
        self.held = Mutex(database)
    }

    /// Takes ownership of the connection. Returns nil on every call after the first.
    private func take() -> Database? {
        held.withLock { slot in
            let value = slot
            slot = nil
            return value
        }
    }

    /// Whether the read transaction is still open, which prevents the WAL from being reused.
    var isPinned: Bool { !isReleased.load(ordering: .relaxed) }

    /// Copies the pinned state to the snapshot file, verifies the copy and syncs it.
    /// - Parameter marginBytes: the copy is aborted as soon as it would leave less than this much disk space free.
    func copy(marginBytes: () -> UInt64) -> Result<StoreSnapshot, StoreError> {
        guard let source = take() else {
            return .failure(StoreError(doing: "copy a snapshot", message: "this pinned state has already been copied"))
        }
        do throws(StoreError) {
            try copyContents(from: source, marginBytes: marginBytes)
            try checkCancellation()
            let damage = try findCorruption()
            try files.syncFile(path)
            if let damage {
                throw StoreError(doing: "copy a snapshot of \(sourcePath)", message: damage, sqliteCode: SQLITE_CORRUPT)
            }
            return .success(
                StoreSnapshot(
                    index: applied.index, term: applied.term, path: path, sizeBytes: try files.size(path),
                    sha256: try files.digest(path), format: format))
        } catch {
            do {
                for suffix in ["", "-wal", "-shm"] { try files.remove(path + suffix) }
            } catch let second {
                return .failure(
                    StoreError(
                        doing: error.doing, message: "\(error.message); then \(second)", sqliteCode: error.sqliteCode))
            }
            return .failure(error)
        }
    }

    /// Copies the database. It reads through the open transaction, so it does not see later commits.
    private func copyContents(from source: Database, marginBytes: () -> UInt64) throws(StoreError) {
        defer { isReleased.store(true, ordering: .relaxed) }
        let pageBytes = try source.integer("PRAGMA page_size")
        func requireDiskSpace(pages: Int64) throws(StoreError) {
            try files.requireFreeSpace(
                UInt64(pages * pageBytes), marginBytes: marginBytes(), in: StoreDirectory.parent(of: path),
                doing: "copy a snapshot")
        }
        try files.remove(path)
        let skippedPages = isClean ? try source.integer("PRAGMA freelist_count") : 0
        try requireDiskSpace(pages: try source.integer("PRAGMA page_count") - skippedPages)
        let target = try Database(path: path, files: files, mode: .readWrite, cacheBytes: isClean ? 32 << 20 : 1 << 20)
        try target.execute("PRAGMA journal_mode = OFF")
        try target.execute("PRAGMA synchronous = OFF")
        guard isClean else { return try copyPages(from: source, to: target, requireDiskSpace) }
        try CleanCopy(source: source, target: target).run { () throws(StoreError) in
            try checkCancellation()
            try requireDiskSpace(pages: 0)
        }
    }

    private func checkCancellation() throws(StoreError) {
        if isCancelled() { throw StoreError(doing: "copy a snapshot", message: "it was cancelled") }
    }

    /// Copies every page with SQLite's backup API.
    private func copyPages(
        from source: Database, to target: Database, _ requireDiskSpace: (_ pages: Int64) throws(StoreError) -> Void
    ) throws(StoreError) {
        guard let backup = sqlite3_backup_init(target.handle, "main", source.handle, "main") else {
            throw Database.error(target.handle, doing: "copy a snapshot to \(path)")
        }
        var step = SQLITE_OK
        do throws(StoreError) {
            while step == SQLITE_OK {
                try checkCancellation()
                step = sqlite3_backup_step(backup, 256)
                // Recheck the free space, because apply and other programs keep writing during the copy.
                if step == SQLITE_OK { try requireDiskSpace(Int64(sqlite3_backup_remaining(backup))) }
            }
        } catch {
            sqlite3_backup_finish(backup)
            throw error
        }
        let finish = sqlite3_backup_finish(backup)
        guard step == SQLITE_DONE, finish == SQLITE_OK else {
            let file = step == StoreError.checksumMismatch ? source : target
            throw Database.error(target.handle, doing: "copy a snapshot to \(path)", file: file.handle)
        }
        try source.execute("COMMIT")
    }

    /// Runs `quick_check` on the copy and returns the problem found, if any. A corrupt page without a known checksum is
    /// copied undetected. Every receiver would reject such a snapshot repeatedly, and the node with the corruption
    /// would never find out.
    private func findCorruption() throws(StoreError) -> String? {
        let copy = try Database(path: path, files: files, mode: .readWrite, cacheBytes: 8 << 20)
        // Nothing is written. The checkpoint only removes the empty WAL file on close.
        try copy.setCheckpointsOnClose(true)
        let report = try copy.text("PRAGMA quick_check(1)")
        return report.hasSameBytes(as: "ok") ? nil : report.split(separator: "\n").joined(separator: " ")
    }
}

/// The steps of a snapshot install, in order.
enum InstallStep: CaseIterable {
    case begin, generationMade, fileMoved, fileSynced, opened, switched

    var failpoint: Failpoint {
        switch self {
        case .begin: .installBegin
        case .generationMade: .installGenerationMade
        case .fileMoved: .installFileMoved
        case .fileSynced: .installFileSynced
        case .opened: .installOpened
        case .switched: .installSwitched
        }
    }
}

/// Verifies a received snapshot file and installs it as a new generation.
struct SnapshotInstall {
    let directory: StoreDirectory
    let options: StoreOptions
    let step: ((InstallStep) throws(StoreError) -> Void)?

    private func reached(_ moment: InstallStep) throws(StoreError) {
        try step?(moment)
        Failpoint.reach(moment.failpoint)
    }

    /// Moves a verified file into a new generation and switches to it.
    func run(
        snapshotPath: String, installed: InstalledPosition, generation number: UInt64
    ) throws(StoreError) -> Writer {
        let writer = try open(snapshotPath: snapshotPath, installed: installed, generation: number)
        try activate(writer.generation)
        return writer
    }

    /// Moves a verified file into a new generation, which is not in effect until `activate`.
    func open(
        snapshotPath: String, installed: InstalledPosition, generation number: UInt64
    ) throws(StoreError) -> Writer {
        try reached(.begin)
        try directory.makeGeneration(number)
        try reached(.generationMade)
        try directory.files.syncFile(snapshotPath)
        try directory.files.move(snapshotPath, to: directory.databasePath(number))
        try installed.write(generationPath: directory.generationPath(number), files: directory.files)
        // Compute the page checksums now. A page without one could be corrupted undetected and spread to every node in
        // the next snapshot.
        try directory.files.computePageChecksums(directory.databasePath(number))
        try reached(.fileMoved)
        try directory.files.syncDirectory(directory.generationPath(number))
        try reached(.fileSynced)
        // Open the database before switching, so that a file that SQLite rejects never becomes CURRENT.
        let generation = Generation(number: number, directory: directory)
        let writer = try Writer(generation: generation, options: options)
        try reached(.opened)
        return writer
    }

    func activate(_ generation: Generation) throws(StoreError) {
        try directory.setCurrent(generation.number)
        try reached(.switched)
    }

    /// Checks that the file is an intact database at the given index and term. The transfer has already verified its
    /// hash.
    func verify(_ path: String, index: UInt64, term: UInt64) throws(StoreError) {
        guard try directory.files.exists(path) else {
            throw StoreError(doing: "install a snapshot", message: "\(path) does not exist")
        }
        do {
            let database = try Database(
                path: path, files: directory.files, mode: .readWrite, cacheBytes: options.cacheBytes)
            // Nothing is written here. Checkpoint on close, so that no WAL file is left behind when the database is
            // moved.
            try database.setCheckpointsOnClose(true)
            try Schema.verify(database, options: options.apply)
            let applied = try Meta.read(database).applied
            guard applied.index == index, applied.term == term else {
                throw StoreError(
                    doing: "install a snapshot",
                    message:
                        """
                        \(path) is at index \(applied.index) term \(applied.term), expected index \(index) term \(term)
                        """
                )
            }
            let report = try database.text("PRAGMA quick_check(1)")
            guard report.hasSameBytes(as: "ok") else {
                throw StoreError(doing: "install a snapshot", message: "\(path) is corrupt: \(report)")
            }
        }
    }
}
