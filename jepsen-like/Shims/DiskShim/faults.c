// What the harness wants to go wrong: failed and slow syncs, a full disk, short writes.
//
// The countdowns are kept in the shared counters, so that they survive a restart of the process. While no fault is set,
// this code draws no random number and takes no lock.
#include "internal.h"
#include "SharedPage.h"
#include <limits.h>
#include <stdio.h>
#include <time.h>

enum { FAULT_WORDS = sizeof(struct disk_shim_faults) / sizeof(uint64_t) };

static struct disk_shim_control *control;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
/// Under the lock. `version` is also read without it.
static struct disk_shim_faults faults;
static uint64_t version;
static uint64_t throws;

void faults_start(const char *state_directory) {
    char path[PATH_MAX + 16];
    snprintf(path, sizeof path, "%s/control", state_directory);
    control = shared_page_map(path);
    if (!control) shim_fail("map", path);
}

/// Locks the countdowns when there are faults; takes over a new set first.
/// @return 0 when there are none.
static int begin(void) {
    uint64_t current = __atomic_load_n(&control->version, __ATOMIC_ACQUIRE);
    // Never written.
    if (current == 0) return 0;
    pthread_mutex_lock(&lock);
    if (current != version) {
        struct disk_shim_faults next;
        uint64_t seen = shared_words_read(&control->version, (uint64_t *)&control->faults, (uint64_t *)&next,
                                          FAULT_WORDS);
        if (!(seen & 1)) {
            faults = next;
            version = seen;
            if (shim_counters->faults_version != seen) {
                shim_counters->sync_errors_left = next.sync_errors_next;
                shim_counters->space_left_bytes = next.space_bytes;
                shim_counters->faults_version = seen;
            }
        }
    }
    return 1;
}

static void end(void) { pthread_mutex_unlock(&lock); }

/// A number below `bound`, the next one of the seed (SplitMix64).
static uint64_t throw_below(uint64_t bound) {
    uint64_t value = faults.seed + ++throws * UINT64_C(0x9E3779B97F4A7C15);
    value = (value ^ (value >> 30)) * UINT64_C(0xBF58476D1CE4E5B9);
    value = (value ^ (value >> 27)) * UINT64_C(0x94D049BB133111EB);
    return (value ^ (value >> 31)) % bound;
}

static int happens(uint64_t one_in) { return one_in > 0 && throw_below(one_in) == 0; }

size_t faults_write(size_t total, uint64_t needed) {
    if (!begin()) return total;
    size_t allowed = total;
    if (faults.space_is_copied) needed = total;
    if (faults.space_is_limited && needed > 0) {
        uint64_t left = shim_counters->space_left_bytes;
        if (needed > left) allowed -= (size_t)(needed - left);
        if (allowed == 0) shim_count(&shim_counters->space_errors_injected, 1);
        shim_counters->space_left_bytes = needed > left ? 0 : left - needed;
    }
    if (allowed > 1 && happens(faults.short_writes_one_in)) {
        allowed = 1 + (size_t)throw_below(allowed - 1);
        shim_count(&shim_counters->short_writes_injected, 1);
    }
    end();
    return allowed;
}

int faults_space_error(void) {
    return __atomic_load_n(&control->faults.space_is_quota, __ATOMIC_RELAXED) ? EDQUOT : ENOSPC;
}

uint64_t faults_capacity(void) {
    uint64_t size = __atomic_load_n(&control->capacity_bytes[DISK_SHIM_SIZE], __ATOMIC_RELAXED);
    uint64_t left = __atomic_load_n(&control->capacity_bytes[DISK_SHIM_LEFT], __ATOMIC_RELAXED);
    return size == 0 || (left > 0 && left < size) ? left : size;
}

int faults_allocate(uint64_t bytes) {
    if (capacity_take(bytes) != 0) return ENOSPC;
    if (!begin()) return 0;
    int is_full = faults.space_is_limited && bytes > shim_counters->space_left_bytes;
    if (is_full) shim_count(&shim_counters->space_errors_injected, 1);
    else if (faults.space_is_limited) shim_counters->space_left_bytes -= bytes;
    end();
    return is_full ? faults_space_error() : 0;
}

static uint64_t milliseconds_now(void) {
    struct timespec time;
    // Not through the C library, where another shim may change the clock.
    syscall(SYS_clock_gettime, CLOCK_MONOTONIC, &time);
    return (uint64_t)time.tv_sec * 1000 + (uint64_t)time.tv_nsec / 1000000;
}

void faults_stall(void) {
    const struct timespec step = {0, 5000000};
    uint64_t began = milliseconds_now(), waited = 0;
    int is_waiting = 1;
    while (is_waiting) {
        if (!begin()) break;
        is_waiting = waited < faults.sync_stall_milliseconds;
        end();
        if (!is_waiting) break;
        // Counted at once, because the process may be killed before the stall ends.
        if (waited == 0) shim_count(&shim_counters->stalls, 1);
        syscall(SYS_nanosleep, &step, NULL);
        waited = milliseconds_now() - began;
    }
    if (waited == 0) return;
    shim_count(&shim_counters->stalled_milliseconds, waited);
}

int faults_sync(void) {
    if (!begin()) return 0;
    int fails = shim_counters->sync_errors_left > 0;
    if (fails) shim_counters->sync_errors_left--;
    else fails = happens(faults.sync_errors_one_in);
    end();
    if (fails) shim_count(&shim_counters->sync_errors_injected, 1);
    return fails ? EIO : 0;
}
