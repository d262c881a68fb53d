import CSQLite
import Foundation

@testable import MnemeStore
@testable import StateMachine

/// The real file system, on which a checkpoint can be paused just after it has read the header of the WAL index.
///
/// SQLite calls no file method at that point. It does call `xShmBarrier` between reading the header's two copies
/// (https://sqlite.org/walformat.html). The pause happens there, and the second copy keeps its earlier content until the
/// checkpoint's next call. The checkpoint then goes on with what it would have read before the pause.
struct PausingFiles: StoreFiles {
    private struct State {
        var system = sqlite3_io_methods()
        var isCheckpointStarting = false
        var atCheckpoint: (() -> Void)?
        var restoreHeader: (() -> Void)?
    }

    private static let checkpointLock: Int32 = 1
    private static let headerBytes = 48
    // Only one serialized test uses these files, on one thread.
    nonisolated(unsafe) private static var state = State()
    // The same holds here.
    nonisolated(unsafe) private static let methods = UnsafeMutablePointer<sqlite3_io_methods>.allocate(capacity: 1)

    /// Runs `body`, and calls `pause` at the start of each of its checkpoints.
    static func pausingCheckpoints(of body: () throws -> Void, for pause: @escaping () -> Void) rethrows {
        state.atCheckpoint = pause
        defer { state.atCheckpoint = nil }
        try body()
    }

    private static let name: String = {
        let system = UnsafeMutablePointer<sqlite3_vfs>.allocate(capacity: 1)
        system.initialize(to: sqlite3_vfs_find("unix").pointee)
        system.pointee.zName = UnsafePointer(strdup("pausing"))
        system.pointee.xOpen = { system, path, file, flags, flagsOut in
            let code = sqlite3_vfs_find("unix").pointee.xOpen(system, path, file, flags, flagsOut)
            if code == SQLITE_OK, flags & SQLITE_OPEN_MAIN_DB != 0, let file { PausingFiles.intercept(file) }
            return code
        }
        sqlite3_vfs_register(system, 0)
        return "pausing"
    }()

    private static func intercept(_ file: UnsafeMutablePointer<sqlite3_file>) {
        state.system = file.pointee.pMethods.pointee
        methods.initialize(to: state.system)
        methods.pointee.xShmLock = { PausingFiles.lock($0, offset: $1, count: $2, flags: $3) }
        methods.pointee.xShmBarrier = { PausingFiles.barrier($0) }
        file.pointee.pMethods = UnsafePointer(methods)
    }

    private static func lock(
        _ file: UnsafeMutablePointer<sqlite3_file>?, offset: Int32, count: Int32, flags: Int32
    ) -> Int32 {
        state.restoreHeader?()
        state.restoreHeader = nil
        state.isCheckpointStarting = offset == checkpointLock && flags & SQLITE_SHM_LOCK != 0
        return state.system.xShmLock(file, offset, count, flags)
    }

    private static func barrier(_ file: UnsafeMutablePointer<sqlite3_file>?) {
        state.system.xShmBarrier(file)
        guard exchange(&state.isCheckpointStarting, with: false), let pause = state.atCheckpoint else { return }
        var region: UnsafeMutableRawPointer?
        guard state.system.xShmMap(file, 0, 32_768, 0, &region) == SQLITE_OK, let region else { return }
        let copy = UnsafeMutableRawBufferPointer(start: region + headerBytes, count: headerBytes)
        let before = Array(copy)
        pause()
        let after = Array(copy)
        copy.copyBytes(from: before)
        state.restoreHeader = { copy.copyBytes(from: after) }
    }

    private let base = PosixStoreFiles()

    var sqliteFileSystem: String? { Self.name }
    var isSingleThreaded: Bool { true }
    func freeBytes(_ path: String) -> UInt64? { nil }
    func computePageChecksums(_ path: String) {}
    func pageChecksumProblem(_ path: String) -> String? { nil }
    func makeDirectory(_ path: String) throws(StoreError) { try base.makeDirectory(path) }
    func removeEmptyDirectory(_ path: String) throws(StoreError) { try base.removeEmptyDirectory(path) }
    func names(in directory: String) throws(StoreError) -> [String] { try base.names(in: directory) }
    func syncDirectory(_ path: String) {}
    func exists(_ path: String) throws(StoreError) -> Bool { try base.exists(path) }
    func size(_ path: String) throws(StoreError) -> UInt64 { try base.size(path) }
    func syncFile(_ path: String) {}
    func move(_ from: String, to: String) throws(StoreError) { try base.move(from, to: to) }
    func remove(_ path: String) throws(StoreError) { try base.remove(path) }
    func readChunk(_ path: String, atBytes offset: UInt64, count: Int) throws(StoreError) -> [UInt8] {
        try base.readChunk(path, atBytes: offset, count: count)
    }
    func writeChunk(_ path: String, atBytes offset: UInt64, _ bytes: [UInt8]) throws(StoreError) {
        try base.writeChunk(path, atBytes: offset, bytes)
    }
}
