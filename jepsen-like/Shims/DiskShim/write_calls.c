// Calls that write bytes: write, pwrite, writev, pwritev.
//
// Finding the offset, saving the old bytes, injecting faults and writing are one step under the file's lock. A write to
// anything unwatched, such as a socket, may cost only one extra table look-up.
#include "internal.h"
#include <limits.h>
#include <stdint.h>
#include <sys/uio.h>

enum { AT_POSITION = -1, NOT_WATCHED = -2 };

/// Bytes at the end of the write that need space on the disk.
static uint64_t space_needed(const struct stat *status, uint64_t start, uint64_t end) {
    uint64_t size = (uint64_t)status->st_size;
    // A file with holes: what a write costs is not known, so all of it.
    if ((uint64_t)status->st_blocks * 512 < size) return end - start;
    return end <= size ? 0 : end - (start > size ? start : size);
}

/// Writes the first `allowed` bytes of the parts.
static ssize_t write_parts(int descriptor, const struct iovec *parts, int count, size_t allowed, off_t offset,
                           int flags) {
    struct iovec cut[count + 1];
    int used = 0;
    for (; used < count && allowed > 0; used++) {
        cut[used] = parts[used];
        if (cut[used].iov_len > allowed) cut[used].iov_len = allowed;
        allowed -= cut[used].iov_len;
    }
    // Two halves of the offset, of which the first holds everything where registers have 64 bits.
    return syscall(SYS_pwritev2, descriptor, cut, used, offset, offset >> 63, flags);
}

static ssize_t watched_write(int descriptor, const struct iovec *parts, int count, off_t offset, int flags) {
    struct stat status;
    // What is wrong with a call, the plain call will say.
    if (count < 0 || count > IOV_MAX) return NOT_WATCHED;
    struct watched_file *file = files_lock(descriptor, &status);
    if (!file) return NOT_WATCHED;
    size_t total = 0;
    for (int i = 0; i < count; i++) total += parts[i].iov_len;
    int mode = files_mode(descriptor);
    off_t start = offset;
    if ((mode & O_APPEND) || (flags & RWF_APPEND)) start = status.st_size;
    else if (offset == AT_POSITION) start = lseek(descriptor, 0, SEEK_CUR);
    int is_valid = total > 0 && start >= 0 && (mode & O_ACCMODE) != O_RDONLY;
    size_t allowed = total;
    int error = 0;
    if (is_valid) {
        allowed = faults_write(total, space_needed(&status, (uint64_t)start, (uint64_t)start + total));
        off_t growth = start + (off_t)allowed - status.st_size;
        if (allowed == 0 || (growth > 0 && capacity_take((uint64_t)growth) != 0)) error = faults_space_error();
        else error = images_save(file, descriptor, &status, (uint64_t)start, (uint64_t)start + allowed);
    }
    ssize_t written = -1;
    if (!error) {
        written = write_parts(descriptor, parts, count, allowed, offset, flags);
        error = errno;
    }
    pthread_mutex_unlock(&file->lock);
    if (written > 0) {
        shim_count(&shim_counters->writes, 1);
        shim_count(&shim_counters->bytes_written, (uint64_t)written);
        if (((mode & O_DSYNC) || (flags & (RWF_DSYNC | RWF_SYNC))) && watched_sync(descriptor, SYS_fdatasync) != 0)
            return -1;
    } else {
        errno = error;
    }
    return written;
}

#define WRITE_WATCHED(descriptor, parts, count, offset, flags) \
    do { \
        ssize_t written = watched_write(descriptor, parts, count, offset, flags); \
        if (written != NOT_WATCHED) return written; \
    } while (0)

ssize_t write(int descriptor, const void *bytes, size_t count) {
    struct iovec part = {(void *)(uintptr_t)bytes, count};
    WRITE_WATCHED(descriptor, &part, 1, AT_POSITION, 0);
    return syscall(SYS_write, descriptor, bytes, count);
}

ssize_t pwrite(int descriptor, const void *bytes, size_t count, off_t offset) {
    struct iovec part = {(void *)(uintptr_t)bytes, count};
    if (offset >= 0) WRITE_WATCHED(descriptor, &part, 1, offset, 0);
    return syscall(SYS_pwrite64, descriptor, bytes, count, offset);
}

ssize_t pwrite64(int descriptor, const void *bytes, size_t count, off64_t offset) {
    return pwrite(descriptor, bytes, count, offset);
}

ssize_t writev(int descriptor, const struct iovec *parts, int count) {
    WRITE_WATCHED(descriptor, parts, count, AT_POSITION, 0);
    return syscall(SYS_writev, descriptor, parts, count);
}

ssize_t pwritev(int descriptor, const struct iovec *parts, int count, off_t offset) {
    if (offset >= 0) WRITE_WATCHED(descriptor, parts, count, offset, 0);
    return syscall(SYS_pwritev, descriptor, parts, count, offset, offset >> 63);
}

ssize_t pwritev64(int descriptor, const struct iovec *parts, int count, off64_t offset) {
    return pwritev(descriptor, parts, count, offset);
}

ssize_t pwritev2(int descriptor, const struct iovec *parts, int count, off_t offset, int flags) {
    if (offset >= -1) WRITE_WATCHED(descriptor, parts, count, offset, flags);
    return syscall(SYS_pwritev2, descriptor, parts, count, offset, offset >> 63, flags);
}

ssize_t pwritev64v2(int descriptor, const struct iovec *parts, int count, off64_t offset, int flags) {
    return pwritev2(descriptor, parts, count, offset, flags);
}
