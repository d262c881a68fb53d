// Puts back names: undoes creations, renames and removals whose directory was not synced, the latest first.
//
// If a change is undone, so is every later one that builds on it.
#include "internal.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/// The directories that changes happened in, held open: they may be renamed themselves.
struct directory { uint64_t inode; int descriptor; };

struct work {
    struct loss *loss;
    struct directory *directories;
    size_t directories_count;
};

static int is_same_name(const struct journal_name_change *one, int is_new, uint64_t directory, const char *name) {
    uint64_t own = is_new ? one->new_directory : one->directory;
    return own == directory && own != 0 && !strcmp(is_new ? one->new_name : one->name, name);
}

/// Whether the later change makes no sense without the earlier one.
static int builds_on(const struct journal_name_change *later, const struct journal_name_change *earlier) {
    if (earlier->inode && (later->inode == earlier->inode || later->replaced_inode == earlier->inode)) return 1;
    if (earlier->inode && (later->directory == earlier->inode || later->new_directory == earlier->inode)) return 1;
    for (int is_new = 0; is_new < 2; is_new++) {
        if (is_same_name(earlier, is_new, later->directory, later->name)) return 1;
        if (is_same_name(earlier, is_new, later->new_directory, later->new_name)) return 1;
    }
    return 0;
}

/// -1 when the directory is gone: what was in it needs no name.
static int descriptor_of(struct work *work, uint64_t inode) {
    for (size_t i = 0; i < work->directories_count; i++)
        if (work->directories[i].inode == inode) return work->directories[i].descriptor;
    const struct tree_entry *entry = tree_find(&work->loss->tree, inode);
    int descriptor = entry && entry->is_directory ? open(entry->path, O_PATH | O_DIRECTORY | O_CLOEXEC) : -1;
    work->directories[work->directories_count++] = (struct directory){inode, descriptor};
    return descriptor;
}

static uint64_t inode_at(int directory, const char *name) {
    struct stat status;
    return fstatat(directory, name, &status, AT_SYMLINK_NOFOLLOW) == 0 ? status.st_ino : 0;
}

static int give_name(int from_at, const char *from, int to_at, const char *to) {
    // The directory itself may have gone with an earlier creation that was undone.
    return renameat2(from_at, from, to_at, to, RENAME_NOREPLACE) == 0 || errno == ENOENT ? 0 : -1;
}

static int undo(struct work *work, const struct journal_name_change *change) {
    struct loss *loss = work->loss;
    int directory = descriptor_of(work, change->directory);
    char kept[32];
    snprintf(kept, sizeof kept, "%llu", (unsigned long long)change->sequence);
    int is_kept = inode_at(loss->kept, kept) != 0;
    if (change->kind == JOURNAL_NAME_ADDED) {
        uint64_t inode = directory < 0 ? 0 : inode_at(directory, change->name);
        if (!inode || (change->inode && change->inode != inode)) return 0;
        loss->report->files_removed++;
        return tree_remove(directory, change->name);
    }
    if (change->kind == JOURNAL_NAME_REMOVED) {
        if (!is_kept || directory < 0) return 0;
        loss->report->names_undone++;
        return give_name(loss->kept, kept, directory, change->name);
    }
    int new_directory = descriptor_of(work, change->new_directory);
    if (new_directory < 0) return 0;
    if (directory >= 0 && inode_at(new_directory, change->new_name) == change->inode) {
        loss->report->names_undone++;
        if (give_name(new_directory, change->new_name, directory, change->name) != 0) return -1;
    }
    // Not free: the process was killed between keeping what was there and the rename.
    if (!is_kept || inode_at(new_directory, change->new_name)) return 0;
    return give_name(loss->kept, kept, new_directory, change->new_name);
}

/// Marks what is to be undone.
static void choose(struct loss *loss, const struct journal_name_change *changes, size_t count,
                   unsigned char *is_undone) {
    for (size_t i = 0; i < count; i++) {
        if (changes[i].is_settled) continue;
        is_undone[i] = (unsigned char)loss_takes(loss, changes[i].sequence);
        for (size_t j = 0; j < i && !is_undone[i]; j++)
            is_undone[i] = is_undone[j] && builds_on(&changes[i], &changes[j]);
        if (!is_undone[i]) loss->report->changes_kept++;
    }
}

int names_restore(struct loss *loss, const struct journal_name_change *changes, size_t count) {
    struct work work = {loss, calloc(2 * count + 1, sizeof(struct directory)), 0};
    unsigned char *is_undone = calloc(count + 1, 1);
    if (!work.directories || !is_undone) return loss_fail(loss, "get memory for", "the names");
    // All of them first: a path leads to its directory only until the first name is put back.
    for (size_t i = 0; i < count; i++) {
        if (changes[i].is_settled) continue;
        descriptor_of(&work, changes[i].directory);
        if (changes[i].kind == JOURNAL_NAME_MOVED) descriptor_of(&work, changes[i].new_directory);
    }
    choose(loss, changes, count, is_undone);
    int result = 0;
    for (size_t i = count; i-- > 0 && result == 0;)
        if (is_undone[i] && undo(&work, &changes[i]) != 0)
            result = loss_fail(loss, "undo the change of", changes[i].name);
    for (size_t i = 0; i < work.directories_count; i++)
        if (work.directories[i].descriptor >= 0) close(work.directories[i].descriptor);
    free(work.directories);
    free(is_undone);
    return result;
}
