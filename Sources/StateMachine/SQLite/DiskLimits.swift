import Glibc

/// The operating system's limits on writing files, which the messages of I/O errors name.
package enum DiskLimits {
    /// A suffix for error messages that states the process's file size limit. It is empty if there is no limit.
    package static var sizeLimitText: String {
        let resource = __rlimit_resource_t(RLIMIT_FSIZE.rawValue)
        var limit = rlimit()
        guard getrlimit(resource, &limit) == 0, limit.rlim_cur < Int64.max else { return "" }
        return "; ulimit -f limits files to \(limit.rlim_cur) bytes"
    }

    /// The disk space available to this user on the file system of `path`.
    package static func freeBytes(_ path: String) -> UInt64? {
        var status = statvfs()
        guard statvfs(path, &status) == 0, status.f_blocks > 0 else { return nil }
        return UInt64(status.f_bavail) * UInt64(status.f_frsize)
    }
}
