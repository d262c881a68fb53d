import Glibc

/// A file that stays readable until its last reference ends, even if it is removed or replaced.
final class OpenFile: Sendable {
    let descriptor: Int32
    let path: String

    init(_ path: String, _ flags: Int32) throws(VectorIndexError) {
        let opened = open(path, flags | O_CLOEXEC, 0o600)
        guard opened >= 0 else { throw VectorIndexFile.failure("open \(path)") }
        descriptor = opened
        self.path = path
    }

    /// Creates an empty file. An earlier one is unlinked and not truncated, because it may still be in use.
    /// - Parameter isTemporary: whether the new file loses its name at once.
    convenience init(creating path: String, isTemporary: Bool = false) throws(VectorIndexError) {
        unlink(path)
        try self.init(path, O_RDWR | O_CREAT | O_EXCL)
        if isTemporary { unlink(path) }
    }

    deinit { close(descriptor) }

    func read(into base: UnsafeMutableRawPointer, count: Int, atBytes offset: Int) throws(VectorIndexError) {
        var done = 0
        while done < count {
            let step = pread(descriptor, base + done, count - done, off_t(offset + done))
            if step < 0 && errno == EINTR { continue }
            guard step >= 0 else { throw VectorIndexFile.failure("read \(path)") }
            guard step > 0 else { throw .damaged("\(path) ends early") }
            done += step
        }
    }

    func write(_ base: UnsafeRawPointer, count: Int, atBytes offset: Int) throws(VectorIndexError) {
        var done = 0
        while done < count {
            let step = pwrite(descriptor, base + done, count - done, off_t(offset + done))
            if step < 0 && errno == EINTR { continue }
            guard step > 0 else { throw VectorIndexFile.failure("write \(path)") }
            done += step
        }
    }

    func sync() throws(VectorIndexError) {
        guard fsync(descriptor) == 0 else { throw VectorIndexFile.failure("sync \(path)") }
    }
}
