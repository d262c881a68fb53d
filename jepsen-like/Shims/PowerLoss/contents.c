// Puts back the bytes of a file: the blocks that were changed since its last sync, and its length.
//
// A block ends up only with content that it once had, or with zeros where the file was made longer.
#include "internal.h"
#include <stdlib.h>
#include <string.h>

struct block {
    uint64_t number;
    /// Place in the journal: of several records the first one holds the oldest content.
    size_t order;
    const struct journal_record *record;
};

static int compare(const void *left, const void *right) {
    const struct block *one = left, *other = right;
    if (one->number != other->number) return one->number < other->number ? -1 : 1;
    return one->order < other->order ? -1 : one->order > other->order;
}

static int is_lost(const struct journal_record *record) { return record->epoch == JOURNAL_EPOCH_LOST; }

/// The length that the file had, or could have had.
static uint64_t choose_length(struct loss *loss, const struct journal_header *header, uint64_t length,
                              const struct journal_record *first_after_cut) {
    uint64_t durable = header->durable_bytes;
    switch (loss->options->mode) {
    case POWER_LOSS_EVERYTHING: return durable;
    case POWER_LOSS_PREFIX: return first_after_cut ? first_after_cut->file_bytes : length;
    case POWER_LOSS_RANDOM:
    case POWER_LOSS_TORN: break;
    }
    uint64_t choice = loss_throw_below(loss, 3);
    if (choice == 0 || length == durable) return durable;
    if (choice == 1 || length < durable) return length;
    return durable + loss_throw_below(loss, length - durable);
}

/// Writes the old content over `bytes` of a block, or over some of its sectors.
static int restore_block(struct loss *loss, int file, const struct block *block, size_t bytes, int is_torn) {
    static const unsigned char zeros[JOURNAL_BLOCK_BYTES];
    const unsigned char *old = journal_image(block->record) ? journal_image(block->record) : zeros;
    size_t step = is_torn ? JOURNAL_SECTOR_BYTES : bytes;
    for (size_t at = 0; at < bytes; at += step) {
        size_t part = bytes - at < step ? bytes - at : step;
        if (is_torn && !loss_takes(loss, block->record->sequence)) continue;
        off_t offset = (off_t)(block->number * JOURNAL_BLOCK_BYTES + at);
        if (pwrite(file, old + at, part, offset) != (ssize_t)part) return -1;
        loss->report->bytes_restored += part;
    }
    loss->report->blocks_restored++;
    return 0;
}

static int restore(struct loss *loss, int file, uint64_t old_length, uint64_t length, const struct block *blocks,
                   size_t count) {
    for (size_t i = 0; i < count; i++) {
        uint64_t start = blocks[i].number * JOURNAL_BLOCK_BYTES;
        if ((i > 0 && blocks[i].number == blocks[i - 1].number) || start >= length) continue;
        // What was cut off comes back as it was, and what a failed sync dropped never was on the disk.
        int is_certain = is_lost(blocks[i].record) || (length > old_length && start + JOURNAL_BLOCK_BYTES > old_length);
        int is_torn = !is_certain && loss->options->mode == POWER_LOSS_TORN;
        if (!is_certain && !is_torn && !loss_takes(loss, blocks[i].record->sequence)) {
            loss->report->changes_kept++;
            continue;
        }
        uint64_t left = length - start;
        size_t bytes = left < JOURNAL_BLOCK_BYTES ? (size_t)left : JOURNAL_BLOCK_BYTES;
        if (restore_block(loss, file, &blocks[i], bytes, is_torn) != 0) return -1;
    }
    if (length == old_length) return 0;
    loss->report->lengths_restored++;
    if (length < old_length) loss->report->bytes_cut += old_length - length;
    return ftruncate(file, (off_t)length);
}

/// The blocks with something to lose, sorted, and the first change after the cut.
static size_t collect(struct loss *loss, struct journal_cursor *cursor, struct block *blocks,
                      const struct journal_record **first_after_cut) {
    const struct journal_header *header = (const struct journal_header *)cursor->bytes;
    size_t count = 0;
    for (const struct journal_record *record; (record = journal_next(cursor));) {
        if (record->epoch <= header->durable_epoch) continue;
        int is_after_cut = loss->options->mode != POWER_LOSS_PREFIX || record->sequence > loss->cut;
        if (!is_lost(record)) {
            if (!is_after_cut) continue;
            if (!*first_after_cut) *first_after_cut = record;
        }
        if (record->kind != JOURNAL_LENGTH) blocks[count] = (struct block){record->block, count, record}, count++;
    }
    qsort(blocks, count, sizeof *blocks, compare);
    return count;
}

int contents_restore(struct loss *loss, const char *path, void *journal, size_t journal_bytes) {
    struct journal_cursor cursor;
    struct stat status;
    if (!journal_begin(&cursor, journal, journal_bytes)) return 0;
    int file = open(path, O_WRONLY | O_CLOEXEC);
    if (file < 0 || fstat(file, &status) != 0) return loss_fail(loss, "open", path);
    struct block *blocks = malloc((journal_bytes / journal_record_bytes(JOURNAL_FRESH) + 1) * sizeof *blocks);
    if (!blocks) return loss_fail(loss, "get memory for", path);
    const struct journal_record *first_after_cut = NULL;
    size_t count = collect(loss, &cursor, blocks, &first_after_cut);
    uint64_t old_length = (uint64_t)status.st_size;
    uint64_t length = choose_length(loss, journal, old_length, first_after_cut);
    int result = restore(loss, file, old_length, length, blocks, count);
    if (result != 0) loss_fail(loss, "restore", path);
    free(blocks);
    close(file);
    return result;
}
