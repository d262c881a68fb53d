// Where a path leads: which directory, which name in it.
//
// The shim works on the directory's descriptor and the name from then on, so a directory that is renamed meanwhile
// confuses nobody. A place must not be reported as watched if the call that follows would go elsewhere.
#include "internal.h"
#include <limits.h>
#include <string.h>

int place_find(int at, const char *path, struct place *place) {
    char copy[PATH_MAX];
    size_t length = strlen(path);
    if (!shim_is_on() || length == 0 || length >= sizeof copy) return 0;
    memcpy(copy, path, length + 1);
    while (length > 1 && copy[length - 1] == '/') copy[--length] = '\0';
    char *slash = strrchr(copy, '/');
    const char *name = slash ? slash + 1 : copy;
    if (!*name || strlen(name) >= sizeof place->name || !strcmp(name, ".") || !strcmp(name, "..")) return 0;
    strcpy(place->name, name);
    const char *directory = !slash ? "." : slash == copy ? "/" : copy;
    if (slash) *slash = '\0';
    place->directory = raw_open(at, directory, O_PATH | O_DIRECTORY | O_CLOEXEC, 0);
    // The call itself will report what is wrong with the path.
    if (place->directory < 0) return 0;
    struct stat status;
    if (fstat(place->directory, &status) == 0 && status.st_dev == shim_device()
        && shim_watches(place->directory, NULL)) {
        place->directory_inode = status.st_ino;
        return 1;
    }
    raw_close(place->directory);
    return 0;
}

void place_close(struct place *place) {
    int number = errno;
    raw_close(place->directory);
    errno = number;
}

uint64_t place_inode(const struct place *place, mode_t *mode) {
    struct stat status;
    if (fstatat(place->directory, place->name, &status, AT_SYMLINK_NOFOLLOW) != 0) return 0;
    if (mode) *mode = status.st_mode;
    return status.st_ino;
}
