// The power cut: takes from the files of a killed process what it had never synced.
//
// The process ran under the disk shim (DiskShim.h), was ended by SIGKILL and waited for. Afterwards the data directory
// is as a machine could find it after losing its power, the shim's journal is empty, and the process can be started
// again with the same two directories.
//
// The roll-back must not touch anything that was synced, or run while the process lives.
#pragma once
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

enum power_loss_mode {
    /// Nothing survives that was not synced.
    POWER_LOSS_EVERYTHING = 0,
    /// Of blocks, lengths and names each survives or not, by the dice. Changes of the same name or of the same file's
    /// names keep their order: a renamed file has its old name or its new one.
    POWER_LOSS_RANDOM = 1,
    /// The same, but of a block each sector of 512 bytes for itself.
    POWER_LOSS_TORN = 2,
    /// What was changed before a random moment survives, in all files. A block that was changed both before and after
    /// it keeps the later content.
    POWER_LOSS_PREFIX = 3,
};

struct power_loss_options {
    enum power_loss_mode mode;
    /// The same seed and the same journal give the same loss.
    uint64_t seed;
};

struct power_loss_report {
    /// Blocks put back, wholly or in sectors, and their bytes.
    uint64_t blocks_restored;
    uint64_t bytes_restored;
    /// Files that got another length, and the bytes that were cut off their ends.
    uint64_t lengths_restored;
    uint64_t bytes_cut;
    /// Files and directories whose creation was undone.
    uint64_t files_removed;
    /// Renames and removals that were undone.
    uint64_t names_undone;
    /// Blocks and names that were not synced, and survived.
    uint64_t changes_kept;
};

/// @param state_dir the DISK_SHIM_STATE of the process. @param data_dir its DISK_SHIM_DATA.
/// @param report counts what was lost; may be NULL.
/// @param error gets a sentence when the result is not 0; may be NULL.
/// @return 0, or -1: the directory is then in no state that a power loss could leave behind.
int power_loss_apply(const char *state_dir, const char *data_dir, const struct power_loss_options *options,
                     struct power_loss_report *report, char *error, size_t error_size);

#ifdef __cplusplus
}
#endif
