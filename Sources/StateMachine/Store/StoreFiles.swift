/// The file operations that the store performs outside SQLite.
///
/// An extension adds compound operations whose durability depends on the order of their steps. An implementation and
/// the SQLite VFS that it names must access the same files.
public protocol StoreFiles: Sendable {
    /// The name of the registered SQLite VFS that accesses these files, or nil for SQLite's default.
    var sqliteFileSystem: String? { get }
    /// Whether all work must run on the calling thread. Simulated file systems need this to order operations
    /// deterministically.
    var isSingleThreaded: Bool { get }
    /// Returns the bytes available to this user on the file system of `path`, or nil if that is unknown.
    func freeBytes(_ path: String) -> UInt64?
    /// Computes and stores the missing page checksums of a closed database, if this implementation keeps checksums.
    func computePageChecksums(_ path: String) throws(StoreError)
    /// Returns why the last write of this database's page checksums failed, or nil if it succeeded or no checksums are
    /// kept.
    func pageChecksumProblem(_ path: String) -> String?

    /// Creates a directory. It is not an error if the directory already exists.
    func makeDirectory(_ path: String) throws(StoreError)
    /// Removes an empty directory. It is not an error if the directory does not exist.
    func removeEmptyDirectory(_ path: String) throws(StoreError)
    /// Names in a directory, sorted bytewise, without `.` and `..`.
    func names(in directory: String) throws(StoreError) -> [String]
    /// Makes creations, renames and removals in the directory durable. An empty path means the working directory.
    func syncDirectory(_ path: String) throws(StoreError)

    func exists(_ path: String) throws(StoreError) -> Bool
    func size(_ path: String) throws(StoreError) -> UInt64
    /// Makes the file's content durable, regardless of which descriptor wrote it.
    func syncFile(_ path: String) throws(StoreError)
    /// Renames a file, atomically replacing `to`. The caller must sync both directories.
    func move(_ from: String, to: String) throws(StoreError)
    /// Removes a file. It is not an error if the file does not exist.
    func remove(_ path: String) throws(StoreError)
    /// Reads exactly `count` bytes at `offset`, or throws.
    func readChunk(_ path: String, atBytes offset: UInt64, count: Int) throws(StoreError) -> [UInt8]
    /// Writes bytes at `offset` without syncing. Offset 0 truncates the file first.
    func writeChunk(_ path: String, atBytes offset: UInt64, _ bytes: [UInt8]) throws(StoreError)
}

extension StoreFiles {
    /// Throws a disk-full error unless `bytes` more fit in `directory` with `marginBytes` left free.
    func requireFreeSpace(_ bytes: UInt64, marginBytes: UInt64, in directory: String, doing: String) throws(StoreError)
    {
        guard let free = freeBytes(directory), free < marginBytes || free - marginBytes < bytes else { return }
        throw StoreError(
            doing: doing,
            message:
                """
                the disk of \(directory) is too full: \(bytes) bytes are needed and \(marginBytes) must stay free, but \
                only \(free) are free
                """,
            isDiskFull: true)
    }

    /// Atomically and durably replaces the content of a file. A power loss leaves either the old or the new content.
    func replace(_ path: String, with bytes: [UInt8], directory: String) throws(StoreError) {
        let temporary = path + ".tmp"
        try writeChunk(temporary, atBytes: 0, bytes)
        try syncFile(temporary)
        try move(temporary, to: path)
        try syncDirectory(directory)
    }

    func read(_ path: String, bytesMax: Int) throws(StoreError) -> [UInt8] {
        let size = try size(path)
        guard size <= UInt64(bytesMax) else {
            throw StoreError(doing: "read \(path)", message: "the file is longer than \(bytesMax) bytes")
        }
        return try readChunk(path, atBytes: 0, count: Int(size))
    }

    /// Returns the SHA-256 of a file, which is read in chunks.
    func digest(_ path: String) throws(StoreError) -> [UInt8] {
        let hash = SHA256Digest()
        let size = try size(path)
        var offset: UInt64 = 0
        while offset < size {
            let count = min(size - offset, 1 << 18)
            hash.add(try readChunk(path, atBytes: offset, count: Int(count)))
            offset += count
        }
        return hash.finish()
    }

    /// Removes a directory that holds only files.
    func removeDirectory(_ path: String) throws(StoreError) {
        guard try exists(path) else { return }
        for name in try names(in: path) { try remove(path + "/" + name) }
        try removeEmptyDirectory(path)
    }
}

extension Database {
    convenience init(
        path: String, files: any StoreFiles, mode: Mode, cacheBytes: Int, keeping owner: AnyObject? = nil
    ) throws(StoreError) {
        do throws(StoreError) {
            try self.init(
                path: path, fileSystem: files.sqliteFileSystem, mode: mode, cacheBytes: cacheBytes, keeping: owner)
        } catch {
            guard files is PosixStoreFiles, let problem = PosixStoreFiles.lengthProblem(path) else { throw error }
            throw StoreError(doing: error.doing, message: problem, sqliteCode: error.sqliteCode)
        }
    }
}
