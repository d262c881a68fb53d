// The file system in front of SQLite's own (https://sqlite.org/vfs.html).
#include "CPageChecksums.h"
#include "internal.h"
#include <errno.h>
#include <sqlite3.h>
#include <string.h>

struct file {
    sqlite3_file base;
    /// NULL for everything but databases of the store.
    struct page_sums *sums;
    /// Set while such a database has its shared memory mapped.
    struct sole_writer *sole;
    /// Set while this connection checkpoints such a database.
    int is_checkpointing;
    /// Whether `salt` was read during the current checkpoint.
    int has_salt;
    unsigned char salt[WAL_SALT_BYTES];
    int is_write_ahead;
    /// For the write-ahead file of such a database: the same connection's database file, which SQLite closes later.
    struct file *database;
    struct frame_buffer frames;
    /// Set once frames were lost that SQLite believes written. No commit may follow them, so every later write fails.
    int frames_error;
    /// SQLite keeps the name until it closes the file.
    const char *name;
    /// What was written since the last step of writeback.
    int pending_bytes;
    /// SQLite's own file lies behind this structure.
    sqlite3_file *below;
};

/// The page size of every store (`Schema.pageBytes`).
enum { STORE_PAGE_BYTES = 4096 };

static sqlite3_vfs *below;
static sqlite3_vfs file_system;
static const char database_name[] = "/state.db";

#define BELOW(slot) (((struct file *)(slot))->below)
#define PASS(slot, call, ...) BELOW(slot)->pMethods->call(BELOW(slot), ##__VA_ARGS__)

static _Thread_local struct mneme_changed_page changed_page;

struct mneme_changed_page mneme_page_sums_changed_page(void) { return changed_page; }

static void leave_writer(struct file *file) {
    if (file->sole) sole_writer_leave(file->sole, file->below);
    file->sole = NULL;
}

/// SQLite takes a quota that is used up for a broken disk.
static int after_write(int code) { return code == SQLITE_IOERR_WRITE && errno == EDQUOT ? SQLITE_FULL : code; }

/// For calls that are no writes. SQLite may not take their failure for the end of its transaction.
static int flush_frames(struct file *file) {
    int code = after_write(frame_buffer_flush(&file->frames, file->below));
    if (code != SQLITE_OK) file->frames_error = code;
    return code;
}

static int close_file(sqlite3_file *slot) {
    struct file *file = (struct file *)slot;
    frame_buffer_free(&file->frames);
    leave_writer(file);
    if (file->sums) page_sums_leave(file->sums);
    file->sums = NULL;
    return PASS(slot, xClose);
}

static int report_change(long long number, sqlite3_int64 offset, int is_in_write_ahead_file) {
    changed_page = (struct mneme_changed_page){number, offset, is_in_write_ahead_file, changed_page.count + 1};
    sqlite3_log(SQLITE_IOERR_DATA, "the page at byte %lld is not as it was written", (long long)offset);
    return SQLITE_IOERR_DATA;
}

/// Checks what was read from a write-ahead file, and records how far a checkpoint has come.
static int check_frame(struct file *file, const void *bytes, int count, sqlite3_int64 offset) {
    struct file *database = file->database;
    uint32_t frame;
    int is_equal = frame_sums_match(page_sums_frames(database->sums), bytes, count, offset, &frame);
    if (frame && database->is_checkpointing) {
        int code = database->has_salt ? SQLITE_OK : PASS(file, xRead, database->salt, WAL_SALT_BYTES, WAL_SALT_OFFSET);
        if (code != SQLITE_OK) return code;
        database->has_salt = 1;
        page_sums_note_checkpoint(database->sums, database->salt, frame);
    }
    return is_equal ? SQLITE_OK : report_change(frame, offset, 1);
}

static int read_file(sqlite3_file *slot, void *bytes, int count, sqlite3_int64 offset) {
    struct file *file = (struct file *)slot;
    // From 3.45 on, SQLite reads only the used part of a long value's last page. A checksum covers a whole page.
    if (file->sums && count < STORE_PAGE_BYTES && offset > 0 && offset % STORE_PAGE_BYTES == 0) {
        unsigned char page[STORE_PAGE_BYTES] = {0};
        int result = read_file(slot, page, sizeof page, offset);
        memcpy(bytes, page, (size_t)count);
        return result;
    }
    int code = flush_frames(file);
    if (code == SQLITE_OK) code = PASS(slot, xRead, bytes, count, offset);
    if (code == SQLITE_OK && file->database) return check_frame(file, bytes, count, offset);
    if (code != SQLITE_OK || !file->sums || page_sums_match(file->sums, bytes, count, offset)) return code;
    return report_change(offset / count + 1, offset, 0);
}

static int write_file(sqlite3_file *slot, const void *bytes, int count, sqlite3_int64 offset) {
    struct file *file = (struct file *)slot;
    if (file->frames_error) return file->frames_error;
    if ((file->sums || file->database) && writeback_is_due(&file->pending_bytes, count)) {
        int started = file->sums ? writeback_database(file->sums) : writeback_frames(file->name);
        if (started != SQLITE_OK) return started;
    }
    if (file->database) frame_sums_learn(page_sums_frames(file->database->sums), bytes, count, offset);
    if (file->is_write_ahead) return after_write(frame_buffer_write(&file->frames, file->below, bytes, count, offset));
    if (file->sums) page_sums_forget(file->sums, count, offset);
    int code = after_write(PASS(slot, xWrite, bytes, count, offset));
    if (code == SQLITE_OK && file->sums) page_sums_learn(file->sums, bytes, count, offset);
    return code;
}

static int truncate_file(sqlite3_file *slot, sqlite3_int64 size) {
    struct file *file = (struct file *)slot;
    int code = flush_frames(file);
    if (code == SQLITE_OK) code = PASS(slot, xTruncate, size);
    if (code == SQLITE_OK && file->sums) page_sums_truncate(file->sums, size);
    return code;
}

static int sync_file(sqlite3_file *slot, int flags) {
    struct file *file = (struct file *)slot;
    // SQLite syncs the database only after a checkpoint that has copied every frame.
    if (file->sums) page_sums_complete_checkpoint(file->sums);
    // First the sums: when this returns SQLite may overwrite the write-ahead file, and then they count.
    int error = file->sums ? page_sums_save(file->sums, 1) : 0;
    if (error) return SQLITE_IOERR_FSYNC;
    int code = flush_frames(file);
    return code == SQLITE_OK ? PASS(slot, xSync, flags) : code;
}

static int control_file(sqlite3_file *slot, int operation, void *argument) {
    struct file *file = (struct file *)slot;
    if (operation == SQLITE_FCNTL_CKPT_START || operation == SQLITE_FCNTL_CKPT_DONE) {
        file->is_checkpointing = operation == SQLITE_FCNTL_CKPT_START;
        file->has_salt = 0;
    }
    // A checkpoint that moved only a part is not synced. What cannot be written now does not count later either.
    if (operation == SQLITE_FCNTL_CKPT_DONE && file->sums) page_sums_save(file->sums, 0);
    return PASS(slot, xFileControl, operation, argument);
}

static int size_of_file(sqlite3_file *slot, sqlite3_int64 *size) {
    int code = flush_frames((struct file *)slot);
    return code == SQLITE_OK ? PASS(slot, xFileSize, size) : code;
}

static int lock_file(sqlite3_file *slot, int level) { return PASS(slot, xLock, level); }
static int unlock_file(sqlite3_file *slot, int level) { return PASS(slot, xUnlock, level); }
static int check_lock(sqlite3_file *slot, int *out) { return PASS(slot, xCheckReservedLock, out); }
static int sector_size(sqlite3_file *slot) { return PASS(slot, xSectorSize); }
static int characteristics(sqlite3_file *slot) { return PASS(slot, xDeviceCharacteristics); }
static int map_shared(sqlite3_file *slot, int page, int bytes, int extends, void volatile **out) {
    struct file *file = (struct file *)slot;
    int code = PASS(slot, xShmMap, page, bytes, extends, out);
    if (code == SQLITE_OK && file->sums && !file->sole) {
        file->sole = page_sums_writer(file->sums);
        sole_writer_join(file->sole, below);
    }
    return code;
}
static int lock_shared(sqlite3_file *slot, int offset, int count, int flags) {
    struct file *file = (struct file *)slot;
    if (file->sole) return sole_writer_lock(file->sole, file->below, offset, count, flags);
    return PASS(slot, xShmLock, offset, count, flags);
}
static void barrier_shared(sqlite3_file *slot) { PASS(slot, xShmBarrier); }
static int unmap_shared(sqlite3_file *slot, int removes) {
    leave_writer((struct file *)slot);
    return PASS(slot, xShmUnmap, removes);
}

/// Version 2 has no memory-mapped reading: a page that SQLite looks at in place could not be compared.
static const sqlite3_io_methods methods = {
    .iVersion = 2,
    .xClose = close_file,
    .xRead = read_file,
    .xWrite = write_file,
    .xTruncate = truncate_file,
    .xSync = sync_file,
    .xFileSize = size_of_file,
    .xLock = lock_file,
    .xUnlock = unlock_file,
    .xCheckReservedLock = check_lock,
    .xFileControl = control_file,
    .xSectorSize = sector_size,
    .xDeviceCharacteristics = characteristics,
    .xShmMap = map_shared,
    .xShmLock = lock_shared,
    .xShmBarrier = barrier_shared,
    .xShmUnmap = unmap_shared,
};

static int is_watched(const char *name, int flags) {
    if (!name || !(flags & SQLITE_OPEN_MAIN_DB)) return 0;
    size_t length = strlen(name), suffix = sizeof database_name - 1;
    return length >= suffix && strcmp(name + length - suffix, database_name) == 0;
}

static int open_file(sqlite3_vfs *own, const char *name, sqlite3_file *slot, int flags, int *flags_out) {
    (void)own;
    struct file *file = (struct file *)slot;
    memset(file, 0, sizeof *file);
    file->below = (sqlite3_file *)(file + 1);
    file->below->pMethods = NULL;
    int code = below->xOpen(below, name, file->below, flags, flags_out);
    if (code != SQLITE_OK) {
        if (file->below->pMethods) file->below->pMethods->xClose(file->below);
        return code;
    }
    if (is_watched(name, flags)) file->sums = page_sums_join(name);
    file->name = name;
    file->is_write_ahead = (flags & SQLITE_OPEN_WAL) != 0;
    if (file->is_write_ahead) {
        struct file *database = (struct file *)sqlite3_database_file_object(name);
        if (database->base.pMethods == &methods && database->sums) file->database = database;
    }
    file->base.pMethods = &methods;
    return SQLITE_OK;
}

/// SQLite counts its memory under one lock that all connections take for every allocation, and nobody reads the counts.
/// They can be turned off only before SQLite is first used, by whichever thread.
__attribute__((constructor)) static void spare_memory_counts(void) { sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0); }

/// A read connection drops its cached pages after every commit. With a block of its own for the first 256, it reuses
/// their memory without calling `malloc`.
__attribute__((constructor)) static void reuse_page_memory(void) {
    sqlite3_config(SQLITE_CONFIG_PAGECACHE, NULL, 0, 256);
}

int mneme_page_sums_register(void) {
    if (sqlite3_vfs_find(MNEME_PAGE_SUMS_FILE_SYSTEM)) return SQLITE_OK;
    below = sqlite3_vfs_find(NULL);
    if (!below) return SQLITE_ERROR;
    // Calls that name a path go to SQLite's own functions as they are.
    file_system = *below;
    file_system.pNext = NULL;
    file_system.zName = MNEME_PAGE_SUMS_FILE_SYSTEM;
    file_system.szOsFile = (int)sizeof(struct file) + below->szOsFile;
    file_system.xOpen = open_file;
    return sqlite3_vfs_register(&file_system, 0);
}
