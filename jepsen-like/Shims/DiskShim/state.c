// The two directories of the shim: which files are watched, and where everything about them is kept.
//
// Both come from the environment, and the state directory is locked. The shim must not run on without its state.
#include "internal.h"
#include "SharedPage.h"
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>

struct shim_directories shim_directories = {-1, -1, -1};
struct disk_shim_counters *shim_counters;

static struct {
    int is_on;
    char data[PATH_MAX];
    size_t data_length;
    char state[PATH_MAX];
    dev_t device;
} settings;

_Noreturn void shim_fail(const char *doing, const char *what) {
    char text[PATH_MAX + 256];
    int length = snprintf(text, sizeof text, "disk shim: cannot %s %s: %s\n", doing, what, strerror(errno));
    if (length > (int)sizeof text - 1) length = sizeof text - 1;
    // If even standard error is gone, the abort has to speak for itself.
    if (syscall(SYS_write, 2, text, (size_t)length) < 0) abort();
    abort();
}

static void read_settings(void) {
    const char *data = getenv(DISK_SHIM_DATA_VARIABLE), *state = getenv(DISK_SHIM_STATE_VARIABLE);
    if (!data || !state || !*data || !*state) return;
    struct stat status, state_status;
    if (!realpath(data, settings.data) || stat(data, &status) != 0) shim_fail("use the data directory", data);
    if (!realpath(state, settings.state) || stat(state, &state_status) != 0)
        shim_fail("use the state directory", state);
    settings.data_length = strlen(settings.data);
    settings.device = status.st_dev;
    errno = EXDEV;
    if (status.st_dev != state_status.st_dev) shim_fail("keep files of the data directory in", state);
    errno = EINVAL;
    int is_within = strncmp(settings.state, settings.data, settings.data_length) == 0
        && (settings.state[settings.data_length] == '/' || settings.state[settings.data_length] == '\0');
    if (is_within) shim_fail("use a state directory within the data directory:", state);
    settings.is_on = 1;
}

int shim_is_on(void) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, read_settings);
    return settings.is_on;
}

dev_t shim_device(void) { return settings.device; }
const char *shim_data(void) { return settings.data; }

int shim_watches(int descriptor, int *is_exempt) {
    char link[64], path[PATH_MAX];
    snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
    ssize_t length = readlink(link, path, sizeof path - 1);
    if (length < 0) return 0;
    path[length] = '\0';
    if (is_exempt) *is_exempt = length > 4 && strcmp(path + length - 4, "-shm") == 0;
    return strncmp(path, settings.data, settings.data_length) == 0
        && (path[settings.data_length] == '/' || path[settings.data_length] == '\0');
}

static int part(int state, const char *name) {
    if (syscall(SYS_mkdirat, state, name, 0755) != 0 && errno != EEXIST) shim_fail("make the directory", name);
    int descriptor = raw_open(state, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC, 0);
    if (descriptor < 0) shim_fail("open the directory", name);
    return descriptor;
}

static void start(void) {
    int state = raw_open(AT_FDCWD, settings.state, O_RDONLY | O_DIRECTORY | O_CLOEXEC, 0);
    if (state < 0) shim_fail("open", settings.state);
    int lock = raw_open(state, "lock", O_RDWR | O_CREAT | O_CLOEXEC, 0644);
    // Held until the process ends, however it ends.
    if (lock < 0 || flock(lock, LOCK_EX | LOCK_NB) != 0) shim_fail("be the only process with", settings.state);
    shim_directories.images = part(state, "images");
    shim_directories.kept = part(state, "kept");
    shim_directories.names = raw_open(state, "names", O_RDWR | O_CREAT | O_CLOEXEC, 0644);
    if (shim_directories.names < 0) shim_fail("open", "names");
    char path[PATH_MAX + 16];
    snprintf(path, sizeof path, "%s/counters", settings.state);
    shim_counters = shared_page_map(path);
    if (!shim_counters) shim_fail("map", path);
    shim_count(&shim_counters->processes, 1);
    faults_start(settings.state);
    names_load();
    raw_close(state);
}

void shim_start(void) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, start);
}

uint64_t shim_next_sequence(void) { return __atomic_add_fetch(&shim_counters->sequence, 1, __ATOMIC_RELAXED); }

int raw_open(int at, const char *path, int flags, mode_t mode) {
    return (int)syscall(SYS_openat, at, path, flags, mode);
}

int raw_close(int descriptor) { return (int)syscall(SYS_close, descriptor); }
