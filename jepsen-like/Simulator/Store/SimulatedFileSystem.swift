import CSQLite
import MnemeStore
import Raft
import Simulator

/// One process's view of a `MemoryDisk`. It provides the store's file operations and a SQLite VFS over the same files.
///
/// The VFS registration, the locks and the shared memory end with the process. After a kill or a power loss every call
/// fails, so closing the dead process's files cannot change the disk. No real file, clock or thread is used, and every
/// operation goes through the simulated disk in order.
public final class SimulatedFileSystem: StoreFiles, @unchecked Sendable {
    // Sendable: only used on the simulation thread, except for `deinit`, which cannot overlap any other use.

    let disk: MemoryDisk
    private let boot: Int
    /// Returns the wall time that SQLite sees, in virtual nanoseconds since 1970.
    let wallNanoseconds: () -> Int64
    var random: SplitMix64
    /// The open files by path. SQLite's file locks are resolved among them.
    var openFiles: [String: [SimulatedSQLiteFile]] = [:]
    /// The shared memory of each write-ahead log, keyed by database path.
    var sharedMemory: [String: SharedMemory] = [:]
    private let registration: SQLiteRegistration

    /// Creates the view of a newly started process and registers its VFS.
    /// - Parameters:
    ///   - disk: The disk that holds the files.
    ///   - seed: Seeds the random bytes that SQLite requests from its file system.
    ///   - wallNanoseconds: The clock that SQLite sees. No replicated state may depend on it.
    public init(
        disk: MemoryDisk, seed: UInt64, wallNanoseconds: @escaping () -> Int64 = { 1_700_000_000_000_000_000 }
    ) throws(StoreError) {
        self.disk = disk
        self.boot = disk.bootNumber
        self.wallNanoseconds = wallNanoseconds
        self.random = SplitMix64(seed: seed)
        self.registration = SQLiteRegistration()
        try registration.register(self)
    }

    deinit { registration.unregister() }

    public var sqliteFileSystem: String? { registration.name }
    public var isSingleThreaded: Bool { true }

    /// Whether the process that owns this view is still running.
    public var isAlive: Bool { disk.bootNumber == boot }

    func requireAlive(_ operation: DiskError.Operation, _ path: String) throws(DiskError) {
        guard isAlive else {
            throw DiskError(
                operation, path: path, errorNumber: DiskFault.inputOutputError, message: "the process has ended")
        }
    }

    private func perform<Result>(
        _ doing: String, _ operation: DiskError.Operation, _ path: String, _ body: () throws(DiskError) -> Result
    ) throws(StoreError) -> Result {
        do throws(DiskError) {
            try requireAlive(operation, path)
            return try body()
        } catch {
            throw StoreError(
                doing: doing, message: error.message,
                isDiskFull: operation == .write && error.errorNumber == DiskFault.noSpace)
        }
    }

    // The call fails on a disk without power, and the free space is then unknown.
    public func freeBytes(_ path: String) -> UInt64? { try? disk.freeBytes() }
    public func computePageChecksums(_ path: String) {}
    public func pageChecksumProblem(_ path: String) -> String? { nil }

    // MARK: Directories

    public func makeDirectory(_ path: String) throws(StoreError) {
        try perform("make directory \(path)", .createDirectory, path) { () throws(DiskError) in
            try disk.makeDirectory(path)
        }
    }

    public func removeEmptyDirectory(_ path: String) throws(StoreError) {
        try perform("remove directory \(path)", .remove, path) { () throws(DiskError) in
            guard try disk.exists(path) else { return }
            guard try disk.names(in: path).isEmpty, try disk.directories(in: path).isEmpty else {
                throw DiskError(.remove, path: path, errorNumber: 39, message: "directory not empty")
            }
            try disk.remove(path)
        }
    }

    public func names(in directory: String) throws(StoreError) -> [String] {
        try perform("list \(directory)", .list, directory) { () throws(DiskError) in
            let names = try disk.names(in: directory) + disk.directories(in: directory)
            return names.sorted { $0.utf8.lexicographicallyPrecedes($1.utf8) }
        }
    }

    public func syncDirectory(_ path: String) throws(StoreError) {
        try perform("sync \(path)", .sync, path) { () throws(DiskError) in
            try disk.syncDirectory(path)
        }
    }

    // MARK: Files

    public func exists(_ path: String) throws(StoreError) -> Bool {
        try perform("look for \(path)", .size, path) { () throws(DiskError) in try disk.exists(path) }
    }

    public func size(_ path: String) throws(StoreError) -> UInt64 {
        try perform("look at \(path)", .size, path) { () throws(DiskError) in
            try disk.open(path, mode: .readOnly).sizeBytes()
        }
    }

    public func syncFile(_ path: String) throws(StoreError) {
        try perform("sync \(path)", .sync, path) { () throws(DiskError) in
            try disk.open(path, mode: .existing).sync()
        }
    }

    public func move(_ from: String, to: String) throws(StoreError) {
        try perform("rename \(from) to \(to)", .rename, from) { () throws(DiskError) in
            try disk.requireDirectory(of: to, .rename)
            try disk.rename(from, to: to)
        }
    }

    public func remove(_ path: String) throws(StoreError) {
        try perform("remove \(path)", .remove, path) { () throws(DiskError) in
            if try disk.exists(path) { try disk.remove(path) }
        }
    }

    public func readChunk(_ path: String, atBytes offset: UInt64, count: Int) throws(StoreError) -> [UInt8] {
        try perform("read \(path)", .read, path) { () throws(DiskError) in
            let bytes = try disk.open(path, mode: .readOnly).read(atBytes: offset, count: count)
            guard bytes.count == count else {
                throw DiskError(.read, path: path, errorNumber: 0, message: "it ends before byte \(offset)+\(count)")
            }
            return bytes
        }
    }

    public func writeChunk(_ path: String, atBytes offset: UInt64, _ bytes: [UInt8]) throws(StoreError) {
        try perform("write \(path)", .write, path) { () throws(DiskError) in
            try disk.requireDirectory(of: path, .open)
            let file = try disk.open(path, mode: .createIfMissing)
            if offset == 0 { try file.truncate(toBytes: 0) }
            try file.write(bytes, atBytes: offset)
        }
    }
}
