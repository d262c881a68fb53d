// Checksums of the pages in a write-ahead file (https://sqlite.org/fileformat.html, section 4.1).
//
// SQLite verifies its own frame checksums only during recovery. Afterwards it reads and checkpoints pages unchecked.
// This table therefore keeps a CRC32C of every page that was written or recovered. It is never saved, because the next
// recovery fills it again.
#include "internal.h"
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/// The number, from 1, of the frame whose page is at `offset`; 0 if the range is not exactly one page of a frame.
static uint32_t frame_of_page(int count, int64_t offset) {
    if (!is_page_size(count) || offset < WAL_HEADER_BYTES) return 0;
    int64_t frame_bytes = FRAME_HEADER_BYTES + count, position = offset - WAL_HEADER_BYTES;
    return position % frame_bytes == FRAME_HEADER_BYTES ? (uint32_t)(position / frame_bytes + 1) : 0;
}

/// Call it with the lock held. Without memory the page stays unchecked.
static void store(struct frame_sums *sums, uint32_t frame, uint32_t sum) {
    if (frame > sums->capacity) {
        size_t capacity = (size_t)frame * 2;
        uint32_t *words = realloc(sums->words, capacity * sizeof *words);
        if (!words) return;
        memset(words + sums->capacity, 0, (capacity - sums->capacity) * sizeof *words);
        sums->words = words;
        sums->capacity = capacity;
    }
    sums->words[frame - 1] = sum;
}

static void forget_all(struct frame_sums *sums) {
    pthread_mutex_lock(&sums->lock);
    if (sums->words) memset(sums->words, 0, sums->capacity * sizeof *sums->words);
    pthread_mutex_unlock(&sums->lock);
}

void frame_sums_learn(struct frame_sums *sums, const void *bytes, int count, int64_t offset) {
    if (count == FRAME_HEADER_BYTES) return;
    uint32_t frame = frame_of_page(count, offset);
    if (!frame) {
        // The file header starts the file again. Any other write could cover a part of a page.
        forget_all(sums);
        return;
    }
    uint32_t sum = page_sum(bytes, count);
    pthread_mutex_lock(&sums->lock);
    store(sums, frame, sum);
    pthread_mutex_unlock(&sums->lock);
}

int frame_sums_match(struct frame_sums *sums, const void *bytes, int count, int64_t offset, uint32_t *frame) {
    // Only recovery reads the file header. It verifies each frame itself, and also reads frames whose write failed.
    if (offset == 0 && count == WAL_HEADER_BYTES) forget_all(sums);
    // Whole frames are read by recovery, and by a commit that recomputes SQLite's checksums after overwriting a page.
    int skipped = is_page_size(count - FRAME_HEADER_BYTES) ? FRAME_HEADER_BYTES : 0;
    *frame = frame_of_page(count - skipped, offset + skipped);
    if (!*frame) return 1;
    uint32_t found = page_sum((const char *)bytes + skipped, count - skipped);
    pthread_mutex_lock(&sums->lock);
    uint32_t known = *frame <= sums->capacity ? sums->words[*frame - 1] : 0;
    if (!known && skipped) store(sums, *frame, found);
    pthread_mutex_unlock(&sums->lock);
    return !known || known == found;
}

// MARK: before recovery

static uint32_t big_endian(const unsigned char *bytes) {
    return (uint32_t)bytes[0] << 24 | (uint32_t)bytes[1] << 16 | (uint32_t)bytes[2] << 8 | bytes[3];
}

/// Continues SQLite's checksum (section 4.2 of the file format).
static void accumulate(uint32_t sum[2], const unsigned char *bytes, size_t count, int is_big_endian) {
    for (size_t index = 0; index < count / 4; index++) {
        uint32_t word = big_endian(bytes + 4 * index);
        sum[index & 1] += (is_big_endian ? word : __builtin_bswap32(word)) + sum[~index & 1];
    }
}

static int is_stored(const uint32_t sum[2], const unsigned char *stored) {
    return sum[0] == big_endian(stored) && sum[1] == big_endian(stored + 4);
}

static int find_loss(int descriptor, const struct checkpoint_mark *mark, uint32_t page_bytes, uint32_t *lost) {
    unsigned char header[WAL_HEADER_BYTES] = {0};
    off_t size = lseek(descriptor, 0, SEEK_END);
    int error = size < 0 ? errno : size < WAL_HEADER_BYTES ? 0 : transfer_all(descriptor, header, sizeof header, 0, 0);
    uint32_t sum[2] = {0, 0};
    int is_big_endian = header[3] & 1;
    accumulate(sum, header, WAL_HEADER_BYTES - 8, is_big_endian);
    if (error || !is_stored(sum, header + WAL_HEADER_BYTES - 8)
        || memcmp(header + WAL_SALT_OFFSET, mark->salt, sizeof mark->salt) != 0)
        return error;
    size_t frame_bytes = FRAME_HEADER_BYTES + page_bytes;
    unsigned char *frame = malloc(frame_bytes);
    if (!frame) return ENOMEM;
    for (*lost = 1;; ++*lost) {
        off_t offset = WAL_HEADER_BYTES + (off_t)(*lost - 1) * (off_t)frame_bytes;
        if (offset + (off_t)frame_bytes > size || (error = transfer_all(descriptor, frame, frame_bytes, offset, 0))) break;
        accumulate(sum, frame, 8, is_big_endian);
        accumulate(sum, frame + FRAME_HEADER_BYTES, page_bytes, is_big_endian);
        if (memcmp(frame + 8, mark->salt, sizeof mark->salt) != 0 || !is_stored(sum, frame + 16)) break;
        int is_commit = big_endian(frame + 4) != 0;
        if (is_commit && *lost >= mark->frame) {
            *lost = 0;
            break;
        }
    }
    free(frame);
    return error;
}

int checkpoint_mark_check(const struct checkpoint_mark *mark, const char *path, uint32_t page_bytes, uint32_t *lost) {
    // After a complete checkpoint the file may have been restarted or removed. Otherwise it must still be there.
    *lost = mark->frame && !mark->is_complete;
    if (!mark->frame) return 0;
    int descriptor = open(path, O_RDONLY | O_CLOEXEC);
    if (descriptor < 0) return errno == ENOENT ? 0 : errno;
    int error = find_loss(descriptor, mark, page_bytes, lost);
    close(descriptor);
    return error;
}
