// The disk abstraction for the log and the snapshot store: one flat directory of files.
//
// `PosixDisk` is the real implementation. The simulator's `MemoryDisk` can inject crashes, torn writes, errors and a
// full disk. A disk must never retry, hide or reinterpret an error. After a failed sync, the caller stops the process,
// because the kernel may have dropped the unwritten pages ("fsyncgate").

/// A failed file system operation, with its path and system error.
public struct DiskError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The file system operation that failed.
    public enum Operation: String, Sendable {
        case open, read, write, sync, allocate, truncate, rename, remove, list, size, lock, createDirectory
    }
    public var operation: Operation
    /// Path or name of the file or directory.
    public var path: String
    /// Byte offset, where the operation has one.
    public var offsetBytes: UInt64?
    /// The system's error number (0 when the failure has none, such as a short read).
    public var errorNumber: Int32
    public var message: String

    public init(_ operation: Operation, path: String, offsetBytes: UInt64? = nil, errorNumber: Int32, message: String) {
        self.operation = operation
        self.path = path
        self.offsetBytes = offsetBytes
        self.errorNumber = errorNumber
        self.message = message
    }
    public var description: String {
        let location = offsetBytes.map { " at byte \($0)" } ?? ""
        return "cannot \(operation.rawValue) \(path)\(location): \(message)"
    }
}

/// An open file. Only one serial queue may use it at a time, except for `read`, which may be called concurrently.
public protocol DiskFile: AnyObject, Sendable {
    var name: String { get }
    /// Reads up to `count` bytes; fewer only at the end of the file.
    func read(atBytes offset: UInt64, count: Int) throws(DiskError) -> [UInt8]
    /// Writes all of `bytes` or throws.
    func write(_ bytes: [UInt8], atBytes offset: UInt64) throws(DiskError)
    /// fdatasync: returns only when everything written before is on the device.
    func sync() throws(DiskError)
    /// Makes the file at least this long, with real, zero-filled blocks.
    func allocate(bytes: UInt64) throws(DiskError)
    func truncate(toBytes: UInt64) throws(DiskError)
    func sizeBytes() throws(DiskError) -> UInt64
    /// A value that changes with every write, also by another program.
    func changeStamp() throws(DiskError) -> Int64
    func close()
}

extension DiskFile {
    /// No other program writes to a simulated disk.
    public func changeStamp() throws(DiskError) -> Int64 { 0 }
}

/// Whether `Disk.open` creates the file and allows writes.
public enum DiskOpenMode: Sendable {
    /// The file must exist.
    case existing
    /// The file must not exist.
    case createNew
    /// Created when missing.
    case createIfMissing
    /// The file must exist; writing is an error.
    case readOnly
}

/// A flat directory of files.
public protocol Disk: AnyObject, Sendable {
    /// The path is used in messages only.
    var path: String { get }
    /// Names of the files in it, ascending.
    func list() throws(DiskError) -> [String]
    func open(_ name: String, mode: DiskOpenMode) throws(DiskError) -> any DiskFile
    func exists(_ name: String) throws(DiskError) -> Bool
    func rename(_ from: String, to: String) throws(DiskError)
    func remove(_ name: String) throws(DiskError)
    /// fsync of the directory: creations, renames and removals before it are durable.
    func syncDirectory() throws(DiskError)
    /// Returns the free space that the file system reports.
    func freeBytes() throws(DiskError) -> UInt64
}
