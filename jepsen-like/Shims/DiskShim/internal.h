// What the parts of the disk shim know of each other.
//
// Order of locks: names, then the table of files, then one file. A file's `sync_lock` comes before its `lock`. These
// symbols must stay hidden outside the library, because a program may have functions of the same names.
#pragma once
#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif
#include "DiskJournal.h"
#include "DiskShimState.h"
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdint.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/types.h>
#include <unistd.h>

#pragma GCC visibility push(hidden)

// MARK: state.c: the two directories

/// 0 when the variables are not set: every call goes straight on.
int shim_is_on(void);
/// Whether an open descriptor leads into the watched directory; `is_exempt` is set for SQLite's shared memory.
int shim_watches(int descriptor, int *is_exempt);
dev_t shim_device(void);
const char *shim_data(void);
/// Takes the state directory for this process and reads what a predecessor left. Before the first change.
void shim_start(void);
/// Descriptors of the state directory's parts.
struct shim_directories { int images, kept, names; };
extern struct shim_directories shim_directories;
extern struct disk_shim_counters *shim_counters;
/// Says why and ends the process: a test that goes on without its disk faults would prove nothing.
_Noreturn void shim_fail(const char *doing, const char *what);
uint64_t shim_next_sequence(void);
static inline void shim_count(uint64_t *counter, uint64_t by) { __atomic_fetch_add(counter, by, __ATOMIC_RELAXED); }

// MARK: files.c: which descriptor leads to which file

struct watched_file {
    struct watched_file *next;
    uint64_t inode;
    int references;
    int is_directory;
    /// Its bytes are not watched.
    int is_exempt;
    /// Held through every change of the file and of everything below.
    pthread_mutex_t lock;
    /// Held through a sync.
    pthread_mutex_t sync_lock;

    /// The rest belongs to images.c and journal.c. Valid when `is_known`; forgotten when nothing of the file can be
    /// lost.
    int is_known;
    /// For reading what a program opened for writing only. Closing any descriptor of a file drops the process's record
    /// locks on it (SQLite's): so this stays open as long as the program has one.
    int reader;
    /// The file in `images/`; -1: not open.
    int journal;
    int has_journal;
    struct journal_header header;
    /// Where the next record goes.
    uint64_t journal_end;
    /// Of the newest record.
    uint64_t last_epoch;
    uint64_t epoch;
    /// Blocks below this may have durable content.
    uint64_t guarded_bytes;
    /// Per block, the epoch of its newest record. 32 bits of it: no run has that many syncs.
    uint32_t *stamps;
    size_t stamps_count;
    unsigned char *buffer;
};

/// Begins to watch a descriptor that was just opened, if it leads into the watched directory.
void files_attach(int descriptor, int is_new);
void files_detach(int descriptor);
void files_duplicate(int from, int to);
/// The F_GETFL of a watched descriptor.
int files_mode(int descriptor);
/// It was changed.
void files_note_modes(int descriptor);
/// The file behind a descriptor, locked, with its status; NULL for everything that is not watched.
struct watched_file *files_lock(int descriptor, struct stat *status);
/// The last name of the file with this inode is durably gone.
void files_forget(uint64_t inode);

// MARK: images.c: what the bytes were

/// Before the bytes [start, end) of a file of `status->st_size` bytes change. Under its lock, like all of these.
/// @return 0 or an errno, with which the change has to fail.
int images_save(struct watched_file *file, int descriptor, const struct stat *status, uint64_t start, uint64_t end);
/// Before the length changes.
int images_resize(struct watched_file *file, int descriptor, const struct stat *status, uint64_t bytes);
/// What a sync that begins now will make durable.
struct images_point { uint64_t epoch, bytes; };
struct images_point images_sync_begin(struct watched_file *file, int descriptor, const struct stat *status);
/// @param error of the sync: 0, or an errno. After EINTR nothing is decided.
void images_sync_end(struct watched_file *file, struct images_point point, int error);
/// Another file has this inode now, or none.
void images_reset(struct watched_file *file);
/// No descriptor leads to the file any more. `status` may be NULL.
void images_rest(struct watched_file *file, const struct stat *status);

// MARK: journal.c: the journal of one file on the disk

/// Finds out what is durable of a file that is used for the first time, or again after a restart.
void journal_know(struct watched_file *file, int descriptor, const struct stat *status);
/// The epoch of the newest record of a block, 0 for none. Good until the next call.
uint32_t *journal_stamp(struct watched_file *file, uint64_t block);
/// @return 0 or an errno.
int journal_append(struct watched_file *file, const void *records, size_t bytes);
void journal_write_header(struct watched_file *file);
/// Takes every record that counts, in order; what `visit` returns is its new epoch.
typedef uint64_t journal_visit(void *context, const struct journal_record *record, uint64_t end);
void journal_edit(struct watched_file *file, journal_visit *visit, void *context);
void journal_remove(struct watched_file *file);

// MARK: names.c: what the directories were

void names_lock(void);
void names_unlock(void);
/// Reads what a predecessor left.
void names_load(void);
/// Under the lock, before the change. `change->sequence` is set: the name in `kept/`.
/// @return 0 or an errno, with which the change has to fail.
int names_begin(struct journal_name_change *change);
/// The change that was begun was made, or failed.
void names_end_change(const struct journal_name_change *change, int was_made);
/// The names in this directory that were changed before `sequence` are durable.
void names_settle(uint64_t directory, uint64_t sequence);
void names_of_kept(uint64_t sequence, char *name);

// MARK: places.c: where a path leads

struct place {
    /// The directory, to be closed with `place_close`.
    int directory;
    uint64_t directory_inode;
    char name[JOURNAL_NAME_BYTES];
};
/// @return 0 when the path does not lead into the watched directory; nothing is to be closed then.
int place_find(int at, const char *path, struct place *place);
void place_close(struct place *place);
/// @return the inode the name leads to, 0 when there is none; `mode` may be NULL.
uint64_t place_inode(const struct place *place, mode_t *mode);

// MARK: faults.c: what the harness wants to go wrong

void faults_start(const char *state_directory);
/// How many of `total` bytes a write may take, the last `needed` of which need space. 0: ENOSPC.
size_t faults_write(size_t total, uint64_t needed);
/// @return 0 or ENOSPC, for space that is had whole or not at all.
int faults_allocate(uint64_t bytes);
/// Waits as long as syncs are to wait.
void faults_stall(void);
/// @return 0 or EIO.
int faults_sync(void);
/// ENOSPC, or EDQUOT under a quota.
int faults_space_error(void);
/// What all watched files may take together; 0: any amount.
uint64_t faults_capacity(void);

// MARK: capacity.c: a disk of a given size

/// Before a file grows by so much. @return 0 or ENOSPC.
int capacity_take(uint64_t bytes);

// MARK: the calls themselves, past the wrappers

int raw_open(int at, const char *path, int flags, mode_t mode);
int raw_close(int descriptor);
/// fdatasync or fsync with faults, for a file or a directory.
int watched_sync(int descriptor, long call);
/// truncate through a descriptor, whatever it was opened for.
int watched_truncate(int descriptor, off_t bytes);

#pragma GCC visibility pop
