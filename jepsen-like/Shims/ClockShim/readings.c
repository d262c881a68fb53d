// What a process reads from its clocks.
//
// A steady clock must never go back, even when its rate is lowered, so its highest reading is remembered.
#include "internal.h"
#include "SharedPage.h"
#include <dlfcn.h>
#include <errno.h>
#include <pthread.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/time.h>

enum { SETTING_WORDS = (offsetof(struct clock_shim_state, counters) - sizeof(uint64_t)) / sizeof(uint64_t) };

/// A year in which no process waits any more: what lies beyond means "for ever".
static const time_t FOR_EVER = (time_t)1 << 32;

static struct clock_shim_state *state;
static int64_t highest_monotonic, highest_boottime;

/// How one clock is off.
struct error { int64_t offset, rate, anchor; int64_t *highest; };

static void start(void) {
    const char *path = getenv(CLOCK_SHIM_STATE_VARIABLE);
    if (!path || !*path) return;
    state = shared_page_map(path);
    if (!state) {
        fprintf(stderr, "clock shim: cannot map %s: %s\n", path, strerror(errno));
        abort();
    }
    __atomic_fetch_add(&state->counters.processes, 1, __ATOMIC_RELAXED);
}

void *clock_next(void **found, const char *name) {
    void *function = __atomic_load_n(found, __ATOMIC_RELAXED);
    if (function) return function;
    // Condition variables have an older kind, which a search without the version may find.
    // A search that fails allocates, which it must not while the allocator reads the clock to initialize itself.
    if (strstr(name, "pthread_cond_")) function = dlvsym(RTLD_NEXT, name, "GLIBC_2.3.2");
    if (!function) function = dlsym(RTLD_NEXT, name);
    __atomic_store_n(found, function, __ATOMIC_RELAXED);
    return function;
}

/// @return 0 when the clock tells the truth.
static int error_of(clockid_t clock, struct error *error) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, start);
    struct clock_shim_state now;
    if (!state) return 0;
    uint64_t version = shared_words_read(&state->version, (const uint64_t *)&state->setting, (uint64_t *)&now.setting,
                                         SETTING_WORDS);
    // Never set, or its writer was killed in the middle.
    if (version == 0 || (version & 1)) return 0;
    switch (clock) {
    case CLOCK_REALTIME:
    case CLOCK_REALTIME_COARSE:
    case CLOCK_REALTIME_ALARM:
    case CLOCK_TAI:
        *error = (struct error){now.setting.wall_offset, now.setting.wall_rate, now.wall_anchor, NULL};
        break;
    case CLOCK_MONOTONIC:
    case CLOCK_MONOTONIC_COARSE:
        *error = (struct error){now.setting.steady_offset, now.setting.steady_rate, now.monotonic_anchor,
                                &highest_monotonic};
        break;
    case CLOCK_BOOTTIME:
    case CLOCK_BOOTTIME_ALARM:
        *error = (struct error){now.setting.steady_offset, now.setting.steady_rate, now.boottime_anchor,
                                &highest_boottime};
        break;
    default: return 0;
    }
    return error->offset != 0 || error->rate != 0;
}

static int64_t nanoseconds_of(const struct timespec *time) {
    return (int64_t)time->tv_sec * 1000000000 + time->tv_nsec;
}

static struct timespec time_of(int64_t nanoseconds) {
    // Nothing here lies before the epoch of its clock.
    if (nanoseconds < 1) nanoseconds = 1;
    return (struct timespec){nanoseconds / 1000000000, nanoseconds % 1000000000};
}

/// The highest of this reading and all before it.
static int64_t never_back(int64_t *highest, int64_t shown) {
    int64_t before = __atomic_load_n(highest, __ATOMIC_RELAXED);
    while (before < shown)
        if (__atomic_compare_exchange_n(highest, &before, shown, 1, __ATOMIC_RELAXED, __ATOMIC_RELAXED)) return shown;
    return before;
}

const struct timespec *clock_real_deadline(clockid_t clock, const struct timespec *deadline, struct timespec *real) {
    struct error error;
    if (!deadline || deadline->tv_sec >= FOR_EVER || !error_of(clock, &error)) return deadline;
    __atomic_fetch_add(&state->counters.deadlines, 1, __ATOMIC_RELAXED);
    *real = time_of(clock_shim_real(nanoseconds_of(deadline), error.offset, error.rate, error.anchor));
    return real;
}

// MARK: the calls

int clock_gettime(clockid_t clock, struct timespec *time) {
    static void *found;
    int (*next)(clockid_t, struct timespec *) = clock_next(&found, "clock_gettime");
    int result = next(clock, time);
    struct error error;
    if (result != 0 || !error_of(clock, &error)) return result;
    uint64_t *counter = error.highest ? &state->counters.steady_readings : &state->counters.wall_readings;
    __atomic_fetch_add(counter, 1, __ATOMIC_RELAXED);
    int64_t shown = clock_shim_shown(nanoseconds_of(time), error.offset, error.rate, error.anchor);
    *time = time_of(error.highest ? never_back(error.highest, shown) : shown);
    return 0;
}

int gettimeofday(struct timeval *restrict time, void *restrict zone) {
    struct timespec now;
    if (zone) memset(zone, 0, sizeof(struct timezone));
    if (clock_gettime(CLOCK_REALTIME, &now) != 0) return -1;
    *time = (struct timeval){now.tv_sec, now.tv_nsec / 1000};
    return 0;
}

time_t time(time_t *result) {
    struct timespec now;
    if (clock_gettime(CLOCK_REALTIME_COARSE, &now) != 0) return -1;
    if (result) *result = now.tv_sec;
    return now.tv_sec;
}

int timespec_get(struct timespec *time, int base) {
    return base == TIME_UTC && clock_gettime(CLOCK_REALTIME, time) == 0 ? base : 0;
}
