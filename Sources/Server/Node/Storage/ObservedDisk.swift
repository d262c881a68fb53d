import API
import Glibc
import Raft
import Synchronization

/// A thread-safe histogram of log sync durations.
final class SyncTimes: Sendable {
    private let histogram = Mutex(DurationHistogram())

    var current: DurationHistogram { histogram.withLock { $0 } }

    fileprivate func add(_ duration: Duration) { histogram.withLock { $0.add(duration) } }
}

/// Wraps the log's disk, times each file sync, and records which segments the log has.
///
/// No write is faster than a sync, so its time is the first metric to check when writes are slow. It is measured here
/// because the Raft module reads only the clock that it is given.
final class ObservedDisk: Disk {
    private let disk: any Disk
    private let syncs: SyncTimes
    private let opened = Mutex<[String: stat]>([:])

    init(_ disk: any Disk, syncs: SyncTimes) {
        self.disk = disk
        self.syncs = syncs
    }

    /// The log's segments as it opened them, by path. A segment is left out before the log removes it.
    var segments: [String: stat] { opened.withLock { $0 } }

    func open(_ name: String, mode: DiskOpenMode) throws(DiskError) -> any DiskFile {
        let file = try disk.open(name, mode: mode)
        // The log opens only its segments in this mode.
        if mode == .existing, let status = DataFilesCheck.status(of: "\(path)/\(name)") {
            opened.withLock { $0["\(path)/\(name)"] = status }
        }
        return TimedFile(file, syncs: syncs)
    }

    func remove(_ name: String) throws(DiskError) {
        opened.withLock { $0["\(path)/\(name)"] = nil }
        try disk.remove(name)
    }

    var path: String { disk.path }
    func list() throws(DiskError) -> [String] { try disk.list() }
    func exists(_ name: String) throws(DiskError) -> Bool { try disk.exists(name) }
    func rename(_ from: String, to: String) throws(DiskError) { try disk.rename(from, to: to) }
    func syncDirectory() throws(DiskError) { try disk.syncDirectory() }
    func freeBytes() throws(DiskError) -> UInt64 { try disk.freeBytes() }
}

private final class TimedFile: DiskFile {
    private let file: any DiskFile
    private let syncs: SyncTimes

    init(_ file: any DiskFile, syncs: SyncTimes) {
        self.file = file
        self.syncs = syncs
    }

    func sync() throws(DiskError) {
        let start = ContinuousClock.now
        try file.sync()
        syncs.add(.now - start)
    }

    var name: String { file.name }
    func read(atBytes offset: UInt64, count: Int) throws(DiskError) -> [UInt8] {
        try file.read(atBytes: offset, count: count)
    }
    func write(_ bytes: [UInt8], atBytes offset: UInt64) throws(DiskError) { try file.write(bytes, atBytes: offset) }
    func allocate(bytes: UInt64) throws(DiskError) { try file.allocate(bytes: bytes) }
    func truncate(toBytes: UInt64) throws(DiskError) { try file.truncate(toBytes: toBytes) }
    func sizeBytes() throws(DiskError) -> UInt64 { try file.sizeBytes() }
    func changeStamp() throws(DiskError) -> Int64 { try file.changeStamp() }
    func close() { file.close() }
}
