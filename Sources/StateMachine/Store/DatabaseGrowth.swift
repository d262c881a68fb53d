import Synchronization

/// What the database file still has to grow by to take in its write-ahead file.
///
/// That room is not free for anything else. Only a checkpoint empties the write-ahead file, so a disk on which the
/// checkpoint no longer fits would stay full for good.
final class DatabaseGrowth: Sendable {
    private let files: any StoreFiles
    private let target = Mutex<(path: String, bytes: UInt64)?>(nil)

    init(files: any StoreFiles) { self.files = files }

    func expect(bytes: UInt64, at path: String) { target.withLock { $0 = (path, bytes) } }

    /// Any thread. The file is measured each time, because a checkpoint may be at work in the background.
    var pendingBytes: UInt64 {
        guard let (path, bytes) = target.withLock({ $0 }) else { return 0 }
        // A file that a snapshot has just replaced grows no more.
        do { return bytes - min(bytes, try files.size(path)) } catch { return 0 }
    }
}
