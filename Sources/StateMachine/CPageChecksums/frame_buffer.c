// Gathers the frames of a transaction, so that they reach the write-ahead file in few large writes.
//
// SQLite writes each frame as a header of 24 bytes and then a page (https://sqlite.org/fileformat.html, section 4.1).
// That makes two system calls a page, and each fills only a part of a disk block, which the kernel may have to read first.
//
// A frame counts for readers and for recovery only once a commit frame follows it. So only frames that do not commit
// are held back. Every other write, and every other use of the file, first writes out what is held. SQLite therefore
// hears of a failure before its commit ends, and the file gets the same bytes in the same order as without the buffer.
#include "internal.h"
#include <stdlib.h>
#include <string.h>

enum {
    /// Here a header has the size of the database after its commit, and zero in any other frame.
    COMMIT_SIZE_OFFSET = 4,
    /// SQLite's own file system takes less than 128 KiB in one write.
    BUFFER_BYTES = 124 << 10,
};

int frame_buffer_flush(struct frame_buffer *buffer, sqlite3_file *file) {
    int count = buffer->count;
    buffer->count = 0;
    buffer->awaits_page = 0;
    return count == 0 ? SQLITE_OK : file->pMethods->xWrite(file, buffer->bytes, count, buffer->offset);
}

int frame_buffer_write(struct frame_buffer *buffer, sqlite3_file *file, const void *bytes, int count, int64_t offset) {
    int follows = buffer->count > 0 && offset == buffer->offset + buffer->count;
    int is_page = follows && buffer->awaits_page;
    int is_header = count == FRAME_HEADER_BYTES;
    if (!follows || buffer->count + count > BUFFER_BYTES) {
        int code = frame_buffer_flush(buffer, file);
        if (code != SQLITE_OK) return code;
    }
    if (!buffer->bytes) buffer->bytes = malloc(BUFFER_BYTES);
    if (!buffer->bytes || count > BUFFER_BYTES) return file->pMethods->xWrite(file, bytes, count, offset);
    if (buffer->count == 0) buffer->offset = offset;
    memcpy(buffer->bytes + buffer->count, bytes, (size_t)count);
    buffer->count += count;
    buffer->awaits_page = is_header && memcmp((const char *)bytes + COMMIT_SIZE_OFFSET, "\0\0\0\0", 4) == 0;
    int is_held = is_header ? buffer->awaits_page : is_page;
    return is_held ? SQLITE_OK : frame_buffer_flush(buffer, file);
}

void frame_buffer_free(struct frame_buffer *buffer) {
    free(buffer->bytes);
    *buffer = (struct frame_buffer){0};
}
