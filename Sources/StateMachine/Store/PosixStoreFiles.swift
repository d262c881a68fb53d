import CPageChecksums
import CSQLite
import Glibc

/// The production implementation of `StoreFiles`, which uses the operating system's file system.
///
/// A failed sync is never ignored, because the data may not be durable.
public struct PosixStoreFiles: StoreFiles {
    public init() {}

    /// The name of the SQLite VFS that verifies page checksums (`CPageChecksums.h`). Registering it can fail only when
    /// memory is exhausted.
    private static let checksummingVFS: String? =
        mneme_page_sums_register() == SQLITE_OK ? MNEME_PAGE_SUMS_FILE_SYSTEM : nil
    public var sqliteFileSystem: String? { Self.checksummingVFS }
    public var isSingleThreaded: Bool { false }

    static func failure(_ doing: String, _ code: Int32 = errno) -> StoreError {
        let message = String(cString: strerror(code)) + (code == EFBIG ? DiskLimits.sizeLimitText : "")
        var error = StoreError(doing: doing, message: message)
        error.errorNumber = code
        return error
    }

    private static func writeFailure(_ doing: @autoclosure () -> String) -> StoreError {
        let code = errno
        var error = failure(doing(), code)
        error.isDiskFull = code == ENOSPC || code == EDQUOT
        return error
    }

    public func freeBytes(_ path: String) -> UInt64? { DiskLimits.freeBytes(path) }

    /// Returns an error message if `path` is too long for SQLite to open, and nil otherwise.
    static func lengthProblem(_ path: String) -> String? {
        let parent = StoreDirectory.parent(of: path)
        guard let system = sqlite3_vfs_find(nil), let resolved = realpath(parent, nil) else { return nil }
        defer { free(resolved) }
        let bytes = Int(strlen(resolved)) + path.utf8.count - parent.utf8.count
        let bytesMax = Int(system.pointee.mxPathname) - "-journal".utf8.count
        guard bytes > bytesMax else { return nil }
        return
            """
            the path is too long: it has \(bytes) bytes with symbolic links resolved, and SQLite allows at most \
            \(bytesMax). Move the data directory to a shorter path
            """
    }

    public func computePageChecksums(_ path: String) throws(StoreError) {
        var lostFrame: UInt32 = 0
        let code = mneme_page_sums_take(path, &lostFrame)
        if code != 0 { throw Self.failure("compute the page checksums of \(path)", code) }
        guard lostFrame == 0 else {
            throw StoreError(
                doing: "open \(path)",
                message: "page checksum mismatch: frame \(lostFrame) in \(path)-wal",
                sqliteCode: StoreError.checksumMismatch)
        }
    }

    /// Makes the page checksums of the database at `source` valid for its copy, which has another modification time.
    public func copyPageChecksums(from source: String, to target: String) throws(StoreError) {
        let code = mneme_page_sums_copy(source, target)
        if code != 0 { throw Self.failure("write \(target)-sums", code) }
    }

    public func pageChecksumProblem(_ path: String) -> String? {
        let code = mneme_page_sums_error(path)
        guard code != 0 else { return nil }
        return
            """
            cannot \(Self.failure("write \(path)-sums", code)); the next start will accept the pages without verifying \
            them
            """
    }

    // MARK: directories

    public func makeDirectory(_ path: String) throws(StoreError) {
        guard mkdir(path, 0o700) == 0 || errno == EEXIST else { throw Self.writeFailure("make directory \(path)") }
    }

    public func removeEmptyDirectory(_ path: String) throws(StoreError) {
        guard rmdir(path) == 0 || errno == ENOENT else { throw Self.failure("remove directory \(path)") }
    }

    public func names(in directory: String) throws(StoreError) -> [String] {
        guard let stream = opendir(directory) else { throw Self.failure("list \(directory)") }
        defer { closedir(stream) }
        var names: [String] = []
        while let entry = readdir(stream) {
            let name = withUnsafePointer(to: &entry.pointee.d_name) {
                $0.withMemoryRebound(to: CChar.self, capacity: MemoryLayout.size(ofValue: $0.pointee)) {
                    String(cString: $0)
                }
            }
            if name != "." && name != ".." { names.append(name) }
        }
        return names.sorted { $0.utf8.lexicographicallyPrecedes($1.utf8) }
    }

    public func syncDirectory(_ path: String) throws(StoreError) {
        try sync(path.isEmpty ? "." : path, flags: O_RDONLY | O_DIRECTORY)
    }

    // MARK: files

    public func exists(_ path: String) throws(StoreError) -> Bool {
        if access(path, F_OK) == 0 { return true }
        // Only ENOENT and ENOTDIR prove that the file is absent. Any other error leaves that unknown.
        guard errno == ENOENT || errno == ENOTDIR else { throw Self.failure("check the existence of \(path)") }
        return false
    }

    public func size(_ path: String) throws(StoreError) -> UInt64 {
        var status = stat()
        guard stat(path, &status) == 0 else { throw Self.failure("stat \(path)") }
        return UInt64(max(0, status.st_size))
    }

    public func syncFile(_ path: String) throws(StoreError) {
        try sync(path, flags: O_RDONLY)
    }

    private func sync(_ path: String, flags: Int32) throws(StoreError) {
        let descriptor = open(path, flags | O_CLOEXEC)
        guard descriptor >= 0 else { throw Self.failure("open \(path) to sync it") }
        defer { close(descriptor) }
        guard fsync(descriptor) == 0 else { throw Self.failure("sync \(path)") }
    }

    public func move(_ from: String, to: String) throws(StoreError) {
        guard rename(from, to) == 0 else { throw Self.failure("rename \(from) to \(to)") }
    }

    public func remove(_ path: String) throws(StoreError) {
        guard unlink(path) == 0 || errno == ENOENT else { throw Self.failure("remove \(path)") }
    }

    public func readChunk(_ path: String, atBytes offset: UInt64, count: Int) throws(StoreError) -> [UInt8] {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw Self.failure("open \(path)") }
        defer { close(descriptor) }
        var bytes = [UInt8](repeating: 0, count: count)
        var done = 0
        while done < count {
            let step = bytes.withUnsafeMutableBytes { buffer -> Int in
                guard let base = buffer.baseAddress else { return 0 }
                return pread(descriptor, base + done, count - done, off_t(offset) + off_t(done))
            }
            if step < 0 && errno == EINTR { continue }
            guard step >= 0 else { throw Self.failure("read \(path)") }
            guard step > 0 else {
                throw StoreError(
                    doing: "read \(path)", message: "unexpected end of file before byte \(offset + UInt64(count))")
            }
            done += step
        }
        return bytes
    }

    public func writeChunk(_ path: String, atBytes offset: UInt64, _ bytes: [UInt8]) throws(StoreError) {
        let flags = O_WRONLY | O_CREAT | O_CLOEXEC | (offset == 0 ? O_TRUNC : 0)
        let descriptor = open(path, flags, 0o600)
        guard descriptor >= 0 else { throw Self.writeFailure("create \(path)") }
        defer { close(descriptor) }
        var done = 0
        while done < bytes.count {
            let step = bytes.withUnsafeBytes { buffer -> Int in
                guard let base = buffer.baseAddress else { return 0 }
                return pwrite(descriptor, base + done, bytes.count - done, off_t(offset) + off_t(done))
            }
            if step < 0 && errno == EINTR { continue }
            guard step > 0 else { throw Self.writeFailure("write \(path)") }
            done += step
        }
    }
}
