import Glibc

/// Keeps nodes from starting on a directory while it is read, without writing anything there.
///
/// This code owns a shared lock on the file that a running node locks for itself. It must never create that file; a
/// copy without it is nobody's.
public final class DirectoryHold: Sendable {
    private let descriptor: Int32

    /// - Parameter path: the directory of a log.
    /// - Throws: `.lock` when a process uses it.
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
                message: "a node runs on \(path): stop it first, or use a copy that was made while it was stopped")
        }
    }

    deinit {
        if descriptor >= 0 { _ = Glibc.close(descriptor) }
    }
}
