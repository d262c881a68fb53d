// Which descriptor leads to which watched file.
//
// The table is a hint: the C library closes some descriptors without a call that could be wrapped (closedir), so each
// use compares the file behind the descriptor with the one in the table. Files are never freed, because another thread
// may hold one; they are few, and their inode numbers are reused.
#include "internal.h"
#include <stdlib.h>

enum { DESCRIPTORS_MAX = 1 << 16, BUCKETS = 1024 };

static struct watched_file *by_descriptor[DESCRIPTORS_MAX];
/// What each was opened for (F_GETFL), kept here because every write asks.
static int modes[DESCRIPTORS_MAX];
static struct watched_file *by_inode[BUCKETS];
static pthread_mutex_t table_lock = PTHREAD_MUTEX_INITIALIZER;

static struct watched_file *find_inode(uint64_t inode) {
    struct watched_file *file = by_inode[inode % BUCKETS];
    while (file && file->inode != inode) file = file->next;
    return file;
}

static struct watched_file *make_file(uint64_t inode) {
    struct watched_file *file = calloc(1, sizeof *file);
    if (!file) shim_fail("get memory for", "a file");
    file->inode = inode;
    file->reader = -1;
    file->journal = -1;
    pthread_mutex_init(&file->lock, NULL);
    pthread_mutex_init(&file->sync_lock, NULL);
    file->next = by_inode[inode % BUCKETS];
    by_inode[inode % BUCKETS] = file;
    return file;
}

void files_attach(int descriptor, int is_new) {
    struct stat status;
    int is_exempt = 0;
    if (!shim_is_on() || descriptor < 0) return;
    if (descriptor >= DESCRIPTORS_MAX) {
        errno = EMFILE;
        shim_fail("watch", "so many descriptors");
    }
    files_detach(descriptor);
    if (fstat(descriptor, &status) != 0 || status.st_dev != shim_device()) return;
    if (!S_ISREG(status.st_mode) && !S_ISDIR(status.st_mode)) return;
    if (!shim_watches(descriptor, &is_exempt)) return;
    pthread_mutex_lock(&table_lock);
    struct watched_file *file = find_inode(status.st_ino);
    if (!file) file = make_file(status.st_ino);
    file->references++;
    pthread_mutex_lock(&file->lock);
    file->is_directory = S_ISDIR(status.st_mode);
    file->is_exempt = is_exempt;
    if (is_new) images_reset(file);
    pthread_mutex_unlock(&file->lock);
    modes[descriptor] = (int)syscall(SYS_fcntl, descriptor, F_GETFL);
    __atomic_store_n(&by_descriptor[descriptor], file, __ATOMIC_RELEASE);
    pthread_mutex_unlock(&table_lock);
}

void files_detach(int descriptor) {
    if (descriptor < 0 || descriptor >= DESCRIPTORS_MAX) return;
    if (!__atomic_load_n(&by_descriptor[descriptor], __ATOMIC_RELAXED)) return;
    struct watched_file *file = __atomic_exchange_n(&by_descriptor[descriptor], NULL, __ATOMIC_ACQ_REL);
    if (!file) return;
    struct stat status;
    int is_same = fstat(descriptor, &status) == 0 && status.st_ino == file->inode && status.st_dev == shim_device();
    pthread_mutex_lock(&table_lock);
    if (--file->references == 0) {
        pthread_mutex_lock(&file->lock);
        images_rest(file, is_same ? &status : NULL);
        pthread_mutex_unlock(&file->lock);
    }
    pthread_mutex_unlock(&table_lock);
}

void files_duplicate(int from, int to) {
    if (to < 0 || to >= DESCRIPTORS_MAX || from < 0 || from >= DESCRIPTORS_MAX) return;
    if (__atomic_load_n(&by_descriptor[from], __ATOMIC_ACQUIRE)) files_attach(to, 0);
    else files_detach(to);
}

int files_mode(int descriptor) { return modes[descriptor]; }

void files_note_modes(int descriptor) {
    if (descriptor < 0 || descriptor >= DESCRIPTORS_MAX) return;
    // Copies of a descriptor share their mode.
    const struct watched_file *file = __atomic_load_n(&by_descriptor[descriptor], __ATOMIC_ACQUIRE);
    for (int i = 0; file && i < DESCRIPTORS_MAX; i++)
        if (__atomic_load_n(&by_descriptor[i], __ATOMIC_ACQUIRE) == file)
            modes[i] = (int)syscall(SYS_fcntl, i, F_GETFL);
}

struct watched_file *files_lock(int descriptor, struct stat *status) {
    if (descriptor < 0 || descriptor >= DESCRIPTORS_MAX) return NULL;
    struct watched_file *file = __atomic_load_n(&by_descriptor[descriptor], __ATOMIC_ACQUIRE);
    if (!file) return NULL;
    shim_start();
    pthread_mutex_lock(&file->lock);
    if (fstat(descriptor, status) == 0 && status->st_ino == file->inode && status->st_dev == shim_device()) return file;
    pthread_mutex_unlock(&file->lock);
    files_detach(descriptor);
    return NULL;
}

void files_forget(uint64_t inode) {
    pthread_mutex_lock(&table_lock);
    struct watched_file *file = find_inode(inode);
    if (!file) file = make_file(inode);
    pthread_mutex_lock(&file->lock);
    // Whoever still has it open goes on writing; the last close cleans up.
    if (file->references == 0) images_reset(file);
    pthread_mutex_unlock(&file->lock);
    pthread_mutex_unlock(&table_lock);
}
