// A disk of a given size: files grow only while all of them fit, and statvfs says what is left.
//
// Directories with a dot in their name, such as `data.copy` and `data.damaged-1`, count as moved to another disk.
#include "internal.h"
#include <dirent.h>
#include <dlfcn.h>
#include <string.h>
#include <sys/statvfs.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
/// The last count plus what has grown since. Removals are found by the next count, which comes before any refusal.
static uint64_t used_bytes;
static int is_counted;

/// Opens only directories: closing a file would drop SQLite's locks on it.
static uint64_t bytes_below(int at, const char *name) {
    int directory = raw_open(at, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC, 0);
    if (directory < 0) return 0;
    uint64_t sum = 0;
    _Alignas(struct dirent64) char buffer[4096];
    for (long count; (count = syscall(SYS_getdents64, directory, buffer, sizeof buffer)) > 0;) {
        for (long offset = 0; offset < count;) {
            const struct dirent64 *entry = (const void *)(buffer + offset);
            offset += entry->d_reclen;
            struct stat status;
            if (fstatat(directory, entry->d_name, &status, AT_SYMLINK_NOFOLLOW) != 0) continue;
            if (S_ISREG(status.st_mode)) sum += (uint64_t)status.st_size;
            if (S_ISDIR(status.st_mode) && !strchr(entry->d_name, '.')) sum += bytes_below(directory, entry->d_name);
        }
    }
    raw_close(directory);
    return sum;
}

int capacity_take(uint64_t bytes) {
    if (bytes == 0) return 0;
    uint64_t capacity = faults_capacity();
    pthread_mutex_lock(&lock);
    if (capacity > 0 && (!is_counted || used_bytes + bytes > capacity)) used_bytes = bytes_below(AT_FDCWD, shim_data());
    is_counted = capacity > 0;
    int fits = capacity == 0 || used_bytes + bytes <= capacity;
    if (fits) used_bytes += bytes;
    pthread_mutex_unlock(&lock);
    if (!fits) shim_count(&shim_counters->space_errors_injected, 1);
    return fits ? 0 : ENOSPC;
}

int fstatvfs(int descriptor, struct statvfs *status) {
    int (*function)(int, struct statvfs *) = dlsym(RTLD_NEXT, "fstatvfs");
    if (!function) shim_fail("find the function", "fstatvfs");
    int result = function(descriptor, status);
    if (result != 0 || !shim_is_on() || !shim_watches(descriptor, NULL)) return result;
    shim_start();
    uint64_t capacity = faults_capacity();
    if (capacity == 0) return 0;
    uint64_t used = bytes_below(AT_FDCWD, shim_data());
    status->f_blocks = capacity / status->f_frsize + 1;
    status->f_bfree = status->f_bavail = used < capacity ? (capacity - used) / status->f_frsize : 0;
    return 0;
}

int statvfs(const char *path, struct statvfs *status) {
    // A descriptor of this kind can be closed without the program losing its locks on the file.
    int descriptor = raw_open(AT_FDCWD, path, O_PATH | O_CLOEXEC, 0);
    if (descriptor < 0) return -1;
    int result = fstatvfs(descriptor, status), error = errno;
    raw_close(descriptor);
    errno = error;
    return result;
}
