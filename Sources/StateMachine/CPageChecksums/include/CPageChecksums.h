// A file system for SQLite that notices when the disk has changed a page of the database since it was written.
//
// It stands in front of SQLite's own and passes every call on. For files named `state.db` it keeps a CRC32C of each
// page, and compares it whenever the page is read again; beside the database stands `state.db-sums` with all of them,
// for the next start. Pages in the write-ahead file of such a database are checked in the same way (frame_sums.c).
//
// ## Why no false alarm is possible
//
// Only a checkpoint writes to the database file, and only one of this process (sole_writer.c).
// Until it is complete and synced, every page that it wrote is also in
// the write-ahead file, where SQLite looks first. So a sum only matters for pages that no later frame covers, and for
// those:
// 1. the sums are made durable before the sync of the database returns, and only after that may SQLite begin the
//    write-ahead file anew;
// 2. a file of sums that does not belong to the database as it lies there (other size or time of change, or a damaged
//    file of sums) counts for nothing: pages are then taken as they are at the next start. That is so after a
//    crash in the middle of a checkpoint, after a power cut, for copied directories, and when an older build has
//    written.
//
// This layer never changes what is read or written. It only checks pages, and joins small writes (frame_buffer.c).
#pragma once
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

/// The name to open databases with.
#define MNEME_PAGE_SUMS_FILE_SYSTEM "mneme-pages"

/// Adds the file system to SQLite's list; any number of times.
/// @return SQLITE_OK or SQLite's code.
int mneme_page_sums_register(void);

struct mneme_changed_page {
    /// Of the page in the database, or of its frame in the write-ahead file; from 1.
    long long number;
    /// Where in that file the failed read began.
    long long offset;
    int is_in_write_ahead_file;
    /// How many reads have failed their checksum on this thread.
    long long count;
};

/// The last page that this thread found changed; all zero when there was none.
struct mneme_changed_page mneme_page_sums_changed_page(void);

/// Writes the sums of all pages of a database that have none yet. SQLite must not have it open, because closing a
/// descriptor drops the locks of the process.
/// @param lost_frame is set to the first damaged frame of the write-ahead file if the database is inconsistent without
/// that frame, else to 0.
/// @return an errno, or 0.
int mneme_page_sums_take(const char *path, uint32_t *lost_frame);

/// Gives the copy of a database the sums of its source, if that has valid ones. Neither may be open.
/// @return an errno, or 0.
int mneme_page_sums_copy(const char *source, const char *target);

/// Why the sums of the open database at `path` were not written the last time. @return an errno, or 0.
int mneme_page_sums_error(const char *path);

#ifdef __cplusplus
}
#endif
