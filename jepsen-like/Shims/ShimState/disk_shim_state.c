// The harness's side of the disk shim: faults in, counters out.
#define _GNU_SOURCE
#include "DiskShimState.h"
#include "SharedPage.h"
#include <errno.h>
#include <limits.h>
#include <stdio.h>

static void *page_of(const char *directory, const char *name) {
    char path[PATH_MAX];
    if (snprintf(path, sizeof path, "%s/%s", directory, name) >= (int)sizeof path) {
        errno = ENAMETOOLONG;
        return NULL;
    }
    return shared_page_map(path);
}

int disk_shim_faults_write(const char *state_directory, const struct disk_shim_faults *faults) {
    struct disk_shim_control *control = page_of(state_directory, "control");
    if (!control) return errno;
    shared_words_write(&control->version, (uint64_t *)&control->faults, (const uint64_t *)faults,
                       sizeof *faults / sizeof(uint64_t));
    shared_page_unmap(control);
    return 0;
}

int disk_shim_capacity_write(const char *state_directory, enum disk_shim_limit limit, uint64_t bytes) {
    struct disk_shim_control *control = page_of(state_directory, "control");
    if (!control) return errno;
    __atomic_store_n(&control->capacity_bytes[limit], bytes, __ATOMIC_RELAXED);
    shared_page_unmap(control);
    return 0;
}

int disk_shim_counters_read(const char *state_directory, struct disk_shim_counters *counters) {
    struct disk_shim_counters *page = page_of(state_directory, "counters");
    if (!page) return errno;
    // Each count is true by itself; together they are a moment only when the process stands still.
    const uint64_t *from = (const uint64_t *)page;
    uint64_t *to = (uint64_t *)counters;
    for (size_t i = 0; i < sizeof *counters / sizeof(uint64_t); i++)
        to[i] = __atomic_load_n(from + i, __ATOMIC_RELAXED);
    shared_page_unmap(page);
    return 0;
}
