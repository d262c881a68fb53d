// The sums of one database file, shared by all connections of this process.
#pragma once
#include "CChecksum.h"
#include <pthread.h>
#include <sqlite3.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

enum { WAL_HEADER_BYTES = 32, WAL_SALT_OFFSET = 16, WAL_SALT_BYTES = 8, FRAME_HEADER_BYTES = 24 };

/// SQLite's pages have 512 to 65536 bytes.
static inline int is_page_size(int count) { return count >= 512 && (count & (count - 1)) == 0; }

/// Never 0, which stands for an unknown page.
static inline uint32_t page_sum(const void *bytes, int count) {
    uint32_t sum = mneme_crc32c(0, bytes, (size_t)count);
    return sum ? sum : 1;
}

/// Reads or writes all `count` bytes. @return an errno, or 0.
int transfer_all(int descriptor, void *bytes, size_t count, off_t offset, int is_write);

struct page_sums;

/// The sums of the file at `path`, which is open already. NULL when there is no memory: then nothing is compared.
struct page_sums *page_sums_join(const char *path);
void page_sums_leave(struct page_sums *sums);

/// @return 0 when the bytes are not those that were written there.
int page_sums_match(struct page_sums *sums, const void *bytes, int count, int64_t offset);
/// Before a write the old sum is forgotten, after it the new one is known.
void page_sums_forget(struct page_sums *sums, int count, int64_t offset);
void page_sums_learn(struct page_sums *sums, const void *bytes, int count, int64_t offset);
void page_sums_truncate(struct page_sums *sums, int64_t size);

/// Writes them beside the database, or does without the file. @return the errno of a failed sync, or 0.
int page_sums_save(struct page_sums *sums, int is_durable);

/// The sums of the pages in the database's write-ahead file, see frame_sums.c.
struct frame_sums {
    pthread_mutex_t lock;
    size_t capacity;
    uint32_t *words;
};

struct frame_sums *page_sums_frames(struct page_sums *sums);
/// Called for every write to the write-ahead file.
void frame_sums_learn(struct frame_sums *sums, const void *bytes, int count, int64_t offset);
/// Called for every read. Sets `frame` to the number of the frame whose page was read, from 1, or to 0.
/// @return 0 when the page is not the one that was written there.
int frame_sums_match(struct frame_sums *sums, const void *bytes, int count, int64_t offset, uint32_t *frame);

/// How much of a write-ahead file checkpoints have copied into the database.
///
/// Recovery silently drops a damaged frame and all later ones. If some of those were copied already, the database would
/// be a mix of two states. They were synced before they were copied, so a crash cannot explain their loss.
struct checkpoint_mark {
    /// Identifies the file's contents; it changes whenever SQLite restarts the file.
    unsigned char salt[WAL_SALT_BYTES];
    /// The highest frame that a checkpoint has read, or 0.
    uint32_t frame;
    /// The last checkpoint copied everything, so the database is consistent without the file.
    uint32_t is_complete;
};

/// A checkpoint has read `frame` of the write-ahead file with this salt.
void page_sums_note_checkpoint(struct page_sums *sums, const unsigned char *salt, uint32_t frame);
void page_sums_complete_checkpoint(struct page_sums *sums);
/// Sets `lost` to the first frame that the database depends on and recovery would drop, or to 0.
/// @return an errno, or 0.
int checkpoint_mark_check(const struct checkpoint_mark *mark, const char *path, uint32_t page_bytes, uint32_t *lost);

/// A descriptor of the database, or -1. It stays open for as long as any connection, whose locks closing would release.
int page_sums_descriptor(struct page_sums *sums);

/// Counts written bytes, and returns whether they are enough for a step; see writeback.c.
int writeback_is_due(int *pending_bytes, int count);
/// Waits for the previous step and starts the next. @return a result code of SQLite.
int writeback_database(struct page_sums *sums);
/// Starts a step for a write-ahead file without waiting. @return a result code of SQLite.
int writeback_frames(const char *path);

/// The right to change one database, see sole_writer.c.
struct sole_writer {
    pthread_mutex_t lock;
    const char *path;
    sqlite3_vfs *system;
    /// Connections that have the shared memory mapped.
    int users;
    sqlite3_file *guard;
    const char *name;
    int is_held;
    /// The connections that have the lock for writing and the one for checkpoints.
    sqlite3_file *owners[2];
};

struct sole_writer *page_sums_writer(struct page_sums *sums);
/// `system` and each `file` are SQLite's own.
void sole_writer_join(struct sole_writer *sole, sqlite3_vfs *system);
void sole_writer_leave(struct sole_writer *sole, sqlite3_file *file);
/// Stands in for xShmLock.
int sole_writer_lock(struct sole_writer *sole, sqlite3_file *file, int offset, int count, int flags);

/// The frames that one connection holds back from a write-ahead file, see frame_buffer.c. All zero when new.
struct frame_buffer {
    char *bytes;
    int count;
    /// Where in the file the bytes belong.
    int64_t offset;
    /// The last bytes are the header of a frame that does not commit.
    int awaits_page;
};

/// Stands in for xWrite of `file`, which is SQLite's own.
int frame_buffer_write(struct frame_buffer *buffer, sqlite3_file *file, const void *bytes, int count, int64_t offset);
/// Writes out what is held. It is forgotten also when that fails.
int frame_buffer_flush(struct frame_buffer *buffer, sqlite3_file *file);
/// Forgets what is held, which belongs to a transaction that was never committed.
void frame_buffer_free(struct frame_buffer *buffer);
