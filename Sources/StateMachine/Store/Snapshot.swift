// Snapshots: copying a pinned state to a file, and installing a received file as a new generation.
//
// A snapshot is never merged into existing data, and the store switches to it only when everything is durable.

import CSQLite
import Failpoint
import Synchronization

/// A finished snapshot file: a whole SQLite database.
public struct StoreSnapshot: Hashable, Sendable {
    public var index: UInt64
    public var term: UInt64
    public var path: String
    public var sizeBytes: UInt64
    /// SHA-256 of the file.
    public var sha256: [UInt8]
    /// Which builds can install it.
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

/// A read transaction that holds one state, waiting to be copied.
final class PinnedState: @unchecked Sendable {
    // Sendable: the connection is inside a lock and is taken out by the one call that copies; before and after that call
    // nobody can reach it.
    private let held: Mutex<Database?>
    private let isReleased = Atomic<Bool>(false)
    private let sourcePath: String
    private let path: String
    private let files: any StoreFiles
    private let applied: AppliedState
    private let format: UInt16

    init(generation: Generation, path: String, applied: AppliedState) throws(StoreError) {
        let database = try Database(
            path: generation.databasePath, files: generation.directory.files, mode: .readOnly, cacheBytes: 1 << 20,
            keeping: generation)
        try database.execute("BEGIN")
        // The first read is what fixes the state.
        let pinned = try Meta.read(database)
        guard pinned.applied == applied else {
            throw StoreError(
                doing: "prepare a snapshot", message: "pinned index \(pinned.applied.index), not \(applied.index)")
        }
        self.sourcePath = generation.databasePath
        self.path = path
        self.files = generation.directory.files
        self.applied = applied
        self.format = MemoryStore.snapshotFormat(schemaVersion: pinned.schemaVersion)
        self.held = Mutex(database)
    }

    /// The first caller gets the connection.
    private func take() -> Database? {
        held.withLock { slot in
            let value = slot
            slot = nil
            return value
        }
    }

    /// Whether the state still keeps the write-ahead file from being reused.
    var isPinned: Bool { !isReleased.load(ordering: .relaxed) }

    /// - Parameter marginBytes: the copy is given up as soon as it would leave less than this free.
    func copy(marginBytes: () -> UInt64) -> Result<StoreSnapshot, StoreError> {
        guard let source = take() else {
            return .failure(StoreError(doing: "copy a snapshot", message: "this pinned state was copied already"))
        }
        do throws(StoreError) {
            try copyPages(from: source, marginBytes: marginBytes)
            let damage = try findDamage()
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

    /// The backup reads through the open transaction, so later commits are invisible to it.
    private func copyPages(from source: Database, marginBytes: () -> UInt64) throws(StoreError) {
        defer { isReleased.store(true, ordering: .relaxed) }
        let pageBytes = try source.integer("PRAGMA page_size")
        func requireRoom(pages: Int64) throws(StoreError) {
            try files.requireRoom(
                UInt64(pages * pageBytes), marginBytes: marginBytes(), in: StoreDirectory.parent(of: path),
                doing: "copy a snapshot")
        }
        try files.remove(path)
        try requireRoom(pages: try source.integer("PRAGMA page_count"))
        let target = try Database(path: path, files: files, mode: .readWrite, cacheBytes: 1 << 20)
        try target.execute("PRAGMA journal_mode = OFF")
        try target.execute("PRAGMA synchronous = OFF")
        guard let backup = sqlite3_backup_init(target.handle, "main", source.handle, "main") else {
            throw Database.error(target.handle, doing: "copy a snapshot to \(path)")
        }
        var step = SQLITE_OK
        do throws(StoreError) {
            while step == SQLITE_OK {
                step = sqlite3_backup_step(backup, 256)
                // Writes go on meanwhile, and so do other programs.
                if step == SQLITE_OK { try requireRoom(pages: Int64(sqlite3_backup_remaining(backup))) }
            }
        } catch {
            sqlite3_backup_finish(backup)
            throw error
        }
        let finish = sqlite3_backup_finish(backup)
        guard step == SQLITE_DONE, finish == SQLITE_OK else {
            let file = step == StoreError.changedPage ? source : target
            throw Database.error(target.handle, doing: "copy a snapshot to \(path)", file: file.handle)
        }
        try source.execute("COMMIT")
    }

    /// A damaged page whose sum was not known is copied as it is. Every receiver would refuse such a copy by this same
    /// check, again and again, and the node that has the damage would never learn of it.
    private func findDamage() throws(StoreError) -> String? {
        let copy = try Database(path: path, files: files, mode: .readWrite, cacheBytes: 8 << 20)
        // Nothing is written; this only removes the empty write-ahead file at the end.
        try copy.setCheckpointsOnClose(true)
        let report = try copy.text("PRAGMA quick_check(1)")
        return report.hasSameBytes(as: "ok") ? nil : report.split(separator: "\n").joined(separator: " ")
    }
}

/// The moments of an install, in order.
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
        try reached(.begin)
        try directory.makeGeneration(number)
        try reached(.generationMade)
        try directory.files.syncFile(snapshotPath)
        try directory.files.move(snapshotPath, to: directory.databasePath(number))
        try installed.write(generationPath: directory.generationPath(number), files: directory.files)
        // A page without its sum could change unseen, and reach every node with the next snapshot.
        try directory.files.takePageSums(directory.databasePath(number))
        try reached(.fileMoved)
        try directory.files.syncDirectory(directory.generationPath(number))
        try reached(.fileSynced)
        // Opened before the switch: a file that SQLite will not have must not become CURRENT.
        let generation = Generation(number: number, directory: directory)
        let writer = try Writer(generation: generation, options: options)
        try reached(.opened)
        try directory.setCurrent(number)
        try reached(.switched)
        return writer
    }

    /// The transfer checked the bytes; this checks that they are the state that was promised.
    func verify(_ path: String, index: UInt64, term: UInt64) throws(StoreError) {
        guard try directory.files.exists(path) else {
            throw StoreError(doing: "install a snapshot", message: "\(path) does not exist")
        }
        do {
            let database = try Database(
                path: path, files: directory.files, mode: .readWrite, cacheBytes: options.cacheBytes)
            // Nothing is written here: no write-ahead file may be left beside one that is moved.
            try database.setCheckpointsOnClose(true)
            try Schema.verify(database, options: options)
            let applied = try Meta.read(database).applied
            guard applied.index == index, applied.term == term else {
                throw StoreError(
                    doing: "install a snapshot",
                    message: "\(path) holds index \(applied.index) term \(applied.term), expected \(index) term \(term)"
                )
            }
            let report = try database.text("PRAGMA quick_check(1)")
            guard report.hasSameBytes(as: "ok") else {
                throw StoreError(doing: "install a snapshot", message: "\(path) is damaged: \(report)")
            }
        }
    }
}
