import Synchronization

/// Tracks how much the database file will grow when its WAL is checkpointed.
///
/// That disk space must be treated as reserved. Only a checkpoint empties the WAL, so a disk without enough space for
/// the checkpoint would stay full permanently.
final class DatabaseGrowth: Sendable {
    private let files: any StoreFiles
    private let target = Mutex<(path: String, bytes: UInt64, unusedBytes: Int64)?>(nil)

    init(files: any StoreFiles) { self.files = files }

    func expect(bytes: UInt64, unusedBytes: Int64, at path: String) {
        target.withLock { $0 = (path, bytes, unusedBytes) }
    }

    /// The size of the free pages, which the database fills before it grows. Thread-safe.
    var unusedBytes: Int64 { target.withLock { $0?.unusedBytes ?? 0 } }

    /// The size of the WAL file, or 0 if it is missing. Thread-safe.
    var walBytes: Int64 {
        guard let path = target.withLock({ $0?.path }) else { return 0 }
        // A snapshot may have just replaced the file.
        do { return Int64(clamping: try files.size(path + "-wal")) } catch { return 0 }
    }

    /// The bytes by which the file has yet to grow. Thread-safe. The file size is read on every call, because a
    /// background checkpoint may be running.
    var pendingBytes: UInt64 {
        guard let (path, bytes, _) = target.withLock({ $0 }) else { return 0 }
        // If the size cannot be read, a snapshot has just replaced the file, and it will not grow any more.
        do { return bytes - min(bytes, try files.size(path)) } catch { return 0 }
    }
}
