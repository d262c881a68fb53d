// Calls that open, copy and close descriptors.
//
// No file may appear in the watched directory without a record of its new name, or be emptied without a record of its
// old content.
#include "internal.h"
#include <stdarg.h>
#include <string.h>

static int open_watched(const struct place *place, int flags, mode_t mode) {
    names_lock();
    int is_new = (flags & O_CREAT) && !place_inode(place, NULL);
    struct journal_name_change change = {.kind = JOURNAL_NAME_ADDED, .directory = place->directory_inode};
    strcpy(change.name, place->name);
    int error = is_new ? names_begin(&change) : 0, has_begun = is_new && !error;
    int descriptor = error ? -1 : raw_open(place->directory, place->name, flags & ~O_TRUNC, mode);
    if (!error && descriptor < 0) error = errno;
    if (has_begun) {
        if (!error) change.inode = place_inode(place, NULL);
        names_end_change(&change, !error);
    }
    if (!error) files_attach(descriptor, is_new);
    names_unlock();
    if (!error && !is_new && (flags & O_TRUNC) && watched_truncate(descriptor, 0) != 0) {
        error = errno;
        close(descriptor);
    }
    if (!error) return descriptor;
    errno = error;
    return -1;
}

static int open_any(int at, const char *path, int flags, mode_t mode) {
    struct place place;
    int descriptor;
    if ((flags & (O_CREAT | O_TRUNC)) && place_find(at, path, &place)) {
        descriptor = open_watched(&place, flags, mode);
        place_close(&place);
        return descriptor;
    }
    descriptor = raw_open(at, path, flags, mode);
    if (descriptor < 0 || !shim_is_on()) return descriptor;
    if ((flags & O_TMPFILE) == O_TMPFILE && shim_watches(descriptor, NULL)) {
        raw_close(descriptor);
        errno = EOPNOTSUPP;
        return -1;
    }
    files_attach(descriptor, 0);
    return descriptor;
}

static mode_t mode_of(int flags, va_list arguments) {
    return (flags & O_CREAT) || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(arguments, mode_t) : 0;
}

#define OPEN_WITH_MODE(at, path, flags) \
    va_list arguments; \
    va_start(arguments, flags); \
    mode_t mode = mode_of(flags, arguments); \
    va_end(arguments); \
    return open_any(at, path, flags, mode)

int open(const char *path, int flags, ...) { OPEN_WITH_MODE(AT_FDCWD, path, flags); }
int open64(const char *path, int flags, ...) { OPEN_WITH_MODE(AT_FDCWD, path, flags); }
int openat(int at, const char *path, int flags, ...) { OPEN_WITH_MODE(at, path, flags); }
int openat64(int at, const char *path, int flags, ...) { OPEN_WITH_MODE(at, path, flags); }
int creat(const char *path, mode_t mode) { return open_any(AT_FDCWD, path, O_CREAT | O_WRONLY | O_TRUNC, mode); }
int creat64(const char *path, mode_t mode) { return creat(path, mode); }

// What programs call that were compiled with _FORTIFY_SOURCE.
int __open_2(const char *path, int flags) { return open_any(AT_FDCWD, path, flags, 0); }
int __open64_2(const char *path, int flags) { return open_any(AT_FDCWD, path, flags, 0); }
int __openat_2(int at, const char *path, int flags) { return open_any(at, path, flags, 0); }
int __openat64_2(int at, const char *path, int flags) { return open_any(at, path, flags, 0); }

// MARK: copies

int close(int descriptor) {
    files_detach(descriptor);
    return raw_close(descriptor);
}

int dup(int descriptor) {
    int copy = (int)syscall(SYS_dup, descriptor);
    files_duplicate(descriptor, copy);
    return copy;
}

int dup3(int descriptor, int copy, int flags) {
    if (descriptor != copy) files_detach(copy);
    int result = (int)syscall(SYS_dup3, descriptor, copy, flags);
    if (result >= 0) files_duplicate(descriptor, copy);
    return result;
}

int dup2(int descriptor, int copy) {
    if (descriptor != copy) return dup3(descriptor, copy, 0);
    return syscall(SYS_fcntl, descriptor, F_GETFD) < 0 ? -1 : copy;
}

static int control(int descriptor, int command, void *argument) {
    int result = (int)syscall(SYS_fcntl, descriptor, command, argument);
    if (command == F_DUPFD || command == F_DUPFD_CLOEXEC) files_duplicate(descriptor, result);
    if (command == F_SETFL && result == 0) files_note_modes(descriptor);
    return result;
}

#define CONTROL(descriptor, command) \
    va_list arguments; \
    va_start(arguments, command); \
    void *argument = va_arg(arguments, void *); \
    va_end(arguments); \
    return control(descriptor, command, argument)

int fcntl(int descriptor, int command, ...) { CONTROL(descriptor, command); }
int fcntl64(int descriptor, int command, ...) { CONTROL(descriptor, command); }
