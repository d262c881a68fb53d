// Keeps other processes from writing to a database or checkpointing it, while they may still read it.
//
// Their checkpoint would change pages behind the sums, and their transaction would stop apply or change one replica.
// SQLite guards both with the first two locks of its shared memory (https://sqlite.org/walformat.html). One extra handle
// holds those two as long as the database is in use, and the connections of this process take turns here instead.
#include "internal.h"
#include <sqlite3.h>
#include <stdlib.h>

enum { GUARDED_LOCKS = 2, REGION_BYTES = 32768 };

static void close_guard(struct sole_writer *sole) {
    sqlite3_file *guard = sole->guard;
    if (guard && guard->pMethods) {
        if (sole->is_held) guard->pMethods->xShmLock(guard, 0, GUARDED_LOCKS, SQLITE_SHM_UNLOCK | SQLITE_SHM_EXCLUSIVE);
        guard->pMethods->xShmUnmap(guard, 0);
        guard->pMethods->xClose(guard);
    }
    free(guard);
    sqlite3_free_filename((char *)sole->name);
    sole->guard = NULL;
    sole->name = NULL;
    sole->is_held = 0;
}

/// Call it with the lock held. @return SQLITE_BUSY while another process has one of the two locks.
static int hold(struct sole_writer *sole) {
    if (sole->is_held) return SQLITE_OK;
    sqlite3_vfs *system = sole->system;
    sole->name = sqlite3_create_filename(sole->path, "", "", 0, NULL);
    sqlite3_file *guard = sole->guard = calloc(1, (size_t)system->szOsFile);
    int code = sole->name && guard ? SQLITE_OK : SQLITE_NOMEM;
    void volatile *region;
    if (!code) code = system->xOpen(system, sole->name, guard, SQLITE_OPEN_MAIN_DB | SQLITE_OPEN_READONLY, NULL);
    if (!code) code = guard->pMethods->xShmMap(guard, 0, REGION_BYTES, 0, &region);
    if (!code) code = guard->pMethods->xShmLock(guard, 0, GUARDED_LOCKS, SQLITE_SHM_LOCK | SQLITE_SHM_EXCLUSIVE);
    if (code) close_guard(sole);
    else sole->is_held = 1;
    return code;
}

void sole_writer_join(struct sole_writer *sole, sqlite3_vfs *system) {
    pthread_mutex_lock(&sole->lock);
    sole->system = system;
    sole->users++;
    // A failure is met again, and reported, when one of the locks is needed.
    hold(sole);
    pthread_mutex_unlock(&sole->lock);
}

void sole_writer_leave(struct sole_writer *sole, sqlite3_file *file) {
    pthread_mutex_lock(&sole->lock);
    for (int place = 0; place < GUARDED_LOCKS; place++)
        if (sole->owners[place] == file) sole->owners[place] = NULL;
    if (--sole->users == 0) close_guard(sole);
    pthread_mutex_unlock(&sole->lock);
}

int sole_writer_lock(struct sole_writer *sole, sqlite3_file *file, int offset, int count, int flags) {
    if (offset >= GUARDED_LOCKS) return file->pMethods->xShmLock(file, offset, count, flags);
    int end = offset + count, guarded_end = end < GUARDED_LOCKS ? end : GUARDED_LOCKS;
    int is_taking = flags & SQLITE_SHM_LOCK;
    pthread_mutex_lock(&sole->lock);
    int code = is_taking ? hold(sole) : SQLITE_OK;
    for (int place = offset; place < guarded_end && is_taking && !code; place++)
        if (sole->owners[place] && sole->owners[place] != file) code = SQLITE_BUSY;
    if (!code && end > GUARDED_LOCKS) code = file->pMethods->xShmLock(file, GUARDED_LOCKS, end - GUARDED_LOCKS, flags);
    for (int place = offset; place < guarded_end && !code; place++)
        if (is_taking || sole->owners[place] == file) sole->owners[place] = is_taking ? file : NULL;
    pthread_mutex_unlock(&sole->lock);
    return code;
}
