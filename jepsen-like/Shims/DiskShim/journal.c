// The journal of one file in `images/`: opening, appending, changing records in place.
//
// The roll-back must read it correctly whenever the process is killed. So records are written before the header that
// counts them, and before the change that they describe.
#include "internal.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

static void name_of(const struct watched_file *file, char *name, size_t size) {
    snprintf(name, size, "%llu", (unsigned long long)file->inode);
}

static void open_journal(struct watched_file *file, int flags) {
    char name[32];
    name_of(file, name, sizeof name);
    if (file->journal < 0) file->journal = raw_open(shim_directories.images, name, flags | O_RDWR | O_CLOEXEC, 0644);
}

/// Calls `visit` for every whole record. The mapping is written back by the kernel, whatever happens to the process.
static int walk(struct watched_file *file, struct journal_header *header, journal_visit *visit, void *context) {
    struct stat status;
    if (fstat(file->journal, &status) != 0) shim_fail("look at", "a journal");
    if (status.st_size < (off_t)sizeof *header) return 0;
    size_t size = (size_t)status.st_size;
    void *bytes = (void *)syscall(SYS_mmap, NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, file->journal, (off_t)0);
    if (bytes == MAP_FAILED) shim_fail("map", "a journal");
    struct journal_cursor cursor;
    int is_journal = journal_begin(&cursor, bytes, size);
    if (is_journal) {
        *header = *(struct journal_header *)bytes;
        for (struct journal_record *record; (record = journal_next(&cursor));)
            if (record->epoch > header->durable_epoch) record->epoch = visit(context, record, cursor.position);
        file->journal_end = cursor.position;
    }
    munmap(bytes, size);
    return is_journal;
}

uint32_t *journal_stamp(struct watched_file *file, uint64_t block) {
    if (block >= file->stamps_count) {
        size_t count = (block + 1024) * 2;
        uint32_t *stamps = realloc(file->stamps, count * sizeof *stamps);
        if (!stamps) shim_fail("get memory for", "the blocks of a file");
        memset(stamps + file->stamps_count, 0, (count - file->stamps_count) * sizeof *stamps);
        file->stamps = stamps;
        file->stamps_count = count;
    }
    return file->stamps + block;
}

/// All that a predecessor left becomes one epoch, the present one: none of it was synced, and the oldest images count.
static uint64_t inherit(void *context, const struct journal_record *record, uint64_t end) {
    struct watched_file *file = context;
    uint32_t *stamp = journal_stamp(file, record->block);
    if (record->epoch == JOURNAL_EPOCH_LOST) {
        file->header.lost_end = end;
        return record->epoch;
    }
    file->last_epoch = file->epoch;
    if (record->kind != JOURNAL_LENGTH) *stamp = (uint32_t)file->epoch;
    return file->epoch;
}

void journal_know(struct watched_file *file, int descriptor, const struct stat *status) {
    if (file->is_known) return;
    file->header = (struct journal_header){
        .magic = JOURNAL_MAGIC,
        .inode = file->inode,
        .birth = journal_birth(descriptor, ""),
        .durable_bytes = (uint64_t)status->st_size,
        .lost_end = sizeof file->header,
    };
    file->journal_end = sizeof file->header;
    file->has_journal = 0;
    file->last_epoch = 0;
    open_journal(file, 0);
    struct journal_header found;
    if (file->journal >= 0 && pread(file->journal, &found, sizeof found, 0) == sizeof found
        && found.magic == JOURNAL_MAGIC && found.birth == file->header.birth) {
        file->header = found;
        file->epoch = found.durable_epoch + 1;
        file->has_journal = walk(file, &found, inherit, file);
        journal_write_header(file);
    } else {
        // Of a file that is gone, or cut off before the first change.
        if (file->journal >= 0) journal_remove(file);
        file->epoch = 1;
    }
    file->guarded_bytes = file->header.durable_bytes;
    // What a predecessor's failed sync lost stands beyond the durable end, and is no fresh space.
    if (file->guarded_bytes < (uint64_t)status->st_size) file->guarded_bytes = (uint64_t)status->st_size;
    file->is_known = 1;
}

int journal_append(struct watched_file *file, const void *records, size_t bytes) {
    open_journal(file, O_CREAT);
    if (file->journal < 0) return errno;
    if (!file->has_journal) {
        if (syscall(SYS_pwrite64, file->journal, &file->header, sizeof file->header, 0) != sizeof file->header)
            return ENOSPC;
        file->has_journal = 1;
    }
    ssize_t done = syscall(SYS_pwrite64, file->journal, records, bytes, file->journal_end);
    if (done != (ssize_t)bytes) return done < 0 ? errno : ENOSPC;
    file->journal_end += bytes;
    return 0;
}

void journal_write_header(struct watched_file *file) {
    if (!file->has_journal) return;
    open_journal(file, 0);
    if (syscall(SYS_pwrite64, file->journal, &file->header, sizeof file->header, 0) != sizeof file->header)
        shim_fail("write", "the header of a journal");
}

void journal_edit(struct watched_file *file, journal_visit *visit, void *context) {
    struct journal_header header;
    if (!file->has_journal) return;
    open_journal(file, 0);
    if (!walk(file, &header, visit, context)) shim_fail("read", "a journal");
}

void journal_remove(struct watched_file *file) {
    char name[32];
    name_of(file, name, sizeof name);
    if (file->journal >= 0) raw_close(file->journal);
    file->journal = -1;
    file->has_journal = 0;
    if (syscall(SYS_unlinkat, shim_directories.images, name, 0) != 0 && errno != ENOENT) shim_fail("remove", name);
}
