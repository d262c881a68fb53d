// What the names in the directories were when these were synced last.
//
// Changes are recorded in the file `names`. A removed file stays in `kept/` until its removal is durable.
#include "internal.h"
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/// A change whose directory was not synced yet. The names themselves are needed by the roll-back only.
struct pending {
    uint64_t sequence;
    /// Whose sync makes it durable.
    uint64_t directory;
    /// What is in `kept/`; 0: nothing.
    uint64_t kept_inode;
    off_t offset;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct pending *pending;
static size_t pending_count, pending_capacity;
static off_t names_end;

void names_lock(void) {
    shim_start();
    pthread_mutex_lock(&lock);
}

void names_unlock(void) { pthread_mutex_unlock(&lock); }

void names_of_kept(uint64_t sequence, char *name) { snprintf(name, 32, "%llu", (unsigned long long)sequence); }

static void note(const struct journal_name_change *change, off_t offset) {
    if (pending_count == pending_capacity) {
        pending_capacity = pending_capacity * 2 + 64;
        pending = realloc(pending, pending_capacity * sizeof *pending);
        if (!pending) shim_fail("get memory for", "the changes of names");
    }
    int is_removal = change->kind == JOURNAL_NAME_REMOVED;
    pending[pending_count++] = (struct pending){
        .sequence = change->sequence,
        .directory = change->kind == JOURNAL_NAME_MOVED ? change->new_directory : change->directory,
        .kept_inode = is_removal ? change->inode : change->replaced_inode,
        .offset = offset,
    };
}

void names_load(void) {
    struct journal_name_change change;
    while (pread(shim_directories.names, &change, sizeof change, names_end) == sizeof change) {
        if (!change.is_settled) note(&change, names_end);
        names_end += sizeof change;
    }
}

int names_begin(struct journal_name_change *change) {
    change->sequence = shim_next_sequence();
    ssize_t written = syscall(SYS_pwrite64, shim_directories.names, change, sizeof *change, names_end);
    if (written != sizeof *change) return written < 0 ? errno : ENOSPC;
    shim_count(&shim_counters->name_changes, 1);
    note(change, names_end);
    names_end += sizeof *change;
    return 0;
}

static void settle_record(const struct pending *settled) {
    uint64_t is_settled = 1;
    off_t offset = settled->offset + (off_t)offsetof(struct journal_name_change, is_settled);
    if (syscall(SYS_pwrite64, shim_directories.names, &is_settled, sizeof is_settled, offset) != sizeof is_settled)
        shim_fail("write", "names");
}

/// The file is as short as it can be when nothing is pending.
static void shorten(void) {
    if (pending_count > 0) return;
    if (syscall(SYS_ftruncate, shim_directories.names, 0) != 0) shim_fail("empty", "names");
    names_end = 0;
}

void names_end_change(const struct journal_name_change *change, int was_made) {
    // The newest one: the lock was held since it began.
    struct pending *last = &pending[pending_count - 1];
    if (was_made) {
        if (syscall(SYS_pwrite64, shim_directories.names, change, sizeof *change, last->offset) != sizeof *change)
            shim_fail("write", "names");
        return;
    }
    settle_record(last);
    pending_count--;
    shorten();
}

/// What was removed is gone for good.
static void remove_kept(const struct pending *settled) {
    char name[32];
    struct stat status;
    names_of_kept(settled->sequence, name);
    if (fstatat(shim_directories.kept, name, &status, AT_SYMLINK_NOFOLLOW) != 0) return;
    int is_directory = S_ISDIR(status.st_mode);
    int result = (int)syscall(SYS_unlinkat, shim_directories.kept, name, is_directory ? AT_REMOVEDIR : 0);
    // Somebody with the removed directory still open can have put something there; the next power loss clears it away.
    if (result != 0 && errno != ENOTEMPTY)
        shim_fail("remove from kept/ the file", name);
    if (!is_directory && status.st_nlink == 1) files_forget(status.st_ino);
}

void names_settle(uint64_t directory, uint64_t sequence) {
    for (size_t i = 0; i < pending_count;) {
        struct pending settled = pending[i];
        if (settled.directory != directory || settled.sequence > sequence) {
            i++;
            continue;
        }
        settle_record(&settled);
        memmove(pending + i, pending + i + 1, (--pending_count - i) * sizeof *pending);
        // Nobody can sync a directory that is gone: what was pending in it is settled with it.
        if (settled.kept_inode) {
            names_settle(settled.kept_inode, UINT64_MAX);
            remove_kept(&settled);
            i = 0;
        }
    }
    shorten();
}
