// What the clock shim and the harness tell each other: how wrong the clocks of a process are, and how often it looked.
//
// CLOCK_SHIM_STATE in the environment names one file per process. Its page holds `struct clock_shim_state`, words of 64
// bits in the byte order of the machine. Without the variable the shim passes every call on.
//
// A clock that truly stands at `t` shows  t + offset + (t - anchor) * rate / 1e9,  where the anchor is what it truly
// showed when the setting was written. All zero is the truth. A monotonic clock of a running process must never go
// back.
#pragma once
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define CLOCK_SHIM_STATE_VARIABLE "CLOCK_SHIM_STATE"

struct clock_shim_setting {
    /// CLOCK_REALTIME: nanoseconds ahead (or behind, negative), and how many it gains in a second.
    int64_t wall_offset;
    int64_t wall_rate;
    /// The same for CLOCK_MONOTONIC and CLOCK_BOOTTIME.
    int64_t steady_offset;
    int64_t steady_rate;
};

struct clock_shim_state {
    /// Odd while the words up to `counters` are being written.
    uint64_t version;
    struct clock_shim_setting setting;
    int64_t wall_anchor;
    int64_t monotonic_anchor;
    int64_t boottime_anchor;
    /// Written by the shim. Readings of a clock, and deadlines that were translated to true time.
    struct clock_shim_counters {
        uint64_t processes;
        uint64_t wall_readings;
        uint64_t steady_readings;
        uint64_t deadlines;
    } counters;
};

/// Sets the clocks, at once and as a whole, also before the process is started. Once a process has started with this
/// file, its steady clocks keep at least the offset they have reached: they never go back.
/// @return 0 or an errno; EINVAL for a rate of -1e9 or less, with which a clock would stand or run backwards.
int clock_shim_set(const char *path, const struct clock_shim_setting *setting);

/// How far the clocks are off at this moment, as offsets: a new setting can go on from there. The rates are those set.
/// @return 0 or an errno.
int clock_shim_read(const char *path, struct clock_shim_setting *now, struct clock_shim_counters *counters);

/// What a clock shows at the true time `real`. All in nanoseconds.
static inline int64_t clock_shim_shown(int64_t real, int64_t offset, int64_t rate, int64_t anchor) {
    return real + offset + (int64_t)((__int128)(real - anchor) * rate / 1000000000);
}

/// The true time at which a clock shows `shown`, never too early.
static inline int64_t clock_shim_real(int64_t shown, int64_t offset, int64_t rate, int64_t anchor) {
    if (rate == 0) return shown - offset;
    __int128 scaled = (__int128)(shown - offset - anchor) * 1000000000;
    int64_t divisor = 1000000000 + rate;
    __int128 elapsed = scaled / divisor + (scaled > 0 && scaled % divisor != 0);
    return anchor + (int64_t)elapsed;
}

#ifdef __cplusplus
}
#endif
