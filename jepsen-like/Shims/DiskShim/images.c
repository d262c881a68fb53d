// What the bytes of a file were when it was synced last.
//
// The first change of a block after a sync saves what was there. A sync ends an epoch of the file: when it succeeds,
// what was saved in that epoch is forgotten; when it fails, it becomes *lost* and outlives later syncs. Changes made
// while the sync runs belong to the next epoch already. A block must never be forgotten before a successful sync has
// covered it.
#include "internal.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/// Records that are written at once.
enum { BUFFER_BYTES = 16 * (sizeof(struct journal_record) + JOURNAL_BLOCK_BYTES + sizeof(uint64_t)) };
/// Fresh blocks are recorded so many ahead: whoever appends one goes on with the next. Those that never come do no
/// harm.
enum { BLOCKS_AHEAD = 16 };
/// A journal that grew beyond this gives its space back when it is empty.
enum { JOURNAL_KEPT_BYTES = 16 << 20 };

/// The block as it is now, with zeros after the end of the file.
static int read_block(struct watched_file *file, int descriptor, uint64_t block, unsigned char *bytes) {
    off_t offset = (off_t)(block * JOURNAL_BLOCK_BYTES);
    ssize_t length = pread(file->reader >= 0 ? file->reader : descriptor, bytes, JOURNAL_BLOCK_BYTES, offset);
    // Opened for writing only, or for direct transfers to aligned memory.
    if (length < 0 && (errno == EBADF || errno == EINVAL) && file->reader < 0) {
        char link[64];
        snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
        file->reader = raw_open(AT_FDCWD, link, O_RDONLY | O_CLOEXEC, 0);
        if (file->reader < 0) return errno;
        length = pread(file->reader, bytes, JOURNAL_BLOCK_BYTES, offset);
    }
    if (length < 0) return errno;
    memset(bytes + length, 0, JOURNAL_BLOCK_BYTES - (size_t)length);
    return 0;
}

/// Puts a record at `bytes`.
/// @return 0 or an errno.
static int make_record(struct watched_file *file, int descriptor, uint64_t file_bytes, uint64_t block, uint64_t kind,
                       unsigned char *bytes) {
    struct journal_record record = {
        .sequence = shim_next_sequence(),
        .epoch = file->epoch,
        .block = block,
        .file_bytes = file_bytes,
        .kind = kind,
    };
    memcpy(bytes, &record, sizeof record);
    memcpy(bytes + journal_record_bytes(kind) - sizeof record.sequence, &record.sequence, sizeof record.sequence);
    if (kind != JOURNAL_IMAGE) return 0;
    shim_count(&shim_counters->images_saved, 1);
    return read_block(file, descriptor, block, bytes + sizeof record);
}

int images_save(struct watched_file *file, int descriptor, const struct stat *status, uint64_t start, uint64_t end) {
    if (file->is_exempt || start >= end) return 0;
    journal_know(file, descriptor, status);
    if (!file->buffer && !(file->buffer = malloc(BUFFER_BYTES))) return ENOMEM;
    uint64_t first = start / JOURNAL_BLOCK_BYTES, last = (end - 1) / JOURNAL_BLOCK_BYTES;
    size_t used = 0;
    int error = 0;
    if (last * JOURNAL_BLOCK_BYTES >= file->guarded_bytes && *journal_stamp(file, last) != (uint32_t)file->epoch)
        last += BLOCKS_AHEAD - 1;
    for (uint64_t block = first; block <= last && !error; block++) {
        uint32_t *stamp = journal_stamp(file, block);
        if (*stamp == (uint32_t)file->epoch) continue;
        uint64_t kind = block * JOURNAL_BLOCK_BYTES < file->guarded_bytes ? JOURNAL_IMAGE : JOURNAL_FRESH;
        if (used + journal_record_bytes(kind) > BUFFER_BYTES) {
            error = journal_append(file, file->buffer, used);
            used = 0;
        }
        if (!error) error = make_record(file, descriptor, (uint64_t)status->st_size, block, kind, file->buffer + used);
        used += journal_record_bytes(kind);
        *stamp = (uint32_t)file->epoch;
    }
    if (!error && used > 0) error = journal_append(file, file->buffer, used);
    // Nothing is known of these blocks now. Saving one twice does no harm: the older image counts.
    for (uint64_t block = first; error && block <= last; block++) *journal_stamp(file, block) = 0;
    file->last_epoch = file->epoch;
    return error;
}

int images_resize(struct watched_file *file, int descriptor, const struct stat *status, uint64_t bytes) {
    if (file->is_exempt || bytes == (uint64_t)status->st_size) return 0;
    int error = images_save(file, descriptor, status, bytes, (uint64_t)status->st_size);
    if (error) return error;
    journal_know(file, descriptor, status);
    unsigned char record[sizeof(struct journal_record) + sizeof(uint64_t)];
    make_record(file, descriptor, (uint64_t)status->st_size, 0, JOURNAL_LENGTH, record);
    file->last_epoch = file->epoch;
    return journal_append(file, record, sizeof record);
}

struct images_point images_sync_begin(struct watched_file *file, int descriptor, const struct stat *status) {
    struct images_point point = {0, (uint64_t)status->st_size};
    if (file->is_exempt) return point;
    journal_know(file, descriptor, status);
    point.epoch = file->epoch++;
    if (file->guarded_bytes < point.bytes) file->guarded_bytes = point.bytes;
    return point;
}

/// A sync that failed or succeeded, and what it makes of the records.
struct verdict {
    struct watched_file *file;
    struct images_point point;
    /// Per block: written since the sync that lost it.
    unsigned char *is_rewritten;
};

static int is_of_sync(const struct verdict *verdict, const struct journal_record *record) {
    return record->epoch != JOURNAL_EPOCH_LOST && record->epoch <= verdict->point.epoch
        && record->kind != JOURNAL_LENGTH;
}

static uint64_t lose(void *context, const struct journal_record *record, uint64_t end) {
    struct verdict *verdict = context;
    if (!is_of_sync(verdict, record)) return record->epoch;
    verdict->file->header.lost_end = end;
    if (record->block * JOURNAL_BLOCK_BYTES < verdict->point.bytes) shim_count(&shim_counters->blocks_lost, 1);
    return JOURNAL_EPOCH_LOST;
}

static uint64_t note_rewritten(void *context, const struct journal_record *record, uint64_t end) {
    (void)end;
    struct verdict *verdict = context;
    if (is_of_sync(verdict, record)) verdict->is_rewritten[record->block] = 1;
    return record->epoch;
}

/// The whole page was written again with the new change, so the old one got to the disk with it. Its record joins those
/// of this sync: all of them stop to count in one moment, when the header is written.
static uint64_t save_rewritten(void *context, const struct journal_record *record, uint64_t end) {
    (void)end;
    struct verdict *verdict = context;
    int is_saved = verdict->is_rewritten[record->block] || record->block * JOURNAL_BLOCK_BYTES >= verdict->point.bytes;
    return record->epoch == JOURNAL_EPOCH_LOST && is_saved ? verdict->point.epoch : record->epoch;
}

void images_sync_end(struct watched_file *file, struct images_point point, int error) {
    // Nothing was changed since the last sync, or its bytes are not watched, or nobody can say what was written.
    if (file->is_exempt || file->journal_end == file->header.lost_end || error == EINTR) return;
    struct verdict verdict = {file, point, NULL};
    if (error) {
        journal_edit(file, lose, &verdict);
        journal_write_header(file);
        return;
    }
    if (file->header.lost_end > sizeof file->header) {
        verdict.is_rewritten = calloc(1, file->stamps_count + 1);
        if (!verdict.is_rewritten) shim_fail("get memory for", "the blocks of a file");
        journal_edit(file, note_rewritten, &verdict);
        journal_edit(file, save_rewritten, &verdict);
        free(verdict.is_rewritten);
    }
    file->header.durable_epoch = point.epoch;
    file->header.durable_bytes = file->guarded_bytes = point.bytes;
    int is_idle = file->last_epoch <= point.epoch;
    journal_write_header(file);
    if (!is_idle) return;
    if (file->journal_end > JOURNAL_KEPT_BYTES) {
        // Should this fail, the space is only given back later.
        (void)!syscall(SYS_ftruncate, file->journal, file->header.lost_end);
    }
    file->journal_end = file->header.lost_end;
}

void images_reset(struct watched_file *file) {
    journal_remove(file);
    free(file->stamps);
    free(file->buffer);
    file->stamps = NULL;
    file->stamps_count = 0;
    file->buffer = NULL;
    file->is_known = 0;
}

void images_rest(struct watched_file *file, const struct stat *status) {
    if (file->reader >= 0) raw_close(file->reader);
    file->reader = -1;
    if (!file->is_known || file->is_directory) return;
    int is_durable = file->journal_end == sizeof file->header && status
        && (uint64_t)status->st_size == file->header.durable_bytes;
    if (is_durable || (status && status->st_nlink == 0)) {
        images_reset(file);
        return;
    }
    if (file->journal >= 0) raw_close(file->journal);
    file->journal = -1;
    free(file->buffer);
    file->buffer = NULL;
}
