import CSQLite
import Raft

/// A file that SQLite has open on a simulated disk.
///
/// It tracks its SQLite lock level and its shared-memory locks, but caches no data. Writes go straight to the disk's
/// unsynced image, as they would to a kernel's page cache.
final class SimulatedSQLiteFile {
    /// The size that SQLite allocates per file: its `sqlite3_file` struct, followed by a reference to this object.
    static let slotBytes = MemoryLayout<sqlite3_file>.stride + MemoryLayout<UnsafeMutableRawPointer>.stride

    let files: SimulatedFileSystem
    let path: String
    private let file: any DiskFile
    private let isDeletedOnClose: Bool
    /// True for a newly created journal. As in SQLite's Unix VFS, its first sync also syncs its directory.
    private var syncsDirectory: Bool
    var level: Int32 = SQLITE_LOCK_NONE
    /// A bit mask of the shared-memory slots on which this connection holds a shared lock.
    var sharedSlots: UInt32 = 0
    var exclusiveSlots: UInt32 = 0

    init(files: SimulatedFileSystem, path: String, flags: Int32) throws(DiskError) {
        self.files = files
        self.path = path
        try files.requireAlive(.open, path)
        let isNew = try !files.disk.exists(path)
        if flags & SQLITE_OPEN_CREATE != 0 {
            try files.disk.requireDirectory(of: path, .open)
            let isExclusive = flags & SQLITE_OPEN_EXCLUSIVE != 0
            file = try files.disk.open(path, mode: isExclusive ? .createNew : .createIfMissing)
        } else {
            file = try files.disk.open(path, mode: flags & SQLITE_OPEN_READONLY != 0 ? .readOnly : .existing)
        }
        let isJournal = flags & (SQLITE_OPEN_MAIN_JOURNAL | SQLITE_OPEN_SUPER_JOURNAL | SQLITE_OPEN_WAL) != 0
        syncsDirectory = isNew && isJournal
        isDeletedOnClose = flags & SQLITE_OPEN_DELETEONCLOSE != 0
        files.openFiles[path, default: []].append(self)
    }

    static func directory(of path: String) -> String {
        guard let slash = path.utf8.lastIndex(of: UInt8(ascii: "/")) else { return "" }
        return String(path[..<slash])
    }

    // MARK: The sqlite3_file handle

    /// Binds SQLite's handle to this file and retains the file until it is closed.
    func bind(_ slot: UnsafeMutablePointer<sqlite3_file>) {
        let reference = Unmanaged.passRetained(self).toOpaque()
        UnsafeMutableRawPointer(slot).storeBytes(
            of: reference, toByteOffset: MemoryLayout<sqlite3_file>.stride, as: UnsafeMutableRawPointer.self)
        slot.pointee.pMethods = UnsafePointer(SQLiteFileMethods.table.pointer)
    }

    static func reference(_ slot: UnsafeMutablePointer<sqlite3_file>?) -> Unmanaged<SimulatedSQLiteFile>? {
        guard let slot else { return nil }
        let pointer = UnsafeMutableRawPointer(slot).load(
            fromByteOffset: MemoryLayout<sqlite3_file>.stride, as: UnsafeMutableRawPointer.self)
        return Unmanaged.fromOpaque(pointer)
    }

    // MARK: Content

    func read(into buffer: UnsafeMutableRawPointer, count: Int, atBytes offset: Int64) throws(DiskError) -> Int {
        let bytes = try file.read(atBytes: UInt64(offset), count: count)
        bytes.withUnsafeBytes { if let base = $0.baseAddress { buffer.copyMemory(from: base, byteCount: $0.count) } }
        // SQLite requires the rest of the buffer to be zeroed after a short read.
        (buffer + bytes.count).initializeMemory(as: UInt8.self, repeating: 0, count: count - bytes.count)
        return bytes.count
    }

    func write(_ bytes: [UInt8], atBytes offset: Int64) throws(DiskError) {
        try file.write(bytes, atBytes: UInt64(offset))
    }

    func truncate(toBytes bytes: Int64) throws(DiskError) { try file.truncate(toBytes: UInt64(bytes)) }

    func sizeBytes() throws(DiskError) -> Int64 { Int64(try file.sizeBytes()) }

    func sync() throws(DiskError) {
        try file.sync()
        guard syncsDirectory else { return }
        try files.disk.syncDirectory(Self.directory(of: path))
        syncsDirectory = false
    }

    func close() throws(DiskError) {
        unmapSharedMemory()
        file.close()
        files.openFiles[path]?.removeAll { $0 === self }
        if files.openFiles[path]?.isEmpty == true { files.openFiles[path] = nil }
        if isDeletedOnClose, files.isAlive { try files.disk.remove(path) }
    }
}

extension SimulatedSQLiteFile {
    // MARK: Database locks (SQLite documentation, "File Locking And Concurrency", §3)

    private var others: [SimulatedSQLiteFile] { files.openFiles[path]?.filter { $0 !== self } ?? [] }

    /// Raises the lock level to `wanted`, or as far as other connections allow.
    /// - Returns: Whether `wanted` was reached.
    func lock(_ wanted: Int32) -> Bool {
        if level >= wanted { return true }
        switch wanted {
        case SQLITE_LOCK_SHARED:
            guard !others.contains(where: { $0.level >= SQLITE_LOCK_PENDING }) else { return false }
        case SQLITE_LOCK_RESERVED:
            guard !isReservedByOther else { return false }
        default:
            guard !isReservedByOther else { return false }
            guard !others.contains(where: { $0.level >= SQLITE_LOCK_SHARED }) else {
                // A pending lock blocks new readers while existing readers finish.
                level = SQLITE_LOCK_PENDING
                return false
            }
        }
        level = wanted
        return true
    }

    func unlock(_ wanted: Int32) { level = min(level, wanted) }

    var isReserved: Bool { level >= SQLITE_LOCK_RESERVED || isReservedByOther }
    private var isReservedByOther: Bool { others.contains { $0.level >= SQLITE_LOCK_RESERVED } }

    // MARK: Shared memory of the write-ahead log

    /// Returns region `number` of the WAL index. A missing region is allocated if `extend` is true, and is nil
    /// otherwise.
    func sharedMemory(region number: Int, bytes: Int, extend: Bool) -> UnsafeMutableRawPointer? {
        let memory = files.sharedMemory[path] ?? SharedMemory()
        if !memory.users.contains(where: { $0 === self }) { memory.users.append(self) }
        files.sharedMemory[path] = memory
        return memory.region(number, bytes: bytes, extend: extend)
    }

    /// Locks the shared-memory slots in the bit mask `slots`. Returns false, and locks none, if any of them conflicts.
    func lockShared(_ slots: UInt32, isExclusive: Bool) -> Bool {
        guard let memory = files.sharedMemory[path] else { return false }
        for user in memory.users where user !== self {
            let conflicting = isExclusive ? user.sharedSlots | user.exclusiveSlots : user.exclusiveSlots
            guard conflicting & slots == 0 else { return false }
        }
        if isExclusive { exclusiveSlots |= slots } else { sharedSlots |= slots }
        return true
    }

    func unlockShared(_ slots: UInt32) {
        sharedSlots &= ~slots
        exclusiveSlots &= ~slots
    }

    /// Unmaps the shared memory. The last user frees it, because on a real system the first user finds it empty.
    func unmapSharedMemory() {
        sharedSlots = 0
        exclusiveSlots = 0
        guard let memory = files.sharedMemory[path] else { return }
        memory.users.removeAll { $0 === self }
        if memory.users.isEmpty { files.sharedMemory[path] = nil }
    }
}

/// The index of one write-ahead log, shared by the connections of one process.
///
/// Its users hold pointers into it, so it must stay allocated for exactly as long as it has users.
final class SharedMemory {
    private var regions: [UnsafeMutableRawPointer] = []
    var users: [SimulatedSQLiteFile] = []

    func region(_ number: Int, bytes: Int, extend: Bool) -> UnsafeMutableRawPointer? {
        if extend {
            while regions.count <= number {
                let region = UnsafeMutableRawPointer.allocate(byteCount: bytes, alignment: 16)
                region.initializeMemory(as: UInt8.self, repeating: 0, count: bytes)
                regions.append(region)
            }
        }
        return regions.indices.contains(number) ? regions[number] : nil
    }

    deinit { for region in regions { region.deallocate() } }
}
