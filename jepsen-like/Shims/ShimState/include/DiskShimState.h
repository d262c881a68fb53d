// What the disk shim and the harness tell each other: faults to inject, and the evidence that they happened.
//
// Two variables of the environment switch the shim on; without them it passes every call on:
//   DISK_SHIM_DATA    the directory whose files can lose what was not synced. It must exist. Give the directory *above*
//                     the server's own, so that the making of that one is watched too.
//   DISK_SHIM_STATE   a directory for the shim, outside the first, on the same file system. One process at a time.
//
// The state directory holds:
//   control    the faults to inject: `struct disk_shim_control`, written by the harness (`disk_shim_faults_write`)
//   counters   what happened: `struct disk_shim_counters`, written by the shim (`disk_shim_counters_read`)
//   lock       locked with flock by the process that runs under the shim, and by the roll-back
//   images/, names, kept/   what a power loss would undo, see DiskJournal.h
//
// Both structures are words of 64 bits in the byte order of the machine. All of it outlives SIGKILL of the process. The
// harness needs only the calls below.
#pragma once
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define DISK_SHIM_DATA_VARIABLE "DISK_SHIM_DATA"
#define DISK_SHIM_STATE_VARIABLE "DISK_SHIM_STATE"

/// All zero: no faults. A new set replaces the old one as a whole and starts its countdowns anew; a restart of the
/// process does not.
struct disk_shim_faults {
    /// So many of the next syncs, of files and of directories, fail with EIO.
    uint64_t sync_errors_next;
    /// Each sync fails with EIO with the probability 1 / this. 0: none does.
    uint64_t sync_errors_one_in;
    /// 1: the disk takes `space_bytes` more, then writes that need space fail with ENOSPC, the one that crosses the
    /// limit ends short. Overwriting allocated blocks needs none. Removing files gives none back: write a new set for
    /// that.
    uint64_t space_is_limited;
    uint64_t space_bytes;
    /// 1: as on a file system that never overwrites (btrfs, ZFS), every write needs space, allocated or not.
    uint64_t space_is_copied;
    /// Each write of more than one byte takes only a part, with the probability 1 / this. 0: none does.
    uint64_t short_writes_one_in;
    /// Every sync takes so much longer. A new set without a stall ends the waiting.
    uint64_t sync_stall_milliseconds;
    /// Of the dice for all of these.
    uint64_t seed;
    /// 1: what `space_is_limited` refuses fails with EDQUOT, as under a quota.
    uint64_t space_is_quota;
};

/// The file `control`.
struct disk_shim_control {
    /// Odd while the words after it are being written.
    uint64_t version;
    struct disk_shim_faults faults;
    /// What the files of the watched directory may take together, by `enum disk_shim_limit`; 0: no limit. The smaller
    /// one counts. Unlike `space_bytes`, statvfs tells it, and removing files gives room back. Faults leave it alone.
    uint64_t capacity_bytes[2];
};

/// The size of the disk, and what other programs leave of it.
enum disk_shim_limit { DISK_SHIM_SIZE, DISK_SHIM_LEFT };

/// The file `counters`. Counts never fall, also not by a power loss or a restart.
struct disk_shim_counters {
    /// Numbers every change that could be undone, in the order of time.
    uint64_t sequence;
    /// Processes that ran under the shim and changed something.
    uint64_t processes;
    uint64_t writes;
    uint64_t bytes_written;
    uint64_t file_syncs;
    uint64_t directory_syncs;
    uint64_t sync_errors_injected;
    uint64_t space_errors_injected;
    uint64_t short_writes_injected;
    uint64_t stalls;
    uint64_t stalled_milliseconds;
    /// Blocks of which the old content was saved.
    uint64_t images_saved;
    /// Creations, renames, removals.
    uint64_t name_changes;
    /// Blocks that a failed sync left clean and lost.
    uint64_t blocks_lost;
    /// Writable shared mappings that were refused, see DiskShim.h.
    uint64_t mappings_refused;
    /// Files opened for writing by ways that the shim does not see. Anything but 0 makes a power loss worthless.
    uint64_t unseen_opens;
    /// What is left of the countdowns of this version of the faults.
    uint64_t faults_version;
    uint64_t sync_errors_left;
    uint64_t space_left_bytes;
};

/// Replaces the faults at once, also while the process runs, and before it was ever started.
/// @return 0 or an errno.
int disk_shim_faults_write(const char *state_directory, const struct disk_shim_faults *faults);

/// @return 0 or an errno.
int disk_shim_capacity_write(const char *state_directory, enum disk_shim_limit limit, uint64_t bytes);

/// @return 0 or an errno.
int disk_shim_counters_read(const char *state_directory, struct disk_shim_counters *counters);

#ifdef __cplusplus
}
#endif
