import Glibc

/// Prevents a node from starting on a directory while it is being read, without writing to the directory.
///
/// It holds a shared lock on the file that a running node locks exclusively. It never creates that file: if the file is
/// missing, no node is using the directory.
public final class SharedDirectoryLock: Sendable {
    private let descriptor: Int32

    /// Takes the lock, which is held until this object is released.
    /// - Parameter path: the log directory.
    /// - Throws: `.lock` if a running node is using the directory.
    public init(path: String) throws(DiskError) {
        let file = "\(path)/\(PosixDisk.lockName)"
        let descriptor = Glibc.open(file, O_RDONLY | O_CLOEXEC)
        self.descriptor = descriptor
        guard descriptor >= 0 else {
            guard errno == ENOENT else { throw posixError(.lock, path: file) }
            return
        }
        while flock(descriptor, LOCK_SH | LOCK_NB) != 0 {
            if errno == EINTR { continue }
            let number = errno
            _ = Glibc.close(descriptor)
            guard number == EWOULDBLOCK else { throw posixError(.lock, path: file, number: number) }
            throw DiskError(
                .lock, path: file, errorNumber: number,
                message: "a node is running on \(path): stop it first, or use a copy made while it was stopped")
        }
    }

    deinit {
        if descriptor >= 0 { _ = Glibc.close(descriptor) }
    }
}
