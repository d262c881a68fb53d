// Calls that change names: mkdir, link, rename, unlink, rmdir, remove.
//
// What is removed or replaced goes to `kept/` instead, until the directory is synced. All of it happens under the lock
// of the names, so that what was looked at is still so when it is changed. Each wrapper must report the same error as
// the plain call would.
#include "internal.h"
#include <dirent.h>
#include <stdio.h>
#include <string.h>

static int fail(int error) {
    errno = error;
    return -1;
}

/// @return 0, or the errno with which a directory cannot be removed or replaced.
static int check_empty(const struct place *place) {
    int descriptor = raw_open(place->directory, place->name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC, 0);
    if (descriptor < 0) return errno;
    DIR *stream = fdopendir(descriptor);
    if (!stream) shim_fail("list", place->name);
    int entries = 0;
    while (readdir(stream)) entries++;
    closedir(stream);
    return entries > 2 ? ENOTEMPTY : 0;
}

static struct journal_name_change change_of(uint64_t kind, const struct place *place, uint64_t inode) {
    struct journal_name_change change = {.kind = kind, .inode = inode, .directory = place->directory_inode};
    strcpy(change.name, place->name);
    return change;
}

static int rename_raw(int from_at, const char *from, int to_at, const char *to, unsigned flags) {
    return (int)syscall(SYS_renameat2, from_at, from, to_at, to, flags);
}

// MARK: new names

static int make_directory(int at, const char *path, mode_t mode) {
    struct place place;
    if (!place_find(at, path, &place)) return (int)syscall(SYS_mkdirat, at, path, mode);
    names_lock();
    struct journal_name_change change = change_of(JOURNAL_NAME_ADDED, &place, 0);
    int error = names_begin(&change);
    if (!error) {
        if (syscall(SYS_mkdirat, place.directory, place.name, mode) != 0) error = errno;
        else change.inode = place_inode(&place, NULL);
        names_end_change(&change, !error);
    }
    names_unlock();
    place_close(&place);
    return error ? fail(error) : 0;
}

static int make_link(int from_at, const char *from, int to_at, const char *to, int flags) {
    struct place place;
    if (!place_find(to_at, to, &place)) return (int)syscall(SYS_linkat, from_at, from, to_at, to, flags);
    names_lock();
    struct journal_name_change change = change_of(JOURNAL_NAME_ADDED, &place, 0);
    int error = names_begin(&change);
    if (!error) {
        if (syscall(SYS_linkat, from_at, from, place.directory, place.name, flags) != 0) error = errno;
        else change.inode = place_inode(&place, NULL);
        names_end_change(&change, !error);
    }
    names_unlock();
    place_close(&place);
    return error ? fail(error) : 0;
}

int mkdir(const char *path, mode_t mode) { return make_directory(AT_FDCWD, path, mode); }
int mkdirat(int at, const char *path, mode_t mode) { return make_directory(at, path, mode); }
int link(const char *from, const char *to) { return make_link(AT_FDCWD, from, AT_FDCWD, to, 0); }
int linkat(int from_at, const char *from, int to_at, const char *to, int flags) {
    return make_link(from_at, from, to_at, to, flags);
}

// MARK: names that go

/// Under the lock.
static int remove_place(const struct place *place, int is_directory) {
    mode_t mode = 0;
    uint64_t inode = place_inode(place, &mode);
    int error = !inode ? ENOENT : is_directory ? check_empty(place) : S_ISDIR(mode) ? EISDIR : 0;
    if (error) return error;
    struct journal_name_change change = change_of(JOURNAL_NAME_REMOVED, place, inode);
    error = names_begin(&change);
    if (error) return error;
    char kept[32];
    names_of_kept(change.sequence, kept);
    error = rename_raw(place->directory, place->name, shim_directories.kept, kept, 0) == 0 ? 0 : errno;
    names_end_change(&change, !error);
    return error;
}

static int remove_name(int at, const char *path, int flags) {
    struct place place;
    if (!place_find(at, path, &place)) return (int)syscall(SYS_unlinkat, at, path, flags);
    names_lock();
    int error = remove_place(&place, flags & AT_REMOVEDIR);
    names_unlock();
    place_close(&place);
    return error ? fail(error) : 0;
}

int unlink(const char *path) { return remove_name(AT_FDCWD, path, 0); }
int unlinkat(int at, const char *path, int flags) { return remove_name(at, path, flags); }
int rmdir(const char *path) { return remove_name(AT_FDCWD, path, AT_REMOVEDIR); }
int remove(const char *path) {
    if (remove_name(AT_FDCWD, path, 0) == 0) return 0;
    return errno == EISDIR ? remove_name(AT_FDCWD, path, AT_REMOVEDIR) : -1;
}

// MARK: names that change

/// Puts what has the new name into `kept/`. A file keeps its name too, so that there is no moment without one.
static int keep_replaced(const struct place *to, mode_t mode, const char *kept) {
    int result = S_ISDIR(mode) ? rename_raw(to->directory, to->name, shim_directories.kept, kept, 0)
                               : (int)syscall(SYS_linkat, to->directory, to->name, shim_directories.kept, kept, 0);
    return result == 0 ? 0 : errno;
}

static void give_back_replaced(const struct place *to, mode_t mode, const char *kept) {
    int result = S_ISDIR(mode) ? rename_raw(shim_directories.kept, kept, to->directory, to->name, 0)
                               : (int)syscall(SYS_unlinkat, shim_directories.kept, kept, 0);
    if (result != 0) shim_fail("give back", to->name);
}

/// Under the lock.
static int rename_place(const struct place *from, const struct place *to, unsigned flags) {
    mode_t mode = 0, replaced_mode = 0;
    uint64_t inode = place_inode(from, &mode), replaced = place_inode(to, &replaced_mode);
    if (!inode) return ENOENT;
    if (replaced && (flags & RENAME_NOREPLACE)) return EEXIST;
    // Two links of one file: the call does nothing then.
    if (inode == replaced) return 0;
    int error = 0;
    if (replaced && S_ISDIR(replaced_mode)) error = S_ISDIR(mode) ? check_empty(to) : EISDIR;
    else if (replaced && S_ISDIR(mode)) error = ENOTDIR;
    if (error) return error;

    struct journal_name_change change = change_of(JOURNAL_NAME_MOVED, from, inode);
    change.new_directory = to->directory_inode;
    change.replaced_inode = replaced;
    strcpy(change.new_name, to->name);
    error = names_begin(&change);
    if (error) return error;
    char kept[32];
    names_of_kept(change.sequence, kept);
    if (replaced) error = keep_replaced(to, replaced_mode, kept);
    if (!error && rename_raw(from->directory, from->name, to->directory, to->name, flags) != 0) {
        error = errno;
        if (replaced) give_back_replaced(to, replaced_mode, kept);
    }
    names_end_change(&change, !error);
    return error;
}

static int change_name(int from_at, const char *from, int to_at, const char *to, unsigned flags) {
    struct place source, target;
    int is_source = place_find(from_at, from, &source), is_target = place_find(to_at, to, &target);
    if (!is_source && !is_target) return rename_raw(from_at, from, to_at, to, flags);
    int error = 0;
    // Into or out of the watched directory: as if it were a file system of its own.
    if (!is_source || !is_target) error = EXDEV;
    else if (flags & ~(unsigned)RENAME_NOREPLACE) error = EINVAL;
    if (!error) {
        names_lock();
        error = rename_place(&source, &target, flags);
        names_unlock();
    }
    if (is_source) place_close(&source);
    if (is_target) place_close(&target);
    return error ? fail(error) : 0;
}

int rename(const char *from, const char *to) { return change_name(AT_FDCWD, from, AT_FDCWD, to, 0); }
int renameat(int from_at, const char *from, int to_at, const char *to) {
    return change_name(from_at, from, to_at, to, 0);
}
int renameat2(int from_at, const char *from, int to_at, const char *to, unsigned flags) {
    return change_name(from_at, from, to_at, to, flags);
}
