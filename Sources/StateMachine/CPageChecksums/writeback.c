// Sends written pages to the disk in small steps. A sync that has many to write blocks the apply thread for as long,
// and delays the syncs of the Raft log behind it. Nothing becomes durable here, so no sync is left out.
#define _GNU_SOURCE
#include "internal.h"
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

enum { STEP_BYTES = 512 << 10 };

int writeback_is_due(int *pending_bytes, int count) {
    *pending_bytes += count;
    if (*pending_bytes < STEP_BYTES) return 0;
    *pending_bytes = 0;
    return 1;
}

static int start(int descriptor, unsigned flags) {
    if (descriptor < 0 || sync_file_range(descriptor, 0, 0, flags | SYNC_FILE_RANGE_WRITE) == 0) return SQLITE_OK;
    // Some sandboxes and file systems lack the call. After any other error, the kernel may have dropped the pages.
    int is_unsupported = errno == ENOSYS || errno == EPERM || errno == EINVAL || errno == EOPNOTSUPP;
    return is_unsupported || errno == EINTR ? SQLITE_OK : SQLITE_IOERR_FSYNC;
}

int writeback_database(struct page_sums *sums) { return start(page_sums_descriptor(sums), SYNC_FILE_RANGE_WAIT_BEFORE); }

int writeback_frames(const char *path) {
    // SQLite has no locks on this file that closing it could release.
    int descriptor = open(path, O_RDONLY | O_CLOEXEC);
    int code = start(descriptor, 0);
    if (descriptor >= 0) close(descriptor);
    return code;
}
